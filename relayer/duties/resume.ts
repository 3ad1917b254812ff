import { toHex } from "../../src/base/codec/hex.ts";
import * as Resume from "../../src/protocol/Resume.ts";
import { isHalted, type ClientState } from "../l1/reader.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { Duty } from "./duty.ts";
import { encodeCall, encodeResume, tryEncode } from "./encode.ts";
import type { Installation } from "./install.ts";

/** HOUSE-4: a pending resume is applied when its delay is over, if the client still needs one. */
export function isResumeDue(client: ClientState, applicableAt: bigint, l1Seconds: bigint): boolean {
  return applicableAt !== 0n && l1Seconds >= applicableAt && isHalted(client, l1Seconds);
}

/** HOUSE-5: posts resumes that would replace the pending one. HOUSE-4: applies the pending one. */
export function createResume(installation: Installation): Duty {
  return async ({ client, head }, sources) => {
    if (!isHalted(client, head.time)) return [];
    const { l1, contracts, nodes } = sources;
    const pending = await l1.pendingResume();
    if (isResumeDue(client, pending.applicableAt, head.time)) {
      const label = `apply-resume-${pending.applicableAt.toString()}`;
      return [standalone(label, contracts.lightClient, encodeCall("L1LightClient", "applyResume"), "resume")];
    }
    const drafts: Draft[] = [];
    for (const resume of await nodes.resumes()) {
      const { message, header, signature } = resume;
      if (!Resume.replaces(message, pending)) continue;
      const latest = await ancestorOf(header, client.height, nodes);
      const installed = await installation.of([message.committee], sources);
      drafts.push(...installed.drafts);
      if (latest === undefined || !installed.isComplete) continue;
      const label = `resume-${message.epoch.toString()}-${toHex(signature).slice(2, 18)}`;
      const data = tryEncode(() => encodeResume(resume, latest.header, latest.path));
      if (data !== undefined) drafts.push(standalone(label, contracts.lightClient, data, "resume"));
    }
    return drafts;
  };
}
