import * as z from "zod";

import { span } from "../../base/runtime/span.ts";
import { status } from "../../protocol/api/views.ts";
import { table } from "../output/report.ts";

/** The latest time that a `Date` can hold. */
const DATE_MS_MAX = 8_640_000_000_000_000n;

/** Describes a node's `/v1/status` for a person. Returns undefined if it has an unknown form. */
export function describeStatus(body: unknown, nowMs: number): string | undefined {
  const parsed = z.safeParse(status, body);
  if (!parsed.success || parsed.data.timestamp > DATE_MS_MAX) return undefined;
  const { validator, notReady, height, timestamp, epoch, epochLength, mempool, limits, ...rest } = parsed.data;
  const name = validator === undefined ? "The node" : `The node of validator ${String(validator)}`;
  const time = `${new Date(Number(timestamp)).toISOString().slice(0, -5).replace("T", " ")} UTC`;
  const rows = table([
    ["newest block", `${String(height)}, ${span(nowMs - Number(timestamp))} old (${time})`],
    ["its hash", rest.hash],
    ["oldest block", rest.oldestHeight],
    ["epoch", `${String(epoch)}, in view ${String(rest.view)}; an epoch has ${counted(epochLength, "block")}`],
    ["committee", rest.committee],
    ["connected to", counted(rest.peers, "other member")],
    ["waiting", `${counted(mempool.transactions, "transaction")}, ${size(mempool.bytes)}`],
    ["transaction limit", size(limits.transactionBytesMax)],
    [
      "block limit",
      `${size(limits.payloadBytesMax)}, ${counted(limits.transactionsMax, "transaction")}, ${counted(limits.namespacesMax, "namespace")}`,
    ],
    ["L1", `chain ${String(rest.l1ChainId)}, block ${String(rest.l1Number)}`],
    ["stake table", rest.stakeTable],
    ["genesis", rest.genesisHash],
  ]);
  return `${name} is ${notReady === undefined ? "ready." : `not ready. ${notReady}`}\n\n${rows}`;
}

function counted(count: number | bigint, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${Number(count) === 1 ? "" : "s"}`;
}

function size(bytes: number): string {
  if (bytes < 1024) return counted(bytes, "byte");
  const [unit, name] = bytes < 1024 * 1024 ? [1024, "KiB"] : [1024 * 1024, "MiB"];
  return `${String(Number((bytes / unit).toFixed(1)))} ${name}`;
}
