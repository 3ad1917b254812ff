import * as z from "zod";

import { getJson, getText, post, request } from "../http.ts";
import { addOpenApi, type OpenApiDocument } from "./openApi.ts";
import { Surface } from "./surface.ts";

/** The routes of every service that has no OpenAPI document. */
export const STATUS_ROUTES = ["GET /status", "GET /healthz", "GET /readyz", "GET /metrics"];

/** Asks a running server which of these routes it has, and notes its metrics, its status fields and its OpenAPI document. */
export async function servedAt(url: string, routes: readonly string[], surface = new Surface()): Promise<Surface> {
  for (const route of routes) {
    const [method, path = ""] = route.split(" ");
    // Without a token or a valid body, a POST changes nothing.
    const response = await (method === "GET" ? request(`${url}${path}`) : post(`${url}${path}`, {}));
    await response.body?.cancel();
    if (response.status === 404) throw new Error(`${route} is not served at ${url}`);
    surface.add(route, "route");
  }
  if (routes.includes("GET /metrics")) {
    const metrics = await getText(`${url}/metrics`);
    for (const [, name, kind] of metrics.matchAll(/^# TYPE (\S+) (\S+)$/gm)) surface.add(name!, kind!);
  }
  if (routes.includes("GET /status")) {
    for (const name of Object.keys(await getJson(`${url}/status`, z.looseObject({})))) {
      surface.add(`GET /status response.${name}`, "field");
    }
  }
  if (routes.includes("GET /openapi.json")) {
    addOpenApi(surface, JSON.parse(await getText(`${url}/openapi.json`)) as OpenApiDocument);
  }
  return surface;
}
