import { loadAddon } from "../runtime/addon.ts";

let addon: object | undefined;

/** Tells Linux that a range of a file need not stay in the page cache. The contents are not affected. Does nothing without our addon. */
export function dropFromCache(descriptor: number, position: number, length: number): void {
  const drop: unknown = Reflect.get((addon ??= loadAddon()), "dropFromCache");
  if (typeof drop === "function") Reflect.apply(drop, undefined, [descriptor, position, length]);
}
