import { AbiCoder, getAddress, id, type BaseWallet } from "ethers";
import fastify from "fastify";

import { fromHex, toHex, type Hex } from "../../codec/hex.ts";
import { ConfigError } from "../../config/configTable.ts";
import { createNativeBls } from "../../crypto/blsNative.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import * as Statement from "../../rollup/Statement.ts";
import { systemClock } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import { systemRandom } from "../../runtime/random.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../sdk/networkFile.ts";
import { ProtectionRecordError } from "../../signer/recordFiles.ts";
import { nodeFileSystem } from "../../storage/nodeFileSystem.ts";
import { hex, quantity } from "../payload.ts";
import { callFor, createRpc, untilAnswered, type Rpc } from "../rpc.ts";
import { leasesOf } from "../secrets.ts";
import { addStatusRoutes } from "../statusRoutes.ts";
import { BondSigner, KeyInUseError, type BondKey } from "./bondSigner.ts";
import type { SignerConfig } from "./config.ts";
import { createMetrics } from "./metrics.ts";
import { openSigningRecord, type SigningRecord } from "./signingRecord.ts";
import { describe, measure } from "./status.ts";

export function bondKey({ address, signingKey }: BaseWallet): BondKey {
  return {
    address: toHex(fromHex(address)),
    sign: (digest) => fromHex(signingKey.sign(digest).serialized),
  };
}

/** Runs the bond signer until the signal aborts. */
export async function runBondSigner(
  config: SignerConfig,
  key: BondKey,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const clock = systemClock;
  const network = readNetworkFile(config.network);
  const [l1, l2] = [createRpc({ url: config.l1Url }), createRpc({ url: config.l2Url })];
  const namespace = await untilAnswered(logger, signal, async () => {
    const chainId = await callFor(l2, quantity, "eth_chainId", [], { signal });
    await checkBond(l1, config.bond, key.address, chainId, signal);
    return NamespaceId(chainId);
  });
  if (namespace === undefined) return;
  const record = await openRecord(config.recordDir, { address: key.address, namespace });
  const metrics = createMetrics();
  const client = await clientFromNetworkFile(config.network, {
    bls: await createNativeBls(),
    leases: leasesOf(config, namespace),
  });
  const signer = new BondSigner({
    ...{ client, key, record, l1, l2, clock, logger, random: systemRandom },
    chain: { genesis: network.genesisHash, namespace, owner: config.owner },
    domain: Statement.domainOf(BigInt(network.chainId), config.bond),
    observer: {
      stated: () => {
        metrics.statements.inc();
      },
      copied: () => {
        metrics.copies.inc();
      },
      refused: (reason) => {
        metrics.refusals.inc({ reason });
      },
    },
  });
  const app = fastify({ requestTimeout: 30_000, forceCloseConnections: true });
  addStatusRoutes(app, {
    registry: metrics.registry,
    isReady: () => signer.backlog.newest !== undefined && signer.backlog.refused === undefined,
    isHelpless: () => signer.backlog.refused !== undefined,
    status: () => {
      const ports = { backlog: signer.backlog, signed: record.signed, nowMs: clock.wallMs() };
      measure(metrics, ports);
      return { status: describe(ports), signed: record.signed.number?.toString() };
    },
  });
  try {
    const url = await app.listen({ host: config.httpHost, port: config.httpPort });
    logger.info("signing for the bond", { bond: config.bond, sequencer: key.address, http: url });
    await signer.run(signal);
  } catch (error) {
    // A restart does not help. The operator has to find the other signer, or the newer record.
    throw error instanceof KeyInUseError ? new ConfigError([error.message]) : error;
  } finally {
    await app.close();
    await record.close();
  }
}

/** Checks that the bond belongs to this chain, and that its sequencer has this key. */
async function checkBond(l1: Rpc, bond: Hex, key: Hex, chainId: bigint, signal: AbortSignal): Promise<void> {
  const read = async (name: string, type: string): Promise<unknown> => {
    const call = { to: bond, data: id(`${name}()`).slice(0, 10) };
    const answer = await callFor(l1, hex, "eth_call", [call, "latest"], { signal });
    if (answer === "0x") throw new ConfigError([`bond: there is no SequencerBond at ${bond} on this L1`]);
    return AbiCoder.defaultAbiCoder().decode([type], answer)[0];
  };
  const [sequencer, chain] = [await read("SEQUENCER", "address"), await read("CHAIN_ID", "uint256")];
  if (sequencer !== getAddress(key)) {
    throw new ConfigError([
      `bondKeyFile is the key of ${getAddress(key)}, but the bond's sequencer is ${String(sequencer)}`,
    ]);
  }
  if (chain !== chainId) {
    throw new ConfigError([`the bond belongs to chain ${String(chain)}, but l2Url serves ${String(chainId)}`]);
  }
}

async function openRecord(
  directory: string,
  signatory: { readonly address: Hex; readonly namespace: NamespaceId },
): Promise<SigningRecord> {
  try {
    return await openSigningRecord(nodeFileSystem, directory, signatory);
  } catch (error) {
    throw error instanceof ProtectionRecordError ? new ConfigError([`recordDir: ${error.message}`]) : error;
  }
}
