import type { L1Request } from "../../src/l1/lightClient/storageProof.ts";
import { agreedValue } from "../../src/l1/rpc/agreement.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { L1UnavailableError } from "../../src/l1/rpc/l1Errors.ts";

/**
 * Requests proofs from L1. The endpoints' responses need not match, because clients encode the same proof in different
 * ways, and the contract on the other chain checks it anyway.
 */
export function askForProofs({ endpoints }: L1Client): L1Request {
  return async (method, params) => {
    const answers = await endpoints.askAll(method, params);
    const given = answers.flatMap(({ result, error }) => (error === undefined && result !== null ? [result] : []));
    const texts = given.map((result) => JSON.stringify(result));
    const found = given[agreedValue(texts, endpoints.quorum) ?? 0];
    if (found !== undefined) return found;
    const reason = answers.map(({ error }) => error?.message ?? "no result").join("; ");
    throw new L1UnavailableError(method, [{ endpoint: "all", reason, fault: "lacks" }]);
  };
}
