import type { Provider } from "ethers";

import type { Processes } from "./processes.ts";
import type { Programs } from "./programs.ts";
import type { Progress } from "./progress.ts";
import type { Stakers } from "./stakers.ts";
import {
  openValidator,
  prepareValidator,
  startValidator,
  untilValidatorReady,
  type LocalValidator,
  type ValidatorSetup,
} from "./validators.ts";

/** One port for peers and one for the API. */
export const PORTS_PER_VALIDATOR = 2;

export interface ValidatorSetOptions extends ValidatorSetup {
  readonly processes: Processes;
  readonly programs?: Programs;
  readonly progress: Progress;
  readonly stakers: Stakers;
  /** Free ports, `PORTS_PER_VALIDATOR` for each validator that this run may create. */
  readonly ports: readonly number[];
  /** The first validator's API port, if the user has chosen it. */
  readonly apiPort: number | undefined;
}

/** Creates, registers and starts the validators of a local network. */
export class ValidatorSet {
  /** The initial validators, followed by any that joined later. */
  readonly members: LocalValidator[] = [];
  readonly #options: ValidatorSetOptions;
  #started: Promise<unknown> | undefined;

  constructor(options: ValidatorSetOptions) {
    this.#options = options;
  }

  get apiUrls(): readonly string[] {
    return this.members.map(({ apiUrl }) => apiUrl);
  }

  /** Loads the validators of an earlier run. */
  restore(apiUrls: readonly string[], l1: Provider): void {
    const { layout } = this.#options;
    this.members.push(...apiUrls.map((url, index) => openValidator(layout, nameOf(index), url, l1)));
  }

  /** Creates `count` validators, gives each a stake and a seat, and makes them the first committee. */
  async formFirstCommittee(count: number, onCreated?: () => void): Promise<void> {
    const { stakers, progress } = this.#options;
    progress.step("registering the validators");
    while (this.members.length < count) this.members.push(await this.prepareNext());
    onCreated?.();
    const ids: bigint[] = [];
    for (const { operator, registration } of this.members) ids.push(await stakers.register(operator, registration));
    await stakers.delegate(ids);
    for (const [index, { operator }] of this.members.entries()) await stakers.takeSeat(operator, ids[index] ?? 0n);
    await stakers.rotate();
    progress.event("l1", `${count} validators are registered and form committee 1`);
  }

  /** Creates the keys and the account of another validator. The caller adds it to `members`. */
  async prepareNext(): Promise<LocalValidator> {
    const { ports, apiPort, stakers } = this.#options;
    const index = this.members.length;
    const [listen = 0, freeApi = 0] = ports.slice((PORTS_PER_VALIDATOR * index) % ports.length);
    const api = apiPort === undefined ? freeApi : apiPort + index;
    const gateways = this.apiUrls;
    return prepareValidator(this.#options, nameOf(index), await stakers.fundedWallet(), { listen, api }, gateways);
  }

  /** Starts all validators, and waits until their APIs respond. Later calls wait for the same processes. */
  startAll(): Promise<unknown> {
    return (this.#started ??= Promise.all(this.members.map((validator) => this.start(validator))));
  }

  /** Starts or restarts a validator's process, and waits until its API responds. */
  async start(validator: LocalValidator): Promise<void> {
    const { processes, layout, progress, programs } = this.#options;
    startValidator(processes, layout, validator, programs);
    await untilValidatorReady(validator);
    const { name, apiUrl, process: started } = validator;
    progress.event("validator", `${name} is listening at ${apiUrl} (process ${String(started?.pid)})`);
  }
}

function nameOf(index: number): string {
  return `validator-${index + 1}`;
}
