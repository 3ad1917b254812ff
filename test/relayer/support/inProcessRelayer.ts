import { readRelayerConfig } from "../../../relayer/config.ts";
import { startRelayers, type Running } from "../../../relayer/run.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { LogFields, Logger } from "../../../src/base/runtime/logger.ts";
import { prepareEnvironment, type RelayerSettings } from "./relayerSettings.ts";
import { RunningRelayer, type LogLine } from "./runningRelayer.ts";

/** A whole relayer, with its queue, outbox and HTTP server, but without the cost of a new process. */
export class InProcessRelayer extends RunningRelayer {
  readonly lines: readonly LogLine[];
  readonly #running: Running;
  #stopping: Promise<void> | undefined;
  #failure: Error | undefined;

  private constructor(running: Running, lines: readonly LogLine[]) {
    super();
    this.#running = running;
    this.lines = lines;
    running.failed().catch((cause: unknown) => (this.#failure = new Error("the relayer has failed", { cause })));
  }

  static async start(settings: RelayerSettings): Promise<InProcessRelayer> {
    const env = prepareEnvironment(settings);
    const config = readRelayerConfig({ flags: {}, env });
    const lines: LogLine[] = [];
    return new InProcessRelayer(await startRelayers(config, env["PATH"] ?? "", loggerInto(lines)), lines);
  }

  ready(): Promise<LogLine> {
    const started = this.lines.find(({ msg }) => msg === "started");
    return Promise.resolve(expectPresent(started, "the line that gives the relayer's URL"));
  }

  /** Rejects if the relayer has met an error that would have ended its process. */
  async stop(): Promise<void> {
    await (this.#stopping ??= this.#running.stop());
    if (this.#failure !== undefined) throw this.#failure;
  }
}

function loggerInto(lines: LogLine[], common: LogFields = {}): Logger {
  const write = (msg: string, fields?: LogFields): void => void lines.push({ ...common, ...fields, msg });
  return {
    debug: write,
    info: write,
    warn: write,
    error: write,
    child: (fields) => loggerInto(lines, { ...common, ...fields }),
  };
}
