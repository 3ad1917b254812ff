import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Compiles `kernels.c`. The WebAssembly becomes text in `kernelsBinary.ts`, so that every bundler carries it along. The addon
 * for Linux on x86-64 is a file beside it. Any machine with the compiler can build both.
 */

const FOLDER = fileURLToPath(new URL("../src/base/crypto/", import.meta.url));
/** Another version would produce other bytes. */
const COMPILER = "clang-14";
const COMPILE = ["--target=wasm32", "-O3", "-msimd128", "-mbulk-memory", "-Wall", "-Werror", "-c"];
/** Linking is a step of its own, because with `-O3` clang would also run `wasm-opt` on machines that have it. */
const LINK = [
  "--target=wasm32",
  "-nostdlib",
  "-Wl,--no-entry,--strip-all,--export=__heap_base",
  // The memory is 9 MiB and cannot grow. Pages that are never touched cost nothing.
  "-Wl,--initial-memory=9437184,--max-memory=9437184",
];
const ADDON = "kernels-linux-x64.node";
const NATIVE = [
  "--target=x86_64-linux-gnu",
  "-O3",
  "-fPIC",
  "-fvisibility=hidden",
  "-ffreestanding",
  "-ffunction-sections",
  "-Wall",
  "-Werror",
];
const AVX2 = ["-mavx2", "-mbmi", "-mbmi2"];
const AVX512 = [...AVX2, "-mavx512vl", "-mprefer-vector-width=256"];
/** The addon names no C library, so it loads with glibc and with musl. */
const NATIVE_LINK = [
  "-shared",
  "-nostdlib",
  "-fuse-ld=lld",
  "-Wl,--gc-sections,--strip-all,--build-id=none,-z,noexecstack,-z,now",
];
const SOURCES = ["kernels.h", "kernels.c", "kernelsAddon.c"];

/** Ties the binaries to the sources and the flags, so that a test can notice a stale one without a compiler. */
export function fingerprintOf(base64: string): string {
  const sources = SOURCES.map((name) => readFileSync(join(FOLDER, name), "utf8").replaceAll("\r", ""));
  return createHash("sha256")
    .update(JSON.stringify([COMPILER, COMPILE, LINK, NATIVE, AVX2, AVX512, NATIVE_LINK, sources, base64]))
    .update(readFileSync(join(FOLDER, ADDON)))
    .digest("hex");
}

function runCompiler(args: readonly string[]): void {
  const run = spawnSync(COMPILER, args, { cwd: FOLDER, encoding: "utf8" });
  if (run.status === 0) return;
  const cause = run.error?.message ?? run.stderr;
  throw new Error(`The kernels did not compile. They need the packages clang-14 and lld-14.\n${cause}`);
}

/** Writes the addon, and returns the WebAssembly. */
function compile(): string {
  const folder = mkdtempSync(join(tmpdir(), "crema-kernels-"));
  try {
    const [object, binary] = [join(folder, "kernels.o"), join(folder, "kernels.wasm")];
    runCompiler([...COMPILE, "kernels.c", "-o", object]);
    runCompiler([...LINK, object, "-o", binary]);
    const parts = [[...AVX2, "kernels.c"], [...AVX512, "kernels.c"], ["kernelsAddon.c"]].map((input, index) => {
      const part = join(folder, `${String(index)}.o`);
      runCompiler([...NATIVE, "-c", ...input, "-o", part]);
      return part;
    });
    runCompiler([...NATIVE, ...NATIVE_LINK, ...parts, "-o", ADDON]);
    return readFileSync(binary, "base64");
  } finally {
    rmSync(folder, { recursive: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const base64 = compile();
  const lines = [
    "// Generated from kernels.c by `npm run build:kernels`. Do not edit.",
    `export const KERNELS_FINGERPRINT = "${fingerprintOf(base64)}";`,
    `export const KERNELS_BASE64 =\n  "${base64}";`,
  ];
  writeFileSync(join(FOLDER, "kernelsBinary.ts"), `${lines.join("\n")}\n`);
}
