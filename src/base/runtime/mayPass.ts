import { messageOf } from "./errors.ts";

/** System errors that come from the state of the machine or its network, and never from a setting alone. */
const PASSING = /\b(EMFILE|ENFILE|ENOSPC|EDQUOT|ENOMEM|ENOBUFS|EIO|EAGAIN|EBUSY|ESTALE|EAI_AGAIN|EADDRNOTAVAIL)\b/;

/**
 * Returns whether a failure may pass by itself. It looks at the message, because the readers of settings and keys
 * quote the system's error in one of their own.
 */
export function mayPass(error: unknown): boolean {
  return PASSING.test(messageOf(error));
}
