import { equalBytes, toHex } from "../../base/codec/hex.ts";
import { nobleBls } from "../../base/crypto/blsNoble.ts";
import { OptionError } from "../../base/program/options.ts";
import { busy } from "../../base/program/terminal.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { span } from "../../base/runtime/span.ts";
import { TransactionError } from "../../l1/account.ts";
import { lightClientAt } from "../../l1/contracts.ts";
import { InstalledCommittees } from "../../l1/lightClient/installedCommittee.ts";
import { unlessReleased } from "../../l1/rpc/newerGetter.ts";
import { absentBitmap, quorum, SEATS_MAX, type Member } from "../../protocol/Committee.ts";
import { signatureWords } from "../../protocol/lightclient/l1Proofs.ts";
import * as Retire from "../../protocol/Retire.ts";
import { U64_MAX } from "../../protocol/scalars.ts";
import { percent } from "../output/format.ts";
import { report, table, type Report } from "../output/report.ts";
import { withL1, type Account, type AccountOptions, type L1Options, type Readable } from "../staking/connection.ts";
import type { Plan } from "../staking/plan.ts";
import { readSignatureFile } from "./signatureFile.ts";

/** A validator's file may be given twice, but more than this is a mistake. */
const FILES_MAX = 2 * SEATS_MAX;
/** After this time without a checkpoint, the nodes may be far ahead of L1. */
const STALE_SECONDS = 3_600n;
const RELEASED = "these contracts are of release 0.1.0, which cannot be retired: see docs/operating/new-contracts.md";

interface Collected {
  readonly retire: Retire.Retire;
  readonly members: readonly Member[];
  /** By the member's position. */
  readonly signatures: ReadonlyMap<number, Uint8Array>;
  readonly weight: bigint;
  readonly total: bigint;
}

/** Throws unless every file has a member's valid signature of the same retirement. */
async function collect({ client, book }: Readable, paths: readonly string[]): Promise<Collected> {
  if (paths.length > FILES_MAX) throw new OptionError(`--signatures takes at most ${String(FILES_MAX)} files`);
  const files = paths.map((path) => ({ path, ...readSignatureFile(path) }));
  const first = expectPresent(files[0], "a file, which the option requires");
  const retire = { height: first.height, committee: first.committee };
  const members = (await new InstalledCommittees(client.provider, book).read(retire.committee))?.members;
  if (members === undefined) {
    throw new OptionError(
      `the light client does not have the keys of committee ${retire.committee}: is a relayer running?`,
    );
  }
  const digest = Retire.digest(retire, {
    chainId: BigInt(book.chainId),
    stakeTable: book.stakeTable,
    salt: book.genesisHash,
  });
  const signatures = new Map<number, Uint8Array>();
  for (const { path, height, committee, key, signature } of files) {
    if (height !== retire.height || committee !== retire.committee) {
      throw new OptionError(
        `${path} is for block ${height} and committee ${committee}, but ${first.path} is for block ${retire.height} and committee ${retire.committee}`,
      );
    }
    const index = members.findIndex((member) => equalBytes(member.key, key));
    if (index === -1) throw new OptionError(`${path} was signed with a key that is not in committee ${committee}`);
    if (!nobleBls.verify(key, digest, signature))
      throw new OptionError(`${path} is damaged, or is for another network`);
    signatures.set(index, signature);
  }
  const sum = (some: readonly Member[]): bigint => some.reduce((all, { weight }) => all + weight, 0n);
  return {
    retire,
    members,
    signatures,
    weight: sum(members.filter((_, at) => signatures.has(at))),
    total: sum(members),
  };
}

function missingOf({ members, signatures }: Collected): readonly number[] {
  return members.filter((_, index) => !signatures.has(index)).map(({ validator }) => Number(validator));
}

function describeWeight(collected: Collected): string {
  const { retire, weight, total } = collected;
  const share = `${percent(Number(weight) / Number(total))} of committee ${retire.committee} has signed block ${retire.height}`;
  if (weight >= quorum(total)) return `${share}, which is enough`;
  return `${share}, but it takes more than two thirds. These validators are missing: ${missingOf(collected).join(", ")}`;
}

async function readClient({ client, book, table: stakeTable }: Readable) {
  const lightClient = lightClientAt(book.lightClient, client.provider);
  const [last, state, isFrozen, epochLength, newest, { timestamp }] = await Promise.all([
    unlessReleased(lightClient.lastHeight()),
    lightClient.state(),
    lightClient.isFrozen(),
    lightClient.EPOCH_LENGTH(),
    stakeTable.committeeCount(),
    client.latestBlock(),
  ]);
  if (last === undefined) throw new OptionError(RELEASED);
  const { height, committee, trustedUntil, freshAt } = state;
  const isHalted = isFrozen || (committee !== 0n && timestamp >= trustedUntil);
  const times = { isHalted, ageSeconds: timestamp - freshAt };
  return { lightClient, height, committee, newest, epochLength, ...times, last: last === U64_MAX ? undefined : last };
}

