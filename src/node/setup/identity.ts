import { ConfigError } from "../../base/config/configTable.ts";
import type { Bls } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { KeystoreError, readPasswordFile } from "../../base/program/keystore.ts";
import type { Password } from "../../base/program/password.ts";
import { readKey } from "../../base/program/secrets.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Random } from "../../base/runtime/random.ts";
import { FileSystemError } from "../../base/storage/fileSystem.ts";
import { checkFolderFormat } from "../../base/storage/format.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { ProtectionRecordError } from "../../base/storage/recordFiles.ts";
import type { Domain } from "../../protocol/Domain.ts";
import { openLocalKeys, type LocalKeys } from "../signer/localKeys.ts";
import { InterchangeError } from "../signer/protectionInterchange.ts";
import { RemoteKeys } from "../signer/remoteKeys.ts";
import type { Link, LinkEvents } from "../signer/remoteMessages.ts";
import type { VotingKeys } from "../signer/signer.ts";
import { connectToSigner, signerAddress, SignerAddressError, type SignerAddress } from "../signer/signerAddress.ts";
import {
  openValidatorKeys,
  readNextTransportKey,
  readTransportKey,
  type TransportKey,
  type ValidatorKeys,
} from "../signer/validatorKeys.ts";
import type { NodeConfig } from "./nodeConfig.ts";

type KeySettings = Pick<NodeConfig, "keyDir" | "keyPasswordFile">;

/** The newest keys of a validator. Throws `ConfigError` if they are missing or cannot be opened. */
export async function readKeys(settings: KeySettings, bls: Pick<Bls, "publicKey">): Promise<ValidatorKeys> {
  const { directory, password } = await openDirectory(settings);
  return configured("keyDir", openValidatorKeys(nodeFileSystem, directory, password, bls));
}

/** The key directory and its password. Throws `ConfigError`. */
export async function openDirectory({
  keyDir,
  keyPasswordFile,
}: KeySettings): Promise<{ readonly directory: string; readonly password: Password }> {
  if (keyDir === null) throw new ConfigError(["keyDir is missing: a validator needs keys (crema keygen)"]);
  if (keyPasswordFile === null)
    throw new ConfigError(["keyPasswordFile is missing: it is needed to decrypt the keys in keyDir"]);
  checkFolderFormat({ name: "the key directory", version: 1 }, keyDir);
  const password = await configured("keyPasswordFile", readPasswordFile(keyPasswordFile));
  return { directory: keyDir, password };
}

/** Converts errors caused by a wrong setting into a `ConfigError`. */
export async function configured<T>(setting: string, reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    // The process that holds the lock may be exiting, so a restart can help.
    if (error instanceof ProtectionRecordError && error.fault === "locked") throw error;
    if (error instanceof FileSystemError && error.fault === "denied") {
      throw new ConfigError([`${setting}: ${error.message}; give the files to the user that runs this program`]);
    }
    const kinds = [KeystoreError, ProtectionRecordError, InterchangeError, SignerAddressError];
    if (error instanceof Error && kinds.some((kind) => error instanceof kind)) {
      throw new ConfigError([`${setting}: ${error.message}`]);
    }
    throw error;
  }
}

/** The key by which other nodes recognize this one. */
export async function openTransportKey(settings: KeySettings): Promise<TransportKey> {
  const { directory, password } = await openDirectory(settings);
  return configured("keyDir", readTransportKey(directory, password));
}

/** Opens the pending transport key, if there is one. The node switches to it once it appears on L1. */
export async function openNextTransportKey(settings: KeySettings): Promise<TransportKey | undefined> {
  const { directory, password } = await openDirectory(settings);
  return readNextTransportKey(directory, password);
}

export interface KeyPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly bls: Pick<Bls, "publicKey" | "sign">;
  /** The salt is the genesis hash. */
  readonly domain: Domain & { readonly salt: Hash };
}

/** The voting keys in `keyDir`. Throws `ConfigError` if a record belongs to another key. */
export async function openOwnKeys(settings: KeySettings, ports: KeyPorts): Promise<LocalKeys> {
  const { directory, password } = await openDirectory(settings);
  const { clock, logger, bls, domain } = ports;
  const options = { fileSystem: nodeFileSystem, directory, password, domain, bls, clock, logger };
  return configured("keyDir", openLocalKeys(options));
}

export interface OpenedKeys extends VotingKeys {
  /** Why the last connection to the remote signer ended. The text is public, so it does not contain the address. */
  readonly signerFault?: () => string | undefined;
  close(): Promise<void> | void;
}

/** The voting keys in `keyDir`, or those of a remote signer. */
export async function openVotingKeys(
  settings: KeySettings & Pick<NodeConfig, "signer" | "signerSecretFile">,
  ports: KeyPorts,
  isReady: () => boolean,
): Promise<OpenedKeys> {
  if (settings.signer === null) return openOwnKeys(settings, ports);
  const address = await readSignerAddress("signer", settings.signer, settings.signerSecretFile);
  const { clock, random, logger, domain } = ports;
  let fault: string | undefined;
  const connect = (events: LinkEvents): Link =>
    connectToSigner(address, {
      received: events.received,
      closed: (reason) => {
        fault =
          reason === undefined
            ? "the connection was closed or timed out"
            : (/\bE[A-Z_]{4,}\b/.exec(reason)?.[0] ?? reason);
        events.closed(reason);
      },
    });
  const keys = new RemoteKeys({ clock, random, logger, isReady, genesis: domain.salt, connect });
  return Object.assign(keys, { signerFault: () => fault });
}

/** The address of the remote signer, with the secret that it shares with its nodes. Throws `ConfigError`. */
export async function readSignerAddress(
  setting: string,
  text: string,
  secretFile: string | null,
): Promise<SignerAddress> {
  if (secretFile === null) return configured(setting, signerAddress(text, undefined));
  return configured(setting, signerAddress(text, Buffer.from(readKey(secretFile, "signerSecretFile", "refuse"))));
}
