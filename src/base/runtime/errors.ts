/** Returns the message of a thrown value, which need not be an `Error`. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The code of a system error, such as `ENOENT`. Undefined if there is none. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : undefined;
}

/** Like `messageOf`, but prefers the cause, which says more than the message of a failed `fetch`. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error) || !(error.cause instanceof Error)) return messageOf(error);
  return error.cause.message === "" ? (codeOf(error.cause) ?? error.message) : error.cause.message;
}

const PATH_CODES = [
  "ENOENT",
  "EEXIST",
  "EACCES",
  "EPERM",
  "EROFS",
  "EISDIR",
  "ENOTDIR",
  "ELOOP",
  "ENAMETOOLONG",
  "ENXIO",
];

/** Whether a file error comes from the path or its permissions. Any other, such as EMFILE, EIO or ENOSPC, may pass. */
export function isPathError(error: unknown): boolean {
  return PATH_CODES.includes(codeOf(error) ?? "");
}

export function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
