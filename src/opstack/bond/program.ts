import { AbiCoder, getAddress, id, type BaseWallet } from "ethers";

import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { quantity64 } from "../../base/codec/schemas.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { createNativeBls } from "../../base/crypto/blsNative.ts";
import { reportsFromStatus } from "../../base/http/health.ts";
import { listen } from "../../base/http/listen.ts";
import { callFor, createRpc, type Rpc } from "../../base/http/rpcClient.ts";
import { createServer } from "../../base/http/server.ts";
import { Problems } from "../../base/program/problems.ts";
import { onceSynced, untilAnswered, type StartupPorts } from "../../base/program/startup.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { isLost, ProtectionRecordError } from "../../base/storage/recordFiles.ts";
import * as Statement from "../../protocol/rollup/Statement.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../sdk/networkFile.ts";
import { READING_CREMA } from "../../sdk/service/cremaProblems.ts";
import { LeaseWatch } from "../../sdk/service/leaseWatch.ts";
import { addHealthRoutes } from "../healthRoutes.ts";
import { hex } from "../payload.ts";
import { Backlog } from "./backlog.ts";
import { BondSigner, KeyInUseError, L2, type BondKey, type BondObserver } from "./bondSigner.ts";
import type { SignerConfig } from "./config.ts";
import { createMetrics, type Metrics } from "./metrics.ts";
import { openSigningRecord, type Signatory, type SigningRecord } from "./signingRecord.ts";
import { describe, isReady, measure, type StatusPorts } from "./status.ts";

const L1 = "L1 (l1Url)";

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
  stop: AbortSignal,
): Promise<void> {
  const clock = systemClock;
  const problems = new Problems(logger, clock);
  const metrics = createMetrics();
  const lease = new LeaseWatch(config, logger, clock);
  const network = readNetworkFile(config.network);
  const [l1, l2] = [createRpc({ url: config.l1Url }), createRpc({ url: config.l2Url })];
  let running: { readonly signer: BondSigner; readonly record: SigningRecord } | undefined;

  const failing = (): readonly string[] => [...new Set([...problems.all, ...(running?.signer.problems ?? [])])];
  const state = (): StatusPorts => ({
    backlog: running?.signer.backlog ?? new Backlog(),
    signed: running?.record.signed ?? { number: undefined, hash: undefined },
    nowMs: clock.wallMs(),
  });
  const app = createServer({ exposure: "private" });
  const reports = reportsFromStatus({
    registry: metrics.registry,
    isReady: () => isReady(state(), failing()),
    isHelpless: () => state().backlog.refused !== undefined,
    status: () => {
      const now = state();
      measure(metrics, now);
      return { status: describe(now, failing()), signed: now.signed.number?.toString(), problems: failing() };
    },
  });
  addHealthRoutes(app, reports);

  const ended = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal]);
  const startup = { problems, clock, signal };
  let record: SigningRecord | undefined;
  try {
    // The status is served first, so that it can name a node that is down at boot.
    const url = await listen(app, {
      what: "the status server",
      host: config.httpHost,
      port: config.httpPort,
      settings: "httpHost, httpPort",
    });
    const chainId = await untilAnswered(startup, L2, () => callFor(l2, quantity64, "eth_chainId", [], { signal }));
    if (chainId === undefined) return;
    await untilAnswered(startup, L1, () => checkBond(l1, config.bond, key.address, chainId, startup));
    if (isAborted(signal)) return;
    const namespace = NamespaceId(chainId);
    record = await openRecord(config, { address: key.address, namespace });
    const client = await clientFromNetworkFile(config.network, {
      bls: await createNativeBls(),
      ...lease.clientOptions(namespace, signal),
      onPoll: (failure) => {
        problems.note(READING_CREMA, failure);
      },
    });
    const signer = new BondSigner({
      client,
      key,
      record,
      l1,
      l2,
      clock,
      logger,
      random: systemRandom,
      chain: { genesis: network.genesisHash, namespace, owner: config.owner },
      domain: Statement.domainOf(BigInt(network.chainId), config.bond),
      observer: observerOf(metrics),
    });
    running = { signer, record };
    logger.info("signing for the bond", { bond: config.bond, sequencer: key.address, http: url });
    void problems.watch(L1, () => l1.call("eth_blockNumber", [], { signal }), signal);
    await signer.run(signal);
  } catch (error) {
    // A restart does not help. The operator has to find the other signer, or the newer record.
    throw error instanceof KeyInUseError ? new ConfigError([error.message]) : error;
  } finally {
    ended.abort();
    await app.close();
    await record?.close();
  }
}

function observerOf({ statements, copies, refusals }: Metrics): BondObserver {
  return {
    stated: () => {
      statements.inc();
    },
    copied: () => {
      copies.inc();
    },
    refused: (reason) => {
      refusals.inc({ reason });
    },
  };
}

/** Checks that the bond belongs to this chain, and that its sequencer has this key. */
async function checkBond(l1: Rpc, bond: Hex, key: Hex, chainId: bigint, startup: StartupPorts): Promise<void> {
  const { signal } = startup;
  const read = async (name: string, type: string): Promise<unknown> => {
    const call = { to: bond, data: id(`${name}()`).slice(0, 10) };
    const answer = await callFor(l1, hex, "eth_call", [call, "latest"], { signal });
    if (answer === "0x") throw new ConfigError([`bond: there is no SequencerBond at ${bond} on this L1`]);
    return AbiCoder.defaultAbiCoder().decode([type], answer)[0];
  };
  const [sequencer, chain] = await onceSynced(l1, startup, async () => [
    await read("SEQUENCER", "address"),
    await read("CHAIN_ID", "uint256"),
  ]);
  if (sequencer !== getAddress(key)) {
    throw new ConfigError([
      `bondKeyFile is the key of ${getAddress(key)}, but the bond's sequencer is ${String(sequencer)}`,
    ]);
  }
  if (chain !== chainId) {
    throw new ConfigError([`the bond belongs to chain ${String(chain)}, but l2Url serves ${String(chainId)}`]);
  }
}

async function openRecord({ recordDir, bondKeyFile }: SignerConfig, signatory: Signatory): Promise<SigningRecord> {
  try {
    return await openSigningRecord(nodeFileSystem, recordDir, signatory);
  } catch (error) {
    if (!(error instanceof ProtectionRecordError)) throw error;
    const problem = `recordDir: ${error.message}`;
    // The process that holds the lock may be exiting.
    if (error.fault === "locked") throw new Error(problem, { cause: error });
    if (!isLost(error)) throw new ConfigError([problem]);
    const command = `crema op-signer record --bond-key-file ${bondKeyFile} --record-dir <a new folder> --chain-id ${String(signatory.namespace)} --above <the highest block number that the chain has ever reached>`;
    throw new ConfigError([
      `${problem}. Do not restore a backup. Run \`${command}\`, and set recordDir to that folder`,
    ]);
  }
}
