import { fromHex, toHex } from "../codec/hex.ts";
import { createNativeBls } from "./blsNative.ts";

/**
 * Signs and verifies a published test vector (ethereum/bls12-381-tests, sign_case_84d45c9c7cca6b92) with the native library. `openBls`
 * runs this in a child process, because the library may crash.
 */
const SECRET_KEY = "0x328388aff0d4a5b7dc9205abd374e7e98f3cd9f3418edb4eafda5fb16473d216";
const DIGEST = `0x${"ab".repeat(32)}`;
const SIGNATURE =
  "0xae82747ddeefe4fd64cf9cedb9b04ae3e8a43420cd255e3c7cd06a8d88b7c7f8638543719981c5d16fa3527c468c25f0" +
  "026704a6951bde891360c7e8d12ddee0559004ccdbe6046b55bae1b257ee97f7cdb955773d7cf29adf3ccbb9975e4eb9";

const bls = await createNativeBls();
const [secretKey, digest] = [fromHex(SECRET_KEY), fromHex(DIGEST)];
const signature = bls.sign(secretKey, digest);
if (toHex(signature) !== SIGNATURE || !bls.verify(bls.publicKey(secretKey), digest, signature)) {
  throw new Error("the BLS self-test produced an invalid signature");
}
