import { describe } from "vitest";

import { itCodesAsReleased } from "./releasedShards.ts";

describe("with the kernels", itCodesAsReleased);
