import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import { isSigned, type Chain } from "../chain/confirmedChain.ts";
import * as Entry from "../chain/entry.ts";
import { entryFormat } from "../chain/switches.ts";
import { isBinary, unpack, type Payload } from "../payload.ts";
import type { Checker } from "./checker.ts";
import type { Confirmed } from "./confirmed.ts";
import type { Halt } from "./halt.ts";
import { PATIENCE_MS } from "./judge.ts";
import type { RollCall } from "./rollCall.ts";
import type { SigningJudge } from "./signingJudge.ts";

/** Minimum interval between two blocks from the same checker on the same parent. */
export const NEXT_BLOCK_MS = 1_000;

export interface AttesterPorts {
  readonly chain: Chain;
  readonly confirmed: Confirmed;
  readonly judge: SigningJudge;
  readonly clock: Clock;
  readonly checker: Checker;
  readonly halt: Halt;
  readonly rollCall: RollCall;
}

export type Attestation =
  | { readonly kind: "signed"; readonly signature: Entry.CheckerSignature }
  /** If `isFinal` is true, there is no point in retrying the same block. */
  | { readonly kind: "refused"; readonly reason: string; readonly isFinal: boolean };

/** A checker's most recent request. */
interface Asked {
  readonly request: Hash;
  readonly parent: Hash;
  readonly askedMs: number;
  readonly payload: Payload | undefined;
}

function refused(reason: string, isFinal = true): Attestation {
  return { kind: "refused", reason, isFinal };
}

/** CHAIN-2: signs other checkers' blocks if they are valid and their parent is the confirmed head. */
export class Attester {
  readonly #ports: AttesterPorts;
  /** By the checker's index. */
  readonly #asked = new Map<number, Asked>();

  constructor(ports: AttesterPorts) {
    this.#ports = ports;
  }

  /** `request` is the block entry, signed by the requesting checker. That signature is verified before any expensive work. */
  async attest(request: Uint8Array, signal: AbortSignal): Promise<Attestation> {
    const { chain, confirmed, judge, checker, halt, rollCall, clock } = this.#ports;
    const entry = Entry.decodeRequest(request);
    if (entry === undefined) return refused("the request is not a block entry");
    const why = halt.reason ?? rollCall.away;
    if (why !== undefined) return refused(why, false);
    const own = checker.seat();
    if (own === undefined) return refused("this sidecar is not a checker", false);
    if (confirmed.settings?.hash !== entry.settings)
      return refused("this sidecar has different settings in force", false);
    if (!isSigned(chain, { ...own.settings, signatures: 1 }, entry))
      return refused("the request is not signed by a checker");
    if (!confirmed.hasBegun) return refused("this sidecar has not seen a confirmed block yet", false);
    if (!confirmed.areSettingsFresh) return refused("this sidecar has not seen the settings recently", false);
    const submitter = entry.signatures[0]?.checker ?? 0;
    const limit = timeLimit(clock, PATIENCE_MS, signal);
    try {
      // The other checker may be slightly ahead.
      await confirmed.until(() => confirmed.head.number + 1n >= entry.number, limit.signal);
      const { head } = confirmed;
      if (head.number + 1n < entry.number) return refused("this sidecar is behind", false);
      if (head.number >= entry.number || head.hash !== entry.parent)
        return refused("the block's parent is not the confirmed head");
      const asked = this.#admit(submitter, entry);
      if (asked === undefined) return refused("too soon after this checker's previous block", false);
      const { payload } = asked;
      const isSame = payload?.number === entry.number && payload.parent === entry.parent && payload.hash === entry.hash;
      if (payload === undefined || !isSame) return refused("the payload does not match the entry");
      // PART-1: sidecars that know only format 1 would disagree with the others if one height had blocks in both formats.
      const format = entryFormat(own.settings, payload.timestamp);
      if ([entry.layout !== undefined, isBinary(entry.body)].includes(format !== 2))
        return refused(`the block must be in entry format ${String(format)}`);
      const verdict = await judge.judge(payload, limit.signal);
      if (verdict.kind === "unknown") return refused(verdict.reason, false);
      if (verdict.kind === "invalid") return refused(`${verdict.rule}: ${verdict.reason}`);
      const since = (await rollCall.objection(payload)) ?? halt.reason;
      if (since !== undefined) return refused(since, false);
      const signature = checker.sign(Entry.blockMessage(chain, entry, submitter));
      return { kind: "signed", signature: { checker: own.place, signature } };
    } finally {
      limit.end();
    }
  }

  /**
   * Limits how often a checker can request a signature, because unpacking and executing blocks is expensive. Honest sequencers
   * need seconds to build another block on the same parent. Returns undefined if the request comes too soon.
   */
  #admit(checker: number, { parent, body }: Entry.BlockEntry): Asked | undefined {
    // A new round for the same body costs no new check.
    const request = keccakHash(body);
    const last = this.#asked.get(checker);
    if (last?.request === request && last.parent === parent) return last;
    const askedMs = this.#ports.clock.monotonicMs();
    if (last?.parent === parent && askedMs - last.askedMs < NEXT_BLOCK_MS) return undefined;
    const asked = { request, parent, askedMs, payload: unpack(body) };
    this.#asked.set(checker, asked);
    return asked;
  }
}
