/** The package installs on Node 20, which cannot run everything. It brings a newer Node as an optional dependency. */
import { spawn, spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { constants } from "node:os";

import { EXIT_FAILURE, SetupError } from "../runtime/exitCode.ts";
import { exitNow } from "./exit.ts";
import { INSTALL_OPTIONAL } from "./missingPart.ts";
import { mergeRepeatedSignals, onSignals, TERMINAL_SIGNALS } from "./signals.ts";

/** Tells a process that its parent only stands in for it. */
const RELAUNCHED = "_CREMA_RELAUNCHED";

export class OldNodeError extends SetupError {
  override readonly name = "OldNodeError";

  constructor(problem: string) {
    super(`this command needs Node.js 22.18, or 24.4 or newer, but this is ${process.versions.node}, and ${problem}`);
  }
}

/** The gateway's database needs the option `readBigInts` of `node:sqlite`, which older versions silently ignore. */
export function isNodeNewEnough(version = process.versions.node): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 24 || (major === 24 && minor >= 4) || (major === 22 && minor >= 18);
}

/** Returns the path of the bundled Node, or the reason why it is of no use. */
export function findBundledNode(): string | OldNodeError {
  const { platform, arch } = process;
  const name = `node-${platform === "darwin" && arch === "arm64" ? "bin-" : ""}${platform}-${arch}`;
  let node: string;
  try {
    node = createRequire(import.meta.url).resolve(`${name}/bin/node`);
  } catch {
    return new OldNodeError(`the npm package ${name} is not installed: upgrade Node.js, or ${INSTALL_OPTIONAL}`);
  }
  const { status, stdout, stderr, error } = spawnSync(node, ["--version"], { encoding: "utf8" });
  if (status !== 0) {
    const reason = error?.message ?? stderr.trim();
    const library = reason.includes("libatomic")
      ? ", or install libatomic1 (Debian, Ubuntu) or libatomic (Fedora)"
      : "";
    return new OldNodeError(`the bundled Node does not run (${reason}): upgrade Node.js${library}`);
  }
  // Without our own copy, the search may end at an old one that the user's project has.
  if (!isNodeNewEnough(stdout.slice(1))) {
    return new OldNodeError(`${node} is ${stdout.trim()}: upgrade Node.js, or ${INSTALL_OPTIONAL}`);
  }
  return node;
}

/** Runs this program again under `node`, with the same arguments and streams, and ends as that process does. */
export async function relaunch(node: string): Promise<never> {
  const child = spawn(node, [...process.execArgv, ...process.argv.slice(1)], {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, [RELAUNCHED]: "1" },
  });
  const stopForwarding = onSignals(TERMINAL_SIGNALS, (name) => void child.kill(name));
  await new Promise((resolve, reject) => child.once("exit", resolve).once("error", reject));
  stopForwarding();
  if (child.signalCode === null) return exitNow(child.exitCode ?? EXIT_FAILURE);
  process.kill(process.pid, child.signalCode);
  // Node survives some signals. Report those as a shell does.
  return exitNow(128 + constants.signals[child.signalCode]);
}

/** Makes a relaunched process and its parent act as one. */
export function followLauncher(): void {
  if (process.env[RELAUNCHED] === undefined) return;
  // This process's own children must not inherit it.
  Reflect.deleteProperty(process.env, RELAUNCHED);
  mergeRepeatedSignals();
  // The parent cannot forward a SIGKILL.
  const end = (): void => void process.kill(process.pid, "SIGKILL");
  if (!process.connected) end();
  process.once("disconnect", end);
  process.channel?.unref();
}
