import type { RelayerConfig } from "./config.ts";
import type { TxLimits } from "./tx/txManager.ts";

/** Nodes reject a replacement that raises its fees by less than 10%. */
const BUMP_PERCENT = 15n;
const LOST_AFTER_BLOCKS = 3;
const LOST_AFTER_MS = 60_000;

export function txLimits(config: RelayerConfig): TxLimits {
  return {
    fees: {
      minTipPerGas: config.minTipGwei,
      maxTipPerGas: config.maxTipGwei,
      bumpPercent: BUMP_PERCENT,
      ceilingPerGas: config.feeCeilingGwei,
      urgentCeilingPerGas: config.urgentFeeCeilingGwei,
    },
    times: {
      bumpAfterMs: config.bumpAfterMs,
      rebroadcastAfterMs: config.rebroadcastAfterMs,
      lostAfterBlocks: LOST_AFTER_BLOCKS,
      lostAfterMs: LOST_AFTER_MS,
    },
    maxInFlight: 1,
    gasMarginPercent: BigInt(config.gasMarginPercent),
    retryAfterMs: config.pollMs * 2,
  };
}
