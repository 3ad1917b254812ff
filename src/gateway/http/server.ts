import type { Duplex } from "node:stream";

import fastifyRateLimit from "@fastify/rate-limit";
import fastifyWebsocket from "@fastify/websocket";
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { Registry } from "@prometheus-io/client";

import type { GatewayQueries } from "../../api/gatewayQueries.ts";
import type { HealthProblem } from "../../api/health.ts";
import { decodeQuestion, encodeAnswer, type Question } from "../../chain/question.ts";
import { answer } from "../../chain/serve.ts";
import { DecodeError } from "../../codec/reader.ts";
import { limitConnections } from "../../http/connections.ts";
import { allowCrossOrigin } from "../../http/crossOrigin.ts";
import { PAGE_PATH, pageOf, type Page } from "../../http/page.ts";
import { Quota } from "../../http/quota.ts";
import { addressGroup } from "../../http/addressGroup.ts";
import type * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import { assert } from "../../runtime/assert.ts";
import { sleep, type Clock } from "../../runtime/clock.ts";
import type { Logger } from "../../runtime/logger.ts";
import { bindRoutes, decode, type Answer, type Endpoint } from "./endpoint.ts";
import { asProblem, refuseSocket, sendProblem } from "./failures.ts";
import { createHandlers, type PublicNetwork } from "./handlers.ts";
import { Lessees } from "./lessees.ts";
import { ArrivingRequests, PayloadQueue, UnsentResponses, whenClosed } from "./load.ts";
import { createApiMetrics, type ApiMetrics } from "./metrics.ts";
import { openApiDocument } from "./openApi.ts";
import { defaultApiOptions, type ApiOptions } from "./options.ts";
import { ProblemError } from "./problem.ts";
import { QUESTIONS_PATH, servedFrom } from "./questions.ts";
import { OCTETS, STREAM_PATH, streamQuery } from "./routes.ts";
import { limitInput, serveSubscriber, SUBSCRIBER_BYTES_MAX } from "./stream.ts";
import { Turns } from "./turns.ts";
import { createWaiters, type Caller } from "./waiters.ts";

/** Version of the HTTP interface: the major number is the `v1` of the paths. */
export const API_VERSION = "1.0.0";

const URL_PART_LENGTH_MAX = 80;
const HEADER_BYTES_MAX = 16 * 1024;
/** An allowance for the JSON that wraps a submission's data. */
const JSON_OVERHEAD_BYTES = 4096;
const NOT_READY_RETRY_MS = 1_000;
const MS_PER_SECOND = 1000;
const JSON_MEDIA_TYPE = "application/json; charset=utf-8";
const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"];

export interface ApiDependencies {
  readonly queries: GatewayQueries;
  readonly config: ClusterConfig.ClusterConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Registry for `/metrics`. The default is a new one. */
  readonly registry?: Registry;
  /** Metrics of the node, for `/metrics`. */
  readonly nodeMetrics?: () => Promise<string>;
  readonly options?: Partial<ApiOptions>;
  readonly network?: PublicNetwork;
  /** The web page, or undefined if it has not been built. */
  readonly page?: Page | undefined;
  /** The runbook pages, keyed by alert name. */
  readonly runbook?: ReadonlyMap<string, string>;
}

/** A node's HTTP interface. */
export interface Api {
  /** Resolves to the base address. Port 0 chooses a free port. Rejects if the port is taken. */
  listen(address: { readonly host: string; readonly port: number }): Promise<string>;
  close(): Promise<void>;
}

interface Context extends ApiDependencies {
  readonly app: FastifyInstance;
  readonly registry: Registry;
  readonly metrics: ApiMetrics;
  readonly limits: ApiOptions;
  readonly lessees: Lessees;
  readonly payloadQueue: PayloadQueue;
  readonly unsent: UnsentResponses;
}

