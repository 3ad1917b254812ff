import { fromHex } from "../../base/codec/hex.ts";
import { hexPattern } from "../../base/codec/schemas.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { lowerHex } from "../../base/config/spelling.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { ask, canAsk, printNotice } from "../../base/program/terminal.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { openBls } from "../../node/setup/openBls.ts";
import * as Draft from "../../opstack/chain/draft.ts";
import { submitDraft } from "../../opstack/chain/publication.ts";
import * as Settings from "../../opstack/chain/settings.ts";
import { survey, type Survey } from "../../opstack/chain/survey.ts";
import type { Client } from "../../sdk/client.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../sdk/networkFile.ts";
import { report, type ReportOptions } from "../output/report.ts";
import { readKeyFile } from "./keyFile.ts";

/** Options of every command that publishes settings. */
export interface PublishOptions extends ReportOptions {
  readonly network?: string;
  readonly owner?: string;
  readonly ownerKey?: string;
  readonly out?: string;
  readonly yes?: boolean;
}

export const NO_SETTINGS = "this owner has not published settings for the chain yet: run `crema op-sidecar settings`";

export async function ownerOf({ owner, ownerKey }: PublishOptions): Promise<Uint8Array> {
  if (ownerKey !== undefined) return (await readKeyFile(ownerKey)).publicKey;
  if (owner === undefined) throw new ConfigError(["pass --owner-key, or --owner to sign on another machine"]);
  if (!hexPattern({ bytes: 32, isLowerCase: true }).test(lowerHex(owner)))
    throw new ConfigError(["owner must be 0x and 64 hexadecimal digits"]);
  return fromHex(lowerHex(owner));
}

export async function openNetwork({
  network,
}: PublishOptions): Promise<{ client: Client; genesis: Draft.Draft["chain"]["genesis"] }> {
  if (network === undefined) throw new ConfigError(["network is missing: pass --network"]);
  return {
    client: await clientFromNetworkFile(network, { bls: await openBls() }),
    genesis: readNetworkFile(network).genesisHash,
  };
}

export function readDraft(path: string): Draft.Draft {
  const text = readTextFile(path);
  try {
    return Draft.fromJson(text);
  } catch (error) {
    throw new ConfigError([`${path}: ${messageOf(error)}`]);
  }
}

/** Shows the changes, signs them with the owner's key, and submits them or writes them to a file. `recheck` runs after the prompt. */
export async function publish(
  prepared: Draft.Draft,
  options: PublishOptions,
  recheck?: () => Promise<void>,
): Promise<void> {
  const changes = Draft.describe(prepared);
  for (const change of changes) printNotice(change);
  let draft = prepared;
  if (options.ownerKey !== undefined && draft.signature === undefined) {
    await agree("Sign these settings?", options);
    draft = Draft.sign(draft, (await readKeyFile(options.ownerKey)).seed);
  }
  await recheck?.();
  const { serial } = draft.settings;
  const value = { serial, hash: Settings.hashOf(draft.settings), isSigned: draft.signature !== undefined, changes };
  if (options.out !== undefined) {
    writeFileDurably(options.out, Draft.toJson(draft));
    const next = value.isSigned ? "submit them with --in and --network" : "sign them with --in and --owner-key";
    report(options, {
      text: `settings ${String(serial)} written to ${options.out}; ${next}`,
      value: { ...value, file: options.out },
    });
    return;
  }
  await submit(draft, options);
  report(options, { text: `settings ${String(serial)} are in force`, value: { ...value, isInForce: true } });
}

async function submit(draft: Draft.Draft, options: PublishOptions): Promise<void> {
  if (draft.signature === undefined)
    throw new ConfigError(["pass --owner-key to sign the settings, or --out to sign them elsewhere"]);
  const { client, genesis } = await openNetwork(options);
  if (genesis !== draft.chain.genesis)
    throw new ConfigError(["these settings were prepared for another Crema network"]);
  await submitDraft({ client, nowMs: () => systemClock.wallMs(), signal: new AbortController().signal }, draft);
}

export function surveyNow(
  client: Client,
  chain: Draft.Draft["chain"],
  timeMs = BigInt(systemClock.wallMs()),
): Promise<Survey> {
  return survey(client, chain, timeMs, new AbortController().signal);
}

export async function agree(question: string, { yes, json }: PublishOptions): Promise<void> {
  if (yes === true) return;
  if (!canAsk() || json === true) throw new ConfigError(["cannot ask for confirmation here: add --yes"]);
  if (!/^y(es)?$/i.test(await ask(`${question} [y/N] `))) throw new ConfigError(["nothing was signed"]);
}
