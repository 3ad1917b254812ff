import { until } from "../../support/until.ts";

/** A network that is being killed again and again needs longer than other tests allow. */
const TIMEOUT_MS = 240_000;

export async function eventually(what: string, holds: () => Promise<boolean>): Promise<void> {
  await until(what, holds, TIMEOUT_MS);
}
