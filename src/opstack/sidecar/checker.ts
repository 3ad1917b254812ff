import { equalBytes } from "../../base/codec/hex.ts";
import { signEd25519 } from "../../base/crypto/ed25519.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { keyOf, type Settings } from "../chain/settings.ts";
import type { Confirmed } from "./confirmed.ts";

export interface CheckerKey {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
}

/** This sidecar's index in the checker list, and the settings that define the list. */
export interface Seat {
  readonly place: number;
  readonly settings: Settings;
}

/** This sidecar as one of the chain's checkers. Whether it is one depends on the settings in force. */
export class Checker {
  readonly #key: CheckerKey | undefined;
  readonly #confirmed: Confirmed;

  /** A sidecar that only follows has no key. */
  constructor(key: CheckerKey | undefined, confirmed: Confirmed) {
    this.#key = key;
    this.#confirmed = confirmed;
  }

  /** Undefined if this sidecar is not a checker. */
  seat(): Seat | undefined {
    const key = this.#key;
    const settings = this.#confirmed.settings?.settings;
    if (key === undefined || settings === undefined) return undefined;
    const place = settings.checkers.findIndex((checker) => equalBytes(keyOf(checker), key.publicKey));
    return place === -1 ? undefined : { place, settings };
  }

  /** Callers must have found a seat first. */
  sign(message: Uint8Array): Uint8Array {
    return signEd25519(expectPresent(this.#key, "the key of a checker with a seat").seed, message);
  }
}
