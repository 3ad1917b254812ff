import { createServer, type Server } from "node:net";

import { StartError } from "./options.ts";

/** Ports that no other program can take until they are released. They do not keep this process alive. */
export interface HeldPorts {
  readonly ports: readonly number[];
  readonly release: () => Promise<void>;
}

/** Finds distinct free ports. Another program can take one before it is used, in which case our process reports the conflict. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const { ports, release } = await holdPorts(count);
  await release();
  return ports;
}

/** Like `freePorts`, for ports that are not needed for a while. */
export async function holdPorts(count: number): Promise<HeldPorts> {
  const servers = await Promise.all(Array.from({ length: count }, () => listen()));
  const ports = servers.map((server) => {
    const address = server.address();
    if (address === null || typeof address === "string") throw new StartError("could not determine a free port");
    return address.port;
  });
  const release = async (): Promise<void> => {
    await Promise.all(servers.map((server) => close(server)));
  };
  return { ports, release };
}

function listen(): Promise<Server> {
  // An open connection would delay `close`.
  const server = createServer((socket) => socket.destroy()).unref();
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
