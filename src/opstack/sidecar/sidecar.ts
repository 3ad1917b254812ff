import { join } from "node:path";
import * as z from "zod";

import { createNativeBls } from "../../crypto/blsNative.ts";
import { listen } from "../../http/listen.ts";
import { createRpc } from "../../http/rpcClient.ts";
import { Problems } from "../../program/problems.ts";
import { readEngineSecret, readKey } from "../../program/secrets.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { sleep, systemClock } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import { systemRandom } from "../../runtime/random.ts";
import { isAborted } from "../../runtime/timeLimit.ts";
import { withoutRepeats } from "../../runtime/withoutRepeats.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../sdk/networkFile.ts";
import { READING_CREMA } from "../../sdk/service/cremaProblems.ts";
import { readLeases } from "../../sdk/service/leaseFile.ts";
import { submitterOf } from "../../sdk/transactions/lease.ts";
import { Checkpoints } from "../chain/checkpoint.ts";
import type { Chain } from "../chain/confirmedChain.ts";
import { createBlockCheck } from "../checks/createBlockCheck.ts";
import { parseRollupConfig } from "../checks/rollupConfig.ts";
import { createOrderCheck } from "../ordering/createOrderCheck.ts";
import { NamespaceReader } from "../ordering/namespaceReader.ts";
import type { Payload } from "../payload.ts";
import { createConductor, NotConfirmedError } from "./conductor.ts";
import type { SidecarConfig } from "./config.ts";
import { createMetrics } from "./metrics.ts";
import { createOpNode, OP_NODE } from "./opNode.ts";
import { Peers } from "./peers.ts";
import { createPeerServer } from "./peerServer.ts";
import { Session, type SessionPorts } from "./session.ts";
import { describe } from "./status.ts";

const RETRY_MS = 1_000;
/** How long another checker's refusal stays in the status. */
const REFUSAL_AGE_MS = 5_000;
const STARTING = "starting the sidecar";

const chainConfig = z.looseObject({ l2_chain_id: z.int().positive(), block_time: z.int().positive() });

async function openCheckpoints(dataDir: string | null, chain: Chain, logger: Logger): Promise<Checkpoints | undefined> {
  if (dataDir === null) return undefined;
  const { checkpoints, ignored } = await Checkpoints.open(join(dataDir, "checkpoints"), chain);
  if (ignored !== undefined) logger.info("no checkpoint to continue from", { reason: ignored });
  return checkpoints;
}

