/** Sends a signal to the process group that `pid` leads. */
export function signalGroup(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(-pid, name);
  } catch {
    // The group has already exited.
  }
}
