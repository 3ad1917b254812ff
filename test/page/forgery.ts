import { readFileSync } from "node:fs";
import { join } from "node:path";

import type { LocalNetwork } from "../../localnet/network.ts";
import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { readVotingKey } from "../../src/node/signer/validatorKeys.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import * as Header from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import * as Vote from "../../src/protocol/Vote.ts";

/** Returns a tab script that replaces the worker's responses, keyed by URL without the query. `null` fails the request. */
export function forgeResponses(responses: Readonly<Record<string, unknown>>): string {
  return inWorker(`{
    const responses = ${JSON.stringify(responses)};
    const realFetch = fetch;
    globalThis.fetch = async (url, init) => {
      const body = responses[url.split("?")[0]];
      if (body === null) throw new TypeError("Failed to fetch");
      return body === undefined ? realFetch(url, init) : Response.json(body);
    };
  }`);
}

/** Returns a tab script that runs `prelude` in the worker, before the worker's own code. */
export function inWorker(prelude: string): string {
  // The page starts its worker from a blob. It also reads responses through blobs, which must stay as they are.
  return `globalThis.Blob = class extends Blob {
    constructor(parts, options) {
      super(options?.type === "text/javascript" ? [${JSON.stringify(prelude)}, ...parts] : parts, options);
    }
  }`;
}

/** Reads the secret voting keys of a committee, in member order. */
export function secretKeysOf(
  { layout, validators }: LocalNetwork,
  { members }: Committee.Committee,
): Promise<Uint8Array[]> {
  return Promise.all(
    members.map(async ({ validator }) => {
      const directory = layout.nodeDir(expectPresent(validators[Number(validator) - 1], "a validator").name);
      const password = readFileSync(join(directory, "password"), "utf8").trim();
      return (await readVotingKey(join(directory, "keys"), 1, password, nobleBls)).secretKey;
    }),
  );
}

/** Signs a header with the first `count` keys, and marks the other members as absent. */
export function finalize(
  { book }: LocalNetwork,
  header: Header.Header,
  keys: readonly Uint8Array[],
  count = keys.length,
): FinalizedHeader {
  const vote = { kind: "finalize", epoch: header.epoch, view: header.viewNumber, block: Header.hash(header) } as const;
  const digest = Vote.digest(vote, {
    chainId: BigInt(book.chainId),
    stakeTable: book.stakeTable,
    salt: book.genesisHash,
  });
  const signatures = keys.slice(0, count).map((key) => nobleBls.sign(key, digest));
  const signature = expectPresent(nobleBls.aggregate(signatures), "an aggregate signature");
  const absent = Committee.absentBitmap(keys.length, new Set(signatures.keys()));
  return { header, certificate: { vote, absent, signature } };
}

/** Returns a tab script that answers calls to the worker by method name, and lists the names of all calls in `asked`. */
export function forgeWorker(answers: Readonly<Record<string, unknown>> = {}): string {
  return `{
    const answers = ${JSON.stringify(answers)};
    const post = Worker.prototype.postMessage;
    globalThis.asked = [];
    Worker.prototype.postMessage = function (call) {
      asked.push(call.name);
      if (!(call.name in answers)) post.call(this, call);
      else this.dispatchEvent(new MessageEvent("message", { data: { id: call.id, value: answers[call.name] } }));
    };
  }`;
}

/** Returns a tab script that replaces the node's description of its network. */
export function forgeNetwork(network: unknown): string {
  return `{
    const realFetch = fetch;
    globalThis.fetch = async (url, init) =>
      url.endsWith("/v1/network") ? Response.json(${JSON.stringify(network)}) : realFetch(url, init);
  }`;
}
