import { decode } from "../../../src/node/mesh/message.ts";
import { isInSecondHalf, type Behaviour } from "./behaviour.ts";

const LATE = new Set(["vote", "proposal", "certificate"]);

/**
 * Sends every message to half of the committee immediately, and to the rest around the time that their timers expire. A
 * view therefore ends with a block for some members and without one for others.
 */
export const brinkman: Behaviour = (tools) => (transport) => ({
  ...transport,
  send: (to, bytes, priority) => {
    const decoded = decode(bytes, tools.config.limits);
    const isLate = isInSecondHalf(to) && decoded.ok && LATE.has(decoded.message.type);
    if (!isLate) return transport.send(to, bytes, priority);
    const delayMs = (1.5 + 2 * tools.random.fraction()) * tools.config.deltaMs;
    tools.scheduler.after(delayMs, () => transport.send(to, bytes, priority));
    return { accepted: true };
  },
});
