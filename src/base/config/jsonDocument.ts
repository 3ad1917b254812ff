import { isJson } from "../codec/json.ts";
import { tidyText } from "../codec/text.ts";
import { ConfigError } from "../runtime/configError.ts";
import type { Document, KeyPath, Spot } from "./document.ts";
import { type Warn, warnOfInput } from "./warnings.ts";

export const JSON_DEPTH_MAX = 64;

interface Token {
  readonly text: string;
  readonly line: number;
}

/** Space, a comment, a string in either kind of quotes, punctuation, a word or a number, or a stray character. */
const TOKEN =
  /[ \t\n]+|\s|\/\/.*|\/\*[^]*?(?:\*\/|$)|"(?:[^"\\\n]+(?=["\\])|\\[^])*"|'(?:[^'\\\n]+(?=['\\])|\\[^])*'|[{}[\]:,]|[^\s{}[\]:,"'/]+|[^]/g;

/**
 * Parses JSON. Unlike those of `JSON.parse`, its errors name the line and never quote the text, which may be a key that
 * was passed by mistake. A duplicate key causes a warning. Throws `ConfigError`.
 */
export function parseJsonDocument(given: string, origin: string, warn: Warn = warnOfInput): Document {
  const text = tidyText(given);
  const outline = new Outline(text, origin, "JSON");
  for (const doubt of outline.doubts) warn(doubt);
  return { origin, value: JSON.parse(text), spots: outline.spots, doubts: outline.doubts };
}

/** Finds the lines of the values that a JSON5 parser has read from `text`. */
export function json5Document(text: string, origin: string, value: unknown): Document {
  const { spots, doubts } = new Outline(text, origin, "JSON5");
  return { origin, value, spots, doubts };
}

/** Walks through the text and notes where each value is. It checks all of JSON's syntax, but trusts JSON5 to be valid. */
class Outline {
  readonly spots: Spot[] = [];
  readonly doubts: string[] = [];
  readonly #tokens: Token[] = [];
  readonly #origin: string;
  readonly #isStrict: boolean;
  #next = 0;

  constructor(text: string, origin: string, dialect: "JSON" | "JSON5") {
    this.#origin = origin;
    this.#isStrict = dialect === "JSON";
    let line = 1;
    for (const [found] of text.matchAll(TOKEN)) {
      const token = { text: found, line };
      if (!/^(\s|\/[/*])/.test(found)) this.#tokens.push(token);
      else if (this.#isStrict && found.startsWith("/")) this.#fail(token, "JSON has no comments");
      else if (this.#isStrict && /[^ \t\n]/.test(found))
        this.#fail(token, "there is a special space, such as a no-break space");
      line += found.split("\n").length - 1;
    }
    if (this.#tokens.length === 0) throw new ConfigError([`${origin} is not JSON: it is empty`]);
    this.#value([], this.#take());
    const extra = this.#tokens[this.#next];
    if (extra !== undefined) this.#fail(extra, "there is more text after the end");
  }

  #value(path: KeyPath, token: Token, line = token.line): void {
    if (path.length > JSON_DEPTH_MAX) this.#fail(token, `it has more than ${String(JSON_DEPTH_MAX)} levels`);
    const isNested = token.text === "{" || token.text === "[";
    this.spots.push({ path, line, written: isNested ? undefined : token.text });
    if (token.text === "[") this.#entries("]", (first, index) => this.#value([...path, index], first));
    else if (token.text === "{") this.#members(path);
    else if (this.#isStrict && !isJson(token.text)) this.#fail(token, whyNoValue(token.text));
  }

  #members(path: KeyPath): void {
    const lines = new Map<string, number>();
    this.#entries("}", (token) => {
      const parsed: unknown = isJson(token.text) ? JSON.parse(token.text) : undefined;
      if (this.#isStrict && typeof parsed !== "string") this.#fail(token, "expected a name in straight double quotes");
      const key = typeof parsed === "string" ? parsed : token.text.replaceAll(/^["']|["']$/g, "");
      const earlier = lines.get(key);
      if (earlier !== undefined) {
        const subject = `${this.#origin}, line ${String(token.line)}: ${[...path, key].join(".")}`;
        this.doubts.push(`${subject} is a duplicate of line ${String(earlier)}, and replaces it: remove one`);
      }
      lines.set(key, token.line);
      if (this.#take().text !== ":") this.#fail(token, "expected a colon after the name");
      this.#value([...path, key], this.#take(), token.line);
    });
  }

  #entries(end: string, read: (first: Token, index: number) => void): void {
    let token = this.#take();
    for (let index = 0; token.text !== end; index++) {
      read(token, index);
      const after = this.#take();
      if (after.text === end) return;
      if (after.text !== ",") this.#fail(after, `expected a comma or ${end} before this`);
      token = this.#take();
      if (this.#isStrict && token.text === end) this.#fail(after, `remove the comma before ${end}`);
      if (end === "}" && /^\d/.test(token.text)) this.#fail(token, "a number cannot contain a comma");
    }
  }

  #take(): Token {
    const line = this.#tokens.at(-1)?.line ?? 1;
    return this.#tokens[this.#next++] ?? this.#fail({ text: "", line }, "the file ends too early");
  }

  #fail({ line }: Token, cause: string): never {
    throw new ConfigError([`${this.#origin} is not JSON: line ${String(line)}: ${cause}`]);
  }
}

function whyNoValue(text: string): string {
  if (/^[,}\]]/.test(text)) return "a value is missing";
  if (text === '"') return "the closing quote is missing";
  if (text.startsWith('"')) return "the text contains a tab or a single backslash";
  if (/^0\d+$/.test(text)) return "a number cannot start with 0";
  return "expected a plain number, or text in straight double quotes";
}
