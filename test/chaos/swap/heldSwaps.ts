import type { Market } from "../../../localnet/swaps/market.ts";
import { finish, takerChain, type TakerChain } from "../../../localnet/swaps/trade.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { addressOf, SWAPS_ABI, type Swap, type SwapLeg } from "../../../src/sdk/swaps/contract.ts";
import { legState } from "../../../src/sdk/swaps/taker.ts";
import { INCLUSION_MS } from "./outage.ts";
import { eventually } from "./patience.ts";

/** The number of swaps that `holdSwaps` locks. */
export const HELD_SWAPS = 2;

/**
 * Locks both legs of two swaps and publishes only the first one's secret. The market maker settles its swaps within seconds,
 * so one account plays both parties here. Returns a function that settles the swaps with the SDK.
 */
export async function holdSwaps(
  { network, chains, takers }: Market,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  const account = expectPresent(takers.at(-1), "an account");
  const route = [takerChain(chains[0], account), takerChain(chains[1], account)] as const;
  const client = await network.client(0);
  const [published, withheld] = [systemRandom.bytes(32), systemRandom.bytes(32)];
  let height = Height(0n);
  // Publishing first ensures that the secret is within the window, however long the locks take.
  await eventually("the secret is final", async () => {
    ({ height } = (await client.submit(HandoverIndex.LISTED, published, { signal })).confirmation.header);
    return true;
  });
  const legs = [legOn(route[0]), legOn(route[1])] as const;
  const swaps = [published, withheld].map((secret): Swap => ({ legs, key: keccakHash(secret), until: height }));
  await Promise.all(
    ([0, 1] as const).map(async (leg) => {
      for (const swap of swaps) await lock(route[leg], swap, leg);
    }),
  );

  return async () => {
    const taker = { client, epochLength: BigInt(network.cluster.epochLength), marketMaker: "", warn: console.error };
    for (const [index, swap] of swaps.entries()) {
      await finish(taker, route, swap, () => undefined, signal);
      const expected = index === 0 ? "released" : "refunded";
      for (const leg of [0, 1] as const) {
        await eventually(`a held leg is ${expected}`, async () => (await legState(route[leg], swap, leg)) === expected);
      }
    }
  };
}

function legOn({ chainId, escrow, account, token }: TakerChain): SwapLeg {
  const [payer, payee] = [addressOf(account), addressOf(account)];
  return { chainId, escrow: addressOf(escrow), payer, payee, token: addressOf(token), amount: 10n ** 18n };
}

/** Sends the lock until it is confirmed, because a killed node loses its pending transactions. */
function lock(chain: TakerChain, swap: Swap, leg: 0 | 1): Promise<void> {
  const call = { to: chain.escrow, data: SWAPS_ABI.encodeFunctionData("lock", [swap, leg]) };
  return eventually(`a leg is locked on ${chain.name}`, async () => {
    if ((await legState(chain, swap, leg)) === "locked") return true;
    await chain.provider.request({ method: "eth_sendTransaction", params: [call] });
    await sleep(systemClock, INCLUSION_MS);
    return false;
  });
}
