import { equalBytes } from "../codec/hex.ts";
import { loadAddon } from "../runtime/addon.ts";
import { keccak256Many } from "./hash.ts";
import { Kernels, useKernels, type KernelBuild, type KernelFunctions } from "./kernels.ts";

interface Addon extends KernelFunctions {
  readonly buffer: ArrayBuffer;
  readonly hashManyAvx512?: KernelFunctions["hashMany"];
}

/** The builds in the addon that this processor can run, fastest first. None on other platforms, or if the file cannot be loaded. */
export function loadNativeKernels(path?: string): readonly Kernels[] {
  const exports = loadAddon(path);
  if (!isUsable(exports)) return [];
  const build = (kind: KernelBuild["kind"], functions: KernelFunctions): Kernels =>
    new Kernels(functions, { kind, lanes: 4, memory: exports.buffer, reservedBytes: 0 });
  const { hashManyAvx512: hashMany } = exports;
  return [...(hashMany === undefined ? [] : [build("avx512", { ...exports, hashMany })]), build("avx2", exports)];
}

/** The addon exports no kernels on a processor that lacks AVX2. */
function isUsable(exports: object): exports is Addon {
  return "buffer" in exports;
}

/** Nodes and gateways call this, because the addon hashes at least twice as fast. The SDK stays with WebAssembly, which any bundler can carry. */
export function preferNativeKernels(): void {
  const samples = [0, 65, 135, 136, 300].map((length) => Uint8Array.from({ length }, (_, at) => at + length));
  const expected = keccak256Many(samples, 1);
  const native = loadNativeKernels().find((build) => equalBytes(build.hashMany(samples, 1), expected));
  if (native !== undefined) useKernels(native);
}
