import { createNativeBls } from "../../src/base/crypto/blsNative.ts";

/** For fixtures, whose signatures are not under test. blst signs many times faster than noble. */
export const nativeBls = await createNativeBls();
