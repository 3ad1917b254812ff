/** The one real validator of the committee benchmark. It has TLS, disk and blst, but a fixed L1 and no gateway. */
import { once } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import type * as BlsNative from "../../src/base/crypto/blsNative.ts";
import type { Hash } from "../../src/base/crypto/hash.ts";
import { preferNativeKernels } from "../../src/base/crypto/kernelsNative.ts";
import { tuneHeapForPayloads } from "../../src/base/program/heap.ts";
import type * as Clock from "../../src/base/runtime/clock.ts";
import type * as Logger from "../../src/base/runtime/logger.ts";
import type * as Random from "../../src/base/runtime/random.ts";
import type * as WorkQueue from "../../src/base/runtime/workQueue.ts";
import type * as FileSystem from "../../src/base/storage/nodeFileSystem.ts";
import type * as CoreModule from "../../src/node/core/core.ts";
import type { CoreOptions, CorePorts } from "../../src/node/core/ports.ts";
import type * as Tls from "../../src/node/network/tlsTransport.ts";
import type { PeerId, Versions } from "../../src/node/network/transport.ts";
import type * as Storage from "../../src/node/setup/openStorage.ts";
import type * as LocalSigner from "../../src/node/signer/localSigner.ts";
import type * as ProtectionRecord from "../../src/node/signer/protectionRecord.ts";
import type * as Protection from "../../src/node/signer/slashingProtection.ts";
import type { Committee } from "../../src/protocol/Committee.ts";
import { l1With } from "./committeeL1.ts";

export interface Setup extends Pick<CoreOptions, "config"> {
  /** A built checkout of the release. Without it, this checkout's validator runs. */
  readonly release: string | undefined;
  readonly directory: string;
  readonly domain: CoreOptions["domain"] & { readonly salt: Hash };
  readonly committee: Committee;
  /** The secret of both the voting key and the transport key. */
  readonly secret: Uint8Array;
  readonly versions: Versions;
}

export type Report =
  | { readonly type: "listening"; readonly id: PeerId; readonly address: string | null }
  | { readonly type: "stored"; readonly height: bigint }
  | { readonly type: "usage"; readonly cpuMs: number; readonly rssBytes: number };

const [setup] = (await once(process, "message")) as [Setup];
const { release, directory, config, domain, committee, secret, versions } = setup;
if (release === undefined) {
  tuneHeapForPayloads();
  preferNativeKernels();
}

async function load<Module>(path: string, inRelease: string): Promise<Module> {
  const file = release === undefined ? join(import.meta.dirname, "../../src", path) : join(release, "src", inRelease);
  return (await import(pathToFileURL(file).href)) as Module;
}

const base = <Module>(path: string): Promise<Module> => load<Module>(`base/${path}`, path);
const node = <Module>(path: string): Promise<Module> => load<Module>(`node/${path}`, path);
const { createNativeBls } = await base<typeof BlsNative>("crypto/blsNative.ts");
const { systemClock: clock } = await base<typeof Clock>("runtime/clock.ts");
const { jsonLogger } = await base<typeof Logger>("runtime/logger.ts");
const { systemRandom: random } = await base<typeof Random>("runtime/random.ts");
const { currentThread: thread } = await base<typeof WorkQueue>("runtime/workQueue.ts");
const { nodeFileSystem: fileSystem } = await base<typeof FileSystem>("storage/nodeFileSystem.ts");
const { createTlsTransport } = await node<typeof Tls>("network/tlsTransport.ts");
const { openLocalSigner } = await node<typeof LocalSigner>("signer/localSigner.ts");
const { createProtectionRecord } = await node<typeof ProtectionRecord>("signer/protectionRecord.ts");
const { fresh } = await node<typeof Protection>("signer/slashingProtection.ts");
const { openChain, openJournal } = await load<typeof Storage>("node/setup/openStorage.ts", "node/openStorage.ts");
const { Core } = await load<typeof CoreModule>("node/core/core.ts", "node/core.ts");

const logger = jsonLogger("warn", {});
const bls = await createNativeBls();
const record = join(directory, "record");
await createProtectionRecord(fileSystem, record, fresh(domain.salt, bls.publicKey(secret)));
const signer = await openLocalSigner({ fileSystem, directory: record, secretKey: secret, domain, bls });
// All members connect from one address, within a few seconds.
const caps = { perAddress: 200, perSecond: 200, strangersPerSecond: 200 };
const listen = "/ip4/127.0.0.1/tcp/0";
const transport = await createTlsTransport({ seed: secret, genesis: domain.salt, listen, caps, versions });
const ports: CorePorts = {
  clock,
  random,
  logger,
  transport,
  gateways: [],
  l1: l1With(committee),
  bls,
  thread,
  keys: { signers: () => [signer], isStandby: () => false, isReachable: () => true, onChange: () => undefined },
  journal: await openJournal(directory, logger),
  ...(await openChain(directory, logger)),
};
// The release's core has a public constructor instead of `open`.
const core =
  release === undefined
    ? await Core.open(ports, { config, domain })
    : (Reflect.construct(Core, [ports, { config, domain }]) as CoreModule.Core);
await core.start();

const report = (message: Report): void => void process.send?.(message);
core.subscribe((height) => report({ type: "stored", height }));
process.on("message", () => {
  const { user, system } = process.cpuUsage();
  report({ type: "usage", cpuMs: (user + system) / 1_000, rssBytes: process.memoryUsage.rss() });
});
process.on("disconnect", () => process.exit());
report({ type: "listening", id: transport.self, address: transport.address });
