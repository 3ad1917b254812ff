import * as z from "zod";

import { toHash, type Hash } from "../../base/crypto/hash.ts";
import { OptionError } from "../../base/program/options.ts";
import { ExpectedError } from "../../base/runtime/exitCode.ts";
import * as Scalar from "../../protocol/api/scalars.ts";
import { NamespaceId } from "../../protocol/scalars.ts";
import { HEX_LENGTH_MAX } from "./data.ts";
import type { Session } from "./session.ts";

/** Reads which transactions to prove, from the options or from standard input. */

export interface WantedOptions {
  readonly namespace?: bigint;
  readonly hash?: string;
}

export interface Wanted {
  readonly namespace: NamespaceId;
  readonly hash: Hash;
}

/** The previous command in the pipe failed, or printed nothing. */
export class PipeError extends ExpectedError {
  override readonly name = "PipeError";
}

const HOW = "give --namespace and --hash, or pipe in the output of `crema submit --json` or `crema follow --json`";

const named = z.object({
  namespace: z.union([
    Scalar.namespaceId,
    z
      .int()
      .min(0)
      .transform((id) => NamespaceId(BigInt(id))),
  ]),
  hash: Scalar.hash,
});
const failed = z.object({ error: z.object({ message: z.string() }) });

export async function* wanted(
  { namespace, hash }: WantedOptions,
  input: Session["input"],
): AsyncGenerator<Wanted, void, undefined> {
  if (namespace !== undefined && hash !== undefined) {
    yield { namespace: NamespaceId(namespace), hash: toHash(hash) };
    return;
  }
  if (hash !== undefined || input === undefined) throw new OptionError(HOW);
  let [number, found] = [0, 0];
  for await (const line of linesOf(input)) {
    number++;
    if (line.trim() === "") continue;
    const each = parseLine(line, number);
    if (namespace !== undefined && each.namespace !== namespace) {
      throw new OptionError(
        `line ${String(number)} of standard input is for namespace ${String(each.namespace)}, not ${String(namespace)}`,
      );
    }
    found++;
    yield each;
  }
  if (found === 0) throw new PipeError(`standard input is empty: ${HOW}`);
}

function parseLine(line: string, number: number): Wanted {
  const where = `line ${String(number)} of standard input`;
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    throw new OptionError(`${where} is not JSON on one line: ${HOW}`);
  }
  const failure = failed.safeParse(value).data;
  if (failure !== undefined) throw new PipeError(`the previous command failed: ${failure.error.message}`);
  const parsed = named.safeParse(value);
  if (parsed.success) return parsed.data;
  throw new OptionError(`${where} has no valid "${String(parsed.error.issues[0]?.path[0] ?? "hash")}": ${HOW}`);
}

/** Reads only as far as the caller has got, so a fast writer waits. A line of `follow` contains a transaction's data. */
async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  let begun = "";
  for await (const chunk of input) {
    const parts = decoder.decode(chunk, { stream: true }).split("\n");
    const rest = parts.pop() ?? "";
    for (const part of parts) {
      yield begun + part;
      begun = "";
    }
    begun += rest;
    if (begun.length > HEX_LENGTH_MAX) {
      throw new OptionError(`a line of standard input is longer than ${String(HEX_LENGTH_MAX)} characters`);
    }
  }
  yield begun + decoder.decode();
}
