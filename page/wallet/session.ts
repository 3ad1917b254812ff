import { urlBelow } from "../../src/base/http/httpAddress.ts";
import { sendRequest } from "../../src/base/http/request.ts";
import type { PageMessage, View } from "../../src/protocol/api/walletMessages.ts";
import { createStore } from "../store.ts";

/** The state sent by the command. Undefined until its first message. */
export const view = createStore<View | undefined>(undefined);
/** Whether the connection to the command was lost, most likely because the user stopped it. */
export const isLost = createStore(false);

/** The base URL, which ends with this page's access token. */
const ADDRESS = location.origin + location.pathname;
const TIMEOUT_MS = 60_000;
const ANSWER_BYTES_MAX = 64 * 1024;

export function listen(): void {
  const source = new EventSource(urlBelow(ADDRESS, "/view"));
  source.addEventListener("open", () => {
    isLost.set(false);
  });
  source.addEventListener("error", () => {
    isLost.set(true);
  });
  source.addEventListener("message", ({ data }) => {
    const next = JSON.parse(String(data)) as View;
    if (next.isOver) source.close();
    view.set(next);
  });
}

export async function tell(message: PageMessage): Promise<void> {
  const body = JSON.stringify(message);
  const headers = { "content-type": "application/json" };
  const url = urlBelow(ADDRESS, "/messages");
  const answer = await sendRequest({ url, body, headers, timeoutMs: TIMEOUT_MS, responseBytesMax: ANSWER_BYTES_MAX });
  if (!answer.isOk) throw new Error(answer.text());
}
