import type { Provider } from "ethers";

import { attendanceAt, leasesAt, lightClientAt, stakeTableAt } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { ringReader } from "../../src/l1/lightClient/ring.ts";
import { unlessReleased } from "../../src/l1/rpc/newerGetter.ts";
import { mapInBatches } from "../../src/l1/rpc/ranges.ts";
import { BASIS_POINTS } from "../../src/l1/staking/stakeRules.ts";
import { chooseLasting, type StoredCheckpoint } from "../../src/protocol/lightclient/checkpoint.ts";
import { CommitteeId, Epoch, Height, type ValidatorId } from "../../src/protocol/scalars.ts";

/** How far an `Attendance` contract has got. */
export interface Proven {
  /** 0 until version 2 is proven to be in force. */
  readonly begunAt: Height;
  readonly committee: CommitteeId;
  /** The time of the handover that ended that committee, in seconds. */
  readonly until: bigint;
}

/** Reads what the duties for attendance need. */
export interface AttendanceReader {
  /** The address of the `Attendance` that a `Leases` contract pays by. Undefined for that of release 0.1.0. */
  attendanceOf(leases: string): Promise<string | undefined>;
  proven(attendance: string): Promise<Proven>;
  /** Those of the validators that have a seat, and have been silent for long enough to lose it. */
  removable(attendance: string, validators: readonly ValidatorId[]): Promise<readonly ValidatorId[]>;
  /** A lower bound on the network's epoch at a time in seconds. */
  epochAt(time: bigint): Promise<Epoch>;
  epochLength(): Promise<bigint>;
  /** A checkpoint at or above the height that stays in the ring until a transaction is mined. */
  lasting(height: Height): Promise<StoredCheckpoint | undefined>;
}

export function createAttendanceReader(book: AddressBook, provider: Provider): AttendanceReader {
  const lightClient = lightClientAt(book.lightClient, provider);
  const stakeTable = stakeTableAt(book.stakeTable, provider);
  const readRing = ringReader(provider, book.lightClient, book.deployedAtBlock);
  /** It grows only with rules that five sixths of the weight have signed. */
  const addresses = new Map<string, string | undefined>();
  let epochLength: bigint | undefined;

  return {
    attendanceOf: async (leases) => {
      if (!addresses.has(leases)) {
        const found = await unlessReleased(leasesAt(leases, provider).ATTENDANCE());
        addresses.set(leases, found === undefined || BigInt(found) === 0n ? undefined : found.toLowerCase());
      }
      return addresses.get(leases);
    },
    proven: async (address) => {
      const contract = attendanceAt(address, provider);
      const [begunAt, committee, until] = await Promise.all([
        contract.begunAt(),
        contract.provenCommittee(),
        contract.provenUntil(),
      ]);
      return { begunAt: Height(begunAt), committee: CommitteeId(committee), until };
    },
    removable: async (address, validators) => {
      const contract = attendanceAt(address, provider);
      // A silent validator gets no pay at all, so one call rules out nearly everybody.
      const withheld = await contract.withheld([...validators]);
      const unpaid = validators.filter((_, index) => withheld[index] === BASIS_POINTS);
      const verdicts = await mapInBatches(
        unpaid,
        async (id) => (await contract.isRemovable(id)) && (await stakeTable.validator(id)).seat !== 0n,
      );
      return unpaid.filter((_, index) => verdicts[index] === true);
    },
    epochAt: async (time) => Epoch(await lightClient.epochAt(time > 0n ? time : 0n)),
    epochLength: async () => (epochLength ??= await lightClient.EPOCH_LENGTH()),
    lasting: async (height) => {
      const { kept, time } = await readRing();
      return chooseLasting(kept, height, time);
    },
  };
}
