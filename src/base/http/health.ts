import type { Registry } from "@prometheus-io/client";
import type { FastifyReply } from "fastify";

type Eventually<T> = T | Promise<T>;

/** The answer to a probe. It is sent with status 200 or 503. */
export interface Verdict {
  readonly isOk: boolean;
  readonly body: object;
}

/** What a program says about itself. Anything that is thrown goes to the server's error handler. */
export interface HealthReports {
  /** `/healthz`: not OK if the program cannot recover by itself. */
  liveness(): Eventually<Verdict>;
  /** `/readyz`: OK if the program is doing its job. */
  readiness(): Eventually<Verdict>;
  /** `/metrics`, in Prometheus's text format. */
  metrics(): Promise<string>;
  /** `/status`, for a program that has it. */
  readonly status?: () => Eventually<object>;
}

const METRICS_MEDIA_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** Turns a program's reports into responses. Each server lists the routes that it promises, and answers them with this. */
export class HealthAnswers {
  readonly #reports: HealthReports;

  constructor(reports: HealthReports) {
    this.#reports = reports;
  }

  async liveness(reply: FastifyReply): Promise<FastifyReply> {
    return sendVerdict(reply, await this.#reports.liveness());
  }

  async readiness(reply: FastifyReply): Promise<FastifyReply> {
    return sendVerdict(reply, await this.#reports.readiness());
  }

  async metrics(reply: FastifyReply): Promise<FastifyReply> {
    const text = await this.#reports.metrics();
    return reply.type(METRICS_MEDIA_TYPE).send(text);
  }

  async status(): Promise<object> {
    return (await this.#reports.status?.()) ?? {};
  }
}

function sendVerdict(reply: FastifyReply, { isOk, body }: Verdict): FastifyReply {
  return reply.code(isOk ? 200 : 503).send(body);
}

export interface StatusSource {
  readonly registry: Registry;
  readonly isReady: () => boolean;
  /** Whether the process cannot recover by itself. */
  readonly isHelpless: () => boolean;
  /** Returns a human-readable status. Calling it also updates the metrics. */
  readonly status: () => Readonly<Record<string, unknown>>;
}

/** The reports of a program whose probes repeat its status, with `healthy` or `ready` added. */
export function reportsFromStatus({ registry, isReady, isHelpless, status }: StatusSource): HealthReports {
  return {
    liveness: () => {
      const healthy = !isHelpless();
      return { isOk: healthy, body: { healthy, ...status() } };
    },
    readiness: () => {
      const ready = isReady();
      return { isOk: ready, body: { ready, ...status() } };
    },
    metrics: () => {
      status();
      return registry.metrics();
    },
    status,
  };
}
