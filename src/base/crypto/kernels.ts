import { assert } from "../runtime/assert.ts";
import { KERNELS_BASE64 } from "./kernelsBinary.ts";

/** The functions of `kernels.c`. Their memory has a fixed size, so long work passes through it in pieces. */
export interface KernelFunctions {
  hashOne(bytes: number, length: number, out: number): void;
  /** `base` is always 0. */
  hashMany(base: number, inputs: number, count: number, prefix: number, out: number): void;
  multiply(matrix: number, rows: number, columns: number, inputs: number, out: number, stride: number): void;
}

/** What tells one build of `kernels.c` from the other. */
export interface KernelBuild {
  readonly kind: "webassembly" | "avx2" | "avx512";
  /** How many inputs it hashes at a time. */
  readonly lanes: number;
  readonly memory: ArrayBuffer;
  /** The memory below this belongs to the compiled code. */
  readonly reservedBytes: number;
}

interface Exports extends KernelFunctions {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly __heap_base: { readonly value: number };
}

/** TypeScript declares WebAssembly only together with the DOM. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Exports };
};

/** The longest input that the kernels hash. The memory has room for one in each lane. */
export const KERNEL_INPUT_BYTES_MAX = 4 * 1024 * 1024;
/** The most inputs in one piece. */
export const PIECE_INPUTS_MAX = 1_024;
/** A piece of about this size stays in the processor's cache. */
const PIECE_BYTES = 256 * 1024;
/** A code over GF(2^8) has no more inputs and outputs than this together. */
const VECTORS_MAX = 256;
/** The first part of the memory holds a matrix, or the hashes and the addresses of a piece's inputs. */
const TABLES_BYTES = 64 * 1024;
const NO_PREFIX = -1;

export class Kernels {
  readonly kind: KernelBuild["kind"];
  readonly #lanes: number;
  readonly #exports: KernelFunctions;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #tables: number;
  readonly #addresses: number;
  readonly #data: number;

  constructor(exports: KernelFunctions, { kind, lanes, memory, reservedBytes }: KernelBuild) {
    this.kind = kind;
    this.#lanes = lanes;
    this.#exports = exports;
    this.#bytes = new Uint8Array(memory);
    this.#view = new DataView(memory);
    this.#tables = 64 * Math.ceil(reservedBytes / 64);
    this.#addresses = this.#tables + 32 * PIECE_INPUTS_MAX;
    this.#data = this.#tables + TABLES_BYTES;
    assert(
      this.#data + PIECE_BYTES + lanes * KERNEL_INPUT_BYTES_MAX <= this.#bytes.length,
      "a piece must fit the memory",
    );
  }

  /** keccak-256 of parts that are at most `KERNEL_INPUT_BYTES_MAX` long together. */
  hashOne(parts: readonly Uint8Array[]): Uint8Array {
    let end = this.#data;
    for (const part of parts) {
      this.#bytes.set(part, end);
      end += part.length;
    }
    this.#exports.hashOne(this.#data, end - this.#data, this.#tables);
    return this.#bytes.slice(this.#tables, this.#tables + 32);
  }

  /** The packed hashes of inputs that are each at most `KERNEL_INPUT_BYTES_MAX` long. */
  hashMany(inputs: readonly Uint8Array[], prefix = NO_PREFIX): Uint8Array {
    const packed = new Uint8Array(32 * inputs.length);
    let done = 0;
    let count = 0;
    let end = this.#data;
    for (const input of inputs) {
      this.#bytes.set(input, end);
      this.#address(count++, end, input.length);
      end += input.length;
      const isFull = count === PIECE_INPUTS_MAX || (count % this.#lanes === 0 && end - this.#data >= PIECE_BYTES);
      if (!isFull && done + count < inputs.length) continue;
      packed.set(this.#hashPiece(count, prefix), 32 * done);
      done += count;
      count = 0;
      end = this.#data;
    }
    return packed;
  }

  /** Like `hashMany` for the 64-byte inputs that lie one after the other in `pairs`. It writes the hashes to `packed`. */
  hashPairs(pairs: Uint8Array, prefix: number, packed: Uint8Array): void {
    for (let done = 0; 64 * done < pairs.length; done += PIECE_INPUTS_MAX) {
      const piece = pairs.subarray(64 * done, 64 * (done + PIECE_INPUTS_MAX));
      const count = piece.length / 64;
      this.#bytes.set(piece, this.#data);
      for (let i = 0; i < count; i++) this.#address(i, this.#data + 64 * i, 64);
      packed.set(this.#hashPiece(count, prefix), 32 * done);
    }
  }

  /** Sets output r to the sum over c of `matrix[r][c]` times input c, in GF(2^8). All vectors have the same length. */
  multiply(matrix: Uint8Array, inputs: readonly Uint8Array[], outputs: readonly Uint8Array[]): void {
    const vectors = inputs.length + outputs.length;
    assert(vectors <= VECTORS_MAX && matrix.length === inputs.length * outputs.length, "the matrix must fit");
    const length = outputs[0]?.length ?? 0;
    // An odd number of cache lines spreads the vectors over the cache's sets.
    const step = 64 * (Math.floor(PIECE_BYTES / 64 / vectors) | 1);
    this.#bytes.set(matrix, this.#tables);
    for (let from = 0; from < length; from += step) {
      const width = Math.min(step, length - from);
      const stride = 64 * Math.ceil(width / 64);
      const out = this.#data + inputs.length * stride;
      for (const [i, input] of inputs.entries()) {
        this.#bytes.set(input.subarray(from, from + width), this.#data + i * stride);
      }
      this.#exports.multiply(this.#tables, outputs.length, inputs.length, this.#data, out, stride);
      for (const [i, output] of outputs.entries()) {
        output.set(this.#bytes.subarray(out + i * stride, out + i * stride + width), from);
      }
    }
  }

  #address(index: number, start: number, length: number): void {
    this.#view.setUint32(this.#addresses + 8 * index, start, true);
    this.#view.setUint32(this.#addresses + 8 * index + 4, length, true);
  }

  #hashPiece(count: number, prefix: number): Uint8Array {
    this.#exports.hashMany(0, this.#addresses, count, prefix, this.#tables);
    return this.#bytes.subarray(this.#tables, this.#tables + 32 * count);
  }
}

/** Undefined where WebAssembly is missing, forbidden or without SIMD. Callers then use plain code with the same results. */
export function loadKernels(base64: string): Kernels | undefined {
  // The page leaves the binary out, because even an attempt to compile it would violate its security policy.
  if (base64 === "") return undefined;
  try {
    const binary = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(binary));
    const [memory, reservedBytes] = [exports.memory.buffer, exports.__heap_base.value];
    return new Kernels(exports, { kind: "webassembly", lanes: 2, memory, reservedBytes });
  } catch {
    return undefined;
  }
}

export let kernels: Kernels | undefined = loadKernels(KERNELS_BASE64);

/** Switches the whole process to another build. All builds give the same bytes. */
export function useKernels(other: Kernels | undefined): void {
  kernels = other;
}
