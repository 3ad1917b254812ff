import { JsonRpcProvider, Network, Wallet } from "ethers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../src/base/runtime/assert.ts";
import { BrowserWallet } from "../../src/cli/browserWallet/browserWallet.ts";
import { servePage, type PageServer } from "../../src/cli/browserWallet/server.ts";
import { WalletSession } from "../../src/cli/browserWallet/session.ts";
import type { View } from "../../src/protocol/api/walletMessages.ts";
import { manualClock, type ManualClock } from "../support/manualClock.ts";

const MINUTE_MS = 60_000;
const HTML = Buffer.from("<!doctype html>");
const PAGE = { plain: HTML, gzipped: HTML, tag: `"1"` };

let clock: ManualClock;
let absences: number;
let session: WalletSession;
let server: PageServer;

beforeEach(async () => {
  clock = manualClock();
  absences = 0;
  session = new WalletSession({ chain: { chainId: 1 }, clock, onAbsence: () => (absences += 1) });
  server = await servePage(session, PAGE);
});

afterEach(() => {
  session.close();
  server.close();
});

/** A fake page that responds to each request as a wallet would. */
async function openPage(answer: (request: NonNullable<View["request"]>) => object | undefined): Promise<() => void> {
  const control = new AbortController();
  const { body } = await fetch(`${server.url}/view`, control);
  const read = async (): Promise<void> => {
    for await (const chunk of expectPresent(body, "a stream").pipeThrough(new TextDecoderStream())) {
      for (const [, json = ""] of chunk.matchAll(/^data: (.*)$/gm)) {
        const { request } = JSON.parse(json) as View;
        const message = request && answer(request);
        if (message !== undefined) await tell(message);
      }
    }
  };
  read().catch(() => undefined);
  return () => {
    control.abort();
  };
}

function tell(message: object, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(`${server.url}/messages`, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(message),
  });
}

/** Waits until the given number of connections are open. */
async function untilPages(count: number): Promise<void> {
  while (session.pages !== count) await new Promise(setImmediate);
}

describe("wallet page server", () => {
  it("serves the page at its secret URL, and rejects other hosts, origins and URLs", async () => {
    const { origin } = new URL(server.url);
    const status = async (url: string, headers = {}): Promise<number> => (await fetch(url, { headers })).status;
    expect(await status(server.url)).toBe(200);
    expect(await status(server.url, { origin })).toBe(200);
    expect(await status(server.url, { origin: "https://stranger.example" })).toBe(403);
    expect(await status(server.url.replace("127.0.0.1", "localhost"))).toBe(403);
    expect(await status(origin)).toBe(404);
    expect(await status(`${server.url.slice(0, -1)}x/view`)).toBe(404);
    expect((await tell({ kind: "refused", id: 1 }, { origin: "null" })).status).toBe(403);
    expect((await tell({ kind: "answered", id: 1 })).status).toBe(400);
  });

  it("accepts the URL that other local users can see only once", async () => {
    expect((await fetch(server.singleUseUrl)).url).toBe(server.url);
    expect((await fetch(server.singleUseUrl)).status).toBe(403);
  });
});

describe("a request to the wallet", () => {
  it("waits for a page and survives a reload", async () => {
    const asked = session.ask("eth_requestAccounts");
    const close = await openPage(() => undefined);
    close();
    await untilPages(0);
    clock.advance(10_000);
    expect(absences).toBe(1);
    await openPage(({ id }) => ({ kind: "answered", id, answer: "0x01" }));
    expect(await asked).toBe("0x01");
  });

  it("fails when the user declines, without affecting the next request", async () => {
    await openPage(({ id }) => (id === 1 ? { kind: "refused", id } : { kind: "answered", id, answer: "0x02" }));
    await expect(session.ask("personal_sign")).rejects.toMatchObject({
      fault: "refused",
      message: "you declined in your wallet. Nothing was sent",
    });
    expect(await session.ask("personal_sign")).toBe("0x02");
  });

  it("times out, and warns if the wallet may still be showing it", async () => {
    const closed = expect(session.ask("personal_sign")).rejects.toMatchObject({ fault: "closed" });
    clock.advance(15 * MINUTE_MS);
    await closed;
    await openPage(({ id, isWithWallet }) => (isWithWallet ? undefined : { kind: "asking", id }));
    const unanswered = expect(session.ask("eth_sendTransaction")).rejects.toMatchObject({
      fault: "unanswered",
      message: expect.stringContaining("approving it would still take effect") as string,
    });
    await new Promise((resolve) => {
      session.show(({ request }) => {
        if (request?.isWithWallet === true) resolve(undefined);
      });
    });
    clock.advance(15 * MINUTE_MS);
    await unanswered;
  });

  it("fails when the command exits, as do all later requests", async () => {
    const asked = expect(session.ask("personal_sign")).rejects.toMatchObject({ fault: "closed" });
    session.close();
    await asked;
    await expect(session.ask("personal_sign")).rejects.toMatchObject({ fault: "closed" });
  });
});

describe("signing with a browser wallet", () => {
  const own = Wallet.createRandom();
  const other = Wallet.createRandom();
  const permit = {
    domain: { name: "Token", chainId: 1, verifyingContract: other.address },
    types: { Permit: [{ name: "value", type: "uint256" }] },
    value: { value: 10n ** 18n },
  };

  function walletAt(): BrowserWallet {
    const provider = new JsonRpcProvider("http://127.0.0.1:1", Network.from(1), { staticNetwork: true });
    const say = (): void => undefined;
    return new BrowserWallet({ provider, address: own.address, session, clock, say, close: say });
  }

  it("accepts signatures only from the connected account", async () => {
    const { domain, types, value } = permit;
    const signatures = [
      await own.signTypedData(domain, types, value),
      await other.signTypedData(domain, types, value),
      `0x${"12".repeat(300)}`,
    ];
    await openPage(({ id }) => ({ kind: "answered", id, answer: signatures[id - 1] }));
    const wallet = walletAt();
    const sign = (): Promise<string> => wallet.signTypedData(domain, types, value);
    expect(await sign()).toBe(signatures[0]);
    await expect(sign()).rejects.toMatchObject({ fault: "wrong-account" });
    await expect(sign()).rejects.toMatchObject({ fault: "wrong-account" });
  });

  it("shows the message and the command's explanation", async () => {
    const signature = await own.signMessage("hello");
    await openPage(({ id }) => ({ kind: "answered", id, answer: signature }));
    const shown: View[] = [];
    session.show((view) => shown.push(view));
    const wallet = walletAt();
    wallet.explain("Says hello", [["fee", "none"]]);
    expect(await wallet.signMessage("hello")).toBe(signature);
    expect(shown.find(({ request }) => request !== undefined)).toMatchObject({
      purpose: { title: "Says hello", terms: [["fee", "none"]] },
      request: { method: "personal_sign", params: ["0x68656c6c6f", own.address] },
    });
  });
});
