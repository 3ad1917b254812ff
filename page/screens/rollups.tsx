import type { JSX } from "preact";

import { systemClock } from "../../src/base/runtime/clock.ts";
import type { Gap } from "../../src/l1/rpc/pastEvents.ts";
import { partOf, rollupsIn, timeOf, useBlockFeed } from "../blockFeed.ts";
import type { Summary } from "../chain/explorer.ts";
import type { Lease } from "../chain/leases.ts";
import { connection } from "../connection.ts";
import { bytes, date, number } from "../format.ts";
import { EmptyState, Crumb, Facts, Head, Loaded, Section, Source } from "../parts/basics.tsx";
import { BlocksTable } from "../parts/blocksTable.tsx";
import { Missing } from "../parts/gap.tsx";
import { Table } from "../parts/table.tsx";
import { useQuery } from "../store.ts";

const CHECKPOINT_MS = 5_000;
const LEASES_MS = 30_000;
const ROWS = 15;

/** A rollup's activity over a range of blocks. */
interface Activity {
  /** The blocks that contain its transactions. */
  readonly blocks: readonly Summary[];
  readonly transactionsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly medianMs: number | undefined;
}

function activityOf(rollup: bigint, summaries: readonly Summary[]): Activity {
  const blocks = summaries.filter((summary) => partOf(summary, rollup).transactions > 0);
  const seconds = Math.max(1, timeOf(summaries) / 1_000);
  const sum = (of: "transactions" | "bytes"): number =>
    blocks.reduce((total, summary) => total + partOf(summary, rollup)[of], 0);
  const times = blocks.flatMap(({ finalMs }) => finalMs ?? []).sort((a, b) => a - b);
  return {
    blocks,
    transactionsPerSecond: sum("transactions") / seconds,
    bytesPerSecond: sum("bytes") / seconds,
    medianMs: times[Math.floor(times.length / 2)],
  };
}

const took = (ms: number | undefined): string => (ms === undefined ? "–" : `${number(ms / 1_000, 2)} s`);

/** Lists the rollups in the latest blocks. */
export function RollupsScreen(): JSX.Element {
  const { summaries, nodeFailure, status } = useBlockFeed();
  const rollups = rollupsIn(summaries);
  const value = status === undefined ? undefined : rollups;
  const refetch = (): void => undefined;
  return (
    <>
      <Head
        title="Rollups"
        text="These chains use Crema to confirm their transactions. The list shows those with transactions in the latest 100 blocks."
      >
        <Source of="node" />
      </Head>
      <Loaded answer={{ value, failure: nodeFailure, refetch }}>
        {(found) =>
          found.length === 0 ? (
            <EmptyState title="No recent transactions" text="Search for a chain ID to find an inactive rollup." />
          ) : (
            <Table
              columns={[
                ["Chain ID"],
                ["Transactions per second", "n"],
                ["Data per second", "n wd"],
                ["Median confirmation", "n"],
              ]}
            >
              {found.map((rollup) => {
                const { transactionsPerSecond, bytesPerSecond, medianMs } = activityOf(rollup, summaries);
                return (
                  <tr key={rollup}>
                    <th scope="row">
                      <a href={`#/rollups/${String(rollup)}`}>{String(rollup)}</a>
                    </th>
                    <td class="n">{number(transactionsPerSecond, 1)}</td>
                    <td class="n wd">{bytes(Math.round(bytesPerSecond))}</td>
                    <td class="n">{took(medianMs)}</td>
                  </tr>
                );
              })}
            </Table>
          )
        }
      </Loaded>
    </>
  );
}

export function RollupScreen({ id }: { readonly id: string }): JSX.Element {
  if (/^\d{1,19}$/.test(id)) return <RollupOf rollup={BigInt(id)} />;
  return (
    <>
      <h1 class="sr">Rollup not found</h1>
      <EmptyState title="There’s no such rollup" text="Rollups are identified by their numeric chain ID.">
        <a class="btn" href="#/rollups">
          See all rollups
        </a>
      </EmptyState>
    </>
  );
}

