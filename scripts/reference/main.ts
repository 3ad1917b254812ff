/** `npm run reference` writes docs/reference, and the index of docs/adr. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { FOLDER, PAGES } from "./pages.ts";

for (const [name, generate] of Object.entries(PAGES)) writeFileSync(join(FOLDER, name), generate());
