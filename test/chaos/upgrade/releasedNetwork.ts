import { join } from "node:path";
import { pathToFileURL } from "node:url";

import type { Layout } from "../../../localnet/layout.ts";
import type { Processes } from "../../../localnet/processes.ts";
import type { LocalValidator } from "../../../localnet/validators.ts";
import type { Installation } from "../../compat/installation.ts";

/** Short epochs, so that the run waits only seconds for a handover. */
const EPOCH_BLOCKS = 20;
const VALIDATORS = 4;

export interface ReleasedNetwork {
  readonly layout: Layout;
  readonly processes: Processes;
  readonly validators: readonly LocalValidator[];
}

/** The parts of the release's local network that this run uses. The commit is fixed, so its paths are too. */
interface Localnet {
  createLayout(dataDir: string): Layout;
  createProcesses(): Processes;
  bringUp(options: object): Promise<{ readonly validators: readonly LocalValidator[] }>;
}

export async function importLocalnet({ root }: Installation): Promise<Localnet> {
  const urls = ["layout", "processes", "network"].map((name) => pathToFileURL(join(root, `src/localnet/${name}.ts`)));
  return Object.assign({}, ...(await Promise.all<object>(urls.map(({ href }) => import(href))))) as Localnet;
}

/**
 * Has the release deploy its own contracts, and start its validators and its relayer. Its `npm start` would restart every
 * validator that we stop, so this calls the code behind it.
 */
export async function startReleasedNetwork(
  localnet: Localnet,
  processes: Processes,
  dataDir: string,
  note: (text: string) => void,
): Promise<ReleasedNetwork> {
  const layout = localnet.createLayout(dataDir);
  const { validators } = await localnet.bringUp({
    options: { validators: VALIDATORS },
    layout,
    epochLength: EPOCH_BLOCKS,
    processes,
    progress: { step: () => undefined, event: (_topic: string, text: string) => note(text), note },
    signal: new AbortController().signal,
    savesL1: false,
  });
  return { layout, processes, validators };
}
