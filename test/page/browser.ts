import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { until } from "../support/until.ts";

/** A minimal DevTools protocol client that drives a real Chromium the way a visitor would. */

const NAMES = ["chromium", "chromium-browser", "google-chrome"];
const UNTIL_MS = 60_000;
const TAB_STOPS_MAX = 100;
/** Evaluates to the focused control's markup if it has no outline or is off the page. */
const HIDDEN_FOCUS = `{
  const e = document.activeElement;
  const { outlineStyle, outlineWidth } = getComputedStyle(e);
  const { right, width } = e.getBoundingClientRect();
  const isVisible = outlineStyle !== "none" && parseFloat(outlineWidth) >= 2 && right > 0 && width > 1;
  e === document.body || isVisible ? undefined : e.outerHTML;
}`;

/** Undefined if there is none on PATH. `npm run test:system` then skips the page, but `npm run test:page` fails. */
export const chromium = NAMES.find((name) => spawnSync(name, ["--version"]).status === 0);
if (chromium === undefined && process.env["CREMA_REQUIRE_CHROMIUM"] !== undefined) {
  throw new Error("these tests need Chromium on PATH");
}

type Fields = Readonly<Record<string, unknown>>;

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** CPU and network throttling. */
export interface Slowness {
  /** How many times slower the processor is. */
  readonly cpu: number;
  readonly latencyMs: number;
  readonly bytesPerSecond: number;
}

interface TabOptions {
  readonly size?: Size;
  readonly slowness?: Slowness;
  /** Runs in every document before its own scripts. */
  readonly script?: string;
}

export interface Browser {
  open(url: string, options?: TabOptions): Promise<Tab>;
  close(): Promise<void>;
}

export interface Tab {
  /** Console errors and security policy violations. */
  readonly problems: readonly string[];
  /** The URLs requested by the page and its worker. */
  readonly requests: readonly string[];
  /** The value of an expression. */
  evaluate(expression: string): Promise<unknown>;
  /** Waits until an expression is true. */
  until(what: string, expression: string): Promise<void>;
  /** Waits until the page has been painted and its effects have run. */
  painted(): Promise<void>;
  /** Waits until the text is visible. */
  see(text: string): Promise<void>;
  /** Clicks the first enabled button or link with this label. */
  click(name: string, within?: string): Promise<void>;
  /** Like `click`, but uses Tab and Enter. Throws if the focus is not visible at any stop. */
  activate(name: string, within?: string): Promise<void>;
  type(selector: string, text: string): Promise<void>;
  press(key: string): Promise<void>;
  resize(size: Size): Promise<void>;
  screenshot(file: string, isWhole?: boolean): Promise<void>;
  close(): Promise<void>;
}

