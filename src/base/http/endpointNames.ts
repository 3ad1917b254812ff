import { displayUrl } from "./httpAddress.ts";

/**
 * Names the endpoint at `index` for logs, errors and metrics. The name is its origin, because the rest of a URL may be
 * secret. If several endpoints share an origin, each also gets its position in the list, as in `https://a.example#2`.
 */
export function endpointName(address: string, index: number, all: readonly string[]): string {
  const origin = displayUrl(address);
  const isShared = all.some((other, place) => place !== index && displayUrl(other) === origin);
  return isShared ? `${origin}#${String(index + 1)}` : origin;
}
