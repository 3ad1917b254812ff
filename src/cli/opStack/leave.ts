import * as z from "zod";

import { ConfigError } from "../../base/config/configTable.ts";
import { displayUrl } from "../../base/http/httpAddress.ts";
import { callFor, createRpc } from "../../base/http/rpcClient.ts";
import { printNotice } from "../../base/program/terminal.ts";
import { sleep, systemClock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";
import { withTimeout } from "../../base/runtime/timeLimit.ts";
import * as Draft from "../../opstack/chain/draft.ts";
import type { BlockId } from "../../opstack/chain/entry.ts";
import { submitDraft } from "../../opstack/chain/publication.ts";
import { survey, type Survey } from "../../opstack/chain/survey.ts";
import { isSuspended, suspended } from "../../opstack/chain/switches.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { report } from "../output/report.ts";
import { readKeyFile } from "./keyFile.ts";
import { queryOpNode } from "./opNode.ts";
import { agree, NO_SETTINGS, openNetwork, ownerOf, publish, type PublishOptions } from "./publish.ts";

interface Options extends PublishOptions {
  readonly opNode?: string;
  readonly chainId?: bigint;
  readonly sidecar?: readonly string[];
}

/** After this time, Crema counts as down. */
const CREMA_TIMEOUT_MS = 30_000;
const SIDECAR_TIMEOUT_MS = 10_000;
/** How long op-node may take to get the last confirmed block. */
const DELIVERY_MS = 30_000;
const POLL_MS = 250;

const ONLY_RECORDS =
  "a sidecar returns by itself if the others go on confirming blocks. While Crema is running, tell all checkers in one command, or pass --owner-key";

const answer = z.object({ notRecorded: z.string().nullable() });

/** `crema op-sidecar leave`: suspends the chain in its settings (LEAVE-1), and in each sidecar's own record (LEAVE-2). */
export async function leave(options: Options): Promise<void> {
  const { sidecar: sidecars = [], ownerKey, out } = options;
  if (out !== undefined) {
    if (sidecars.length > 0) throw new ConfigError(["--sidecar takes effect at once, so it cannot go with --out"]);
    const { chain, client, surveyMs } = await open(options);
    const found = await survey(client, chain, BigInt(surveyMs), new AbortController().signal);
    await publish(draftOf(chain, found), options);
    return;
  }
  if (ownerKey === undefined && sidecars.length === 0) {
    throw new ConfigError(["pass --owner-key to publish settings, --sidecar to tell the sidecars directly, or both"]);
  }
  // Mistakes in the options should show before anything has happened.
  const seed = ownerKey === undefined ? undefined : (await readKeyFile(ownerKey)).seed;
  const opened = seed && (await open(options));
  await agree("Stop confirming this chain's blocks?", options);
  const failures = (await Promise.all(sidecars.map(tell))).flatMap((failure) => failure ?? []);
  const outcome = seed && opened && (await suspend(opened, seed));
  const found = typeof outcome === "object" ? outcome : undefined;
  if (found === undefined && (sidecars.length === 0 || failures.length > 0)) {
    const advice =
      sidecars.length === 0
        ? "If Crema is down, pass every checker's sidecar with --sidecar"
        : "Repair that and run the command again, or keep those sidecars stopped until the chain has returned";
    throw new Error(`${[...(typeof outcome === "string" ? [outcome] : []), ...failures].join("; ")}. ${advice}`);
  }
  for (const warning of [...failures, ...(typeof outcome === "string" ? [outcome] : [])]) {
    printNotice(`warning: ${warning}`);
  }
  if (found === undefined) printNotice(`warning: ${ONLY_RECORDS}`);
  const head = found?.head;
  if (head !== undefined && options.opNode !== undefined) await untilDelivered(options.opNode, head);
  const text =
    found === undefined
      ? "the sidecars sign no more blocks; one that was already submitted may still be confirmed"
      : `the chain has left Crema${head === undefined ? "" : `; its last confirmed block is ${String(head.number)}`}`;
  const last = head && { number: String(head.number), hash: head.hash };
  const value = { isInForce: found !== undefined, sidecars: sidecars.length - failures.length, head: last ?? null };
  report(options, { text, value });
}

async function open(options: Options) {
  const { opNode, chainId } = options;
  const node = opNode === undefined || chainId !== undefined ? undefined : await queryOpNode(opNode);
  const namespace = chainId ?? node?.namespace;
  if (namespace === undefined) throw new ConfigError(["pass --op-node or --chain-id"]);
  const owner = await ownerOf(options);
  const { client, genesis } = await openNetwork(options);
  // If the chain stopped long ago, a search backwards from now could outlast the time limit.
  const surveyMs = node === undefined ? Math.floor(systemClock.wallMs()) : 1_000 * Number(node.heads.unsafe.timestamp);
  return { client, chain: { genesis, namespace: NamespaceId(namespace), owner }, surveyMs };
}

function draftOf(chain: Draft.Draft["chain"], found: Survey): Draft.Draft {
  const present = found.settings?.settings;
  if (present === undefined) throw new ConfigError([NO_SETTINGS]);
  return { chain, present, settings: suspended(present, present.serial + 1, 0), notes: [], signature: undefined };
}

/** Resolves to the reason if the sidecar might sign again after a restart. */
async function tell(url: string): Promise<string | undefined> {
  const name = `the sidecar at ${displayUrl(url)}`;
  try {
    const options = { timeoutMs: SIDECAR_TIMEOUT_MS };
    const { notRecorded } = await callFor(createRpc({ url }), answer, "crema_leave", [], options);
    return notRecorded === null ? undefined : `${name} has stopped signing, but only until it restarts: ${notRecorded}`;
  } catch (error) {
    return `${name} was not told: ${messageOf(error)}`;
  }
}

/** Resolves to the reason if Crema does not take the settings. */
async function suspend(
  { client, chain, surveyMs }: Awaited<ReturnType<typeof open>>,
  seed: Uint8Array,
): Promise<Survey | string> {
  const clock = systemClock;
  const error = (): Error => new Error(`Crema did not confirm them in ${String(CREMA_TIMEOUT_MS / 1_000)} s`);
  try {
    return await withTimeout({ clock, ms: CREMA_TIMEOUT_MS, error }, async (signal) => {
      const found = await survey(client, chain, BigInt(surveyMs), signal);
      if (found.settings !== undefined && isSuspended(found.settings.settings)) return found;
      return submitDraft({ client, nowMs: () => surveyMs, signal }, Draft.sign(draftOf(chain, found), seed));
    });
  } catch (failure) {
    if (failure instanceof SetupError || failure instanceof ConfigError) throw failure;
    return `the settings that suspend the chain are not in force: ${messageOf(failure)}`;
  }
}

/** The sequencer that goes on alone must start from the last confirmed block, or that block is lost. */
async function untilDelivered(url: string, head: BlockId): Promise<void> {
  const { status } = await queryOpNode(url);
  for (const endMs = systemClock.monotonicMs() + DELIVERY_MS; (await status()).unsafe.number < head.number;) {
    if (systemClock.monotonicMs() > endMs) {
      const number = String(head.number);
      throw new Error(
        `the chain has left Crema, but op-node lacks block ${number}, the last confirmed one: keep its sidecar running until it has that block`,
      );
    }
    await sleep(systemClock, POLL_MS);
  }
}
