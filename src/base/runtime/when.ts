const MINUTE_MS = 60_000;

/** Formats a time in the user's time zone, such as `13 Jan 2027, 14:05 UTC`, rounded up to a minute. */
export function when(ms: number): string {
  return new Intl.DateTimeFormat("en-GB", {
    day: "numeric",
    month: "short",
    year: "numeric",
    hour: "2-digit",
    minute: "2-digit",
    timeZoneName: "short",
  }).format(Math.ceil(ms / MINUTE_MS) * MINUTE_MS);
}
