import { urlBelow } from "../src/base/http/httpAddress.ts";
import { sendRequest } from "../src/base/http/request.ts";
import type { Choices, PublicNetwork } from "./chain/network.ts";
import { startWorker, type AskWallet, type Remote } from "./remote.ts";

/** The node that the page uses, and its network. */
export interface Connection {
  readonly node: string;
  readonly network: PublicNetwork;
  readonly remote: Remote;
}

/** No node is reachable, or its network is unknown. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
}

const NODE = "crema.node";
const ADDRESS_BOOK = "crema.addressBook";
const L1_URL = "crema.l1Url";
const networkOf = (node: string): string => `crema.network.${node}`;
const TIMEOUT_MS = 5_000;
const DESCRIPTION_BYTES_MAX = 1024 * 1024;

/**
 * A served page has to trust its node, which could have changed any part of it. A saved page asks the visitor for a node,
 * the address book and an Ethereum endpoint, and trusts only the last two.
 */
export const isSaved = location.protocol === "file:";

let current: Connection | undefined;

/** Throws if it is called before `connect` has resolved. */
export function connection(): Connection {
  if (current === undefined) throw new ConnectionError("not connected yet");
  return current;
}

export function savedNode(): string | undefined {
  if (isSaved) return localStorage.getItem(NODE) ?? undefined;
  // A node serves the page at its root, so the page's own path is the prefix that a proxy has added.
  return `${location.origin}${location.pathname.replace(/\/+(index\.html)?$/, "")}`;
}

/** What the visitor has entered in a saved page. */
export function savedChoices(): Choices {
  return { addressBook: localStorage.getItem(ADDRESS_BOOK) ?? "", l1Url: localStorage.getItem(L1_URL) ?? "" };
}

/** Stores the settings of a saved page, and reloads it. */
export function chooseNode(node: string, { addressBook, l1Url }: Choices): void {
  localStorage.setItem(NODE, node.replace(/\/+$/, ""));
  localStorage.setItem(ADDRESS_BOOK, addressBook);
  localStorage.setItem(L1_URL, l1Url);
  location.reload();
}

/** Makes a saved page ask for its settings again. */
export function forgetNode(): void {
  localStorage.removeItem(NODE);
  location.reload();
}

export async function connect(node: string, askWallet: AskWallet): Promise<void> {
  const described = describeNetwork(node);
  // Avoid an unhandled rejection: the promise may not be awaited until the worker has started.
  described.catch(() => undefined);
  const choices = isSaved ? savedChoices() : undefined;
  // The worker inherits the page's security policy when it starts.
  if (choices !== undefined) allowOnly([node, choices.l1Url]);
  const remote = startWorker(await workerCode(), askWallet);
  const network = await remote.open(node, await described, choices);
  current = { node, network, remote };
}

/** Fetches the network description. Falls back to the cached copy, because staking needs only Ethereum. */
async function describeNetwork(node: string): Promise<string> {
  try {
    const url = urlBelow(node, "/v1/network");
    const answer = await sendRequest({ url, timeoutMs: TIMEOUT_MS, responseBytesMax: DESCRIPTION_BYTES_MAX });
    if (!answer.isOk) throw new ConnectionError(`${node} didn’t report its network (HTTP ${String(answer.status)})`);
    const text = answer.text();
    // A proxy may answer with a page of its own, which must not replace the cached copy.
    if (!text.startsWith("{")) throw new ConnectionError(`${node} isn’t a Crema node`);
    localStorage.setItem(networkOf(node), text);
    return text;
  } catch (error) {
    const known = localStorage.getItem(networkOf(node));
    if (known !== null) return known;
    throw error instanceof ConnectionError ? error : new ConnectionError(`${node} isn’t responding`);
  }
}

/** Restricts a saved page to these origins before anything else runs. A served page gets this policy from its node. */
function allowOnly(urls: readonly string[]): void {
  const origins = urls.filter((url) => URL.canParse(url)).map((url) => new URL(url).origin);
  const policy = document.createElement("meta");
  policy.httpEquiv = "Content-Security-Policy";
  policy.content = `connect-src ${origins.flatMap((origin) => [origin, origin.replace(/^http/, "ws")]).join(" ")}`;
  document.head.append(policy);
}

/** The worker's source is at the end of the document, so it may still be loading. */
async function workerCode(): Promise<string> {
  if (document.readyState === "loading") {
    await new Promise((resolve) => {
      addEventListener("DOMContentLoaded", resolve, { once: true });
    });
  }
  return document.getElementById("worker")?.textContent ?? "";
}
