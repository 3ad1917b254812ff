import { messageOf } from "../src/base/runtime/errors.ts";
import type { Served } from "./http/server.ts";
import type { Relayer } from "./relayer.ts";

export type Operated = Pick<
  Relayer,
  "checkReady" | "need" | "isActive" | "measure" | "status" | "retry" | "drain" | "advance"
>;

/** Combines the L1 relayer and the relayers for other chains (keyed by chain id) behind one operator interface. */
export function combineRelayers(l1ChainId: bigint, onL1: Operated, others: ReadonlyMap<string, Operated>): Served {
  const all = [onL1, ...others.values()];
  return {
    checkReady: async () => {
      const onOthers = [...others].map(([chain, each]) =>
        each.checkReady().then(
          () => [],
          (error: unknown) => [`chain ${chain}: ${messageOf(error)}`],
        ),
      );
      await onL1.checkReady();
      const reasons = (await Promise.all(onOthers)).flat();
      if (reasons.length > 0) throw new Error(reasons.join("; "));
    },
    // Only L1 determines health. A problem on another chain must not get the process restarted.
    need: () => onL1.need(),
    isActive: () => onL1.isActive(),
    measure: async () => {
      await Promise.all(all.map((each) => each.measure()));
    },
    status: async () => {
      const statuses = await Promise.all(
        [...others].map(async ([chain, each]) => [chain, await each.status()] as const),
      );
      return { ...(await onL1.status()), ...(others.size > 0 && { otherChains: Object.fromEntries(statuses) }) };
    },
    retry: async () => (await Promise.all(all.map((each) => each.retry()))).reduce((sum, count) => sum + count, 0),
    drain: async (on) => {
      await Promise.all(all.map((each) => each.drain(on)));
    },
    advance: (chain) => {
      if (chain !== undefined && chain !== String(l1ChainId) && !others.has(chain)) return false;
      const asked = chain === undefined ? all : [others.get(chain) ?? onL1];
      for (const each of asked) each.advance();
      return true;
    },
  };
}
