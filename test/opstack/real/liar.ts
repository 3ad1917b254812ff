import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { startEngine, type Lie } from "./engine.ts";
import { relink, settled } from "./steps.ts";
import type { Stage } from "./world.ts";

/** A sequencer behind a proxy that can make its execution client lie. */
export interface Liar {
  readonly set: ChainSet;
  /** Tells the lie for as long as `act` runs. */
  tell(lie: Lie, act: () => Promise<void>): Promise<void>;
}

/** Scenarios share one proxy, because a set has to restart to use it. */
const liars = new WeakMap<Stage, Liar & { readonly url: string }>();

/** Returns the stage's liar, whose sidecar runs with these additional settings. */
export async function liarOf(stage: Stage, settings: Readonly<Record<string, string>> = {}): Promise<Liar> {
  const liar = liars.get(stage) ?? (await createLiar(stage));
  liars.set(stage, liar);
  const { set, url } = liar;
  if (set.links.engine !== url || JSON.stringify(set.links.sidecar) !== JSON.stringify(settings)) {
    set.links.sidecar = settings;
    await relink(set, url);
    await settled(stage);
  }
  return liar;
}

async function createLiar(stage: Stage): Promise<Liar & { readonly url: string }> {
  const set = stage.standby();
  let current: Lie = {};
  const engine = await startEngine(set.engineUrl, {
    hears: (method, params) => current.hears?.(method, params) ?? params,
    says: (method, params, truth, ask) => current.says?.(method, params, truth, ask) ?? Promise.resolve(truth),
  });
  stage.atEnd(() => engine.close());
  return {
    set,
    url: engine.url,
    tell: async (lie, act) => {
      current = lie;
      try {
        await act();
      } finally {
        current = {};
      }
    },
  };
}
