import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { Clock } from "../../src/base/runtime/clock.ts";
import type { RelayerConfig, RemoteClientConfig } from "../config.ts";
import type { CheckedSigner } from "./checkedSigner.ts";
import { signerFromFile, signerFromKey } from "./localSigner.ts";
import { web3Signer } from "./web3Signer.ts";

/** The timeout for a remote signer. It is shorter than the time after which a transaction is replaced. */
const SIGN_TIMEOUT_MS = 10_000;
const SIGN_ATTEMPTS = 3;
const BOUNDS = { timeoutMs: SIGN_TIMEOUT_MS, attempts: SIGN_ATTEMPTS };

/** Opens the configured signer. */
export async function openSigner(config: RelayerConfig, clock: Clock): Promise<CheckedSigner> {
  if (config.key !== null) return signerFromKey(config.key, "key (CREMA_RELAYER_KEY)");
  const file = config.keyFile ?? config.keystore;
  if (file !== null) return signerFromFile(file, config.keystorePasswordFile ?? undefined);
  if (config.kmsKeyId !== null) {
    // The AWS SDK is large, so it is loaded only when needed.
    const { kmsSigner } = await import("./kmsSigner.ts");
    return kmsSigner({
      ...BOUNDS,
      keyId: config.kmsKeyId,
      region: config.kmsRegion ?? undefined,
      endpoint: config.kmsEndpoint?.[0],
      account: config.signerAddress ?? undefined,
    });
  }
  const [url] = expectPresent(config.web3signerUrl, "web3signerUrl");
  const account = expectPresent(config.signerAddress, "signerAddress");
  return web3Signer({ ...BOUNDS, url: expectPresent(url, "web3signerUrl"), account, clock });
}

/** Returns the signer for another chain, which is L1's unless the entry names its own. The account is the same. */
export function signerForRemote(remote: RemoteClientConfig, onL1: CheckedSigner, clock: Clock): CheckedSigner {
  const { web3signerUrl: url } = remote;
  return url === null ? onL1 : web3Signer({ ...BOUNDS, url, account: onL1.address, clock });
}
