import type { Provider } from "ethers";

import * as Argument from "../../base/codec/arguments.ts";
import { amount, count, integer, list, optional, record, uint256 } from "../../base/codec/arguments.ts";
import type { BytesLike, IntegerLike, Like } from "../../base/codec/arguments.ts";
import { toHex } from "../../base/codec/hex.ts";
import * as Installation from "../../l1/lightClient/installation.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import * as L1Proofs from "../../protocol/lightclient/l1Proofs.ts";
import * as ChainData from "../arguments/chainData.ts";
import { l1Reader } from "../arguments/options.ts";
import { bytes32, committeeId, contract, epoch, height, isHttpUrl, url, urls } from "../arguments/values.ts";
import * as Account from "../l1/accountProvider.ts";
import type { CheckpointSource } from "../l1/checkpointSource.ts";
import * as Checkpoints from "../l1/l1Checkpoints.ts";
import * as L1Committees from "../l1/l1Committees.ts";
import * as Providers from "../l1/l1Provider.ts";
import * as Committees from "../trust/committees.ts";

/** `T`, with some of its fields in a wider type. */
type With<T, Wider> = Omit<T, keyof Wider> & Wider;

const committeesOptions = record<L1Committees.L1CommitteesOptions>({
  provider: l1Reader,
  stakeTable: contract,
  lightClient: contract,
  blockTag: optional(Argument.oneOf("finalized", "safe", "latest")),
});

/**
 * Trusts the committees on L1. L1 stores only a hash of the members, so they come from an endpoint and are compared with the hash.
 * The L1 node behind `provider` has to be trusted.
 */
export function l1Committees(
  options: With<L1Committees.L1CommitteesOptions, { readonly stakeTable: BytesLike; readonly lightClient: BytesLike }>,
): Committees.CommitteeSource {
  return L1Committees.l1Committees(committeesOptions(options, "options"));
}

const activeCommittee = optional(
  record<Committees.EpochCommittee>({ epoch, committee: committeeId, epochShift: integer }),
);

/** Trusts a fixed list of committees, for tests and for networks without L1. By default, the first one is active in epoch 1. */
export function pinnedCommittees(
  committees: readonly Like<Committee>[],
  trustPeriodSeconds: IntegerLike,
  active?: Like<Committees.EpochCommittee>,
): Committees.CommitteeSource {
  const pinned = list(ChainData.committee)(committees, "committees");
  if (pinned.length === 0) throw new TypeError("committees must contain at least one committee");
  return Committees.pinnedCommittees(
    pinned,
    integer(trustPeriodSeconds, "trustPeriodSeconds"),
    activeCommittee(active, "active"),
  );
}

const checkpointsOptions = record<Checkpoints.LightClientCheckpointsOptions>({
  provider: l1Reader,
  lightClient: contract,
  deployedAtBlock: count,
  logRangeBlocks: optional(count),
});

/** Reads the checkpoints of a light client, for `proveTransaction` and `proveNamespace`. */
export function lightClientCheckpoints(
  options: With<
    Checkpoints.LightClientCheckpointsOptions,
    { readonly lightClient: BytesLike; readonly deployedAtBlock: IntegerLike }
  >,
): CheckpointSource {
  const source = Checkpoints.lightClientCheckpoints(checkpointsOptions(options, "options"));
  return { ...source, checkpoints: async (from) => source.checkpoints(height(from, "height")) };
}

const providerOptions = record<Providers.L1ProviderOptions>({
  urls,
  chainId: uint256,
  timeoutMs: optional(amount),
  patienceMs: optional(amount),
});

/** An ethers provider over several L1 endpoints. If one fails, the next one is used. */
export function l1Provider(options: Like<Providers.L1ProviderOptions>): Provider {
  const checked = providerOptions(options, "options");
  if (!checked.urls.some(isHttpUrl)) url(checked.urls[0], "options.urls[0]");
  return Providers.l1Provider(checked);
}

/** A private key. Ethers also takes one without 0x. */
const key: Argument.Converter<string> = (value, name) =>
  toHex(bytes32(typeof value === "string" && /^[\da-f]{64}$/i.test(value) ? `0x${value}` : value, name));

const accountOptions = record<Account.AccountProviderOptions>({ url, chainId: uint256, key });

/** Creates an EIP-1193 provider for programs without a wallet. It signs locally and forwards all other requests to the node. */
export function accountProvider(
  options: With<Like<Account.AccountProviderOptions>, { readonly key: BytesLike }>,
): Providers.Eip1193Provider {
  return Account.accountProvider(accountOptions(options, "options"));
}

/**
 * Builds the argument for `Confirmation.checkConfirmed`. It is valid while the committee that signed is installed. After that, pass
 * the `block` of `proveTransaction` as `byCheckpoint`.
 */
export function confirmedTransaction(
  confirmation: Like<Confirmation>,
  byCheckpoint?: Like<L1Proofs.BlockProof>,
): L1Proofs.ConfirmedTransaction {
  return L1Proofs.confirmedTransaction(
    ChainData.confirmation(confirmation, "confirmation"),
    optional(ChainData.blockProof)(byCheckpoint, "byCheckpoint"),
  );
}

/** The files of the committees that were installed. */
export async function readKeyFiles(
  lightClient: Installation.KeyFileSource,
  provider: Pick<Provider, "getCode">,
  committees: readonly Like<Committee>[],
): Promise<readonly Installation.KeyFile[]> {
  return Installation.readKeyFiles(
    Argument.withMethods<Installation.KeyFileSource>("the light client's contract", "fileOf")(
      lightClient,
      "lightClient",
    ),
    Argument.withMethods<Provider>("an ethers provider", "getCode")(provider, "provider"),
    list(ChainData.committee)(committees, "committees"),
  );
}
