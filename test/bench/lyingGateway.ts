import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

import { QUESTIONS_PATH } from "../../src/protocol/api/wire.ts";

/** How one gateway lies. */
export type Lie = (truth: Uint8Array) => Uint8Array | undefined;

/** Corrupts one byte in ten thousand, so the response often still decodes. */
const altered: Lie = (truth) => truth.map((byte, index) => (index % 10_000 === 9_999 % truth.length ? byte ^ 1 : byte));

export const LIES: readonly Lie[] = [
  altered,
  // Cut off in the middle.
  (truth) => truth.slice(0, truth.length / 2),
  // No answer at all, on a connection that stays open.
  () => undefined,
  // Random bytes.
  (truth) => crypto.getRandomValues(new Uint8Array(Math.min(truth.length, 65_536))),
];

/** A proxy that corrupts the responses of an honest gateway. */
export async function startLyingGateway(honestUrl: string, lie: Lie): Promise<{ readonly url: string; close(): void }> {
  const server = createServer((request, response) => {
    const answer = async (): Promise<void> => {
      const body = await buffer(request);
      const headers = { "content-type": "application/octet-stream" };
      const truth = await fetch(new URL(QUESTIONS_PATH, honestUrl), { method: "POST", headers, body });
      const lied = lie(new Uint8Array(await truth.arrayBuffer()));
      if (lied !== undefined) response.writeHead(truth.status, headers).end(lied);
    };
    answer().catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  const close = (): void => {
    server.closeAllConnections();
    server.close();
  };
  return { url: `http://127.0.0.1:${String(address.port)}`, close };
}
