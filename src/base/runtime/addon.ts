import { fileURLToPath } from "node:url";

const ADDON = fileURLToPath(new URL("../../../src/base/crypto/kernels-linux-x64.node", import.meta.url));

/** The exports of our native addon (ADR 22). They are empty on other platforms, or if the file cannot be loaded. */
export function loadAddon(path = ADDON): object {
  if (process.platform !== "linux" || process.arch !== "x64") return {};
  const addon = { exports: {} };
  try {
    process.dlopen(addon, path);
  } catch {
    return {};
  }
  return addon.exports;
}
