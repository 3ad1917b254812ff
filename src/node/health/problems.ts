import { span } from "../../base/runtime/span.ts";
import type { Health, HealthProblem } from "../../protocol/api/health.ts";

/** Every problem that a node can have, and what to do about it. Metrics and alerts use the same names. */
const PROBLEMS = {
  starting: ["The node is starting.", "Wait a moment."],
  stopping: ["The node is stopping.", "If you did not stop it, read its log."],
  "catching-up": [
    "The node is catching up: its newest block is {age} old.",
    "Wait. If its height stops increasing, check that it can reach the nodes listed in `gateways`.",
  ],
  stuck: [
    "The node is behind, but has stored no block for {age}.",
    "Check that it can reach the other members or the nodes listed in `gateways`, and that they still have the old payloads.",
  ],
  lagging: [
    "The node receives blocks, but is not catching up: its newest block is {age} old.",
    "Check that this machine's clock is not fast, that the nodes listed in `gateways` are up to date, and that the CPU, disk and network keep up.",
  ],
  clock: [
    "This machine's clock is wrong.",
    "Set the clock, and keep it synchronized with NTP. See docs/runbook/CremaClockWrong.md.",
  ],
  gateway: [
    "The node's gateway, which serves the HTTP API, is not working.",
    "The node keeps restarting it. See docs/runbook/CremaGatewayFailing.md.",
  ],
  "no-source": ["The node has no working source of blocks.", "Check the URLs in `gateways`."],
  "unknown-committee": [
    "The committee has not appeared on L1 yet.",
    "Check that the endpoints in `l1Urls` are synced. A new network has to wait for its first committee.",
  ],
  stale: [
    "The newest final block is {age} old.",
    "Compare the height with another node's. If the other node is ahead, check this node's network connection. Otherwise, the whole chain has stalled.",
  ],
  "record-lost": [
    "This validator's signing record is lost, so it cannot sign.",
    "The node's log shows the path. Do not restore the record from a backup; follow docs/operating/moving.md.",
  ],
  "signer-unreachable": [
    "The remote signer is not responding, so this validator cannot sign.",
    "Check that `crema signer run` is running and reachable from this machine.",
  ],
  "record-exported": [
    "This validator's signing record was exported, so it cannot sign on this machine.",
    "If the validator runs elsewhere now, stop this node. Otherwise, import the record here.",
  ],
  "record-imported": [
    "This validator's signing record was imported, so it will start voting in the next epoch.",
    "Wait for the next epoch.",
  ],
  "foreign-signature": [
    "Another machine has signed with this validator's key, so this node has stopped signing.",
    "Find that machine and stop it. Then give the validator a new voting key.",
  ],
  "signer-refuses": ["The signer refuses to sign in this epoch.", "See the node's log for the reason."],
  "unknown-transport-key": [
    "L1 lists a different transport key for this validator, so other nodes reject its votes.",
    "Sign a registration with the keys in use (`crema register sign`), and send it with `crema validator announce`.",
  ],
  slashed: [
    "This validator was slashed.",
    "Find out which machine double-signed. See docs/spec/slashing.md for the penalty and when it applies.",
  ],
  fork: [
    "This node has seen conflicting finalizations and has stopped voting.",
    "Coordinate with the other operators as described in docs/runbook/CremaFork.md.",
  ],
  "light-client": [
    "The light client on L1 has expired or is frozen, so all validators have stopped voting.",
    "Coordinate with the other operators as described in docs/runbook/CremaLightClientDead.md.",
  ],
  retired: [
    "This deployment has ended, so all validators have stopped voting.",
    "Keep the node running while rollups and relayers need its blocks. See docs/operating/new-contracts.md.",
  ],
  "rules-unsupported": [
    "This release cannot run the rules in force, so the node has stopped voting.",
    "Upgrade the node. See docs/runbook/CremaRulesUnsupported.md.",
  ],
  "rules-unknown": [
    "The node has lacked the record of its last handover for {age}, so it does not know the rules and cannot vote.",
    "Check that it can reach the other members, or the nodes listed in `gateways`.",
  ],
  "no-peers": [
    "No other member of the committee is connected.",
    "Check that your firewall allows connections to and from the addresses that `crema members` lists.",
  ],
  "no-quorum": [
    "The connected members of the committee are too few for a quorum.",
    "Run `crema members` to see which are missing. Check your firewall, and then contact their operators.",
  ],
  "l1-silent": ["L1 has not been read for {age}.", "Check the endpoints in `l1Urls`."],
  "l1-stalled": [
    "The L1 endpoints have reported no new finalized block for {age}.",
    "Check that the endpoints in `l1Urls` and their consensus clients are synced. If they are, L1 itself is not finalizing.",
  ],
  "not-voting": [
    "The validator is in the committee, but has not voted for {age}.",
    "See docs/runbook/CremaNotVoting.md for possible causes.",
  ],
} as const satisfies Readonly<Record<string, readonly [message: string, remedy: string]>>;

export type NodeProblem = keyof typeof PROBLEMS;
export const NODE_PROBLEMS: readonly string[] = Object.keys(PROBLEMS);

/** Problems that do not go away until the operator does something. */
const LASTING: ReadonlySet<NodeProblem> = new Set([
  "record-lost",
  "record-exported",
  "foreign-signature",
  "unknown-transport-key",
  "slashed",
  "retired",
  "rules-unsupported",
  "clock",
]);

/** Failures of this machine, or of a service that it depends on. */
const LOCAL: ReadonlySet<string> = new Set<NodeProblem>([
  "gateway",
  "l1-silent",
  "l1-stalled",
  "signer-unreachable",
  "signer-refuses",
]);

/** Whether something is broken. With any other problem, a node may just be waiting for the rest of the network to start. */
export function isBroken({ duty, problems }: Health): boolean {
  return problems.some(
    ({ code, isLasting }) => isLasting || LOCAL.has(code) || (code === "no-source" && duty === "observer"),
  );
}

/** A problem that was found, with its circumstances. */
export interface Finding {
  readonly code: NodeProblem;
  readonly ageMs?: number;
  /** Sentences that name the cause. They are public, like the rest of the message. */
  readonly detail?: string | undefined;
  /** Marks a problem that may also pass by itself as one that will not. */
  readonly isLasting?: boolean;
}

export function describeProblem({ code, ageMs = 0, detail, isLasting = LASTING.has(code) }: Finding): HealthProblem {
  const [text, remedy] = PROBLEMS[code];
  const message = text.replace("{age}", span(ageMs));
  return { code, message: detail === undefined ? message : `${message} ${detail}`, remedy, isLasting };
}
