import type { JSX } from "preact";

import { systemClock } from "../../src/base/runtime/clock.ts";
import { date, percent, span, time } from "../format.ts";
import type { Uptime } from "../uptime.ts";
import { Section } from "./basics.tsx";

const DAY_MS = 86_400_000;

/** A validator's uptime, with one bar per period. */
export function UptimeSection({ uptime, name }: { readonly uptime: Uptime; readonly name: string }): JSX.Element {
  const { share, periods, fromMs } = uptime;
  const lengthMs = systemClock.wallMs() - fromMs;
  return (
    <Section title="Uptime" from="node">
      <p>
        <b>{percent(share, 2)}</b> <span class="soft">in the last {span(lengthMs)}</span>
      </p>
      <div class="up" role="img" aria-label={`Uptime over time, ${String(periods.length)} periods`}>
        {periods.map((period) => (
          <i
            key={period.fromMs}
            title={`From ${date(period.fromMs)}${lengthMs < 2 * DAY_MS ? `, ${time(period.fromMs)}` : ""}: ${
              period.share === undefined ? "had no seat" : percent(period.share, 1)
            }`}
            style={{ "--part": percent(period.share ?? 0) }}
          />
        ))}
      </div>
      <p class="small faint under">
        The share of epochs in which {name} signed or proposed blocks. A validator isn’t slashed for being offline, but
        it can lose rewards.
      </p>
    </Section>
  );
}
