import * as z from "zod";

import type { Rpc } from "../../src/base/http/rpcClient.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { keepNewest } from "../../src/base/runtime/keepNewest.ts";
import { Serial } from "../../src/base/runtime/serial.ts";

/** The number of recent blocks that a reader keeps. */
export const BLOCKS_MAX = 100_000;
const RECONNECT_MS = 200;

const quantity = z.string().transform(Number);
const headSchema = z.object({ params: z.object({ result: z.object({ number: quantity }) }) });
const blockSchema = z.object({
  number: quantity,
  hash: z.string(),
  parentHash: z.string(),
  timestamp: quantity,
  transactions: z.array(z.string()),
});

/** A block as a reader first saw it. */
export interface SeenBlock extends z.output<typeof blockSchema> {
  /** When the block was first seen, on this process's monotonic clock. */
  readonly seenMs: number;
}

/** Watches the chain through one execution client, as a wallet would. */
export interface Reader {
  /** The first block seen at each number. */
  readonly blocks: ReadonlyMap<number, SeenBlock>;
  /** The numbers of blocks that were later replaced. */
  readonly replaced: ReadonlySet<number>;
  readonly newest: () => SeenBlock | undefined;
  close(): void;
}

/** Reads every block from the current head onwards, over a WebSocket that reconnects automatically. */
export function openReader(
  { rpcUrl, rpc }: { readonly rpcUrl: string; readonly rpc: Rpc },
  onBlock: (block: SeenBlock) => void,
): Reader {
  const blocks = new Map<number, SeenBlock>();
  const replaced = new Set<number>();
  let newest: SeenBlock | undefined;
  const reading = new Serial();
  let isOpen = true;
  let socket: WebSocket;

  /** Reads all blocks up to `head`. There can be several after an outage. */
  async function readTo(head: number, seenMs: number): Promise<void> {
    const first = newest === undefined ? head : Math.min(newest.number + 1, head);
    for (let number = first; number <= head; number++) {
      const answer = await rpc.call("eth_getBlockByNumber", [`0x${number.toString(16)}`, false]);
      // The chain was rolled back in the meantime, which the next head will show.
      if (answer === null) return;
      const block = { ...blockSchema.parse(answer), seenMs };
      const before = blocks.get(number);
      if (before === undefined) remember(block);
      else if (before.hash !== block.hash) replaced.add(number);
      newest = block;
      onBlock(block);
    }
  }

  function remember(block: SeenBlock): void {
    blocks.set(block.number, block);
    keepNewest(blocks, BLOCKS_MAX);
    for (const number of replaced.keys()) if (!blocks.has(number)) replaced.delete(number);
  }

  function connect(): void {
    socket = new WebSocket(rpcUrl.replace("http", "ws"));
    socket.addEventListener("open", () => {
      socket.send(JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_subscribe", params: ["newHeads"] }));
    });
    socket.addEventListener("message", ({ data }) => {
      const head = headSchema.safeParse(JSON.parse(String(data)));
      if (!head.success) return;
      const seenMs = systemClock.monotonicMs();
      reading.run(() => readTo(head.data.params.result.number, seenMs)).catch(() => undefined);
    });
    socket.addEventListener("close", () => {
      if (isOpen) systemClock.setTimer(RECONNECT_MS, connect);
    });
  }

  connect();
  return {
    blocks,
    replaced,
    newest: () => newest,
    close: () => {
      isOpen = false;
      socket.close();
    },
  };
}
