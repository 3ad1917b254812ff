import type { FastifyInstance } from "fastify";

import { addHealthRoutes, reportsFromStatus, type StatusSource } from "./healthRoutes.ts";

export function addStatusRoutes(app: FastifyInstance, source: StatusSource): void {
  addHealthRoutes(app, reportsFromStatus(source));
}
