import { Socket } from "node:net";

import { tuneHeapOfService } from "../../base/program/heap.ts";
import { useCompileCache } from "../../base/runtime/compileCache.ts";

/** Entry point of the process that a node starts for its gateway. Descriptor 3 is the channel to the node. */
tuneHeapOfService();
useCompileCache();
const { runGateway } = await import("./run.ts");
const channel = new Socket({ fd: 3, readable: true, writable: true });
try {
  await runGateway(channel);
} catch (error) {
  // A node that stops while it is starting never sends the settings. It reports the reason itself.
  if (!channel.destroyed) throw error;
}
