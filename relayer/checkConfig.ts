import type { Clock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { silentLogger } from "../src/base/runtime/logger.ts";
import { readAddressBook } from "../src/l1/deployment/addressBook.ts";
import { addRemotes, createPorts, type Ports } from "./assemble.ts";
import { BackendUnavailableError } from "./backends/backend.ts";
import { warningsAbout, type RelayerConfig } from "./config.ts";
import { probeProofs } from "./duties/proofProbe.ts";
import { checkSecrets } from "./http/secrets.ts";
import { openSigner } from "./keys/openSigner.ts";
import { askForProofs } from "./l1/askForProofs.ts";

export interface CheckedConfig {
  readonly address: string;
  /** What would keep the relayer from working, but not from starting. */
  readonly warnings: readonly string[];
}

/** Validates the address books, the key and the secret files as `run` does, and tries Redis, the signers and L1's proofs. */
export async function checkConfig(config: RelayerConfig, clock: Clock): Promise<CheckedConfig> {
  // A wrong file is reported before a signing service can fail.
  readAddressBook(config.addressBook);
  const signer = await openSigner(config, clock);
  checkSecrets(config);
  const ofRedis = await checkRedis(config);
  const { ports, remotes } = addRemotes(config, createPorts(config, signer, clock, silentLogger), clock, silentLogger);
  const all = [ports, ...remotes.map((remote) => remote.ports)];
  const found = await Promise.all([...all.map(signerProblem), ...(remotes.length > 0 ? [proofProblem(ports)] : [])]);
  for (const each of all) each.close();
  const problems = new Set(found.filter((problem) => problem !== undefined));
  return { address: signer.address, warnings: [...warningsAbout(config), ...ofRedis, ...problems] };
}

/**
 * Returns warnings, or throws `BackendError` if Redis refuses the settings, which would stop `run` as well. A server that
 * does not answer says nothing about the settings, and this check may run where it cannot be reached.
 */
export async function checkRedis({ queue, redisUrl }: Pick<RelayerConfig, "queue" | "redisUrl">): Promise<string[]> {
  if (redisUrl === null || (queue !== "redis" && queue !== "auto")) return [];
  const { redisBackend } = await import("./backends/redis.ts");
  const warnings: string[] = [];
  const warn = (message: string): void => {
    warnings.push(message);
  };
  try {
    await (await redisBackend("redis", redisUrl, { ...silentLogger, warn })).close();
  } catch (error) {
    if (!(error instanceof BackendUnavailableError)) throw error;
    warn(`REDIS_URL could not be checked: ${error.message}`);
  }
  return warnings;
}

async function signerProblem({ signer, chain }: Ports): Promise<string | undefined> {
  return signer.check?.(chain.chainId).then(() => undefined, messageOf);
}

function proofProblem({ l1Client, book }: Ports): Promise<string | undefined> {
  return l1Client.endpoints.head().then(
    (head) => probeProofs(askForProofs(l1Client), book.stakeTable, BigInt(head)),
    (error: unknown) => `L1's storage proofs could not be checked: ${messageOf(error)}`,
  );
}
