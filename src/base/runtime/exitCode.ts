import { mayPass } from "./mayPass.ts";

/** A restart may help. */
export const EXIT_FAILURE = 1;
/** Only the operator can help, so a service manager must not restart the program. */
export const EXIT_CONFIG = 2;

/** A failure that is not a bug. Its message says all there is to say, so it is reported without a stack trace. */
export abstract class ExpectedError extends Error {
  /** This is a getter, because `--json` prints every field of an error. */
  get exitCode(): number {
    return EXIT_FAILURE;
  }
}

/** A setting, a file or a key is wrong. A restart cannot cure that, unless the message quotes a fault of the machine. */
export abstract class SetupError extends ExpectedError {
  override get exitCode(): number {
    return mayPass(this) ? EXIT_FAILURE : EXIT_CONFIG;
  }
}

export function exitCodeOf(error: unknown): number {
  return error instanceof ExpectedError ? error.exitCode : EXIT_FAILURE;
}

/** Returns whether a restart alone will not fix this error. */
export function needsOperator(error: unknown): boolean {
  return exitCodeOf(error) === EXIT_CONFIG;
}
