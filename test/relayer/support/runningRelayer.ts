import * as z from "zod";

import { until } from "../../support/until.ts";

export type LogLine = Readonly<Record<string, unknown>>;

/** Every duty runs within three rounds, and the first of these may have begun before the call. */
const ROUNDS = 4;

const statusSchema = z.looseObject({
  role: z.enum(["active", "standby"]),
  draining: z.boolean(),
  endpoints: z.array(z.looseObject({ limited: z.boolean() })),
  transactions: z.record(z.string(), z.number()),
  jobs: z.record(z.string(), z.number()),
});
export type Status = z.output<typeof statusSchema>;

/** A relayer as its operator sees it, through its log and its HTTP routes. */
export abstract class RunningRelayer {
  abstract readonly lines: readonly LogLine[];

  /** Resolves with the log line that says that the relayer has started, whether or not it can work. */
  abstract ready(): Promise<LogLine>;

  async url(): Promise<string> {
    return String((await this.ready())["http"]);
  }

  /** Returns the body of a route's response, whatever its status. */
  async get(path: string): Promise<string> {
    return (await fetch(`${await this.url()}${path}`)).text();
  }

  async status(): Promise<Status> {
    return statusSchema.parse(JSON.parse(await this.get("/status")));
  }

  /** Returns the value of a series, which is named together with its labels. */
  async metric(series: string): Promise<number | undefined> {
    const line = (await this.get("/metrics")).split("\n").find((each) => each.startsWith(`${series} `));
    return line === undefined ? undefined : Number(line.slice(series.length));
  }

  async untilActive(): Promise<void> {
    await this.ready();
    await until("the relayer holds the key", async () => (await this.status()).role === "active");
  }

  async untilDrained(): Promise<void> {
    await until("the relayer has released the key", async () => {
      const { role, draining } = await this.status();
      return draining && role === "standby";
    });
  }

  /** Waits for enough rounds that every duty has run. */
  async rounds(): Promise<void> {
    await this.ready();
    const lastRound = (): Promise<number | undefined> => this.metric("crema_relayer_round_timestamp_seconds");
    let last = await until("the relayer reports its rounds", lastRound);
    for (let seen = 0; seen < ROUNDS; seen++) {
      last = await until("another round has ended", async () => {
        const round = await lastRound();
        return round !== last && round;
      });
    }
  }
}
