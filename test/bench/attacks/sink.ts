import { createServer } from "node:http";
import { devNull } from "node:os";

import { WebSocketServer } from "ws";

import { ED25519_SEED_BYTES } from "../../../src/base/crypto/ed25519.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { createTlsTransport } from "../../../src/node/network/tlsTransport.ts";
import { toPeerId, type Peer } from "../../../src/node/network/transport.ts";
import { useIdleTimeOnly } from "../usage.ts";
import type { Aim } from "./attack.ts";

/**
 * Listens like the nodes and a gateway, but discards what it receives. Its arguments are the genesis hash, the
 * dishonest member's transport key, and the number of nodes. It exits with its parent.
 */
useIdleTimeOnly();

const [genesis = "", member = "", count = ""] = process.argv.slice(2);

async function openNode(): Promise<Peer> {
  const seed = systemRandom.bytes(ED25519_SEED_BYTES);
  const transport = await createTlsTransport({ seed, genesis: toHash(genesis), listen: "/ip4/127.0.0.1/tcp/0" });
  transport.setPeers([{ id: toPeerId(member), address: null }]);
  return { id: transport.self, address: transport.address };
}

const nodes = await Promise.all(Array.from({ length: Number(count) }, openNode));
const gateway = createServer((request, response) => {
  request.resume();
  response.end("{}");
});
new WebSocketServer({ server: gateway }).on("connection", (socket) => socket.on("error", () => undefined));
gateway.listen(0, "127.0.0.1", () => {
  const address = gateway.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const aim: Aim = { nodes, gateway: `http://127.0.0.1:${String(port)}`, log: devNull };
  process.send?.(aim);
});
process.on("disconnect", () => process.exit());
