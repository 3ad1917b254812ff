import type { Client } from "../../sdk/client.ts";
import * as Draft from "./draft.ts";
import type { BlockId } from "./entry.ts";
import * as Settings from "./settings.ts";
import { survey, type Survey } from "./survey.ts";

/** The settings did not take effect. */
export class PublicationError extends Error {
  override readonly name = "PublicationError";
}

export interface PublicationPorts {
  readonly client: Pick<Client, "submit" | "follow" | "heightAt" | "namespace">;
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
}

/**
 * Submits a signed draft, and resolves to the chain's state once its settings are in force. Throws `PublicationError`.
 *
 * LEAVE-4: if the draft expects a head, the chain is suspended first. No block can be confirmed after that, so the head that is
 * read then is the one that the settings will replace.
 */
export async function submitDraft({ client, nowMs, signal }: PublicationPorts, draft: Draft.Draft): Promise<Survey> {
  const { chain, settings, expected } = draft;
  const look = (): Promise<Survey> => survey(client, chain, BigInt(expected?.surveyMs ?? Math.floor(nowMs())), signal);
  const submit = async (entry: Uint8Array | undefined, wanted: Settings.Settings): Promise<Survey> => {
    if (entry === undefined) throw new PublicationError("the draft is not signed: sign it with --in and --owner-key");
    await client.submit(chain.namespace, entry, { signal });
    return requireInForce(await look(), [wanted]);
  };
  if (expected !== undefined) {
    const suspension = Draft.suspensionOf(draft);
    const before = requireInForce(await look(), [draft.present, suspension, settings]);
    if (before.settings?.hash === Settings.hashOf(settings)) return before;
    requireHead(before, expected.head, "Nothing was published");
    if (suspension !== undefined) {
      const after = await submit(Draft.toSuspensionEntry(draft), suspension);
      requireHead(after, expected.head, "The chain is suspended now, and no block is lost");
    }
  }
  return submit(Draft.toEntry(draft), settings);
}

function requireInForce(found: Survey, allowed: readonly (Settings.Settings | undefined)[]): Survey {
  const { settings } = found;
  if (allowed.some((each) => each !== undefined && Settings.hashOf(each) === settings?.hash)) return found;
  throw new PublicationError(`settings ${String(settings?.settings.serial)} were published first: prepare yours again`);
}

function requireHead({ head }: Survey, expected: BlockId | undefined, consequence: string): void {
  if (head?.hash === expected?.hash) return;
  const name = (block: BlockId | undefined): string => (block === undefined ? "none" : String(block.number));
  throw new PublicationError(
    `the confirmed head has moved from block ${name(expected)} to block ${name(head)} since these settings were prepared. ` +
      `${consequence}. Run the command again, or first stop a running chain with \`crema op-sidecar leave\``,
  );
}
