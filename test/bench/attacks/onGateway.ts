import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:net";

import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { gatewayPid } from "../../support/gatewayPid.ts";
import { steadily, strangersAddress, type Attack } from "./attack.ts";

/** Addresses that the floods of requests come from. */
const ADDRESSES = 64;
const CONNECTIONS = 128;
const JUNK_BYTES = 250_000;
const RESTART_POLL_MS = 50;
const ignore = (): void => undefined;

/** Incomplete requests and data that is not HTTP. */
const BEGINNINGS: readonly (string | Uint8Array)[] = [
  "GET /v1/status HTTP/1.1\r\nHost: gateway\r\n",
  "POST /v1/namespaces/1/transactions HTTP/1.1\r\nHost: gateway\r\nContent-Length: 100000\r\n\r\n0x",
  `GET /${"a".repeat(20_000)}`,
  systemRandom.bytes(1_000),
];

export const halfOpen: Attack = {
  by: "stranger",
  onGateway: "flood",
  run: ({ gateway }, signal) =>
    steadily(1_000, signal, (number) => {
      const { hostname: host, port } = new URL(gateway);
      const localAddress = strangersAddress(number);
      const socket = connect({ host, port: Number(port), localAddress, signal })
        .on("error", ignore)
        .resume();
      socket.write(BEGINNINGS[number % BEGINNINGS.length] ?? "");
    }),
};

/** Sends requests without waiting for responses. It poses as a local proxy, which may set the client's address. */
function createFlood(gateway: string, signal: AbortSignal) {
  const agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS });
  signal.addEventListener("abort", () => {
    agent.destroy();
  });
  return (number: number, path: string, body?: Uint8Array): void => {
    const headers = {
      "x-forwarded-for": strangersAddress(number % ADDRESSES),
      ...(body && { "content-type": "application/octet-stream", "content-length": body.length }),
    };
    const options = { agent, signal, headers, method: body === undefined ? "GET" : "POST" };
    const asked = request(new URL(path, gateway), options, (answer) => answer.on("error", ignore).resume());
    asked.on("error", ignore).end(body);
  };
}

const DEAR_PATHS = [
  "/v1/blocks?from=0&limit=100",
  "/v1/namespaces/1/blocks?from=1&limit=50",
  "/v1/blocks/latest/payload",
  "/v1/history/100/1",
  "/metrics",
];

export const queries: Attack = {
  by: "stranger",
  onGateway: "flood",
  run: ({ gateway }, signal) => {
    const ask = createFlood(gateway, signal);
    return steadily(1_000, signal, (number) => {
      ask(number, DEAR_PATHS[number % DEAR_PATHS.length] ?? "");
    });
  },
};

export const namespaces: Attack = {
  by: "stranger",
  onGateway: "flood",
  run: ({ gateway }, signal) => {
    const submit = createFlood(gateway, signal);
    return steadily(3_000, signal, (number) => {
      submit(number, `/v1/namespaces/${String(1_000_000 + number)}/transactions`, systemRandom.bytes(8));
    });
  },
};

export const junk: Attack = {
  by: "stranger",
  onGateway: "flood",
  run: ({ gateway }, signal) => {
    const submit = createFlood(gateway, signal);
    return steadily(40, signal, (number) => {
      submit(number, "/v1/namespaces/1000000/transactions", randomBytes(JUNK_BYTES));
    });
  },
};

export const stoppedGateway: Attack = {
  by: "stranger",
  onGateway: "signal",
  run: async ({ log }, signal) => {
    const pid = gatewayPid(log);
    if (pid !== undefined) process.kill(pid, "SIGSTOP");
    if (!signal.aborted) await once(signal, "abort");
    if (pid !== undefined) process.kill(pid, "SIGCONT");
  },
};

export const killedGateway: Attack = {
  by: "stranger",
  onGateway: "signal",
  run: async ({ log }, signal) => {
    let killed: number | undefined;
    while (!signal.aborted) {
      const pid = gatewayPid(log);
      if (pid !== undefined && pid !== killed) process.kill(pid, "SIGKILL");
      killed = pid;
      await sleep(systemClock, RESTART_POLL_MS);
    }
  },
};
