import { z } from "zod";

const counts = z.record(z.string(), z.number());
const chain = z.object({
  role: z.string(),
  draining: z.boolean(),
  l1: z.object({ height: z.string(), committee: z.string() }).optional(),
  finalized: z.object({ height: z.string() }).optional(),
  costPerDay: z.object({ ether: z.string(), transactions: z.number() }),
  endpoints: z.array(
    z.object({ url: z.string(), healthy: z.boolean(), limited: z.boolean(), lastError: z.string().optional() }),
  ),
  transactions: counts,
  jobs: counts,
});
const status = chain.extend({
  ready: z.boolean(),
  problems: z.array(z.string()),
  address: z.string(),
  queue: z.string(),
  otherChains: z.record(z.string(), chain).default({}),
});

type Chain = z.output<typeof chain>;

/** Describes a relayer's `/status` for a person. Returns undefined if it has an unknown form. */
export function describeStatus(body: unknown): string | undefined {
  const parsed = status.safeParse(body);
  if (!parsed.success) return undefined;
  const { ready, problems, address, queue, otherChains } = parsed.data;
  return [
    `The relayer is ${ready ? "ready" : "not ready"}. Its account is ${address}, and its queue is ${queue}.`,
    ...problems.map((problem) => `- ${problem}`),
    ...describeChain("L1", parsed.data),
    ...Object.entries(otherChains).flatMap(([id, each]) => describeChain(`chain ${id}`, each)),
  ].join("\n");
}

function describeChain(name: string, { role, draining, l1, finalized, costPerDay, ...rest }: Chain): string[] {
  const active = draining ? "is draining, so it takes no new work" : "is active";
  const cost = Number(costPerDay.ether).toLocaleString("en-US", { maximumSignificantDigits: 3 });
  const rows: readonly (readonly [string, string])[] = [
    ["posted block", l1 === undefined ? "not read yet" : `${l1.height}, with committee ${l1.committee}`],
    ["final block", finalized?.height ?? "not read yet"],
    ["cost per day", `${cost} ether (transactions: ${String(costPerDay.transactions)})`],
    ["transactions", listed(rest.transactions)],
    ["jobs", listed(rest.jobs)],
    ...rest.endpoints.map((endpoint) => ["endpoint", `${endpoint.url} ${conditionOf(endpoint)}`] as const),
  ];
  return [
    "",
    `On ${name}, it ${role === "active" ? active : `is on standby${draining ? " and draining" : ""}`}.`,
    ...rows.map(([label, text]) => `  ${label}${" ".repeat(14 - label.length)}${text}`),
  ];
}

function conditionOf({ healthy, limited, lastError }: Chain["endpoints"][number]): string {
  if (limited) return "is limiting the rate of requests";
  return healthy ? "works" : `is failing: ${lastError ?? "it lags behind the others"}`;
}

function listed(found: Chain["jobs"]): string {
  const present = Object.entries(found).filter(([, count]) => count > 0);
  return present.length === 0 ? "none" : present.map(([kind, count]) => `${String(count)} ${kind}`).join(", ");
}
