import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { useCompileCache } from "../src/base/runtime/compileCache.ts";

useCompileCache();
const bundle = (await import("./bundleFolder.ts")).findBundle();
await import(bundle === undefined ? "./start.ts" : pathToFileURL(join(bundle, "start.mjs")).href);
