import type { JSX } from "preact";
import { useState } from "preact/hooks";

import type { Summary } from "../chain/explorer.ts";
import { connection } from "../connection.ts";
import { number, percent, span } from "../format.ts";
import { countIn, timeOf, useBlockFeed, type BlockFeed } from "../blockFeed.ts";
import { EmptyState, Facts, Icon, Section } from "../parts/basics.tsx";
import { BlocksTable } from "../parts/blocksTable.tsx";
import { Lanes } from "../parts/lanes.tsx";
import { Retirement } from "../parts/notices.tsx";
import { PendingRules } from "../parts/pendingRules.tsx";
import { SeatBar, votingPower } from "../parts/seatBar.tsx";
import { useQuery, useNow } from "../store.ts";

const CHECKPOINT_MS = 5_000;
const ROWS = 10;
/** If the latest block is older than this, the page shows its age. */
const BEHIND_MS = 30_000;

/** The whole network at a glance. */
export function NetworkScreen(): JSX.Element {
  const [isPaused, setPaused] = useState(() => matchMedia("(prefers-reduced-motion:reduce)").matches);
  const feed = useBlockFeed(isPaused);
  const { remote } = connection();
  const { value: posted } = useQuery("checkpoint", () => remote.checkpoint(), CHECKPOINT_MS, isPaused);
  const { summaries, status, nodeFailure } = feed;
  const block = newestShown(feed);
  if (nodeFailure !== undefined || status === undefined || block === undefined) return <NoBlocks feed={feed} />;
  return (
    <>
      <h1 class="sr">Network</h1>
      <Headline feed={feed} block={block} posted={posted} isPaused={isPaused} />
      <Proven feed={feed} />
      <Retirement />
      <PendingRules isPaused={isPaused} />
      <section class="sec">
        <header>
          <h2>Live blocks by rollup</h2>
          <span class="chips small faint">
            <span class="key" aria-hidden="true">
              Less data <i data-l="0" /> <i data-l="1" /> <i data-l="2" /> <i data-l="3" /> <i data-l="4" /> More
            </span>
            <button
              type="button"
              class="btn sm"
              id="pause"
              onClick={() => {
                setPaused(!isPaused);
              }}
            >
              {isPaused ? "Resume" : "Pause"}
            </button>
          </span>
        </header>
        <Lanes summaries={summaries} />
      </section>
      <div class="two">
        <Section title="Latest blocks" from="node">
          <BlocksTable
            isPaused={isPaused}
            summaries={summaries.slice(-ROWS).toReversed()}
            posted={posted?.height}
            countOf={countIn}
            sizeOf={({ payloadBytes }) => payloadBytes}
          />
        </Section>
        <aside>
          {posted !== undefined && (
            <Section title="On Ethereum" from="ethereum">
              <Facts
                of={[
                  [
                    "Latest Crema block",
                    <a key="" href={`#/blocks/${String(posted.height)}`}>
                      {number(posted.height)}
                    </a>,
                  ],
                  [
                    "Newest committee",
                    <a key="" href="#/committees">
                      {number(posted.committees)}
                    </a>,
                  ],
                ]}
              />
            </Section>
          )}
          <Section title="This node" from="node">
            <Facts
              of={[
                ["Connected validators", number(status.peers)],
                ["Pending transactions", number(status.mempool.transactions)],
                ["Epoch", number(status.epoch)],
              ]}
            />
          </Section>
        </aside>
      </div>
    </>
  );
}

/** The newest block that was verified, or just the newest one while nothing can be verified. */
function newestShown({ summaries, verified, proofFailure }: BlockFeed): Summary | undefined {
  const proven = summaries.findLast(({ height, hash }) => verified.get(height) === hash);
  return proofFailure === undefined ? (proven ?? summaries.at(-1)) : summaries.at(-1);
}

function NoBlocks({ feed: { nodeFailure, summaries } }: { readonly feed: BlockFeed }): JSX.Element {
  const now = useNow();
  const last = summaries.at(-1);
  if (nodeFailure === undefined) {
    return (
      <>
        <h1 class="sr">Network</h1>
        <p class="say">Waiting for the first block…</p>
      </>
    );
  }
  const before =
    last === undefined
      ? ""
      : `The last block it sent was ${number(last.height)}, ${span(now - Number(last.timestamp))} ago. `;
  return (
    <>
      <h1 class="sr">Network</h1>
      <EmptyState
        title="This node isn’t responding"
        text={`${before}The network may be fine. You can still stake, because that only needs Ethereum. This page will update automatically once the node is back.`}
      >
        <a class="btn" href="#/validators">
          See the validators
        </a>
      </EmptyState>
    </>
  );
}

interface SentencesProps {
  readonly feed: BlockFeed;
  readonly block: Summary;
  readonly posted: { readonly freshAtMs: number; readonly committees: number } | undefined;
  readonly isPaused: boolean;
}

function Headline({ feed: { status, summaries }, block, posted, isPaused }: SentencesProps): JSX.Element {
  const now = useNow(undefined, isPaused);
  const ageMs = now - Number(block.timestamp);
  const blockMs = timeOf(summaries) / Math.max(1, summaries.length - 1);
  const left = status === undefined ? 0n : status.epochLength - (block.height % status.epochLength);
  const isChanging = status !== undefined && posted !== undefined && posted.committees > Number(status.committee);
  return (
    <div class="say" id="say">
      <span>
        Block <a href={`#/blocks/${String(block.height)}`}>{number(block.height)}</a>{" "}
        {block.finalMs !== undefined && ageMs < BEHIND_MS ? (
          <>
            was confirmed in <b>{number(block.finalMs / 1_000, 2)} seconds</b>.
          </>
        ) : (
          <>
            was confirmed <b>{span(ageMs)} ago</b>.
          </>
        )}
      </span>{" "}
      {posted !== undefined && (
        <span>
          Ethereum is up to date as of <b>{span(now - posted.freshAtMs)}</b> ago.
        </span>
      )}{" "}
      {isChanging && (
        <span>
          A new committee takes over in <b>{span(Number(left) * blockMs)}</b>.
        </span>
      )}
    </div>
  );
}

function Proven({ feed: { latest, proofFailure, verified } }: { readonly feed: BlockFeed }): JSX.Element {
  if (proofFailure !== undefined || latest === undefined || verified.size === 0) {
    const reason =
      proofFailure === undefined
        ? "Checking the latest block…"
        : proofFailure.kind === "ethereum"
          ? "Not verified: this page can’t reach Ethereum. Connect a wallet to check against your own connection."
          : `Not verified: ${proofFailure.message}`;
    return (
      <p class="seen">
        <Icon name={proofFailure === undefined ? "search" : "warning"} />
        <span>{reason}</span>
      </p>
    );
  }
  const { signed, count } = votingPower(latest.seats);
  const members = latest.seats.length;
  return (
    <>
      <p class="seen" id="proven">
        <Icon name="check" />
        <span>
          <b>Verified in your browser.</b> {count} of {members} validators signed the latest block, with{" "}
          {percent(signed, 0)} of voting power. More than two-thirds is needed.{" "}
          <a href={`#/blocks/${String(latest.height)}`}>See the proof</a>
        </span>
      </p>
      <SeatBar seats={latest.seats} label={`${String(count)} of ${String(members)} validators signed`} />
    </>
  );
}
