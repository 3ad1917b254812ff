import { isError } from "ethers";

import { OtherChainError } from "../chain/chainStore.ts";
import { toJson } from "../cli/report.ts";
import { ConfigError, EXIT_CONFIG } from "../config/configTable.ts";
import { AddressBookError } from "../l1/deployment/addressBook.ts";
import { ProfileError } from "../l1/staking/profile.ts";
import { RegistrationFileError } from "../node/registration.ts";
import { ContinuationError } from "../opstack/chain/continuation.ts";
import { DraftError } from "../opstack/chain/draft.ts";
import { SettingsError } from "../opstack/chain/settings.ts";
import { AssertionError } from "../runtime/assert.ts";
import { messageOf } from "../runtime/errors.ts";
import { mayPass } from "../runtime/mayPass.ts";
import { NetworkFileError } from "../sdk/networkFile.ts";
import { KeystoreError } from "./keystore.ts";
import { OptionError } from "./options.ts";
import { SecretFileError } from "./secretFile.ts";
import { printNotice, print } from "./terminal.ts";

const EXIT_FAILURE = 1;

/** Prints an error in one sentence, and sets the exit code. Only failed assertions have a stack trace. */
export function reportFailure(error: unknown): void {
  process.exitCode = exitCodeOf(error);
  printNotice(`crema: ${describeError(error)}`);
  if (process.argv.includes("--json")) print(toJson({ error: errorValue(error) }));
}

export function exitCodeOf(error: unknown): number {
  return isConfiguration(error) ? EXIT_CONFIG : EXIT_FAILURE;
}

/**
 * Converts an error to machine-readable form: its type, its message, and any other fields, such as a transaction hash.
 */
function errorValue(error: unknown): Readonly<Record<string, unknown>> {
  const message = describeError(error);
  if (!(error instanceof Error) || "shortMessage" in error) return { type: "Error", message };
  const details = Object.entries(error).filter(([name]) => name !== "name" && name !== "cause");
  return { type: error.name, message, ...Object.fromEntries(details) };
}

/** Describes an error in one sentence. Avoids the long messages from ethers, which contain whole transactions. */
export function describeError(error: unknown): string {
  if (error instanceof AssertionError) return error.stack ?? error.message;
  // A number that the contract's type cannot hold.
  if (isError(error, "INVALID_ARGUMENT")) return `${error.argument} cannot be ${String(error.value)}`;
  if (error instanceof Error && "shortMessage" in error) return String(error.shortMessage);
  return messageOf(error);
}

/** Returns whether this is a configuration error, which a restart alone will not fix. */
export function isConfiguration(error: unknown): boolean {
  const files = [AddressBookError, RegistrationFileError, KeystoreError, NetworkFileError];
  const kinds = [ConfigError, OptionError, ...files, ProfileError, SettingsError, DraftError, ContinuationError];
  return !mayPass(error) && [...kinds, SecretFileError, OtherChainError].some((kind) => error instanceof kind);
}
