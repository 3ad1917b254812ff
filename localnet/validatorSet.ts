import type { Provider, Wallet } from "ethers";

import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import type { Processes } from "./processes.ts";
import type { Programs } from "./programs.ts";
import type { Progress } from "./progress.ts";
import { inSharedBlocks } from "./sending.ts";
import { createStakers, type Stakers } from "./stakers.ts";
import {
  apiUrlAt,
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
  /** The provider of L1, unless that is geth. */
  readonly anvil?: RpcProvider | undefined;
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
    const { stakers, progress, anvil, book } = this.#options;
    progress.step("registering the validators");
    const preparing = Array.from({ length: count }, (_, index) => this.#prepare(index, stakers.newWallet()));
    this.members.push(...(await Promise.all(preparing)));
    onCreated?.();
    if (anvil === undefined) await this.#seat(stakers);
    else await inSharedBlocks(anvil, async (send) => this.#seat(await createStakers(anvil, book, send)));
    await stakers.rotate();
    progress.event("l1", `${count} validators are registered and form committee 1`);
  }

  async #seat(stakers: Stakers): Promise<void> {
    const { members } = this;
    await Promise.all(members.map(({ operator }) => stakers.fund(operator)));
    const ids = await Promise.all(
      members.map(({ operator, registration }) => stakers.register(operator, registration)),
    );
    await stakers.delegate(ids);
    await Promise.all(members.map(({ operator }, index) => stakers.takeSeat(operator, ids[index] ?? 0n)));
  }

  /** Creates the keys and the account of another validator. The caller adds it to `members`. */
  async prepareNext(): Promise<LocalValidator> {
    return this.#prepare(this.members.length, await this.#options.stakers.fundedWallet());
  }

  #prepare(index: number, operator: Wallet): Promise<LocalValidator> {
    const urlOf = (earlier: number): string => this.members[earlier]?.apiUrl ?? apiUrlAt(this.#portsOf(earlier).api);
    const gateways = Array.from({ length: index }, (_, earlier) => urlOf(earlier));
    return prepareValidator(this.#options, nameOf(index), operator, this.#portsOf(index), gateways);
  }

  #portsOf(index: number): { readonly listen: number; readonly api: number } {
    const { ports, apiPort } = this.#options;
    const [listen = 0, freeApi = 0] = ports.slice((PORTS_PER_VALIDATOR * index) % ports.length);
    return { listen, api: apiPort === undefined ? freeApi : apiPort + index };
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