export async function createApi(dependencies: ApiDependencies): Promise<Api> {
  const limits = { ...defaultApiOptions, ...dependencies.options };
  const registry = dependencies.registry ?? new Registry();
  const app = createServer(dependencies, limits);
  const { clock } = dependencies;
  const lessees = new Lessees();
  const { isPreferred } = lessees;
  const context = {
    ...dependencies,
    app,
    registry,
    metrics: createApiMetrics(registry),
    limits,
    lessees,
    payloadQueue: new PayloadQueue(isPreferred),
    unsent: new UnsentResponses(clock, limits.sendTimeoutMs, isPreferred),
  };
  addFailures(context);
  allowCrossOrigin(context.app);
  addMeasurement(context);
  await app.register(fastifyRateLimit, {
    max: limits.requestsPerWindow,
    timeWindow: limits.rateWindowMs,
    cache: limits.rateClientsMax,
    keyGenerator: ({ ip }) => addressGroup(ip),
    errorResponseBuilder: (_request, { ttl, max }) =>
      new ProblemError("rate-limited", "too many requests from this address", { maximum: max }, ttl),
  });
  await app.register(fastifyWebsocket, { options: { maxPayload: SUBSCRIBER_BYTES_MAX } });
  addAdmission(context);
  const waiters = createWaiters(dependencies.queries, clock, isPreferred);
  app.addHook("onClose", (_app, done) => {
    waiters.close();
    done();
  });
  const endpoints = bindRoutes(
    createHandlers(dependencies.queries, waiters, dependencies.config, dependencies.network),
  );
  for (const endpoint of Object.values(endpoints)) addEndpoint(context, endpoint);
  const subscribers = new WeakSet<Duplex>();
  limitConnections(app.server, { ...limits, isPreferred, isBusy: (socket) => subscribers.has(socket) });
  addStream(context, subscribers);
  addQuestions(context);
  addOperations(context);
  addPage(context);
  return {
    listen: async ({ host, port }) => {
      await app.listen({ host, port });
      return baseAddress(app);
    },
    close: () => app.close(),
  };
}

function createServer({ config, clock, logger }: ApiDependencies, limits: ApiOptions): FastifyInstance {
  return fastify({
    bodyLimit: bodyLimit(config.limits),
    requestTimeout: limits.requestTimeoutMs,
    connectionTimeout: limits.requestTimeoutMs + limits.sendTimeoutMs,
    forceCloseConnections: true,
    trustProxy: limits.proxies.length > 0 && [...limits.proxies],
    routerOptions: { maxParamLength: URL_PART_LENGTH_MAX },
    http: {
      maxHeaderSize: HEADER_BYTES_MAX,
      // Some clients offer HTTP/2 with every request, and expect an ordinary response if the server declines.
      shouldUpgradeCallback: ({ headers }) => headers.upgrade?.toLowerCase() === "websocket",
    },
    clientErrorHandler: (error, socket) => refuseSocket(error, socket, clock),
    frameworkErrors: (error, _request, reply) => {
      // These requests bypass every limit, so each one costs the client its connection.
      sendProblem(reply.header("connection", "close"), asProblem(error, logger));
    },
  });
}

/** API-4: the length of the largest valid submission, as JSON with hexadecimal data. */
export function bodyLimit({ transactionBytesMax }: ClusterConfig.BlockLimits): number {
  return 2 * transactionBytesMax + JSON_OVERHEAD_BYTES;
}

function baseAddress(app: FastifyInstance): string {
  const address = app.server.address();
  assert(address !== null && typeof address === "object", "a listening server has an address");
  const host = address.family === "IPv6" ? `[${address.address}]` : address.address;
  return `http://${host}:${String(address.port)}`;
}

function addFailures({ app, logger }: Context): void {
  app.setErrorHandler((error, _request, reply) => {
    sendProblem(reply, asProblem(error, logger));
  });
  app.setNotFoundHandler((request, reply) => {
    const values = { method: request.method, path: request.url.slice(0, URL_PART_LENGTH_MAX) };
    sendProblem(reply, new ProblemError("unknown-route", "see /openapi.json for the available routes", values));
  });
}

function addMeasurement({ app, metrics }: Context): void {
  app.addHook("onResponse", async (request, reply) => {
    metrics.answered(request.routeOptions.url ?? "none", reply.statusCode, reply.elapsedTime / MS_PER_SECOND);
  });
}

