import type { Header } from "../../protocol/Header.ts";
import { Height } from "../../protocol/scalars.ts";
import { VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import { proveHeader, type ProofReader } from "../trust/finality.ts";

interface Given {
  readonly header: Header;
  readonly endpoint: string;
}

/**
 * Binary-searches for the last block at or before a time, falling back to the oldest block that the endpoint still has. A lying
 * endpoint can only steer the search to an earlier block, which is harmless, or to one that fails verification.
 */
export async function heightAt(reader: ProofReader, timestampMs: bigint, signal: AbortSignal): Promise<Height> {
  const { transport } = reader;

  function headerAt(height: bigint): Promise<Given> {
    const { request, schema } = Endpoints.block(Height(height));
    const check = ({ header }: { readonly header: Header }, endpoint: string): Given => {
      if (header.height === height) return { header, endpoint };
      throw new VerificationError(endpoint, { code: "gap", expected: Height(height), given: header.height });
    };
    return transport.ask(request, schema, check, signal);
  }

  const { request, schema } = Endpoints.status();
  const status = await transport.ask(request, schema, (answer) => answer, signal);
  let found = await headerAt(status.oldestHeight);
  if (found.header.timestamp > timestampMs) return found.header.height;
  let last: bigint = status.height;
  while (found.header.height < last) {
    const middle = (found.header.height + last + 1n) / 2n;
    const given = await headerAt(middle);
    if (given.header.timestamp <= timestampMs) found = given;
    else last = middle - 1n;
  }
  if (found.header.height > 0n) await proveHeader(reader, found.header, found.endpoint, signal);
  return found.header.height;
}
