const UNITS = [
  { ms: 86_400_000, from: 129_600_000, name: "day" },
  { ms: 3_600_000, from: 5_400_000, name: "hour" },
  { ms: 60_000, from: 90_000, name: "minute" },
  { ms: 1_000, from: 0, name: "second" },
];

/** A duration in words, rounded to one unit: `4 minutes`. */
export function span(ms: number): string {
  const length = Math.max(0, ms);
  const unit = UNITS.find(({ from }) => length >= from);
  const count = Math.round(length / (unit?.ms ?? 1));
  return `${String(count)} ${unit?.name ?? ""}${count === 1 ? "" : "s"}`;
}
