import type { Header } from "../../protocol/Header.ts";
import { Height } from "../../protocol/scalars.ts";
import { VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import { proveHeader, type ProofReader } from "../trust/finality.ts";

/**
 * Binary-searches for the last block at or before a time, falling back to the oldest block that the endpoint still has. A lying
 * endpoint can only steer the search to an earlier block, which is harmless, or to one that fails verification.
 */
export async function heightAt(reader: ProofReader, timestampMs: bigint, signal: AbortSignal): Promise<Height> {
  const { transport } = reader;

  function headerAt(height: bigint): Promise<Header> {
    const { request, schema } = Endpoints.block(Height(height));
    const check = ({ header }: { readonly header: Header }, endpoint: string): Header => {
      if (header.height === height) return header;
      throw new VerificationError(endpoint, { code: "gap", expected: Height(height), given: header.height });
    };
    return transport.ask(request, schema, check, signal);
  }

  const { request, schema } = Endpoints.status();
  const status = await transport.ask(request, schema, (answer) => answer, signal);
  let found = await headerAt(status.oldestHeight);
  if (found.timestamp > timestampMs) return found.height;
  let last: bigint = status.height;
  while (found.height < last) {
    const middle = (found.height + last + 1n) / 2n;
    const header = await headerAt(middle);
    if (header.timestamp <= timestampMs) found = header;
    else last = middle - 1n;
  }
  if (found.height > 0n) await proveHeader(reader, found, signal);
  return found.height;
}
