import type { Verdict } from "../checks/blockCheck.ts";
import type { Payload } from "../payload.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Judge } from "./judge.ts";

export interface SigningJudgePorts {
  readonly confirmed: Confirmed;
  readonly judge: Judge;
  readonly orderJudge: Judge;
}

/** Decides whether a block may be signed. If the committee orders the transactions, a valid block must follow that order too. */
export class SigningJudge {
  readonly #ports: SigningJudgePorts;

  constructor(ports: SigningJudgePorts) {
    this.#ports = ports;
  }

  async judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const { confirmed, judge, orderJudge } = this.#ports;
    const verdict = await judge.judge(payload, signal);
    const isOrdered = confirmed.settings?.settings.order === "committee";
    return verdict.kind === "valid" && isOrdered ? orderJudge.judge(payload, signal) : verdict;
  }
}