function RollupOf({ rollup }: { readonly rollup: bigint }): JSX.Element {
  const { remote } = connection();
  const { summaries, status } = useBlockFeed();
  const { value: posted } = useQuery("checkpoint", () => remote.checkpoint(), CHECKPOINT_MS);
  const activity = activityOf(rollup, summaries);
  const isQuiet = status !== undefined && activity.blocks.length === 0;
  const old = useQuery(`old ${String(rollup)} ${String(isQuiet)}`, async () => {
    const newest = isQuiet ? await remote.newestOf(rollup) : undefined;
    return newest === undefined ? [] : remote.summaries(newest > 50n ? newest - 50n : 0n);
  });
  const shown = isQuiet ? activityOf(rollup, old.value ?? []).blocks : activity.blocks;
  const leases = useQuery(
    `leases ${String(rollup)}`,
    () => Promise.all([remote.leases(rollup), remote.leasesGap()]),
    LEASES_MS,
  );
  return (
    <>
      <Crumb to="rollups">Rollups</Crumb>
      <h1 class="sr">Rollup {String(rollup)}</h1>
      <p class="say">
        {isQuiet ? (
          <span>
            Rollup <b>{String(rollup)}</b> has no recent transactions.
          </span>
        ) : (
          <span>
            Rollup <b>{String(rollup)}</b>
            {"’s transactions are confirmed in "}
            <b>{activity.medianMs === undefined ? "…" : `${number(activity.medianMs / 1_000, 2)} seconds`}</b>.
          </span>
        )}
      </p>
      <div class="two">
        <Section title="Latest blocks" from="node">
          {shown.length === 0 ? (
            <p class="soft">This node has no transactions from this rollup.</p>
          ) : (
            <BlocksTable
              summaries={shown.slice(-ROWS).toReversed()}
              posted={posted?.height}
              countOf={(summary) => partOf(summary, rollup).transactions}
              sizeOf={(summary) => partOf(summary, rollup).bytes}
            />
          )}
        </Section>
        <aside>
          {!isQuiet && (
            <Section title="Activity" from="node">
              <Facts
                of={[
                  ["Transactions per second", number(activity.transactionsPerSecond, 1)],
                  ["Data per second", bytes(Math.round(activity.bytesPerSecond))],
                ]}
              />
            </Section>
          )}
          {(leases.value ?? leases.failure) !== undefined && (
            <Section title="Capacity lease" from="ethereum">
              {leases.value === undefined ? (
                <p class="soft">{leases.failure?.message}</p>
              ) : (
                <Leases leases={leases.value[0]} gap={leases.value[1]} />
              )}
            </Section>
          )}
        </aside>
      </div>
    </>
  );
}

interface LeasesProps {
  readonly leases: readonly Lease[];
  readonly gap: Gap | undefined;
}

function Leases({ leases, gap }: LeasesProps): JSX.Element {
  if (leases.length === 0) {
    if (gap !== undefined) return <Missing what="Its leases are unknown" gap={gap} />;
    return <p class="soft">No lease. This rollup shares the open capacity with everyone else.</p>;
  }
  const nowMs = systemClock.wallMs();
  return (
    <>
      {leases.map(({ bytesPerSecond, fromMs, untilMs }) => (
        <Facts
          key={`${String(fromMs)} ${String(untilMs)} ${String(bytesPerSecond)}`}
          of={[
            ["Guaranteed", `${bytes(bytesPerSecond)} per second`],
            [nowMs < fromMs ? "From" : "Until", date(nowMs < fromMs ? fromMs : untilMs)],
          ]}
        />
      ))}
      <p class="small faint under">It can always send this much data, however busy the network is.</p>
      <Missing what="It may have more leases" gap={gap} />
    </>
  );
}
