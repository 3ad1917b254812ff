import type { Core } from "../../src/node/core/core.ts";
import type { NodeStatus } from "../../src/protocol/api/health.ts";
import type { FinalizedBlock } from "../../src/protocol/api/history.ts";
import { LIMITS_MAX } from "../../src/protocol/ClusterConfig.ts";
import * as Header from "../../src/protocol/Header.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import type { Height } from "../../src/protocol/scalars.ts";

/** A node without a gateway, with methods that let tests query its chain. */
export interface ReadableNode extends Pick<
  Core,
  "submit" | "submitBatch" | "signResume" | "evidence" | "resume" | "subscribe" | "sizes"
> {
  readonly core: Core;
  status(): Promise<NodeStatus>;
  blockAt(height: Height): Promise<FinalizedBlock | undefined>;
  /** Returns undefined and triggers a refetch if the payload is unreadable. */
  payload(height: Height): Promise<Payload.Payload | undefined>;
}

export function readable(core: Core): ReadableNode {
  return {
    core,
    submit: (transaction) => core.submit(transaction),
    submitBatch: (batch) => core.submitBatch(batch),
    signResume: (request) => core.signResume(request),
    evidence: (from, limit) => core.evidence(from, limit),
    resume: () => core.resume(),
    subscribe: (listener) => core.subscribe(listener),
    sizes: () => core.sizes(),
    status: () => Promise.resolve(core.status()),
    blockAt: async (height) => {
      const { chain } = core;
      const block = height > chain.height ? undefined : await chain.blockAt(height);
      return block && { hash: Header.hash(block.header), header: block.header, payloadBytes: block.place.length };
    },
    payload: async (height) => {
      const { chain } = core;
      const block = height > chain.height ? undefined : await chain.blockAt(height);
      const bytes = block && (await chain.payload(Header.hash(block.header)));
      if (block !== undefined && bytes === undefined) void core.restorePayload(height);
      const decoded = bytes && Payload.decode(bytes, LIMITS_MAX);
      if (decoded !== undefined && !decoded.ok) throw new Error(`payload ${String(height)} does not decode`);
      return decoded?.payload;
    },
  };
}
