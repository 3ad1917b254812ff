import { aborted } from "../../base/runtime/timeLimit.ts";
import { unknown, type Verdict } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Judge } from "./judge.ts";

export interface SigningJudgePorts {
  readonly confirmed: Confirmed;
  readonly judge: Judge;
  readonly orderJudge: Judge;
  /** Keeps op-node's blocks from being signed, and so from being submitted. Their offers end when another block is confirmed. */
  readonly isWithholding?: boolean;
}

/** Decides whether a block may be signed. If the committee orders the transactions, a valid block must follow that order too. */
export class SigningJudge {
  readonly #ports: SigningJudgePorts;

  constructor(ports: SigningJudgePorts) {
    this.#ports = ports;
  }

  async judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const { confirmed, judge, orderJudge, isWithholding } = this.#ports;
    if (isWithholding === true) return aborted(signal).then(() => unknown("op-node's blocks are only references"));
    const verdict = await judge.judge(payload, signal);
    const isOrdered = confirmed.settings?.settings.order === "committee";
    return verdict.kind === "valid" && isOrdered ? orderJudge.judge(payload, signal) : verdict;
  }
}
