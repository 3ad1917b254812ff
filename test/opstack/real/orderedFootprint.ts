import {
  concat,
  encodeRlp,
  hexlify,
  keccak256,
  parseEther,
  parseUnits,
  toBeHex,
  Wallet,
  type TransactionRequest,
} from "ethers";
import { z } from "zod";

import { fromHex } from "../../../src/base/codec/hex.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { ROUND_BUDGET } from "../../../src/opstack/ordering/selection.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import { until } from "../../support/until.ts";
import { balanceOf } from "./steps.ts";
import { blocks, type Stage } from "./world.ts";

/** Half of this is above Karst's cap. At the default scalar, a block holds 100 kB of compressed data. */
export const FOOTPRINT_GAS_LIMIT = 40_000_000;

const randomData = (bytes: number): TransactionRequest => ({
  data: hexlify(systemRandom.bytes(bytes)),
  gasLimit: 21_000 + 40 * bytes,
});
const newWallet = (): Wallet => new Wallet(hexlify(systemRandom.bytes(32)));

/** Sends what used to halt a chain, and throws unless exactly the valid transactions land, in their order. */
export async function sendHardCases(stage: Stage): Promise<void> {
  const { chainId } = stage.chain.spec;
  const [client, namespace] = [await stage.network.client(0), NamespaceId(BigInt(chainId))];
  const fees = { maxFeePerGas: parseUnits("10", "gwei"), maxPriorityFeePerGas: 1 };
  const sign = (from: Wallet, nonce: number, changes: TransactionRequest = {}): Promise<string> =>
    from.signTransaction({ type: 2, chainId, nonce, to: from.address, gasLimit: 21_000, ...fees, ...changes });
  /** Anybody can write to the namespace, without a gateway's checks. */
  const write = async (raw: string): Promise<void> => {
    await client.waitForFinality(namespace, (await client.enqueue(namespace, fromHex(raw))).hash);
  };
  const send = (raw: string): Promise<unknown> => stage.targets[0]!.rpc.call("eth_sendRawTransaction", [raw]);
  const landed = (): readonly string[] =>
    [...stage.reader.blocks.values()].sort((a, b) => a.number - b.number).flatMap(({ transactions }) => transactions);
  const untilLanded = (what: string, all: readonly string[]): Promise<boolean> =>
    until(what, () => all.every((raw) => landed().includes(keccak256(raw))), 30_000);

  const [senders, flooders] = [
    Array.from({ length: 6 }, newWallet),
    Array.from({ length: ROUND_BUDGET + 2 }, newWallet),
  ];
  const [greedy, huge, delegator] = [newWallet(), newWallet(), newWallet()];
  const funding = await Promise.all(
    [...senders, ...flooders, greedy, huge, delegator].map(({ address }, nonce) =>
      sign(stage.spare, nonce, { to: address, value: parseEther("1") }),
    ),
  );
  await Promise.all(funding.map(write));
  await untilLanded("the senders have ether", funding);

  const thief = newWallet();
  const mint = toBeHex(parseEther("1000"));
  const junk = [
    await sign(greedy, 0, { gasLimit: 2 ** 24 + 1 }),
    await sign(huge, 0, randomData(125_000)),
    await sign(newWallet(), 0),
    concat(["0x7e", encodeRlp([keccak256("0x"), thief.address, thief.address, mint, "0x", "0x0186a0", "0x", "0x"])]),
    await sign(greedy, 0, { type: 3, maxFeePerBlobGas: 1, blobVersionedHashes: [`0x01${"00".repeat(31)}`] }),
    hexlify(systemRandom.bytes(1_000)),
  ];
  await Promise.all(junk.map(write));

  // A gap in the nonces holds these back, so that 225 kB become ready at once.
  const first = senders[0]!;
  const large = await Promise.all([0, 1, 2, 3, 4].map((nonce) => sign(first, nonce, randomData(45_000))));
  await Promise.all(large.slice(1).map(write));
  const authorizationList = [delegator.authorizeSync({ address: huge.address, chainId, nonce: 1 })];
  const delegation = await sign(delegator, 0, { type: 4, gasLimit: 100_000, authorizationList });
  const small = await Promise.all(senders.slice(1, 3).map((from) => sign(from, 0)));
  for (const raw of [large[0]!, ...small]) await write(raw);
  await send(delegation);
  const valid = [...large, ...small, delegation];
  await untilLanded("the valid transactions are confirmed", valid);
  const hashes = valid.map((raw) => keccak256(raw));
  const found = landed().filter((hash) => hashes.includes(hash));
  if (found.join() !== hashes.join()) throw new Error(`the order is ${found.join()} instead of ${hashes.join()}`);
  const holders = [...stage.reader.blocks.values()].filter(({ transactions }) =>
    hashes.slice(0, large.length).some((hash) => transactions.includes(hash)),
  );
  if (holders.length < 3) throw new Error(`225 kB fit into ${String(holders.length)} blocks`);
  const code = z.string().parse(await stage.follower.rpc.call("eth_getCode", [delegator.address, "latest"]));
  if (code !== concat(["0xef0100", huge.address])) throw new Error(`the delegation has no effect: the code is ${code}`);

  const flood = await Promise.all(flooders.map((from) => sign(from, 0, { gasLimit: 20_999 })));
  await Promise.all(flood.map(write));
  const late = await Promise.all([...senders.slice(3), greedy].map((from) => sign(from, 0)));
  await Promise.all(late.map(write));
  await untilLanded("transactions behind a flood of junk are confirmed", late);
  await blocks(stage, 2);
  const wrong = [...junk, ...flood].filter((raw) => landed().includes(keccak256(raw)));
  if (wrong.length > 0 || (await balanceOf(stage.follower, thief.address)) > 0n) throw new Error("junk was included");
  stage.say(
    `225 kB took ${String(holders.length)} blocks, and ${String(junk.length + flood.length)} pieces of junk stayed out`,
  );
}
