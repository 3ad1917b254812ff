import { Notifier } from "../../../src/base/runtime/notifier.ts";
import * as Header from "../../../src/protocol/Header.ts";
import type { CremaBlock } from "../../../src/protocol/rollup/input.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { NamespaceContent } from "../../../src/sdk/blocks/verifiedBlock.ts";
import type { Client } from "../../../src/sdk/client.ts";
import { EndpointsError } from "../../../src/sdk/errors.ts";
import type { Submission } from "../../../src/sdk/transactions/submit.ts";
import { cremaBlock } from "../../protocol/rollup/toyRollup.ts";

/** An in-memory Crema namespace. Every submission is final in the next block. */
export class MemoryCrema {
  readonly blocks: CremaBlock[] = [];
  readonly #changed = new Notifier();
  l1Number: bigint;
  /** Submissions fail while this is set. */
  isDown = false;
  /** Called with each submission before it is final. */
  onSubmit: (data: Uint8Array) => void = () => undefined;

  constructor(l1Number: bigint) {
    this.l1Number = l1Number;
    this.append();
  }

  /** Produces the next block. */
  append(...data: readonly Uint8Array[]): Header.Header {
    const block = cremaBlock(this.blocks.at(-1)?.header, this.l1Number, data);
    this.blocks.push(block);
    this.#changed.notify();
    return block.header;
  }

  /** All transactions so far, in order. */
  get transactions(): readonly Uint8Array[] {
    return this.blocks.flatMap((block) => block.transactions.map(({ data }) => data));
  }

  #find(wanted: Uint8Array): CremaBlock | undefined {
    return this.blocks.find(({ transactions }) => transactions.some(({ data }) => Buffer.compare(data, wanted) === 0));
  }

  readonly client: Pick<Client, "follow" | "submit" | "heightAt"> = {
    heightAt: () => Promise.resolve(Height(0n)),
    submit: async (namespace, data) => {
      await Promise.resolve();
      if (this.isDown) throw new EndpointsError([]);
      this.onSubmit(data);
      const header = this.#find(data)?.header ?? this.append(data);
      return { namespace, confirmation: { header } } as Submission;
    },
    follow: (namespace, { from = Height(0n), signal, skipsEmpty = false } = {}) =>
      this.#follow(from, signal ?? new AbortController().signal, skipsEmpty, namespace),
  };

  async *#follow(
    from: Height,
    signal: AbortSignal,
    skipsEmpty: boolean,
    namespace: bigint,
  ): AsyncGenerator<NamespaceContent, void, undefined> {
    let at = this.blocks.findIndex(({ header }) => header.height >= from);
    while (!signal.aborted) {
      const block = this.blocks[at];
      if (block === undefined) {
        await this.#changed.wait({ signal });
        continue;
      }
      at += 1;
      const isNewest = at === this.blocks.length;
      if (skipsEmpty && block.transactions.length === 0 && !isNewest) continue;
      yield { ...block, namespace, hash: Header.hash(block.header), isNewest } as unknown as NamespaceContent;
    }
  }
}
