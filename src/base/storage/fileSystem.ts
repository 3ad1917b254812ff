import { codeOf, messageOf } from "../runtime/errors.ts";
import { ExpectedError } from "../runtime/exitCode.ts";

export type FileFault = "missing" | "exists" | "locked" | "no-space" | "denied" | "other";

export class FileSystemError extends ExpectedError {
  override readonly name = "FileSystemError";
  readonly fault: FileFault;
  readonly path: string;

  constructor(fault: FileFault, path: string, message: string) {
    super(`${path}: ${message}`);
    this.fault = fault;
    this.path = path;
  }
}

const FAULTS: Readonly<Record<string, FileFault>> = {
  ENOENT: "missing",
  EEXIST: "exists",
  ENOSPC: "no-space",
  EDQUOT: "no-space",
  EACCES: "denied",
  EPERM: "denied",
  EROFS: "denied",
};

/** Converts an error of Node's `fs` module. */
export function fileSystemError(path: string, error: unknown): FileSystemError {
  if (error instanceof FileSystemError) return error;
  return new FileSystemError(FAULTS[codeOf(error) ?? ""] ?? "other", path, messageOf(error));
}

export interface FileHandle {
  /** Writes all of `bytes`. They are durable only after `sync`. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Like `write` of the parts joined together, but without copying them. Use it through `writeParts`. */
  writev?(parts: readonly Uint8Array[], position: number): Promise<void>;
  /** Reads `length` bytes, or fewer at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array>;
  /** A hint that this durable range will not be read soon. */
  dropFromCache?(position: number, length: number): void;
  size(): Promise<number>;
  truncate(size: number): Promise<void>;
  /** Makes content and size durable. After a rejection, the state of the file is unknown. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Writes several arrays one after another, as a single write. */
export function writeParts(file: FileHandle, parts: readonly Uint8Array[], position: number): Promise<void> {
  return file.writev?.(parts, position) ?? file.write(Buffer.concat(parts), position);
}

export type Unlock = () => Promise<void>;

export type OpenMode = "create" | "existing" | "read";

/**
 * The file operations that durable code needs. The simulator has its own implementation, which loses and damages writes. All
 * operations reject with `FileSystemError`.
 */
export interface FileSystem {
  /** Creates missing directories with mode 0700. */
  makeDirectory(path: string): Promise<void>;
  /** The names of the files in a directory, sorted. */
  list(directory: string): Promise<readonly string[]>;
  /** `create` makes a new file with mode 0600, and rejects with `exists` if there is one. */
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  remove(path: string): Promise<void>;
  /** Replaces `to` atomically. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Makes new, removed and renamed files of a directory durable. */
  syncDirectory(directory: string): Promise<void>;
  /** Identifies this file. A copy has a different identity, as far as the platform can tell. */
  identity(path: string): Promise<string>;
  /** Returns whether `path` still has this identity. */
  matchesIdentity(path: string, identity: string): Promise<boolean>;
  /** Locks a directory until the process exits. Rejects with `locked` if it is already locked. */
  lock(directory: string): Promise<Unlock>;
}