/** Runs a sidecar until the signal aborts. */
export async function runSidecar(config: SidecarConfig, log: Logger, signal: AbortSignal): Promise<void> {
  const clock = systemClock;
  const logger = withoutRepeats(log, clock);
  const seed = config.keyFile === null ? undefined : readKey(config.keyFile, "keyFile", logger);
  const jwtSecret = readEngineSecret(config.engineJwtFile);
  const leasesFor = readLeases(config, logger);
  const network = readNetworkFile(config.network);
  const metrics = createMetrics();
  const nodeRpc = createRpc({ url: config.opNodeUrl });
  const opNode = createOpNode(nodeRpc);
  const engine = createRpc({ url: config.engineUrl, jwtSecret });
  const l1 = createRpc({ url: config.l1Url });
  const bls = await createNativeBls();
  const outside = new Problems(log, clock);

  let session: Session | undefined;
  /** Why the sidecar has stopped, and the serial number of the settings at that time. */
  let stop: { readonly reason: string; readonly serial: number } | undefined;
  let checked = 0n;
  let refusal: { readonly text: string; readonly atMs: number } | undefined;

  const halted = (): string | undefined => stop?.reason;
  const halt = (reason: string, serial: number): void => {
    if (stop !== undefined) return;
    stop = { reason, serial };
    metrics.halted.set(1);
    logger.error(
      "halted: no blocks are signed or forwarded until the owner publishes settings with a block to continue from",
      {
        reason,
      },
    );
  };
  // An alert counts refusals, and Prometheus ignores the first increase of a new series.
  for (const { name } of config.peers ?? []) metrics.refusals.inc({ checker: name }, 0);
  const peers = new Peers({
    peers: config.peers ?? [],
    clock,
    fetch,
    refused: (checker, reason, isBroken) => {
      metrics.refusals.inc({ checker });
      refusal = { text: `${checker}: ${reason}`, atMs: clock.monotonicMs() };
      session?.notSigned(checker, reason);
      if (isBroken) logger.warn(`the checker ${checker} cannot be asked for signatures`, { reason });
      else logger.debug("a checker did not sign", { checker, reason });
    },
  });
  const problems = (): readonly string[] => [...new Set([...outside.all, ...(session?.problems ?? [])])];
  const status = () => {
    const confirmed = session?.confirmed;
    const node = session?.feeder.status;
    const isRecent = refusal !== undefined && clock.monotonicMs() - refusal.atMs < REFUSAL_AGE_MS;
    const hasUnconfirmedHead = session?.feeder.hasUnconfirmedHead ?? false;
    if (node !== undefined) {
      metrics.unsafeHead.set(Number(node.unsafe.number));
      metrics.safeHead.set(Number(node.safe.number));
      metrics.safeTimestamp.set(Number(node.safe.timestamp));
    }
    metrics.strayHead.set(hasUnconfirmedHead ? 1 : 0);
    metrics.forkDiffers.set(session?.forkDifference === undefined ? 0 : 1);
    return {
      status: describe({
        confirmed,
        problems: problems(),
        hasUnconfirmedHead,
        opNode: node,
        halted: halted(),
        isChecker: session?.seat() !== undefined,
        isSequencer: config.sequencer,
        isOffering: (session?.offers.inFlight ?? 0) > 0,
        refusal: isRecent ? refusal?.text : undefined,
      }),
      head: confirmed && { number: String(confirmed.head.number), hash: confirmed.head.hash },
      isReady: isReady(),
      problems: problems(),
    };
  };
  const mayStart = (): boolean =>
    stop === undefined && session?.confirmed.isCaughtUp === true && session.confirmed.settings !== undefined;
  const isReady = (): boolean => {
    if (session === undefined || !mayStart() || !session.confirmed.hasBegun) return false;
    const lacksSeat = config.sequencer && session.seat() === undefined;
    return !lacksSeat && !session.feeder.hasUnconfirmedHead && problems().length === 0;
  };

  async function commit(payload: Payload): Promise<void> {
    const present = session;
    const beganMs = clock.monotonicMs();
    if (stop !== undefined) throw new NotConfirmedError(stop.reason);
    if (present === undefined) throw new NotConfirmedError("the sidecar is not ready yet");
    const offerResult = await present.commit(payload);
    const result = offerResult.kind === "confirmed" ? "won" : offerResult.kind;
    metrics.confirmSeconds.observe({ result }, (clock.monotonicMs() - beganMs) / 1_000);
    logger.debug("responded to op-node", { block: payload.number, ...offerResult, ms: clock.monotonicMs() - beganMs });
    if (offerResult.kind === "lost") {
      throw new NotConfirmedError(`another sequencer's block ${String(payload.number)} was confirmed`);
    }
    if (offerResult.kind === "refused") {
      logger.warn("rejected a block from op-node", { block: payload.number, reason: offerResult.reason });
      throw new NotConfirmedError(offerResult.reason);
    }
  }

  const isHelpless = (): boolean => stop !== undefined;
  const conductor = createConductor({ logger, metrics, commit, isReady, isHelpless, status, mayStart });
  const peerServer = await createPeerServer({
    attest: (request, left) =>
      session?.attester.attest(request, AbortSignal.any([left, signal])) ??
      Promise.resolve({ kind: "refused", reason: "this sidecar is not ready yet", isFinal: false }),
  });

  async function runSession(): Promise<void> {
    let reader: NamespaceReader | undefined;
    let part = OP_NODE;
    try {
      const rollup = await nodeRpc.call("optimism_rollupConfig", [], { signal });
      const { l2_chain_id: chainId, block_time: blockTime } = chainConfig.parse(rollup);
      const at = await opNode.status(signal);
      outside.worked(OP_NODE);
      part = STARTING;
      const namespace = NamespaceId(BigInt(chainId));
      const client = await clientFromNetworkFile(config.network, {
        bls,
        leases: leasesFor(namespace),
        onPoll: (failure) => {
          outside.note(READING_CREMA, failure);
        },
      });
      const check = createBlockCheck({
        engine,
        l1,
        rollup,
        confirmations: config.l1Confirmations,
        clock,
        overlook:
          config.l1Check === "warn"
            ? ({ number }, { rule, reason }) => {
                logger.warn("L1 would contradict this block; ignoring that because l1Check is set to warn", {
                  block: number,
                  rule,
                  reason,
                });
              }
            : undefined,
      });
      reader = new NamespaceReader({ client, namespace, rpc: engine, clock, logger });
      const chain = { genesis: network.genesisHash, namespace, owner: config.owner };
      const ports: SessionPorts = {
        chain,
        checkpoints: await openCheckpoints(config.dataDir, chain, logger),
        client,
        opNode,
        peers,
        metrics,
        clock,
        logger,
        check,
        halt,
        orderCheck: createOrderCheck({ engine, reader, rollup }),
        random: systemRandom,
        key: seed && { seed, publicKey: submitterOf(seed) },
        isSequencer: config.sequencer,
        standbyDelayMs: config.standbyDelayMs,
        blockTimeMs: blockTime * 1_000,
        forks: parseRollupConfig(rollup).forks,
        restartCommand: config.restartCommand ?? undefined,
        halted,
        continued: (serial) => {
          if (stop === undefined || serial <= stop.serial) return;
          stop = undefined;
          metrics.halted.set(0);
          logger.info("the owner has named the block to continue from", { serial });
        },
      };
      outside.worked(STARTING);
      part = READING_CREMA;
      session = await Session.begin(ports, at, checked, signal);
      outside.worked(READING_CREMA);
      part = STARTING;
      await session.run();
      checked = session.feeder.checked;
    } catch (error) {
      if (!isAborted(signal)) outside.failed(part, error);
      await sleep(clock, RETRY_MS, signal);
    }
    reader?.close();
    session = undefined;
  }

  try {
    const { rpcHost, rpcPort, peerHost, peerPort } = config;
    const forOpNode = await listen(conductor, {
      what: "the server for op-node",
      host: rpcHost,
      port: rpcPort,
      settings: "rpcHost, rpcPort",
    });
    const forCheckers = await listen(peerServer, {
      what: "the server for other checkers",
      host: peerHost,
      port: peerPort,
      settings: "peerHost, peerPort",
    });
    logger.info("serving", { opNode: forOpNode, checkers: forCheckers });
    // Both are asked only when there is a block to check.
    void outside.watch("the execution client (engineUrl)", () => engine.call("eth_chainId", [], { signal }), signal);
    void outside.watch("L1 (l1Url)", () => l1.call("eth_blockNumber", [], { signal }), signal);
    while (!isAborted(signal)) await runSession();
  } finally {
    await Promise.all([conductor.close(), peerServer.close()]);
  }
}
