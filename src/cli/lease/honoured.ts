import { OptionError } from "../../base/program/options.ts";
import { when } from "../../base/runtime/when.ts";
import type { LeasesBook } from "../../l1/deployment/leasesBook.ts";
import { DAY_MS } from "../../l1/leases.ts";
import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import { upgradeStatus } from "../../protocol/api/upgradeViews.ts";
import type { Rules } from "../../protocol/Rules.ts";
import { NetworkFileError, readNetworkFile } from "../../sdk/networkFile.ts";
import { readRoute } from "../node/status.ts";
import type { Plan } from "../staking/plan.ts";
import type { Terms } from "./quote.ts";

const NODES_MAX = 4;

type View = Pick<UpgradeStatus, "rules" | "pending">;

/** Empty if the file is a bare address book, or if its nodes are unreachable or run the first release. */
export async function askForRules(networkFile: string): Promise<readonly View[]> {
  let urls: readonly string[];
  try {
    urls = readNetworkFile(networkFile).nodeUrls.slice(0, NODES_MAX);
  } catch (error) {
    if (error instanceof NetworkFileError) return [];
    throw error;
  }
  const answers = await Promise.allSettled(urls.map((url) => readRoute(url, "/v1/rules", upgradeStatus)));
  return answers.flatMap((answer) => (answer.status === "fulfilled" && answer.value.isCurrent ? [answer.value] : []));
}

/**
 * LEASE-14: a contract sells whether or not nodes honour it, and refunds nothing for that. The answers are not verified, so this
 * throws only if all of them agree. `added` is undefined for the address book's contract.
 */
export function requireHonoured(
  views: readonly View[],
  added: LeasesBook | undefined,
  { firstDay, lastDay }: Pick<Terms, "firstDay" | "lastDay">,
): Plan["terms"] {
  const contract = added === undefined ? "the original Leases" : `contract ${String(added.number)} at ${added.address}`;
  const isIn = ({ leases }: Rules): boolean =>
    added === undefined
      ? leases.original
      : leases.added.some(({ number, address }) => number === added.number && address === added.address);
  const isUnnamed = ({ rules, pending }: View): boolean => !isIn(rules) && !(pending && isIn(pending.rules));
  if (views.length === 0) {
    const doubt = `nodes honour ${contract} only while their rules name it: see \`upgrade status\``;
    return added === undefined ? [] : [["ATTENTION", doubt]];
  }
  if (views.every(isUnnamed)) {
    throw new OptionError(
      `the network's rules do not name ${contract}, so nodes would ignore this lease: pass one that they name as --leases-book`,
    );
  }
  const doubtOf = (view: View): string | undefined => {
    const next = view.pending?.rules;
    if (isUnnamed(view)) return `one node says that its rules do not name ${contract}, so it would ignore this lease`;
    if (next === undefined || isIn(next) === isIn(view.rules)) return undefined;
    const from = when(next.notBeforeMs);
    if (isIn(next)) {
      const wait = next.notBeforeMs > firstDay * DAY_MS ? `, on ${from} at the earliest` : "";
      return `nodes ignore ${contract} until the pending rules take effect${wait}. Days before that are not refunded`;
    }
    if (next.notBeforeMs >= (lastDay + 1) * DAY_MS) return undefined;
    return `pending rules drop ${contract} from ${from}. Nodes then ignore this lease, and its remaining days are not refunded`;
  };
  const doubt = views.map(doubtOf).find((each) => each !== undefined);
  return doubt === undefined ? [] : [["ATTENTION", doubt]];
}
