import type { L1View } from "../../l1/follower/l1View.ts";
import type { Retire } from "../../protocol/Retire.ts";
import type { Height } from "../../protocol/scalars.ts";
import { seatedSigner, type Signer } from "../signer/signer.ts";

export interface RetirementPorts {
  readonly l1: Pick<L1View, "checkpoint" | "committee" | "lastHeight" | "lightClient">;
  readonly signers: readonly Pick<Signer, "publicKey" | "signRetirement">[];
  /** The height of this node's newest final block. */
  readonly height: Height;
  readonly epochLength: bigint;
}

export type RetirementOutcome =
  | { readonly kind: "refused"; readonly reason: string }
  | { readonly kind: "valid" }
  | { readonly kind: "signed"; readonly key: Uint8Array; readonly signature: Uint8Array };

const SIGNER_REASONS: Readonly<Record<string, string>> = {
  unconfirmed:
    "the remote signer needs its operator's consent: run `crema signer allow-retirement` on its machine, and try again",
  outdated: "the remote signer runs the first release, which cannot sign a retirement: upgrade it first",
  unreachable: "the remote signer is not responding",
  standby: "another node of this validator is active, so sign there",
};

/** END-6: signs the operator's decision to end the deployment. With `isDryRun`, it only checks the decision. */
export async function signRetirement(
  ports: RetirementPorts,
  retire: Retire,
  isDryRun: boolean,
): Promise<RetirementOutcome> {
  const refused = (reason: string): RetirementOutcome => ({ kind: "refused", reason });
  const problem = problemOf(ports, retire);
  if (problem !== undefined) return refused(problem);
  const committee = ports.l1.committee(retire.committee);
  if (committee === undefined) return refused(`the node has not seen committee ${retire.committee} on L1`);
  const signer = seatedSigner(ports.signers, committee.members);
  if (signer?.signRetirement === undefined) return refused(`this node has no key of committee ${retire.committee}`);
  if (isDryRun) return { kind: "valid" };
  const result = await signer.signRetirement(retire);
  if (result.ok) return { kind: "signed", key: signer.publicKey, signature: result.signature };
  const { code } = result.refusal;
  return refused(SIGNER_REASONS[code] ?? `the signer refused (${code}), and \`crema health\` says why`);
}

/** Repeats END-1. L1 also accepts a height that the chain has passed, but that would abandon final blocks. */
function problemOf(
  { l1, height: tip, epochLength }: RetirementPorts,
  { height, committee }: Retire,
): string | undefined {
  const [checkpoint, last] = [l1.checkpoint(), l1.lastHeight?.()];
  if (checkpoint === undefined) return "the node has not read L1 yet";
  if (last !== undefined && height >= last) return `the deployment already ends at block ${last}`;
  if (l1.lightClient() !== "live") {
    if (height !== checkpoint.height)
      return `a halted chain can end only at L1's checkpoint, block ${checkpoint.height}`;
    if (committee > checkpoint.committee) return undefined;
    return `a halted chain must be ended by a committee that is newer than ${checkpoint.committee}`;
  }
  if (height <= tip) return `the chain has already reached block ${tip}, so choose a later one`;
  if (height % epochLength !== 0n) {
    const next = (height / epochLength + 1n) * epochLength;
    return `the last block must be a handover, which is a multiple of ${epochLength}, such as ${next}`;
  }
  if (committee >= checkpoint.committee) return undefined;
  return `committee ${committee} has been replaced: the light client now has committee ${checkpoint.committee}`;
}