type ClientView = Awaited<ReturnType<typeof readClient>>;

/** END-1: says why L1 would refuse this retirement now, however much weight has signed it. */
function obstacleOf({ height, committee }: Retire.Retire, client: ClientView): string | undefined {
  if (client.last !== undefined && height >= client.last) return `the deployment already ends at block ${client.last}`;
  // Committee 1 takes over with the first call.
  const installed = client.committee === 0n ? 1n : client.committee;
  if (client.isHalted) {
    if (height === client.height && committee > client.committee) return undefined;
    return `the chain has halted, so a committee that is newer than ${client.committee} must sign block ${client.height}`;
  }
  if (height < client.height) return `the chain has passed block ${height}, so everybody must sign a later one`;
  if (committee < installed) return `committee ${installed} has taken over, so everybody must sign again for it`;
  return committee > installed ? `they cannot be sent until committee ${committee} has taken over` : undefined;
}

/** `crema retire status`. */
export async function showRetirement(options: L1Options & { readonly signatures?: readonly string[] }): Promise<void> {
  const read = async (l1: Readable): Promise<Report> => {
    const client = await readClient(l1);
    const { lightClient, height, committee, newest, epochLength, isHalted, last } = client;
    const collected = options.signatures && (await collect(l1, options.signatures));
    const obstacle = collected && obstacleOf(collected.retire, client);
    const state = last === height ? "retired" : isHalted ? "halted" : last === undefined ? "running" : "ending";
    const checkpointHash = await lightClient.lastHash();
    return {
      text: table([
        ["deployment", state],
        ["last block", last ?? "not set"],
        ["checkpoint", `block ${height}; handovers are multiples of ${epochLength}`],
        [
          "committee",
          `${committee === 0n ? "none" : committee} is installed, and ${newest === 0n ? "none exists" : `${newest} is the newest`}`,
        ],
        ...(collected === undefined ? [] : [["signatures", describeWeight(collected)] as const]),
        ...(obstacle === undefined ? [] : [["ATTENTION", obstacle] as const]),
      ]),
      value: {
        state,
        lastHeight: last ?? null,
        checkpoint: height,
        checkpointHash,
        epochLength,
        committee,
        newestCommittee: newest,
        ...(collected && {
          signed: {
            ...collected.retire,
            isEnough: collected.weight >= quorum(collected.total),
            missing: missingOf(collected),
            obstacle: obstacle ?? null,
          },
        }),
      },
    };
  };
  report(options, await withL1(options, (l1) => busy("Querying Ethereum", read(l1), options)));
}

/** `crema retire send`. */
export async function planRetirement(
  account: Account,
  options: AccountOptions & { readonly signatures: readonly string[] },
): Promise<Plan> {
  const client = await readClient(account);
  const { lightClient, height: checkpoint, epochLength, isHalted, ageSeconds } = client;
  const collected = await collect(account, options.signatures);
  const { retire, members, signatures, weight, total } = collected;
  if (weight < quorum(total)) throw new TransactionError(`nothing was sent: ${describeWeight(collected)}`);
  const obstacle = obstacleOf(retire, client);
  if (obstacle !== undefined) throw new TransactionError(`nothing was sent: ${obstacle}`);
  const { height, committee } = retire;
  const certificate = {
    viewNumber: 0n,
    absent: toHex(absentBitmap(members.length, new Set(signatures.keys()))),
    signature: signatureWords(
      expectPresent(nobleBls.aggregate([...signatures.values()]), "the sum of valid signatures"),
    ),
  };
  const near = `L1's checkpoint is already block ${checkpoint}. Any block above ${height} that becomes final before the nodes see this transaction is abandoned`;
  const stale = `L1's checkpoint is ${span(Number(ageSeconds) * 1_000)} old, so the nodes may have passed block ${height}. Check with \`crema status\`, because final blocks above it would be abandoned`;
  const risk = ageSeconds > STALE_SECONDS ? stale : height - checkpoint <= 2n * epochLength ? near : undefined;
  return {
    title: `End this deployment with block ${height}`,
    terms: [
      ["the network", `has stake table ${account.book.stakeTable}, and genesis hash ${account.book.genesisHash}`],
      ["signatures", describeWeight(collected)],
      [
        "afterwards",
        "no block is confirmed and no lease is sold. Proofs stay valid, and stake, bonds and refunds can be withdrawn",
      ],
      ...(isHalted || risk === undefined ? [] : [["ATTENTION", risk] as const]),
    ],
    phrase: `retire at block ${height}`,
    call: await lightClient.retire.populateTransaction(height, committee, certificate),
    contract: "L1LightClient",
    event: "RetirementScheduled",
    done: () => ({
      text: `The deployment ends with block ${height}. Keep the nodes and a relayer running until \`retire status\` says that it has retired.`,
      value: { lastHeight: height, committee },
    }),
  };
}
