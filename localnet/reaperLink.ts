import { spawn } from "node:child_process";
import type { Writable } from "node:stream";
import { fileURLToPath } from "node:url";

const SCRIPT = fileURLToPath(new URL("./reaper.ts", import.meta.url));

/** Keeps a reaper running, and tells it which process groups to kill if this process dies. */
export class ReaperLink {
  readonly #pids = new Set<number>();
  #isOver = false;
  #input = this.#launch();

  add(pid: number): void {
    this.#pids.add(pid);
    this.#input.write(`add ${pid}\n`);
  }

  remove(pid: number): void {
    this.#pids.delete(pid);
    this.#input.write(`remove ${pid}\n`);
  }

  end(): void {
    this.#isOver = true;
    this.#input.end();
  }

  #launch(): Writable {
    const child = spawn(process.execPath, [SCRIPT], { detached: true, stdio: ["pipe", "ignore", "ignore"] });
    child.on("error", () => undefined);
    child.stdin.on("error", () => undefined);
    child.once("exit", () => {
      if (!this.#isOver) this.#input = this.#launch();
    });
    child.unref();
    for (const pid of this.#pids) child.stdin.write(`add ${pid}\n`);
    return child.stdin;
  }
}
