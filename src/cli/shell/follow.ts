import { toHex } from "../../base/codec/hex.ts";
import { toJson } from "../../base/codec/json.ts";
import { OptionError } from "../../base/program/options.ts";
import { Height, NamespaceId } from "../../protocol/scalars.ts";
import type { NamespaceContent, NamespaceTransaction } from "../../sdk/blocks/verifiedBlock.ts";
import type { Client } from "../../sdk/client.ts";
import { iso } from "../output/format.ts";
import type { ReportOptions } from "../output/report.ts";
import { describeData } from "./data.ts";
import type { Session } from "./session.ts";

export interface FollowOptions extends ReportOptions {
  readonly namespace: bigint;
  readonly from?: bigint | "first";
  readonly to?: bigint | "latest";
  readonly count?: number;
}

/** `crema follow`. */
export async function follow(session: Session, options: FollowOptions): Promise<void> {
  const namespace = NamespaceId(options.namespace);
  const { from, to } = await rangeOf(session.client, namespace, options);
  const isJson = options.json === true;
  if (to !== undefined && to < from) {
    if (!isJson) session.notice(`Namespace ${String(namespace)} has no transactions in these blocks.`);
    return;
  }
  if (!isJson) session.notice(`Following namespace ${String(namespace)} from block ${String(from)}.`);
  let left = options.count ?? Infinity;
  for await (const block of session.client.follow(namespace, { from })) {
    const { height } = block.header;
    for (const transaction of block.transactions) {
      const isRead = await session.print(isJson ? jsonOf(block, transaction) : lineOf(block, transaction));
      if (!isRead || --left === 0) return;
    }
    if (height === to) return;
    session.ifInterrupted(`To continue, use --from ${String(height + 1n)}.`);
  }
}

async function rangeOf(
  client: Client,
  namespace: NamespaceId,
  { from, to }: FollowOptions,
): Promise<{ readonly from: Height; readonly to: bigint | undefined }> {
  const { height: latest } = await client.status();
  const start = (from === "first" ? (await client.namespace(namespace))?.first : from) ?? latest + 1n;
  const end = to === "latest" ? latest : to;
  if (end !== undefined && end < start && from === undefined) {
    throw new OptionError("--to names a block that is already final, so add --from, such as `--from first`");
  }
  if (typeof from === "bigint" && typeof to === "bigint" && to < from) {
    throw new OptionError(`--to ${String(to)} is before --from ${String(from)}`);
  }
  // Genesis has no transactions, and no certificate.
  return { from: Height(start === 0n ? 1n : start), to: end };
}

function jsonOf({ namespace, header, hash: blockHash }: NamespaceContent, transaction: NamespaceTransaction): string {
  const { hash, index, data } = transaction;
  const place = { height: header.height, index, blockHash, time: iso(Number(header.timestamp)) };
  return toJson({ namespace, hash, ...place, bytes: data.length, data: toHex(data) });
}

function lineOf({ header }: NamespaceContent, { hash, data }: NamespaceTransaction): string {
  return `block ${String(header.height)}  ${hash}  ${describeData(data)}`;
}
