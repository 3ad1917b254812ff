import type { Provider } from "ethers";

import * as Argument from "../base/codec/arguments.ts";
import type { BytesLike, IntegerLike, Like } from "../base/codec/arguments.ts";
import { installArguments, type InstallArguments, type KeyFile } from "../l1/lightClient/installation.ts";
import {
  adoptArguments,
  learnArguments,
  needsCheckpoint,
  proveClient,
  type AdoptArguments,
  type LearnArguments,
} from "../l1/lightClient/remoteLightClient.ts";
import type { L1Request } from "../l1/lightClient/storageProof.ts";
import type { FinalizationQuery } from "../protocol/api/history.ts";
import type { Header } from "../protocol/Header.ts";
import * as Checkpoint from "../protocol/lightclient/checkpoint.ts";
import * as L1Proofs from "../protocol/lightclient/l1Proofs.ts";
import type { Height } from "../protocol/scalars.ts";
import { committeeSource, finalizationQuery, l1Reader } from "./arguments/options.ts";
import { committeeId, contract, hash } from "./arguments/values.ts";
import type { Client } from "./client.ts";
import { SdkError } from "./errors.ts";
import type { L1Reader } from "./l1/l1Provider.ts";
import type { CommitteeSource } from "./trust/committees.ts";

/** Data needed by a light client on another chain is not available from L1 or the nodes. */
export class RemoteArgumentsError extends SdkError {
  override readonly name = "RemoteArgumentsError";
}

export interface RemoteArgumentsOptions {
  readonly client: Client;
  /** The same source as for the client, such as `l1Committees`. */
  readonly committees: CommitteeSource;
  /** Must support `eth_getProof`. Most L1 nodes do, for the newest 128 blocks. */
  readonly l1: L1Reader;
  readonly stakeTable: string;
  /** The light client on L1. */
  readonly lightClient: string;
}

/** `contracts/types/Header.sol` and `Certificate.sol`. */
export type AdvanceArguments = [header: Header, certificate: L1Proofs.Certificate];

/**
 * Builds argument lists for `RemoteLightClient`, ready to pass to ethers or viem. Call `note` on the contract first: it emits the
 * `l1Hash` that the proofs need.
 */
export interface RemoteArguments {
  learn(id: IntegerLike, l1Hash: BytesLike): Promise<LearnArguments>;
  /** Keys that are already in one of these files are not written again. `readKeyFiles` finds the files. */
  install(id: IntegerLike, files?: readonly Like<KeyFile>[]): Promise<InstallArguments>;
  adopt(l1Hash: BytesLike): Promise<AdoptArguments>;
  /** Defaults to the latest final block. */
  advance(query?: Like<FinalizationQuery>): Promise<AdvanceArguments>;
}

const remoteOptions = Argument.record<RemoteArgumentsOptions>({
  client: Argument.withMethods<Client>("a client, as createClient returns it", "finalization"),
  committees: committeeSource,
  l1: l1Reader,
  stakeTable: contract,
  lightClient: contract,
});
const keyFiles = Argument.list(
  Argument.record<KeyFile>({
    commitment: Argument.integer,
    account: contract,
    keys: Argument.list(hash),
    sources: Argument.count,
  }),
);

export function remoteArguments(given: RemoteArgumentsOptions): RemoteArguments {
  const options = remoteOptions(given, "options");
  const { client, committees, stakeTable, lightClient } = options;
  const ask = askerOf(options.l1);

  async function checkpointAt(height: Height): Promise<Checkpoint.Checkpoint> {
    for await (const { header } of client.watch({ from: height })) return Checkpoint.of(header);
    throw new RemoteArgumentsError(`no node has the block at height ${String(height)}`);
  }

  return {
    learn: async (id, l1Hash) => learnArguments(ask, hash(l1Hash, "l1Hash"), stakeTable, committeeId(id, "id")),
    install: async (number, known = []) => {
      const [id, files] = [committeeId(number, "id"), keyFiles(known, "files")];
      const trusted = await committees.committee(id, async (wanted, isGenuine) => {
        const given = await client.committee(wanted);
        if (given !== undefined && isGenuine(given)) return given;
        throw new RemoteArgumentsError(`no node returned a committee ${String(wanted)} that matches L1`);
      });
      if (trusted === undefined) throw new RemoteArgumentsError(`L1 has no committee ${String(id)}`);
      return installArguments(trusted.committee, files);
    },
    adopt: async (l1Hash) => {
      const proven = await proveClient(ask, hash(l1Hash, "l1Hash"), lightClient);
      return adoptArguments(proven, needsCheckpoint(proven) ? await checkpointAt(proven.height) : undefined);
    },
    advance: async (query = { kind: "latest" }) => {
      const finalized = await client.finalization(finalizationQuery(query, "query"));
      if (finalized === undefined) throw new RemoteArgumentsError("no node has such a finalization");
      return [finalized.header, L1Proofs.certificate(finalized.certificate)];
    },
  };
}

function askerOf(l1: L1Reader): L1Request {
  if ("request" in l1) return (method, params) => l1.request({ method, params });
  if (!sends(l1)) throw new RemoteArgumentsError("the L1 provider must be a JSON-RPC provider");
  return (method, params) => l1.send(method, [...params]);
}

function sends(
  provider: Provider,
): provider is Provider & { send(method: string, params: unknown[]): Promise<unknown> } {
  return "send" in provider && typeof provider.send === "function";
}
