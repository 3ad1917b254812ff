/** Sets the code with which the process exits once it has nothing left to do. */
export function setExitCode(code: number): void {
  process.exitCode = code;
}

/** Ends the process without waiting for timers or connections. The default is the code from `setExitCode`, or 0. */
export function exitNow(code?: number): never {
  if (code !== undefined) setExitCode(code);
  process.exit();
}
