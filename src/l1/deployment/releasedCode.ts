import type { ContractName } from "../contracts.ts";
import type { CreationCode } from "./creations.ts";
import type { DeployedCode } from "./deployedCode.ts";

/** Identifies a contract of release 0.1.0. Deployed contracts never change, so their code must stay known. */
export interface ReleasedCode {
  /** `length` is where the constructor's arguments begin. */
  readonly creation: SizedCode;
  readonly deployed: DeployedCode;
}

type SizedCode = CreationCode & { readonly length: number };

interface Entry {
  readonly creation: SizedCode;
  readonly deployed: SizedCode;
  /** The offsets of each immutable. */
  readonly immutables: Readonly<Record<string, readonly number[]>>;
}

const WORD_BYTES = 32;

/** Taken from `contracts/compiled` at commit f0dc9973. */
const RELEASED: Readonly<Partial<Record<ContractName, Entry>>> = {
  StakeTable: {
    creation: {
      length: 23535,
      bytes: 23482,
      hash: "0x5a5b93967a56a536a5c778c56b306fd4c06bbb72bf967e1b0acc4e6afea7f730",
    },
    deployed: {
      length: 22403,
      bytes: 22350,
      hash: "0x9311bb19f7bb28eabf0e17193a95ba4a8aded6ef9c2518623ba1b229093530b4",
    },
    immutables: {
      BOND: [3272, 4575, 7606, 8593],
      LAUNCHED_AT: [17714],
      LAUNCH_PENALTY: [17789],
      MIN_FIRST_STAKE: [8212, 10927, 10987],
      MIN_SEAT_STAKE: [3527, 6578, 9416, 18492],
      RAMP_DURATION: [17756],
      REPORTER_REWARD: [3312, 12832],
      ROTATION_INTERVAL: [9665, 14149],
      SLASHER: [2627, 12337],
      TOKEN: [1953, 2015, 3351, 4336, 4677, 7642, 7825, 8790, 12866, 13608],
      UNBONDING: [1213, 2881, 4018, 4533, 5740, 16380, 16544, 17544],
    },
  },
  Slasher: {
    creation: { length: 5250, bytes: 5197, hash: "0x859c9b3fb4d6458b00365d89ef0bb826ae2e20f6543e786640f26c3c3035d3e9" },
    deployed: { length: 4813, bytes: 4760, hash: "0xd992eb2511751e8cc4abe3fe7d248b31ce258ee2b9a9b0ec655eda1a482e3991" },
    immutables: {
      DOMAIN: [757],
      LIGHT_CLIENT: [246, 570],
      STAKE_TABLE: [132, 931, 2375],
      UNBONDING: [448],
    },
  },
  L1LightClient: {
    creation: {
      length: 22152,
      bytes: 22099,
      hash: "0x503f5029a06da134eec07e0198ab44cfaa3ea1a7af2e8563d610ad6e5f1e2256",
    },
    deployed: {
      length: 20860,
      bytes: 20807,
      hash: "0xeefdf8937fe286af50200ab653a4658714de365e6c6db8a1cd42a2cbd150a23d",
    },
    immutables: {
      DOMAIN: [1118, 7961],
      EPOCH_LENGTH: [3266, 3869, 7734, 12166],
      MAX_DRIFT: [964, 13271],
      RING_INTERVAL: [3526, 14892],
      STAKE_TABLE: [1473, 3708, 5215, 11122, 11895],
      TRUST_PERIOD: [443, 17284],
    },
  },
  RemoteLightClient: {
    creation: {
      length: 21174,
      bytes: 21121,
      hash: "0x96ba7e6c002b6074bb79edcbd56426da3947783dea1dc872887478893983c95b",
    },
    deployed: {
      length: 19786,
      bytes: 19733,
      hash: "0x34419ddfe4b5d7a592dfb0bb9b374be15024fb2d56ce5e1217b496c8f9ae459f",
    },
    immutables: {
      DOMAIN: [5787, 13027],
      EPOCH_LENGTH: [5185, 8961, 12309],
      L1_BLOCK: [5866, 6600],
      L1_LIGHT_CLIENT: [5975, 8344],
      MAX_DRIFT: [3190, 6115],
      RING_INTERVAL: [4502, 11677],
      STAKE_TABLE: [2941, 4721],
      TRUST_PERIOD: [7434, 13769],
    },
  },
  ConfirmationVerifier: {
    creation: { length: 5093, bytes: 5040, hash: "0x0b8fbcf52bcd368409170b3a448311407de1d4cf671634732a120d140cc628b4" },
    deployed: { length: 4928, bytes: 4875, hash: "0x03f134ff9318c3bf67be9af88fd0ff6fcd63cdb263801e16594a6f177438e555" },
    immutables: {
      LIGHT_CLIENT: [135, 272, 492, 965, 1844, 2044],
    },
  },
  Outages: {
    creation: { length: 2178, bytes: 2125, hash: "0x0ff67e5f23780a60e0c7a31e7c9bd46cbe4fc4467b0fcf4f390ed6a7eed8aa35" },
    deployed: { length: 2045, bytes: 1992, hash: "0xddb11055a5b2dbc9873195bbaa625233bb4b717ddae84fbf48358fef9e5154d7" },
    immutables: {
      LIGHT_CLIENT: [135, 460],
    },
  },
  Leases: {
    creation: { length: 5626, bytes: 5573, hash: "0x8a7f0cf3a261ad1dbd83d42a52b6506fc188ae3e5d92affe26a54b7370f5ddf1" },
    deployed: { length: 4852, bytes: 4799, hash: "0x2226d2a262275ea877eaa0be6dbd78af234b1e79fa548633e89c8e94ba3bcbcf" },
    immutables: {
      CAPACITY: [3480, 3885],
      LIGHT_CLIENT: [314, 1568],
      PRICE: [437, 3976, 4560],
      STAKE_TABLE: [201, 1645],
      TOKEN: [567, 837, 2429],
    },
  },
  Swaps: {
    creation: {
      length: 10482,
      bytes: 10429,
      hash: "0x70e94aa14ddf62cde119fb803a5ca3021d369aefca7eec12331a2b4d268a06fd",
    },
    deployed: {
      length: 10167,
      bytes: 10114,
      hash: "0x2c261707b8bc6cc8ea30e97cdca4fc2f12bcae9e9b4c6f65cb73f18d9094a7b7",
    },
    immutables: {
      EPOCH_LENGTH: [773, 5814],
      LIGHT_CLIENT: [135, 343, 708, 2933],
    },
  },
  DevelopmentToken: {
    creation: { length: 5096, bytes: 5043, hash: "0x057f9d50f7d2829ce19ae123190c5c4294dbdf98aa4346882470e018679a289d" },
    deployed: { length: 3821, bytes: 3768, hash: "0xa80789e8e612da2dffaaadd5dd4066b8250fe24bf9bb24b278d7d782fba45938" },
    immutables: {
      _cachedChainId: [3147],
      _cachedDomainSeparator: [2958],
      _cachedThis: [2911],
      _hashedName: [3037],
      _hashedVersion: [3075],
      _name: [1095],
      _version: [1136],
    },
  },
};

/** Undefined if the release has no such contract. */
export function releasedCode(name: ContractName): ReleasedCode | undefined {
  const entry = RELEASED[name];
  if (entry === undefined) return undefined;
  const immutables = Object.entries(entry.immutables).map(
    ([variable, starts]) => [variable, starts.map((start) => ({ start, length: WORD_BYTES }))] as const,
  );
  return { creation: entry.creation, deployed: { ...entry.deployed, immutables: Object.fromEntries(immutables) } };
}
