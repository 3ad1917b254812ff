import * as z from "zod";

import type { Hex } from "../src/base/codec/hex.ts";

const hex = z.custom<Hex>((value) => typeof value === "string" && value.startsWith("0x"));

/** `crema dev --managed` writes each of these as a line of JSON to its standard output. */
const schema = z.discriminatedUnion("event", [
  z.object({
    event: z.literal("ready"),
    dataDir: z.string(),
    networkFile: z.string(),
    account: z.object({ address: hex, privateKey: hex, keyFile: z.string() }),
  }),
  z.object({ event: z.literal("failed"), reason: z.string() }),
]);

export type Message = z.infer<typeof schema>;
export type Ready = Extract<Message, { event: "ready" }>;

/** Does not use `print`, which would remove invisible characters from a path. */
export function sendMessage(message: Message): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}

/** Returns undefined for any other output. */
export function parseMessage(line: string): Message | undefined {
  try {
    return schema.parse(JSON.parse(line));
  } catch {
    return undefined;
  }
}
