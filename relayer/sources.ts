import type { Logger } from "../src/base/runtime/logger.ts";
import { domainOf, type Ports } from "./assemble.ts";
import type { RelayerConfig } from "./config.ts";
import type { ClientSources, Policy, Preflight } from "./duties/duty.ts";
import type { Session } from "./session.ts";
import { hasLastFailed } from "./tx/intentStatus.ts";

/** Builds the inputs of the duties. Without a session, no intent is reported as open. */
export function createSources(
  ports: Ports,
  config: RelayerConfig,
  session: Pick<Session, "outbox" | "manager"> | undefined,
  logger: Logger,
  isAdvanceAsked = (): boolean => false,
): ClientSources {
  const { book, reader, stake, nodes, posted, freezes } = ports;
  return {
    reader,
    stake,
    nodes,
    posted,
    freezes,
    logger,
    contracts: book,
    domain: domainOf(book),
    preflight: (to, data) => preflight(ports, to, data),
    isOpen: (group) =>
      session?.outbox.intents().some(({ intent }) => {
        const kind = intent.group === group ? session.manager.status(intent.id)?.kind : undefined;
        return kind === "planned" || kind === "pending";
      }) ?? false,
    isBusy: (group) => session?.manager.isBusy(group) ?? false,
    hasLastFailed: (group) => session !== undefined && hasLastFailed(session.outbox, group),
    policy: policyOf(config),
    isAdvanceAsked,
  };
}

function policyOf({ postEveryBlocks, postEverySeconds, postDeadlineSeconds, ...config }: RelayerConfig): Policy {
  const { rotate, pay, recordOutages } = config;
  const post = {
    everyBlocks: BigInt(postEveryBlocks),
    everySeconds: BigInt(postEverySeconds),
    deadlineSeconds: BigInt(postDeadlineSeconds),
  };
  return { post, rotate, pay, recordOutages };
}

async function preflight(ports: Ports, to: string, data: string): Promise<Preflight> {
  const outcome = await ports.chain.simulate({ from: ports.signer.address, to, data });
  if (outcome.kind === "ok") return { kind: "ok" };
  const { verdict, name } = ports.classify(outcome.revertData);
  return { kind: "refused", verdict, name };
}
