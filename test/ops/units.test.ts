import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { z } from "zod";

import { EXIT_CONFIG } from "../../src/base/runtime/exitCode.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SYSTEMD = join(ROOT, "ops/systemd");
const units = readdirSync(SYSTEMD);
const INSTALLED = "/opt/crema/";
const hasSystemd = spawnSync("systemd-analyze", ["--version"]).error === undefined;

/** A unit's settings by section. A key can appear more than once. */
function sections(text: string): Map<string, Map<string, string[]>> {
  const found = new Map<string, Map<string, string[]>>();
  let section = new Map<string, string[]>();
  for (const line of text.split("\n").filter((each) => each !== "" && !each.startsWith("#"))) {
    const name = /^\[(\w+)\]$/.exec(line)?.[1];
    if (name !== undefined) {
      section = new Map();
      found.set(name, section);
      continue;
    }
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`neither section nor setting: ${line}`);
    section.set(line.slice(0, at), [...(section.get(line.slice(0, at)) ?? []), line.slice(at + 1)]);
  }
  return found;
}

/** The settings that confine a process. Only the system calls that the programs may make differ. */
function confinementOf(text: string): readonly (readonly [string, readonly string[]])[] {
  const settings = [...(sections(text).get("Service") ?? [])];
  return settings.filter(([key]) =>
    /^(Protect|Private|Restrict|NoNewPrivileges|Capability|SystemCallArch|UMask)/.test(key),
  );
}

describe.each(units)("%s", (name) => {
  const text = readFileSync(join(SYSTEMD, name), "utf8");

  it("runs a file from this repository as a dedicated user", () => {
    const service = sections(text).get("Service");
    const [env, node, ...words] = service?.get("ExecStart")?.[0]?.split(" ") ?? [];
    const [file = "", ...rest] = words.filter((word) => !word.startsWith("--") || word === "--config");
    expect([env, node]).toEqual(["/usr/bin/env", "node"]);
    expect(file.startsWith(INSTALLED) && existsSync(join(ROOT, file.slice(INSTALLED.length)))).toBe(true);
    expect(rest.slice(-3, -1)).toEqual(["run", "--config"]);
    expect([service?.get("User"), service?.get("StateDirectory")]).toEqual([
      [name.replace(".service", "")],
      [name.replace(".service", "")],
    ]);
  });

  it("is confined exactly like the other programs", () => {
    const [first = ""] = units;
    expect(Object.fromEntries(confinementOf(text))).toMatchObject({
      NoNewPrivileges: ["yes"],
      ProtectSystem: ["strict"],
    });
    expect(confinementOf(text)).toEqual(confinementOf(readFileSync(join(SYSTEMD, first), "utf8")));
  });

  it("is not restarted after an exit that asks for other settings", () => {
    expect(sections(text).get("Service")?.get("RestartPreventExitStatus")).toEqual([String(EXIT_CONFIG)]);
  });

  it("lets a server on 0.0.0.0 list the network interfaces", () => {
    const families = sections(text).get("Service")?.get("RestrictAddressFamilies");
    expect(families).toEqual(["AF_INET AF_INET6 AF_NETLINK AF_UNIX"]);
  });

  it.runIf(hasSystemd)("passes systemd's verification, if systemd is installed", () => {
    const folder = mkdtempSync(join(tmpdir(), "crema-units-"));
    try {
      writeFileSync(join(folder, name), text);
      const verified = spawnSync("systemd-analyze", ["verify", "--man=no", join(folder, name)], { encoding: "utf8" });
      expect(verified.stderr.split("\n").filter((line) => line.includes(name))).toEqual([]);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

const service = z.object({
  image: z.string(),
  command: z.array(z.string()),
  // Podman starts no other container after a reboot.
  restart: z.literal("always"),
  read_only: z.literal(true),
  cap_drop: z.tuple([z.literal("ALL")]),
  security_opt: z.array(z.string()),
  environment: z.record(z.string(), z.string()).optional(),
  volumes: z.array(z.string()),
});

describe("containers", () => {
  it("copy and run only existing files, and do not run as root", () => {
    const text = readFileSync(join(ROOT, "ops/container/Containerfile"), "utf8");
    expect(text).toMatch(/^USER node$/m);
    const built = new Set(["/opt/crema"]);
    const copied = [...text.matchAll(/^COPY (.+) \S+$/gm)].flatMap(([, from = ""]) =>
      from.split(" ").flatMap((part) => (part.startsWith("--") ? [] : [part])),
    );
    expect(copied.length).toBeGreaterThan(3);
    const tracked = execFileSync("git", ["ls-files"], { cwd: ROOT, encoding: "utf8" });
    const isThere = (path: string): boolean => path === "." || built.has(path) || tracked.includes(path);
    expect(copied.filter((path) => !isThere(path))).toEqual([]);
  });

  it("the example starts validator, relayer and Redis without privileges and without a built-in password", () => {
    const text = readFileSync(join(ROOT, "ops/container/compose.yaml"), "utf8");
    const { services } = z.object({ services: z.record(z.string(), service) }).parse(parse(text, { merge: true }));
    expect(Object.keys(services)).toEqual(["validator", "relayer", "redis"]);
    for (const name of ["validator", "relayer"]) {
      const [file = ""] = (services[name]?.command ?? []).filter((word) => !word.startsWith("--"));
      expect([name, existsSync(join(ROOT, file))]).toEqual([name, true]);
    }
    expect(services["redis"]?.command).toEqual(expect.arrayContaining(["--maxmemory-policy", "noeviction"]));
    // A compromised relayer must not be able to read the voting key, and no secret may end up in a build layer.
    const mounted = Object.values(services).flatMap(({ volumes }) => volumes.map((volume) => volume.split(":")[0]));
    expect(mounted).toEqual(["validator", "./etc/validator", "relayer", "./etc/relayer", "redis"]);
    expect(readFileSync(join(ROOT, "ops/container/Containerfile.dockerignore"), "utf8")).toMatch(
      /^ops\/container\/etc$/m,
    );
    expect(text).not.toMatch(/requirepass", "(?!\$\{REDIS_PASSWORD:\?)/);
  });
});

it("the installation names the library that the bundled Node lacks", () => {
  const folder = mkdtempSync(join(tmpdir(), "crema-install-"));
  const bin = join(folder, "node_modules", `node-${process.platform}-${process.arch}`, "bin");
  mkdirSync(bin, { recursive: true });
  const loader = "echo 'error while loading shared libraries: libatomic.so.1' >&2; exit 127";
  writeFileSync(join(bin, "node"), `#!/bin/sh\n${loader}\n`, { mode: 0o755 });
  const script = join(ROOT, "scripts/postinstall.mjs");
  const { status, stderr } = spawnSync(process.execPath, [script], { cwd: folder, encoding: "utf8" });
  rmSync(folder, { recursive: true });
  expect([status, stderr]).toEqual([1, expect.stringMatching(/libatomic\.so\.1\nInstall libatomic1/)]);
});
