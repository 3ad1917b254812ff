import { assert } from "../../../base/runtime/assert.ts";
import type { CancelTimer, Clock } from "../../../base/runtime/clock.ts";
import type { Certificate } from "../../../protocol/Certificate.ts";
import { headerOf } from "../../../protocol/consensus/state.ts";
import type * as Header from "../../../protocol/Header.ts";
import { View } from "../../../protocol/scalars.ts";
import * as Vote from "../../../protocol/Vote.ts";
import type { Mesh } from "../../mesh/mesh.ts";
import type { Driver } from "../driver.ts";
import type { Members } from "../members.ts";

/** How long the certificate of a block may wait, as a share of Δ. */
export const DELAY_SHARE = 1 / 4;
/** If this many notarizations are waiting, they are sent early. */
export const WAITING_MAX = 64;

export interface CertificatesPorts {
  readonly clock: Clock;
  readonly deltaMs: number;
  readonly members: Members;
  readonly mesh: Pick<Mesh, "sendToAll">;
  readonly leaderOf: (view: View) => number;
  readonly driver: Pick<Driver, "state">;
}

interface Outgoing {
  readonly certificate: Certificate;
  readonly header?: Header.Header;
}

/**
 * NOTAR-7: forwards certificates to the other members. They almost always form their own from the same votes, so the
 * certificate of a block waits a moment, and is dropped if a newer finalization replaces it in that time.
 */
export class Certificates {
  readonly #ports: CertificatesPorts;
  readonly #notarizations = new Map<View, Outgoing>();
  #finalization: Outgoing | undefined;
  /** The newest view whose certificate the next leader has been sent. */
  #passedOn = 0n;
  #cancel: CancelTimer | undefined;

  constructor(ports: CertificatesPorts) {
    this.#ports = ports;
  }

  broadcast(certificate: Certificate): void {
    const { clock, deltaMs, members, leaderOf, driver } = this.#ports;
    const { vote } = certificate;
    const block = Vote.block(vote);
    // NOTAR-6: a leader may have sent its block to only a quorum.
    const header = block === undefined ? undefined : headerOf(driver.state, block);
    const outgoing = { certificate, ...(header && { header }) };
    if (vote.kind === "nullify") {
      this.#send(outgoing);
      return;
    }
    if (vote.view > this.#passedOn) {
      // The next leader must not be late, because this node's timers for its view are about to start.
      this.#passedOn = vote.view;
      const leader = members.peers[leaderOf(View(vote.view + 1n))];
      if (leader !== undefined) this.#send(outgoing, [leader]);
    }
    if (vote.view <= (this.#finalization?.certificate.vote.view ?? 0n)) return;
    if (vote.kind === "notarize") this.#notarizations.set(vote.view, outgoing);
    else {
      this.#finalization = outgoing;
      for (const view of this.#notarizations.keys()) if (view <= vote.view) this.#notarizations.delete(view);
    }
    this.#cancel ??= clock.setTimer(DELAY_SHARE * deltaMs, () => {
      this.flush();
    });
    if (this.#notarizations.size >= WAITING_MAX) this.flush();
  }

  /** Sends everything that is waiting. Must be called when the epoch ends. */
  flush(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    if (this.#finalization !== undefined) this.#send(this.#finalization);
    for (const [view, outgoing] of this.#notarizations) {
      assert(view > (this.#finalization?.certificate.vote.view ?? 0n), "a finalization replaces older notarizations");
      this.#send(outgoing);
    }
    this.#finalization = undefined;
    this.#notarizations.clear();
  }

  #send(outgoing: Outgoing, to = this.#ports.members.peers): void {
    this.#ports.mesh.sendToAll(to, { type: "certificate", ...outgoing });
  }
}
