import { closeSync, fstatSync, openSync, readSync } from "node:fs";

/** Reads a file's mode and up to `length` bytes. It does not ask for the size, because the file may be a pipe. */
export function readStart(path: string, length: number): { readonly mode: number; readonly bytes: Buffer } {
  const file = openSync(path, "r");
  try {
    const bytes = Buffer.alloc(length);
    let size = 0;
    for (let read = -1; read !== 0 && size < length; size += read) {
      read = readSync(file, bytes, size, length - size, null);
    }
    return { mode: fstatSync(file).mode, bytes: bytes.subarray(0, size) };
  } finally {
    closeSync(file);
  }
}
