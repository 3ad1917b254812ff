import { FieldError, type Relation, type Table, type Values } from "../../base/config/configTable.ts";
import { integer, isUrl, optional, port, text } from "../../base/config/fieldParsers.ts";
import { lowerScheme } from "../../base/config/spelling.ts";

/** The guide's `--conductor.rpc-timeout` is 25 s, and op-node waits for as long as its sidecar stands back. */
const WAIT_MS_MAX = 20_000;

function streamUrl(value: string): string {
  const url = lowerScheme(value);
  if (isUrl(url, "ws") && new URL(url).hash === "") return url;
  throw new FieldError("expected an address such as ws://127.0.0.1:1112");
}

/** The sidecar's settings for Flashblocks. */
export const FLASHBLOCKS_FIELDS = {
  flashblocksUrl: {
    env: "CREMA_OP_FLASHBLOCKS_URL",
    description: "WebSocket URL of this sequencer's Flashblocks stream (op-conductor's --rollupboost.ws-url)",
    parse: optional(streamUrl),
    secret: true,
    default: "",
  },
  flashblocksHost: {
    env: "CREMA_OP_FLASHBLOCKS_HOST",
    description: "listen address for the Flashblocks proxies; keep it private",
    parse: text(255),
    default: "127.0.0.1",
  },
  flashblocksPort: {
    env: "CREMA_OP_FLASHBLOCKS_PORT",
    description: "listen port for the Flashblocks proxies (op-conductor's --websocket.server-port)",
    parse: port,
    default: "7330",
  },
  flashblocksWaitMs: {
    env: "CREMA_OP_FLASHBLOCKS_WAIT_MS",
    description: "how much longer a standby sequencer waits, at most, while another one's stream is live",
    parse: integer(0, WAIT_MS_MAX),
    default: "2000",
  },
} as const satisfies Table;

export type FlashblocksConfig = Values<typeof FLASHBLOCKS_FIELDS>;

export const FLASHBLOCKS_RELATION: Relation<FlashblocksConfig & Record<"sequencer" | "referenceOnly", boolean>> = {
  sentence: "flashblocksUrl needs sequencer without referenceOnly, because other blocks are never confirmed",
  holds: ({ flashblocksUrl, sequencer, referenceOnly }) => flashblocksUrl === null || (sequencer && !referenceOnly),
};
