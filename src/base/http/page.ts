import type { IncomingHttpHeaders } from "node:http";

export const PAGE_PATH = "/";

/** The web page, ready to serve. */
export interface Page {
  readonly plain: Buffer;
  readonly gzipped: Buffer;
  readonly tag: string;
}

/** The page embeds a policy for its scripts and styles. This header also restricts connections and forbids framing. */
function policyOf(l1Url: string | undefined): string {
  const l1 = l1Url === undefined ? "" : ` ${new URL(l1Url).origin}`;
  return `connect-src 'self'${l1}; frame-ancestors 'none'`;
}

export interface PageResponse {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  /** Whether the browser already has this version. */
  readonly isCurrent: boolean;
}

export function pageOf(page: Page, asked: IncomingHttpHeaders, l1Url: string | undefined): PageResponse {
  const isZipped = /\bgzip\b/.test(asked["accept-encoding"] ?? "");
  return {
    headers: {
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": policyOf(l1Url),
      "cache-control": "no-cache",
      "referrer-policy": "no-referrer",
      "x-content-type-options": "nosniff",
      etag: page.tag,
      vary: "accept-encoding",
      ...(isZipped && { "content-encoding": "gzip" }),
    },
    body: isZipped ? page.gzipped : page.plain,
    isCurrent: asked["if-none-match"] === page.tag,
  };
}
