import * as z from "zod";

import { PAGE_PATH } from "../../../../base/http/page.ts";
import { QUESTIONS_PATH } from "../../../../protocol/api/wire.ts";
import { OCTETS } from "./table.ts";

export interface OtherRoute {
  readonly name: string;
  readonly method: "get" | "post";
  /** In OpenAPI's notation. */
  readonly path: string;
  readonly summary: string;
  readonly mediaType: string;
  readonly query?: z.ZodType;
}

const JSON_TYPE = "application/json";

export const NETWORK_FILE_PATH = "/v1/network.json";

const httpUrl = z
  .url({ protocol: /^https?$/, error: "expected a URL that starts with http:// or https://" })
  .optional();
export const networkFileQuery = z.strictObject({ l1Url: httpUrl, nodeUrl: httpUrl });

/** The routes for operators, browsers and other nodes. They have no schema in the table, but the OpenAPI document lists them. */
export const OTHER_ROUTES: readonly OtherRoute[] = [
  {
    name: "page",
    method: "get",
    path: PAGE_PATH,
    summary: "The staking page and block explorer.",
    mediaType: "text/html",
  },
  {
    name: "liveness",
    method: "get",
    path: "/healthz",
    summary: "Fails with 503 if the node needs its operator.",
    mediaType: JSON_TYPE,
  },
  {
    name: "readiness",
    method: "get",
    path: "/readyz",
    summary: "Fails with 503 while the node is not doing its job.",
    mediaType: JSON_TYPE,
  },
  {
    name: "metrics",
    method: "get",
    path: "/metrics",
    summary: "Metrics in Prometheus's text format.",
    mediaType: "text/plain",
  },
  {
    name: "runbook",
    method: "get",
    path: "/runbook/{name}",
    summary: "What to do about an alert.",
    mediaType: "text/plain",
  },
  {
    name: "getNetworkFile",
    method: "get",
    path: NETWORK_FILE_PATH,
    summary:
      "A `network.json` for the SDK and the commands. Not authenticated: compare it with the published addresses.",
    mediaType: JSON_TYPE,
    query: networkFileQuery,
  },
  { name: "openApi", method: "get", path: "/openapi.json", summary: "This document.", mediaType: JSON_TYPE },
  {
    name: "questions",
    method: "post",
    path: QUESTIONS_PATH,
    summary: "Answers nodes outside the committee, in the binary format of the mesh.",
    mediaType: OCTETS,
  },
];