/** A request waits for its turn before its body is read. The API accepts JSON and raw bytes, but no text or forms. */
function addAdmission({ app, config, lessees }: Context): void {
  const arriving = new ArrivingRequests(lessees.isPreferred);
  const turns = new Turns(lessees.isPreferred);
  const longest = bodyLimit(config.limits);
  app.addHook("onRequest", ({ headers, ip, raw }, _reply, done) => {
    const length = Number(headers["content-length"] ?? (headers["transfer-encoding"] === undefined ? 0 : longest));
    const [address, bytes] = [addressGroup(ip), Math.min(length, longest)];
    arriving.add(address, bytes, raw, raw.socket);
    turns.take(address, bytes, () => {
      if (!raw.socket.destroyed) done();
    });
  });
  app.removeContentTypeParser("text/plain");
  app.addContentTypeParser<Buffer>(OCTETS, { parseAs: "buffer" }, (_request, body, done) => {
    done(null, body);
  });
}

function addEndpoint(context: Context, { route, answer }: Endpoint): void {
  const { app } = context;
  app.route({
    method: route.method,
    url: route.path,
    handler: async (request, reply) => {
      const { params, query, body } = request;
      const wantsOctets = (request.headers.accept ?? "").includes(OCTETS);
      const address = addressGroup(request.ip);
      const caller: Caller = {
        address,
        usedLease: (lease) => {
          context.lessees.used(address, lease);
        },
        onLeave: (listener) => {
          whenClosed(reply.raw, request.socket, listener);
        },
      };
      return respond(context, request, reply, route.readsPayloads === true, async () =>
        serialize(await answer({ params, query, body: body ?? undefined, wantsOctets, caller })),
      );
    },
  });
  refuseOtherMethods(app, route.method, route.path);
}

interface Body {
  readonly status: number;
  readonly type: string;
  readonly content: string | Buffer;
}

function serialize(answer: Answer): Body {
  const { status } = answer;
  if (answer.kind === "json") return { status, type: JSON_MEDIA_TYPE, content: JSON.stringify(answer.value) };
  const { buffer, byteOffset, length } = answer.octets;
  return { status, type: OCTETS, content: Buffer.from(buffer, byteOffset, length) };
}

/** Builds and sends a response, subject to the limits on payload reads (API-9) and unsent responses (API-10). */
async function respond(
  { payloadQueue, unsent }: Context,
  request: FastifyRequest,
  reply: FastifyReply,
  readsPayloads: boolean,
  make: () => Promise<Body>,
): Promise<FastifyReply> {
  const address = addressGroup(request.ip);
  if (readsPayloads) unsent.assertRoom(address);
  const { status, type, content } = await (readsPayloads ? payloadQueue.take(address, make) : make());
  unsent.add(address, content.length, reply.raw, request.socket);
  return reply.code(status).type(type).send(content);
}

function refuseOtherMethods(app: FastifyInstance, allowed: string, path: string): void {
  app.route({
    method: METHODS.filter((method) => method !== allowed),
    url: path,
    exposeHeadRoute: false,
    handler: async (request, reply) => {
      void reply.header("allow", allowed);
      throw new ProblemError("method-not-allowed", `this route only supports ${allowed}`, {
        method: request.method,
        allowed,
      });
    },
  });
}

function addStream(
  { app, queries, clock, metrics, limits, logger, lessees }: Context,
  subscribers: WeakSet<Duplex>,
): void {
  const context = { queries, clock, metrics, sendTimeoutMs: limits.sendTimeoutMs };
  const places = new Quota(limits.subscribersMax, limits.subscribersPerAddressMax, lessees.isPreferred);
  // Node removes its timeouts and its error handler from an upgraded socket, even if the upgrade then fails.
  app.server.on("upgrade", (_request, socket) => {
    const cancel = clock.setTimer(limits.requestTimeoutMs, () => {
      if (!subscribers.has(socket)) socket.destroy();
    });
    socket.on("error", () => undefined).once("close", cancel);
  });
  app.route({
    method: "GET",
    url: STREAM_PATH,
    preValidation: (request, _reply, done) => {
      decode(streamQuery, request.query, "query");
      if (!request.ws) throw new ProblemError("malformed-request", "this route is a WebSocket");
      const maximum = places.exhausted(addressGroup(request.ip), 1);
      if (maximum !== undefined) {
        throw new ProblemError(
          "too-many-subscribers",
          "the subscriber limit has been reached",
          { maximum },
          NOT_READY_RETRY_MS,
        );
      }
      done();
    },
    handler: () => {
      throw new ProblemError("malformed-request", "this route is a WebSocket");
    },
    wsHandler: (socket, request) => {
      const { from } = decode(streamQuery, request.query, "query");
      limitInput(request.socket, clock);
      const end = (): void => {
        socket.terminate();
      };
      const leave = places.take(addressGroup(request.ip), 1, end);
      if (leave === undefined) {
        end();
        return;
      }
      // Subscribers have their own limits (API-6).
      subscribers.add(request.socket);
      serveSubscriber(context, socket, from)
        .catch((error: unknown) => {
          logger.error("stream failed", { error });
        })
        .finally(leave);
    },
  });
}