export async function startBrowser(): Promise<Browser> {
  if (chromium === undefined) throw new Error("there is no Chromium on PATH");
  const directory = mkdtempSync(join(tmpdir(), "crema-chromium-"));
  const args = ["--headless=new", "--no-sandbox", "--disable-gpu", "--remote-debugging-port=0", "--no-first-run"];
  const child = spawn(chromium, [...args, `--user-data-dir=${directory}`, "about:blank"], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  const address = await new Promise<string>((resolve, reject) => {
    let text = "";
    child.stderr.on("data", (chunk: Buffer) => {
      text += chunk.toString();
      const found = /DevTools listening on (ws:\S+)/.exec(text)?.[1];
      if (found !== undefined) resolve(found);
    });
    child.once("exit", () => {
      reject(new Error(`Chromium exited: ${text}`));
    });
  });
  const connection = await connect(address);
  return {
    open: (url, options = {}) => openTab(connection, url, options),
    close: async () => {
      child.kill();
      await exited;
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

interface Connection {
  send(method: string, params?: Fields, session?: string): Promise<Fields>;
  onEvent(listener: (method: string, params: Fields, session: string) => void): void;
}

async function connect(address: string): Promise<Connection> {
  const socket = new WebSocket(address);
  await new Promise((resolve, reject) => {
    socket.addEventListener("open", resolve, { once: true });
    socket.addEventListener("error", reject, { once: true });
  });
  const waiting = new Map<number, { resolve: (result: Fields) => void; reject: (error: Error) => void }>();
  const listeners: ((method: string, params: Fields, session: string) => void)[] = [];
  let count = 0;
  socket.addEventListener("message", ({ data }) => {
    const message = fieldsOf(JSON.parse(String(data)));
    const question = waiting.get(Number(message["id"]));
    if (question === undefined) {
      const { method, params, sessionId } = message;
      for (const listener of listeners) listener(String(method), fieldsOf(params), String(sessionId));
      return;
    }
    waiting.delete(Number(message["id"]));
    const error = message["error"];
    if (error === undefined) question.resolve(fieldsOf(message["result"]));
    else question.reject(new Error(JSON.stringify(error)));
  });
  return {
    send: (method, params = {}, sessionId) =>
      new Promise((resolve, reject) => {
        count += 1;
        waiting.set(count, { resolve, reject });
        socket.send(JSON.stringify({ id: count, method, params, ...(sessionId !== undefined && { sessionId }) }));
      }),
    onEvent: (listener) => {
      listeners.push(listener);
    },
  };
}

function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? Object.fromEntries(Object.entries(value)) : {};
}

async function openTab(
  connection: Connection,
  url: string,
  { size = { width: 1280, height: 900 }, slowness, script }: TabOptions,
): Promise<Tab> {
  const { targetId } = await connection.send("Target.createTarget", { url: "about:blank" });
  const { sessionId } = await connection.send("Target.attachToTarget", { targetId, flatten: true });
  const session = String(sessionId);
  const sessions = new Set([session]);
  const problems: string[] = [];
  const requests: string[] = [];
  const watch = (id: string): void => {
    for (const domain of ["Runtime", "Log", "Network"])
      connection.send(`${domain}.enable`, {}, id).catch(() => undefined);
    if (slowness === undefined) return;
    const { cpu, latencyMs: latency, bytesPerSecond } = slowness;
    const throughput = { downloadThroughput: bytesPerSecond, uploadThroughput: bytesPerSecond };
    const conditions = { offline: false, latency, ...throughput };
    connection.send("Network.emulateNetworkConditions", conditions, id).catch(() => undefined);
    connection.send("Emulation.setCPUThrottlingRate", { rate: cpu }, id).catch(() => undefined);
  };
  connection.onEvent((method, params, from) => {
    if (!sessions.has(from)) return;
    if (method === "Target.attachedToTarget") {
      const worker = String(params["sessionId"]);
      sessions.add(worker);
      watch(worker);
    }
    if (method === "Network.requestWillBeSent") requests.push(String(fieldsOf(params["request"])["url"]));
    if (method === "Network.webSocketCreated") requests.push(String(params["url"]));
    const entry = fieldsOf(params["entry"]);
    if (method === "Log.entryAdded" && entry["level"] === "error")
      problems.push(`${String(entry["text"])} ${String(entry["url"])}`);
    if (method === "Runtime.exceptionThrown") problems.push(JSON.stringify(params["exceptionDetails"]));
    if (method === "Runtime.consoleAPICalled" && params["type"] === "error")
      problems.push(JSON.stringify(params["args"]));
  });
  const send = (method: string, params: Fields = {}): Promise<Fields> => connection.send(method, params, session);
  watch(session);
  await send("Target.setAutoAttach", { autoAttach: true, waitForDebuggerOnStart: false, flatten: true });
  await send("Page.enable");
  if (script !== undefined) await send("Page.addScriptToEvaluateOnNewDocument", { source: script });

  async function evaluate(expression: string): Promise<unknown> {
    const answer = await send("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    if (answer["exceptionDetails"] !== undefined) throw new Error(`${expression}: ${JSON.stringify(answer)}`);
    return fieldsOf(answer["result"])["value"];
  }

  async function untilTrue(what: string, expression: string): Promise<void> {
    try {
      await until(what, async () => (await evaluate(expression)) === true, UNTIL_MS);
    } catch (cause) {
      const shown = await evaluate("document.body.innerText.slice(0, 3000)");
      throw new Error(`the page shows:\n${String(shown)}\n${problems.join("\n")}`, { cause });
    }
  }

  async function painted(): Promise<void> {
    await evaluate("new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))");
  }

  /** Waits for an enabled control with this label, and returns an expression that finds it. */
  async function control(name: string, within: string): Promise<string> {
    const all = `[...document.querySelectorAll(${JSON.stringify(`${within} button, ${within} a, ${within} summary`)})]`;
    const called = `(e) => [e.innerText.trim(), e.innerText.trim().split("\\n")[0], e.ariaLabel].includes(${JSON.stringify(name)}) && !e.disabled && e.checkVisibility()`;
    await untilTrue(`there is ${name} to click`, `${all}.some(${called})`);
    return `${all}.find(${called})`;
  }

  async function press(key: string): Promise<void> {
    const code = { Enter: 13, Tab: 9, Escape: 27 }[key] ?? 0;
    const about = { key, code: key, windowsVirtualKeyCode: code, ...(key === "Enter" && { text: "\r" }) };
    await send("Input.dispatchKeyEvent", { type: "keyDown", ...about });
    await send("Input.dispatchKeyEvent", { type: "keyUp", ...about });
  }

  await send("Emulation.setFocusEmulationEnabled", { enabled: true });
  const resize = async ({ width, height }: Size): Promise<void> => {
    const mobile = width < 600;
    await send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile });
  };
  await resize(size);
  await send("Page.navigate", { url });
  return {
    problems,
    requests,
    evaluate,
    until: untilTrue,
    painted,
    resize,
    press,
    see: (text) => untilTrue(`“${text}” is shown`, `document.body.innerText.includes(${JSON.stringify(text)})`),
    click: async (name, within = "body") => {
      await evaluate(`${await control(name, within)}.click()`);
    },
    activate: async (name, within = "body") => {
      const target = await control(name, within);
      // Effects run after the next paint, and can move the focus.
      await painted();
      for (let stops = 0; (await evaluate(`document.activeElement === ${target}`)) !== true; stops++) {
        if (stops === TAB_STOPS_MAX) throw new Error(`${name} cannot be reached by keyboard`);
        await press("Tab");
        const hidden = await evaluate(HIDDEN_FOCUS);
        if (typeof hidden === "string") throw new Error(`the focus is not visible on ${hidden}`);
      }
      await press("Enter");
    },
    type: async (selector, text) => {
      // A field in a dialog exists before the dialog opens, and cannot be focused until then.
      const focus = `(e) => e !== null && (e.focus(), e.select(), document.activeElement === e)`;
      await untilTrue(`${selector} has the focus`, `(${focus})(document.querySelector(${JSON.stringify(selector)}))`);
      await send("Input.insertText", { text });
    },
    close: async () => {
      await connection.send("Target.closeTarget", { targetId });
    },
    screenshot: async (file, isWhole = false) => {
      const { data } = await send("Page.captureScreenshot", { captureBeyondViewport: isWhole });
      writeFileSync(file, Buffer.from(String(data), "base64"));
    },
  };
}
