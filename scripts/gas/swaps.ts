import { closedProof, openMarket, presence, termsOf } from "../../test/contracts/support/swaps.ts";
import { type Connection, gasOf, type Measurements } from "./cases.ts";

const SIZE = 100;
const UNTIL = 150n;
const HANDOVER = 200n;

/** One side of a swap, with other swaps' tokens in the escrow. `release` and `close` each verify a fresh certificate. */
export async function measureSwaps(connection: Connection): Promise<Measurements> {
  const stakes = Array.from({ length: SIZE }, (_, index) => 200_000n + BigInt(index));
  const market = await openMarket(connection, stakes);
  const [escrow] = market.escrows;
  const locked = async (until: bigint) => {
    const terms = await termsOf(market, until);
    return { terms, gas: await gasOf(escrow.connect(market.taker).lock(terms, 0)) };
  };
  await locked(UNTIL - 1n);
  const [paid, late] = [await locked(UNTIL), await locked(UNTIL + 1n)];
  const anyone = escrow.connect(market.stranger);
  const shape = `validators=${String(SIZE)}`;
  return {
    "Swaps.lock": paid.gas,
    [`Swaps.release/${shape}`]: await gasOf(anyone.release(paid.terms, 0, await presence(market, UNTIL))),
    [`Swaps.close/${shape}`]: await gasOf(anyone.close(late.terms, 0, await closedProof(market, HANDOVER, undefined))),
  };
}
