import { Socket } from "node:net";

import { useCompileCache } from "../../base/runtime/compileCache.ts";

/** Entry point of the process that a node starts for its gateway. Descriptor 3 is the channel to the node. */
useCompileCache();
const { runGateway } = await import("./run.ts");
await runGateway(new Socket({ fd: 3, readable: true, writable: true }));
