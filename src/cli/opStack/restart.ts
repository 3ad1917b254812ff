import { ConfigError } from "../../base/config/configTable.ts";
import { printNotice } from "../../base/program/terminal.ts";
import { continueChain, type Continuation } from "../../opstack/chain/continuation.ts";
import { queryOpNode } from "./opNode.ts";
import { openNetwork, ownerOf, publish, surveyNow, type PublishOptions } from "./publish.ts";

interface Options extends PublishOptions {
  readonly opNode: string;
  readonly from?: bigint;
}

/** L1 can move past the chosen block before the settings are in force. */
const ROUNDS_MAX = 3;

export async function restart(options: Options): Promise<void> {
  let choice = options.from;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const from = await propose(options, choice);
    if (options.out !== undefined) return;
    const { safe } = (await queryOpNode(options.opNode)).heads;
    if (safe.number <= from.number) return;
    printNotice(
      `L1 has reached block ${String(safe.number)} in the meantime, so the chain has to continue from there.`,
    );
    choice = undefined;
  }
}

async function propose(options: Options, choice: bigint | undefined): Promise<Continuation["from"]> {
  const node = await queryOpNode(options.opNode);
  const { client, genesis } = await openNetwork(options);
  const chain = { genesis, namespace: node.namespace, owner: await ownerOf(options) };
  const found = await surveyNow(client, chain, 1_000n * node.heads.safe.timestamp);
  const present = found.settings?.settings;
  if (present === undefined) {
    throw new ConfigError(["this owner has not published settings for the chain yet: run `crema op-sidecar settings`"]);
  }
  const { from, reason, lost } = await continueChain(found, node.heads, choice, node.hashAt);
  const settings = {
    ...present,
    serial: present.serial + 1,
    continueFrom: { number: Number(from.number), hash: from.hash },
  };
  const notes = [`Why block ${String(from.number)}: ${reason}.`, describeLoss(lost)];
  await publish({ chain, present, settings, notes, signature: undefined }, options);
  return from;
}

function describeLoss(lost: Continuation["lost"]): string {
  if (lost === undefined) return "No confirmed block is lost.";
  const { first, last } = lost;
  const count = last - first + 1n;
  if (count === 1n) return `One confirmed block is LOST, with its transactions: ${String(first)}.`;
  return `Up to ${String(count)} confirmed blocks are LOST, with their transactions: ${String(first)} to ${String(last)}.`;
}
