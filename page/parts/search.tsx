import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { isHex } from "../../src/base/codec/hex.ts";
import { rollupsIn } from "../blockFeed.ts";
import { connection } from "../connection.ts";
import { Icon } from "./basics.tsx";
import { announce } from "./notice.tsx";

/** 0x and 32 bytes. */
const HASH_LENGTH = 66;

/** Returns the route for a search term, or undefined if nothing matches. */
async function find(text: string): Promise<string | undefined> {
  const { remote } = connection();
  const [, validator] = /^(?:validator|#)\s*(\d{1,9})$/.exec(text) ?? [];
  if (validator !== undefined) return `validators/${validator}`;
  const digits = text.replaceAll(",", "");
  const { status, summaries } = await remote.feed(undefined);
  if (/^\d{1,19}$/.test(digits)) {
    if (BigInt(digits) <= status.height) return `blocks/${digits}`;
    return (await remote.newestOf(BigInt(digits))) === undefined ? undefined : `rollups/${digits}`;
  }
  if (!isHex(text) || text.length !== HASH_LENGTH) {
    const named = Object.entries(await remote.names()).find(([, name]) => name.toLowerCase().startsWith(text));
    return named === undefined ? undefined : `validators/${named[0]}`;
  }
  const height = await remote.findBlock(text);
  if (height !== undefined) return `blocks/${String(height)}`;
  const rollup = await remote.findTransaction(text, rollupsIn(summaries));
  return rollup === undefined ? undefined : `tx/${String(rollup)}/${text}`;
}

export function Search(): JSX.Element {
  const [text, setText] = useState("");
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== "/" || event.target instanceof HTMLInputElement) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", focus);
    return () => {
      removeEventListener("keydown", focus);
    };
  }, []);
  const search = async (): Promise<void> => {
    const wanted = text.trim().toLowerCase();
    const place = wanted === "" ? undefined : await find(wanted).catch(() => undefined);
    if (place !== undefined) {
      location.hash = `#/${place}`;
      setText("");
    } else if (wanted !== "") {
      announce(
        `No results for “${wanted}”. Try a block number, the hash of a block or transaction, a chain ID, or a validator’s name.`,
      );
    }
  };
  return (
    <form
      class="find"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        void search();
      }}
    >
      <Icon name="search" />
      <input
        ref={input}
        type="search"
        aria-label="Search by block number, hash, validator or chain ID"
        placeholder="Search"
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
        }}
      />
    </form>
  );
}
