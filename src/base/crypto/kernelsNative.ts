import { fileURLToPath } from "node:url";

import { equalBytes } from "../codec/hex.ts";
import { keccak256Many } from "./hash.ts";
import { Kernels, useKernels, type KernelFunctions } from "./kernels.ts";

const ADDON = fileURLToPath(new URL("../../../src/base/crypto/kernels-linux-x64.node", import.meta.url));

/** The build of the kernels for AVX2. Undefined on other platforms and processors, or if the file cannot be loaded. */
export function loadNativeKernels(path = ADDON): Kernels | undefined {
  if (process.platform !== "linux" || process.arch !== "x64") return undefined;
  const addon = { exports: {} };
  try {
    process.dlopen(addon, path);
  } catch {
    return undefined;
  }
  const { exports } = addon;
  if (!isUsable(exports)) return undefined;
  return new Kernels(exports, { kind: "avx2", lanes: 4, memory: exports.buffer, reservedBytes: 0 });
}

/** The addon exports nothing on a processor that lacks its instructions. */
function isUsable(exports: object): exports is KernelFunctions & { readonly buffer: ArrayBuffer } {
  return "buffer" in exports;
}

/** Nodes and gateways call this, because AVX2 hashes twice as fast. The SDK stays with WebAssembly, which any bundler can carry. */
export function preferNativeKernels(): void {
  const native = loadNativeKernels();
  const samples = [0, 65, 135, 136, 300].map((length) => Uint8Array.from({ length }, (_, at) => at + length));
  if (native !== undefined && equalBytes(native.hashMany(samples, 1), keccak256Many(samples, 1))) useKernels(native);
}
