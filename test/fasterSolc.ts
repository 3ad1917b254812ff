/**
 * `run.ts` preloads this into the compiler's processes. solc is WebAssembly that makes most of its calls through
 * JavaScript, and looks up each callee in its function table. That lookup is so slow in V8 that remembering the
 * entries saves a fifth of the time. solc changes its table only with `set`, so the output is the same.
 */
interface Table {
  readonly length: number;
  get: (this: Table, index: number) => unknown;
  set: (this: Table, index: number, value: unknown) => void;
}

declare const WebAssembly: { readonly Table: { readonly prototype: Table } };

if (process.argv[1]?.endsWith("solcjs-runner.js") === true) rememberEntries(WebAssembly.Table.prototype);

function rememberEntries(prototype: Table): void {
  const { get, set } = prototype;
  let known: { readonly table: Table; readonly entries: unknown[] } | undefined;
  prototype.get = function (index) {
    if (known?.table !== this) known = { table: this, entries: Array.from({ length: this.length }) };
    return (known.entries[index] ??= get.call(this, index));
  };
  prototype.set = function (index, value) {
    known = undefined;
    set.call(this, index, value);
  };
}
