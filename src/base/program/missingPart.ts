import { codeOf, messageOf } from "../runtime/errors.ts";
import { SetupError } from "../runtime/exitCode.ts";
import { IS_PACKAGE } from "./installation.ts";

/** How to get the optional dependencies. */
export const INSTALL_OPTIONAL = `run \`npm ${IS_PACKAGE ? "install" : "ci"} --include=optional\` where Crema is installed`;

/** A command needs an optional dependency, which users of the SDK may leave out. */
export class MissingPartError extends SetupError {
  override readonly name = "MissingPartError";

  constructor(packageName: string) {
    super(`this command needs the npm package ${packageName}, which is not installed: ${INSTALL_OPTIONAL}`);
  }
}

/** Turns Node's failure to find a package into a `MissingPartError`. Returns any other error as it is. */
export function explainMissingPart(error: unknown): unknown {
  if (codeOf(error)?.endsWith("MODULE_NOT_FOUND") !== true) return error;
  const name = /^Cannot find (?:package|module) '((?:@[\w.-]+\/)?\w[\w.-]*)/.exec(messageOf(error))?.[1];
  return name === undefined ? error : new MissingPartError(name);
}
