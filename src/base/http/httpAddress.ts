/** An endpoint URL may contain secrets: a username and password, or an API key in the path or query. */

export interface RequestTarget {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Moves the username and password into a header. `fetch` rejects URLs with credentials, and its error message would
 * leak them.
 */
export function requestTo(address: string): RequestTarget {
  const url = new URL(address);
  const { username, password } = url;
  if (username === "" && password === "") return { url: address, headers: {} };
  [url.username, url.password] = ["", ""];
  const pair = new TextEncoder().encode(`${decoded(username)}:${decoded(password)}`);
  return { url: url.href, headers: { authorization: `Basic ${btoa(String.fromCharCode(...pair))}` } };
}

/**
 * Joins a URL that a user gave and a route, which may have a query. The base's path is kept as a prefix, and so are its
 * query and its credentials. Pass the result to `requestTo` before fetching it.
 */
export function urlBelow(base: string, path: string): string {
  const url = new URL(base);
  const [route = "", ...query] = path.split("?");
  url.pathname = `${url.pathname.replace(/\/+$/, "")}/${route.replace(/^\/+/, "")}`;
  url.search = [url.search.slice(1), query.join("?")].filter((part) => part !== "").join("&");
  url.hash = "";
  return url.href;
}

/** Returns the URL without credentials, path and query, for use in logs, errors and metrics. */
export function displayUrl(address: string): string {
  return URL.canParse(address) ? new URL(address).origin : "(unreadable address)";
}

/** Shorter parts of an address, such as `v3` or `rpc`, are not secret. */
const SECRET_LENGTH_MIN = 4;

/** Redacts a URL's secrets from `text`. Some providers echo them in their error messages. */
export function withoutSecrets(text: string, address: string): string {
  if (!URL.canParse(address)) return text.replaceAll(address, "***");
  const { username, password, pathname, searchParams } = new URL(address);
  const parts = [password, username, ...pathname.split("/"), ...searchParams.values()];
  const secrets = parts.flatMap((part) => [part, decoded(part)]).filter((part) => part.length >= SECRET_LENGTH_MIN);
  return [address, ...secrets].reduce((rest, secret) => rest.replaceAll(secret, "***"), text);
}

/** Returns the text unchanged if its percent-encoding is invalid. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
