import type { Provider } from "ethers";

import { Height, U64_MAX } from "../../protocol/scalars.ts";
import { lightClientAt } from "../contracts.ts";
import { noStateYet } from "../rpc/history.ts";
import { unlessReleased } from "../rpc/newerGetter.ts";

/**
 * END-5: follows the height at which a deployment ends. It is read from the newest block, because stopping early is safe and
 * going too far is not. It is read from the state, so it does not matter which release has stored the events.
 */
export class LastHeight {
  readonly #provider: Provider;
  readonly #lightClient: string;
  #isReleased = false;
  #value: Height | undefined;

  constructor(provider: Provider, lightClient: string) {
    this.#provider = provider;
    this.#lightClient = lightClient;
  }

  /** Undefined unless a retirement is scheduled, or complete. */
  get value(): Height | undefined {
    return this.#value;
  }

  async refresh(): Promise<void> {
    if (this.#isReleased) return;
    const found = await unlessReleased(lightClientAt(this.#lightClient, this.#provider).lastHeight()).catch(
      (error: unknown) => {
        throw noStateYet(error);
      },
    );
    if (found === undefined) this.#isReleased = true;
    // The contract only ever lowers it, so a higher one comes from an endpoint that lags.
    else if (found < (this.#value ?? U64_MAX)) this.#value = Height(found);
  }
}
