import { every } from "../../base/runtime/every.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import { isAhead, type SyncPorts } from "../sync/catchUp.ts";
import type { Present } from "./activity.ts";

/** After this long without a new block, a member checks whether other nodes are ahead. */
const STALL_MS = 10_000;

/** A member that receives no new blocks may be stuck in an epoch that the others have left. It then has to catch up. */
export function watchForStall(sync: SyncPorts, present: Present, supervisor: Supervisor): void {
  const { clock, chain } = sync;
  let before = chain.height;
  const leaveIfBehind = async (): Promise<void> => {
    const { stage } = supervisor;
    if ((await isAhead(sync, stage)) && supervisor.stage === stage) supervisor.endStage();
  };
  const cancel = every(clock, STALL_MS, () => {
    const hasGrown = chain.height > before;
    before = chain.height;
    if (!hasGrown && present.activity.kind === "voting") supervisor.guard(leaveIfBehind());
  });
  supervisor.signal.addEventListener("abort", cancel, { once: true });
}
