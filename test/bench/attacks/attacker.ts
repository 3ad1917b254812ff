import { useIdleTimeOnly } from "../usage.ts";
import { ATTACKS } from "./all.ts";
import { actsSoFar, type Target } from "./attack.ts";

/** The attacking process. Each message gives it a new target, or asks how often it has acted. It exits with its parent. */
useIdleTimeOnly();

let control = new AbortController();
let attacking = Promise.resolve();
process.on("message", (message) => {
  if (message === "count") {
    process.send?.(actsSoFar());
    return;
  }
  const { name, target } = message as { readonly name: string; readonly target: Target };
  control.abort();
  control = new AbortController();
  const { signal } = control;
  const attack = async (): Promise<void> => {
    try {
      await ATTACKS[name]?.run(target, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  };
  attacking = attacking.then(attack);
});
process.on("disconnect", () => {
  control.abort();
  void attacking.finally(() => process.exit());
});
process.send?.("ready");
