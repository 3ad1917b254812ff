import { describe, expect, it } from "vitest";

import type { Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { historyOf } from "../../../src/node/chain/beginning.ts";
import { Indexer } from "../../../src/node/engine/indexer.ts";
import { withHashes, type OpenedPayload } from "../../../src/node/mempool/openPayload.ts";
import { createContext } from "../../../src/protocol/consensus/context.ts";
import { initial, type State } from "../../../src/protocol/consensus/state.ts";
import * as HandoverIndex from "../../../src/protocol/HandoverIndex.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as History from "../../../src/protocol/History.ts";
import { IndexTree } from "../../../src/protocol/lightclient/indexTree.ts";
import * as NamespaceTable from "../../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../../src/protocol/Payload.ts";
import { CommitteeId, GENESIS_HEIGHT, Height, NO_COMMITTEE } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { committee, config as quick, epoch } from "./support/fourMembers.ts";
import { openPayloads } from "./support/openPayloads.ts";

const EPOCH_LENGTH = 4;
const config = { ...quick, epochLength: EPOCH_LENGTH };

interface Block {
  readonly header: Header.Header;
  readonly opened: OpenedPayload;
}

/** A child of `parent` with `text` in namespace 0, plus any further transactions. */
function blockOn(parent: Header.Header, text: string, more: readonly Transaction.Transaction[] = []): Block {
  const said = Transaction.plain(HandoverIndex.LISTED, new TextEncoder().encode(text));
  const payload = Payload.fromTransactions([said, ...more]);
  const height = Height(parent.height + 1n);
  const header = {
    ...parent,
    height,
    epoch,
    parent: Header.hash(parent),
    committee: committee.id,
    namespaces: NamespaceTable.root(Payload.table(Payload.contents(payload))),
    nextCommittee: height % BigInt(EPOCH_LENGTH) === 0n ? CommitteeId(2n) : NO_COMMITTEE,
  };
  return { header, opened: withHashes(Payload.encode(payload), payload) };
}

const settle = async (): Promise<void> => {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
};

/** An epoch with three blocks. The first `final` are stored, and the rest are certified. */
async function setUp(final: number) {
  const { chain, clock } = await openPayloads();
  const blocks: Block[] = [];
  for (const text of ["one", "two", "three"]) {
    const { header, opened } = blockOn(blocks.at(-1)?.header ?? chain.genesis, text);
    blocks.push({ header, opened });
    const owner = { epoch, view: header.viewNumber, block: Header.hash(header) };
    const place = await chain.savePayload(owner, opened.bytes);
    const history = History.append(historyOf(chain), Header.hash(header));
    if (blocks.length <= final) await chain.append([{ header, place }], undefined, history);
  }
  const context = createContext({ epoch, above: chain.genesis.height, committee, seat: 0, config });
  const anchor = { header: chain.tip?.header ?? chain.genesis, history: historyOf(chain), certificate: undefined };
  const open = blocks.slice(final).map(({ header }) => {
    return [Header.hash(header), { header, history: undefined, verdict: "valid", isCertifying: false }] as const;
  });
  const state: State = { ...initial(context, anchor), blocks: new Map(open) };
  const lost = new Set<Hash>();
  const asked: Hash[] = [];
  const warnings: string[] = [];
  let changes = 0;
  const indexer = new Indexer(
    {
      clock,
      chain,
      config,
      payloads: { opened: () => undefined },
      recorder: { isMarked: () => false, allows: () => true, judge: () => true },
      logger: { ...silentLogger, warn: (message) => warnings.push(message) },
      included: {
        payloadOf: (block) => {
          asked.push(block);
          return lost.has(block) ? Promise.resolve(undefined) : chain.payload(block);
        },
      },
      changed: () => {
        changes += 1;
      },
      driver: {
        get state() {
          return state;
        },
        fail: (error) => {
          throw error;
        },
      },
    },
    new AbortController().signal,
  );
  const last = expectPresent(blocks.at(-1), "a block").header;
  return { indexer, blocks, last, lost, asked, clock, warnings, changes: () => changes };
}

/** The index that a handover must have after "one", "two" and "three". */
function rightIndex(text: string): Transaction.Transaction {
  const tree = new IndexTree(GENESIS_HEIGHT);
  ["one", "two", "three", text].forEach((each, i) => {
    const said = Transaction.plain(HandoverIndex.LISTED, new TextEncoder().encode(each));
    tree.add(Height(BigInt(i) + 1n), HandoverIndex.listed(Payload.fromTransactions([said])));
  });
  return tree.transaction;
}

describe("Indexer", () => {
  it("INDEX-1: the index namespace contains exactly the right index in a handover, and nothing in other blocks", async () => {
    const { indexer, blocks, last } = await setUp(3);
    indexer.read();
    await settle();
    const index = rightIndex("four");
    const check = (more: readonly Transaction.Transaction[], on = last): boolean | Promise<boolean> => {
      const { header, opened } = blockOn(on, "four", more);
      return indexer.check(header, opened);
    };
    const wrong = HandoverIndex.transaction(1, new Uint8Array(32));
    expect(await check([index])).toBe(true);
    for (const more of [[], [wrong], [index, wrong], [wrong, index]]) expect(await check(more)).toBe(false);
    const earlier = expectPresent(blocks[0], "a block").header;
    expect([check([], earlier), check([index], earlier)]).toEqual([true, false]);
  });

  it.each([0, 2, 3])(
    "INDEX-5: after a restart, reads the entries of %i final blocks and of the unfinalized ones from disk",
    async (final) => {
      const { indexer, last, changes } = await setUp(final);
      const { header, opened } = blockOn(last, "four", [rightIndex("four")]);
      const answers: boolean[] = [];
      void Promise.resolve(indexer.check(header, opened)).then((answer) => answers.push(answer));
      expect(indexer.indexOn(last, opened.listed)).toBeUndefined();
      indexer.read();
      await settle();
      expect(answers).toEqual([true]);
      expect(indexer.indexOn(last, opened.listed)).toEqual(rightIndex("four"));
      expect(changes()).toBeGreaterThan(0);
    },
  );

  it("INDEX-5: returns no index while a payload is missing, and retries", async () => {
    const { indexer, blocks, last, lost, asked, clock, warnings } = await setUp(3);
    const missing = Header.hash(expectPresent(blocks[1], "a block").header);
    lost.add(missing);
    indexer.read();
    await settle();
    expect(indexer.indexOn(last, [])).toBeUndefined();
    lost.clear();
    clock.advance(1_000);
    await settle();
    expect(indexer.indexOn(last, [])).toBeDefined();
    expect(asked.filter((block) => block === missing)).toHaveLength(2);
    expect(warnings).toHaveLength(1);
  });
});
