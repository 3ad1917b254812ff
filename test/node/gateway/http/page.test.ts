import { afterEach, expect, it } from "vitest";

import { systemClock } from "../../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import type { PublicNetwork } from "../../../../src/node/gateway/http/routes/handlers.ts";
import { createApi, type Api, type ApiDependencies } from "../../../../src/node/gateway/http/server.ts";
import * as Views from "../../../../src/protocol/api/views.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { Chain, config, makeCommittee } from "../../../support/chain.ts";
import { memoryNode } from "./memoryNode.ts";

/** Tests what the gateway serves for the web page: the file, the contract addresses and block statistics. */

const address = `0x${"12".repeat(20)}` as const;
const chain = new Chain([makeCommittee(1)]);
const network: PublicNetwork = {
  chainId: 1,
  genesisHash: chain.at(0).hash,
  epochLength: 10n,
  deployedAtBlock: 3,
  stakeTable: address,
  lightClient: address,
  slasher: address,
  confirmationVerifier: address,
  outages: address,
  leases: address,
  swaps: address,
  token: address,
  l1Url: "https://l1.example/path",
};
const page = { plain: Buffer.from("plain"), gzipped: Buffer.from("zipped"), tag: '"1"' };
const node = memoryNode(chain);

let api: Api;
afterEach(() => api.close());

async function start(more: Partial<ApiDependencies>): Promise<string> {
  api = await createApi({ queries: node.queries, config, clock: systemClock, logger: silentLogger, ...more });
  return api.listen({ host: "127.0.0.1", port: 0 });
}

it("serves the page, and lets it connect only to the node and its L1 endpoint", async () => {
  const base = await start({ page, network });
  const answer = await fetch(base, { headers: { "accept-encoding": "identity" } });
  expect(await answer.text()).toBe("plain");
  expect(answer.headers.get("content-security-policy")).toBe(
    "connect-src 'self' https://l1.example; frame-ancestors 'none'",
  );
  expect((await fetch(base, { headers: { "if-none-match": '"1"' } })).status).toBe(304);
});

it("returns the contract addresses, and explains when they or the page are missing", async () => {
  const base = await start({ network });
  expect(Views.network.parse(await (await fetch(`${base}/v1/network`)).json())).toEqual(network);
  await api.close();
  const other = await start({});
  expect(await (await fetch(`${other}/v1/network`)).json()).toMatchObject({ code: "unknown-network" });
  expect(await (await fetch(other)).json()).toMatchObject({ detail: "the page has not been built: run npm run build" });
});

it("reports validator participation", async () => {
  await node.finalize();
  const base = await start({});
  const { members } = Views.participation.parse(await (await fetch(`${base}/v1/participation`)).json());
  expect(members.map(({ validator }) => validator)).toEqual([100n, 101n, 102n, 103n]);
});

it("reports each namespace's usage of a block", async () => {
  for (const [id, data] of [
    [7n, [1, 2, 3]],
    [7n, [4]],
    [9n, [5, 6]],
  ] as const) {
    await node.queries.submit(Transaction.plain(NamespaceId(id), Uint8Array.from(data)));
  }
  const { header, hash } = await node.finalize();
  const base = await start({});
  const answer = await fetch(`${base}/v1/summaries?from=${String(header.height)}`);
  const { summaries, next } = Views.summaryPage.parse(await answer.json());
  expect(next).toBeUndefined();
  expect(summaries).toMatchObject([
    {
      height: header.height,
      hash,
      timestamp: header.timestamp,
      namespaces: [
        { namespace: 7n, transactions: 2, bytes: 6 },
        { namespace: 9n, transactions: 1, bytes: 3 },
      ],
    },
  ]);
});
