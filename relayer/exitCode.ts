import { ConfigError, EXIT_CONFIG } from "../src/config/configTable.ts";
import { AddressBookError } from "../src/l1/deployment/addressBook.ts";
import { L1DataError, L1UnavailableError, L1WrongChainError } from "../src/l1/rpc/l1Errors.ts";
import { SecretFileError } from "../src/program/secretFile.ts";
import { codeOf, toError } from "../src/runtime/errors.ts";
import { mayPass } from "../src/runtime/mayPass.ts";
import { FileSystemError } from "../src/storage/fileSystem.ts";
import { BackendError, BackendUnavailableError } from "./backends/backend.ts";
import { FolderInUseError } from "./backends/folderLock.ts";
import { OutboxUnavailableError } from "./outboxFolder.ts";
import { KeyInUseError } from "./tx/levelStore.ts";
import { KeyError, SignerUnavailableError } from "./tx/signer.ts";

export const EXIT_FAILURE = 1;

/** No relayer responds at the configured address. */
export class NoAnswerError extends Error {
  override readonly name = "NoAnswerError";
}

/** Only the operator can cure these, so a service manager must not restart the relayer. */
const LASTING = [ConfigError, AddressBookError, SecretFileError, KeyError, KeyInUseError, BackendError];
/** These may pass, and their messages say all there is to say. */
const PASSING = [
  ...[L1UnavailableError, L1DataError, L1WrongChainError, SignerUnavailableError, NoAnswerError],
  ...[BackendUnavailableError, OutboxUnavailableError, FolderInUseError, FileSystemError],
];

export function isLasting(error: unknown): boolean {
  return !mayPass(error) && LASTING.some((kind) => error instanceof kind);
}

/** OPS-7: what to print and how to exit after an error. Only an error that looks like a bug gets a stack trace. */
export function describeFailure(thrown: unknown): { readonly text: string; readonly exitCode: number } {
  const error = toError(thrown);
  if (isLasting(error)) return { text: error.message, exitCode: EXIT_CONFIG };
  const isSystemError = [error, error.cause].some((each) => /^E(?!RR_)[A-Z_]+$/.test(codeOf(each) ?? ""));
  const isExpected = isSystemError || mayPass(error) || PASSING.some((kind) => error instanceof kind);
  return { text: isExpected ? error.message : (error.stack ?? error.message), exitCode: EXIT_FAILURE };
}
