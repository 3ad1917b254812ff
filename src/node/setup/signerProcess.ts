import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

import { ConfigError } from "../../base/config/configTable.ts";
import { listen } from "../../base/http/listen.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { messageOf, toError } from "../../base/runtime/errors.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { mayPass } from "../../base/runtime/mayPass.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { aborted } from "../../base/runtime/timeLimit.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../../l1/deployment/clusterFile.ts";
import * as Scalar from "../../protocol/api/scalars.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import type { Resume } from "../../protocol/Resume.ts";
import type { Retire } from "../../protocol/Retire.ts";
import type { Upgrade } from "../../protocol/Upgrade.ts";
import { listenForNodes, type SignerListener } from "../signer/signerAddress.ts";
import { SignerService } from "../signer/signerService.ts";
import { openOwnKeys, readSignerAddress } from "./identity.ts";
import { openBls } from "./openBls.ts";
import type { SignerConfig } from "./signerConfig.ts";

/** Signs for a validator's nodes until `signal` aborts. Rejects if the signing record cannot be written. */
export async function runSigner(config: SignerConfig, logger: Logger, signal: AbortSignal): Promise<void> {
  const cluster = readClusterFile(config.clusterFile);
  const book = readAddressBook(config.addressBook);
  checkDeployment(cluster, book);
  const genesis = Genesis.hash(cluster);
  const domain = { chainId: BigInt(cluster.l1ChainId), stakeTable: book.stakeTable, salt: genesis };
  const address = await readSignerAddress("listen", config.listen, config.signerSecretFile);
  const ports = { clock: systemClock, random: systemRandom, logger };
  const keys = await openOwnKeys(config, { ...ports, domain, bls: await openBls() });
  const failed = Promise.withResolvers<never>();
  const service = new SignerService({
    ...ports,
    keys,
    genesis,
    isAllowed: (resume) => Promise.resolve(isAllowed(config.keyDir ?? "", resume, logger)),
    isUpgradeAllowed: (upgrade) => isUpgradeAllowed(config.keyDir ?? "", upgrade, logger),
    isRetirementAllowed: (retire) => isRetirementAllowed(config.keyDir ?? "", retire, logger),
    onFatal: (error) => failed.reject(toError(error)),
  });
  let listener: SignerListener | undefined;
  try {
    const server = { listen: () => listenForNodes(address, (link) => service.accept(link), logger) };
    listener = await ("path" in address
      ? server.listen().catch((error: unknown) => {
          if (mayPass(error)) throw error;
          throw new ConfigError([`listen: cannot bind to ${config.listen}: ${messageOf(error)}`]);
        })
      : listen(server, { what: "the signer", host: address.host, port: address.port, settings: "listen" }));
    const fields = (): { listen: string; keys: number } => ({ listen: config.listen, keys: keys.signers().length });
    logger.info("started", fields());
    let isReady = false;
    const announce = (): void => {
      // Local keys are on standby only if none of them can sign.
      if (isReady || keys.isStandby()) return;
      isReady = true;
      logger.info("ready", fields());
    };
    keys.onChange(announce);
    announce();
    await Promise.race([failed.promise, aborted(signal)]);
  } finally {
    service.close();
    await listener?.close();
    await keys.close();
  }
}

/** The file in the key directory with the resume that the operator has allowed. */
const ALLOWED_RESUME = "allowed-resume.json";
const allowed = z.object({ epoch: Scalar.epoch, block: Scalar.hash, committee: Scalar.committeeId });

/** SIGN-11: authorizes the signer to sign a resume, replacing any earlier authorization. Nodes cannot do this. */
export function allowResume(keyDirectory: string, request: z.input<typeof allowed>): void {
  const parsed = allowed.safeParse(request);
  if (!parsed.success) throw new ConfigError([z.prettifyError(parsed.error)]);
  writeFileDurably(join(keyDirectory, ALLOWED_RESUME), `${JSON.stringify(request)}\n`, { mode: 0o600 });
}

function isAllowed(keyDirectory: string, { epoch, block, committee }: Resume, logger: Logger): boolean {
  const found = readAllowed(join(keyDirectory, ALLOWED_RESUME), allowed, "resume", logger);
  return found?.epoch === epoch && found.block === block && found.committee === committee;
}

/** The file in the key directory with the upgrade that the operator has allowed. */
const ALLOWED_UPGRADE = "allowed-upgrade.json";
const allowedUpgrade = z.object({ number: Scalar.uint64, rulesHash: Scalar.hash });

/** SIGN-15: authorizes the signer to sign an upgrade, replacing any earlier authorization. */
export function allowUpgrade(keyDirectory: string, upgrade: Upgrade): void {
  const text = `${JSON.stringify(z.encode(allowedUpgrade, upgrade))}\n`;
  writeFileDurably(join(keyDirectory, ALLOWED_UPGRADE), text, { mode: 0o600 });
}

export function isUpgradeAllowed(keyDirectory: string, { number, rulesHash }: Upgrade, logger: Logger): boolean {
  const found = readAllowed(join(keyDirectory, ALLOWED_UPGRADE), allowedUpgrade, "upgrade", logger);
  return found?.number === number && found.rulesHash === rulesHash;
}

/** The file in the key directory with the retirement that the operator has allowed. */
const ALLOWED_RETIREMENT = "allowed-retirement.json";
const allowedRetirement = z.object({ height: Scalar.height, committee: Scalar.committeeId });

/** END-6: authorizes the signer to sign a retirement, replacing any earlier authorization. */
export function allowRetirement(keyDirectory: string, retire: Retire): void {
  const text = `${JSON.stringify(z.encode(allowedRetirement, retire))}\n`;
  writeFileDurably(join(keyDirectory, ALLOWED_RETIREMENT), text, { mode: 0o600 });
}

export function isRetirementAllowed(keyDirectory: string, { height, committee }: Retire, logger: Logger): boolean {
  const found = readAllowed(join(keyDirectory, ALLOWED_RETIREMENT), allowedRetirement, "retirement", logger);
  return found?.height === height && found.committee === committee;
}

function readAllowed<T>(path: string, schema: z.ZodType<T>, what: string, logger: Logger): T | undefined {
  if (!existsSync(path)) return undefined;
  try {
    return schema.parse(JSON.parse(readFileSync(path, "utf8")));
  } catch (error) {
    // The file may belong to another user, for example root.
    logger.error(`cannot read the allowed ${what}`, { path, error });
    return undefined;
  }
}