/** Serves nodes outside the committee, using the mesh's binary format. */
function addQuestions(context: Context): void {
  const { app, queries, config, clock } = context;
  app.post(QUESTIONS_PATH, async (request, reply) => {
    const question = readOctets(request.body, config.limits);
    const served = servedFrom(queries, clock, addressGroup(request.ip));
    return respond(context, request, reply, question.kind === "payloads", async () =>
      serialize({ status: 200, kind: "octets", octets: encodeAnswer(await answer(served, question)) }),
    );
  });
  refuseOtherMethods(app, "POST", QUESTIONS_PATH);
}

function readOctets(body: unknown, limits: ClusterConfig.BlockLimits): Question {
  try {
    if (body instanceof Uint8Array) return decodeQuestion(body, limits);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
  throw new ProblemError("malformed-request", "this route expects a binary node-to-node request");
}

/** The staking page and explorer. */
function addPage({ app, page, network, unsent }: Context): void {
  app.get(PAGE_PATH, (request, reply) => {
    if (page === undefined) throw new ProblemError("unknown-route", "the page has not been built: run npm run build");
    const { headers, body, isCurrent } = pageOf(page, request.headers, network?.l1Url);
    if (isCurrent) return reply.code(304).headers(headers).send();
    // All responses share one buffer, so they need no quota.
    unsent.limitTime(body.length, reply.raw, request.socket);
    return reply.headers(headers).send(body);
  });
}

/** Routes for operators and load balancers. The health checks cost next to nothing, so they have no rate limit. */
function addOperations({ app, queries, registry, nodeMetrics, clock, runbook }: Context): void {
  const readNode = atMostOnceASecond(clock, nodeMetrics ?? (() => Promise.resolve("")));
  const document = openApiDocument(API_VERSION);
  const config = { rateLimit: false } as const;
  app.get("/healthz", { config }, async () => {
    const { problems } = await queries.health();
    const lasting = problems.filter(({ isLasting }) => isLasting);
    if (lasting.length === 0) return { healthy: true };
    throw new ProblemError("unhealthy", sentencesOf(lasting), { problems: lasting.map(({ code }) => code) });
  });
  app.get("/readyz", { config }, async () => {
    const { duty, problems } = await queries.health();
    if (problems.length === 0) return { ready: true, duty };
    const values = { duty, problems: problems.map(({ code }) => code) };
    throw new ProblemError("not-ready", sentencesOf(problems), values, NOT_READY_RETRY_MS);
  });
  app.get("/metrics", async (_request, reply) =>
    reply.type(registry.contentType).send(`${await registry.metrics()}\n${await readNode()}`),
  );
  app.get<{ Params: { name: string } }>("/runbook/:name", (request, reply) => {
    const text = runbook?.get(request.params.name);
    if (text === undefined) throw new ProblemError("unknown-route", "the runbook has no such page");
    return reply.type("text/plain; charset=utf-8").send(text);
  });
  app.get("/openapi.json", (_request, reply) => reply.send(document));
}

function sentencesOf(problems: readonly HealthProblem[]): string {
  return problems.map(({ message, remedy }) => `${message} ${remedy}`).join(" ");
}

/** Calls `read` at most once a second. Returns an empty string if the node does not respond within a second. */
function atMostOnceASecond(clock: Clock, read: () => Promise<string>): () => Promise<string> {
  let latest: Promise<string> | undefined;
  return () => {
    if (latest !== undefined) return latest;
    latest = Promise.race([read().catch(() => ""), sleep(clock, MS_PER_SECOND).then(() => "")]);
    clock.setTimer(MS_PER_SECOND, () => (latest = undefined));
    return latest;
  };
}
