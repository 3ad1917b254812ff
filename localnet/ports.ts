import { createServer, type Server } from "node:net";

import { StartError } from "./options.ts";

/**
 * Finds distinct free ports by holding all of them open at once. Another program can still take a port before it is
 * used, in which case our process reports the conflict.
 */
export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listen()));
  const ports = servers.map((server) => {
    const address = server.address();
    if (address === null || typeof address === "string") throw new StartError("could not determine a free port");
    return address.port;
  });
  await Promise.all(servers.map((server) => close(server)));
  return ports;
}

function listen(): Promise<Server> {
  const server = createServer();
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(0, "127.0.0.1", () => {
      resolve(server);
    });
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => {
      resolve();
    });
  });
}
