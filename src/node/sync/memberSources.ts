import type { Mesh } from "../mesh/mesh.ts";
import type { Source } from "./fetcher.ts";

/** The members that this node is connected to, as sources for the fetcher. */
export function memberSources(mesh: Mesh): Source[] {
  return mesh.connected().map((id) => ({
    name: id,
    ask: (question, signal) => mesh.ask(id, question, signal),
    blame: (why) => {
      if (typeof why === "string") mesh.penalize(id, "invalid-message", why);
      else mesh.blame(id, why);
    },
  }));
}
