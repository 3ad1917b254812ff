import { ZeroAddress, ZeroHash } from "ethers";

/** An event of one of the contracts. */
export interface FakeEvent {
  readonly block: bigint;
  readonly name: string;
  readonly values: readonly unknown[];
}

/** A getter is missing, as the newer ones are in the contracts of release 0.1.0. */
export class FakeRevert extends Error {}

export const TRUST_PERIOD = 14n * 86_400n;
const EPOCH_LENGTH = 10;

/** What a view function of the contracts returns after these events. It covers what a node reads without a snapshot. */
export function viewOf(events: readonly FakeEvent[], view: string, [argument]: readonly unknown[]): readonly unknown[] {
  const all = (name: string): readonly FakeEvent[] => events.filter((event) => event.name === name);
  const last = (name: string): readonly unknown[] => all(name).at(-1)?.values ?? [];
  const about = (name: string, id: unknown): readonly unknown[] | undefined =>
    all(name).findLast(({ values }) => String(values[0]) === String(id))?.values;
  const halt = events.findLastIndex(({ name }) => name === "LightClientFroze" || name === "ResumeApplied");
  const isFrozen = events[halt]?.name === "LightClientFroze";
  switch (view) {
    case "TRUST_PERIOD":
      return [TRUST_PERIOD];
    case "EPOCH_LENGTH":
      return [EPOCH_LENGTH];
    case "validatorCount":
      return [all("ValidatorRegistered").length];
    case "committeeCount":
      return [all("CommitteeCreated").length];
    case "committee":
      return [all("CommitteeCreated")[Number(argument) - 1]?.block ?? 0n, 1n];
    case "owner":
      return [about("Leased", argument)?.[2] ?? ZeroAddress];
    case "lastHeight":
      return [last("RetirementScheduled")[0] ?? 2n ** 64n - 1n];
    case "isFrozen":
      return [isFrozen];
    case "trustedFrom": {
      const committees = events.slice(0, Math.max(0, halt)).filter(({ name }) => name === "CommitteeCreated").length;
      return [halt === -1 ? 1 : committees + (isFrozen ? 1 : 0)];
    }
    case "state": {
      const [epoch, , block] = last("ResumeApplied");
      const resumed = all("CheckpointAdvanced").find(({ values }) => values[1] === block)?.values[0];
      const epochShift = epoch === undefined ? 1 : Number(epoch) - Math.floor(Number(resumed) / EPOCH_LENGTH);
      const [committee = 0] = last("CommitteeTookOver");
      const [height = 0] = last("CheckpointAdvanced");
      return [{ committee, epochShift, height, trustedUntil: 0, freshAt: 0, keptAt: 0 }];
    }
    case "list":
      return [
        [...(argument as unknown[])].map((id) => {
          const operator = (about("OperatorChanged", id) ?? about("ValidatorRegistered", id))?.[1];
          const times = [about("ValidatorExited", id) ? 1 : 0, about("ValidatorSlashed", id) ? 1 : 0];
          const keyHash = about("KeyChanged", id)?.[1];
          return [[operator, ...times, keyHash, 0, 0, 0, 0, 0, 0, 0, false, ZeroHash, ZeroHash], 0, 0, 0];
        }),
      ];
    default:
      throw new FakeRevert(`execution reverted: the fake L1 has no view ${view}`);
  }
}
