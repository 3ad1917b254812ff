import { Redis } from "ioredis";

import { startFront, startRedisServer, type RedisServer } from "../relayer/support/redisServer.ts";

const PASSWORD = "only-for-tests";

interface Member {
  readonly server: RedisServer;
  readonly folder: string;
}

/** A master with a replica behind one address, as in a managed service. */
export interface RedisPair {
  readonly url: string;
  readonly master: Member;
  /** The replica becomes the master. Connections to the old one stay open, and it refuses writes. */
  failOver(): Promise<void>;
  stop(): Promise<void>;
}

export async function startRedisPair(path: string, folders: readonly [string, string]): Promise<RedisPair> {
  const start = async (folder: string): Promise<Member> => {
    const settings = ["--masterauth", PASSWORD, "--repl-diskless-sync-delay", "0", "--logfile", `${folder}.log`];
    return { folder, server: await startRedisServer(path, folder, PASSWORD, settings) };
  };
  let [master, replica] = [await start(folders[0]), await start(folders[1])];
  const front = await startFront(master.server.port);
  await tell(replica.server, "127.0.0.1", String(master.server.port));
  return {
    url: `redis://:${PASSWORD}@127.0.0.1:${String(front.port)}`,
    get master() {
      return master;
    },
    failOver: async () => {
      await tell(replica.server, "NO", "ONE");
      front.lead(replica.server.port);
      await tell(master.server, "127.0.0.1", String(replica.server.port));
      [master, replica] = [replica, master];
    },
    stop: async () => {
      await Promise.all([master.server.stop(), replica.server.stop()]);
      front.stop();
    },
  };
}

async function tell({ url }: RedisServer, host: string, port: string): Promise<void> {
  const connection = new Redis(url);
  await connection.replicaof(host, port);
  connection.disconnect();
}
