import { ask, canAsk } from "../../base/program/terminal.ts";

/** The user did not agree. */
export class NotConfirmedError extends Error {
  override readonly name = "NotConfirmedError";

  constructor(advice: string) {
    super(`nothing was sent: ${advice}`);
  }
}

/** Throws unless the user agrees. For an irreversible action, the user has to type `phrase` instead of "yes". */
export async function confirm(phrase?: string): Promise<void> {
  if (!canAsk()) {
    throw new NotConfirmedError("there is no terminal to ask for confirmation, so add --yes if you agree");
  }
  const isAgreed =
    phrase === undefined
      ? /^y(es)?$/i.test(await ask("Sign and send it? [y/N] "))
      : (await ask(`You cannot undo this. Type "${phrase}" to continue: `)) === phrase;
  if (!isAgreed) throw new NotConfirmedError("you did not confirm");
}
