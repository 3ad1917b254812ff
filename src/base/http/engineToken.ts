import { createHmac, timingSafeEqual } from "node:crypto";

import * as z from "zod";

import type { Clock } from "../runtime/clock.ts";

const claimsSchema = z.looseObject({ iat: z.number() });
/** Maximum clock skew allowed for a token, as in execution clients. */
const AGE_MAX_MS = 60_000;

/** The JSON Web Token (HS256) of the Engine API. */
export function engineToken(secret: Uint8Array, wallMs: number): string {
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  const signed = `${encode({ alg: "HS256", typ: "JWT" })}.${encode({ iat: Math.floor(wallMs / 1_000) })}`;
  return `${signed}.${signatureOf(signed, secret).toString("base64url")}`;
}

/** The `headers` of a JSON-RPC client for an execution client's authenticated port. */
export function engineHeaders(secret: Uint8Array, clock: Pick<Clock, "wallMs">): () => Record<string, string> {
  return () => ({ authorization: `Bearer ${engineToken(secret, clock.wallMs())}` });
}

/** Whether an `Authorization` header contains a valid token. */
export function isAuthorized(header: string | undefined, secret: Uint8Array, wallMs: number): boolean {
  const [, algorithm, claims, signature] = /^Bearer ([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(header ?? "") ?? [];
  if (algorithm === undefined || claims === undefined || signature === undefined) return false;
  const expected = signatureOf(`${algorithm}.${claims}`, secret);
  const given = Buffer.from(signature, "base64url");
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return false;
  const { data } = claimsSchema.safeParse(JSON.parse(Buffer.from(claims, "base64url").toString()));
  return data !== undefined && Math.abs(data.iat * 1_000 - wallMs) <= AGE_MAX_MS;
}

function signatureOf(signed: string, secret: Uint8Array): Buffer {
  return createHmac("sha256", secret).update(signed).digest();
}
