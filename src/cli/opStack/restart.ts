import { ConfigError } from "../../base/config/configTable.ts";
import { printNotice } from "../../base/program/terminal.ts";
import { continueChain, type Continuation } from "../../opstack/chain/continuation.ts";
import * as Draft from "../../opstack/chain/draft.ts";
import { queryOpNode, requireStandstill, type ChainView } from "./opNode.ts";
import { NO_SETTINGS, openNetwork, ownerOf, publish, surveyNow, type PublishOptions } from "./publish.ts";

interface Options extends PublishOptions {
  readonly opNode: string;
  readonly from?: bigint;
}

/** L1 can move past the chosen block before the settings are in force. */
const ROUNDS_MAX = 3;

/** `crema op-sidecar restart`. */
export async function restart(options: Options): Promise<void> {
  await continueFrom(options, await queryOpNode(options.opNode), options.from);
}

/** `crema op-sidecar return`: a restart from op-node's newest block. */
export async function returnToCrema(options: Options): Promise<void> {
  const node = await queryOpNode(options.opNode);
  await continueFrom(options, node, node.heads.unsafe.number);
}

async function continueFrom(options: Options, first: ChainView, choice: bigint | undefined): Promise<void> {
  const { client, genesis } = await openNetwork(options);
  const chain = { genesis, namespace: first.namespace, owner: await ownerOf(options) };
  let node = first;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const { safe, unsafe } = node.heads;
    const surveyMs = 1_000n * safe.timestamp;
    const found = await surveyNow(client, chain, surveyMs);
    const present = found.settings?.settings;
    if (present === undefined) throw new ConfigError([NO_SETTINGS]);
    const isConfirmed = ({ number, hash }: Continuation["from"]): boolean => found.blocks.get(number)?.hash === hash;
    if (round > 0) {
      // L1 has only followed the chain, which is running again.
      if (isConfirmed(safe)) return;
      printNotice(
        `L1 has reached block ${String(safe.number)} in the meantime, so the chain has to continue from there.`,
      );
    }
    const { from, reason, lost } = await continueChain(
      found,
      node.heads,
      round === 0 ? choice : undefined,
      node.hashAt,
    );
    const notes = [`Why block ${String(from.number)}: ${reason}.`, describeLoss(lost)];
    const isOutside = !isConfirmed(unsafe) && unsafe.hash !== safe.hash;
    if (isOutside && from.number < unsafe.number) {
      const range = `${String(from.number + 1n)} to ${String(unsafe.number)}`;
      notes.push(`op-node's blocks ${range} are dropped. To keep them, use \`crema op-sidecar return\`.`);
    }
    const draft = Draft.continuing({ chain, present, notes }, from, { head: found.head, surveyMs: Number(surveyMs) });
    const view = node;
    await publish(
      draft,
      options,
      isOutside && from.hash === unsafe.hash ? () => requireStandstill(view, from) : undefined,
    );
    if (options.out !== undefined) return;
    node = await queryOpNode(options.opNode);
    if (node.heads.safe.number <= from.number) return;
  }
}

function describeLoss(lost: Continuation["lost"]): string {
  if (lost === undefined) return "No confirmed block is lost.";
  const { first, last } = lost;
  const count = last - first + 1n;
  if (count === 1n) return `One confirmed block is LOST, with its transactions: ${String(first)}.`;
  return `Up to ${String(count)} confirmed blocks are LOST, with their transactions: ${String(first)} to ${String(last)}.`;
}
