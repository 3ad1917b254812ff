import { installArguments, type KeyFile } from "../../src/l1/lightClient/installation.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import type { CommitteeId } from "../../src/protocol/scalars.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { ClientDuty, ClientSources } from "./duty.ts";
import { encodeCall } from "./encode.ts";

/** How many recent committee files are searched for keys. A key found only in older files is written again. */
const COMMITTEES_READ = 64;
/**
 * For each absent member, `advance` pays 2,600 gas to open another file with the member's key, but a new file costs
 * 400,000 gas once. A few surplus references therefore do not justify replacing a file.
 */
const SURPLUS_FILES = 8;

/** Whether a committee needs a new file, because it has none, or one with references to far more files than necessary. */
export function needsFile(present: KeyFile | undefined, filesNeeded: number): boolean {
  return present === undefined || present.sources >= filesNeeded + SURPLUS_FILES;
}

/** HOUSE-1: installs committees' keys in a light client. A committee cannot take over until it is installed. */
export class Installation {
  /** Addresses of files that need not be replaced. */
  readonly #good = new Map<CommitteeId, string>();

  /** Installs the current committee and the newest one. */
  readonly duty: ClientDuty = async ({ client, newestCommittee }, sources) => {
    return (await this.of([client.committee, newestCommittee], sources)).drafts;
  };

  /** Returns the calls that install these committees, and whether all of them are already installed. */
  async of(
    ids: readonly CommitteeId[],
    sources: ClientSources,
  ): Promise<{ readonly drafts: readonly Draft[]; readonly isComplete: boolean }> {
    const drafts: Draft[] = [];
    let isComplete = true;
    for (const id of new Set(ids)) {
      const committee = sources.stake.committee(id);
      const file = committee && (await sources.reader.fileOf(committee));
      if (file === undefined) isComplete = false;
      if (committee === undefined || (file !== undefined && file === this.#good.get(id))) continue;
      const draft = await this.#install(committee, sources);
      if (draft !== undefined) drafts.push(draft);
    }
    return { drafts, isComplete };
  }

  async #install(committee: Committee.Committee, sources: ClientSources): Promise<Draft | undefined> {
    const { stake, reader, contracts, isOpen } = sources;
    const label = `install-${String(committee.id)}`;
    // The arguments depend on other committees' files, so a second intent could differ from the first.
    if (isOpen(label)) return undefined;
    const files = await reader.keyFiles(stake.newestCommittees(COMMITTEES_READ));
    const args = installArguments(committee, files);
    const commitment = Committee.commitment(committee);
    const present = files.find((file) => file.commitment === commitment);
    if (present !== undefined && !needsFile(present, args[3].length)) {
      this.#good.set(committee.id, present.account);
      return undefined;
    }
    const data = encodeCall("L1LightClient", "install", args);
    return { ...standalone(label, contracts.lightClient, data, "install"), group: label };
  }
}
