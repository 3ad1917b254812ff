/** Stands in for `kernelsBinary.ts` in the page, which therefore hashes with portable code. */
export const KERNELS_BASE64 = "";
