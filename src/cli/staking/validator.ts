import { getAddress } from "ethers";

import type { Hex } from "../../base/codec/hex.ts";
import { span } from "../../base/runtime/span.ts";
import { when } from "../../base/runtime/when.ts";
import { unlessReleased } from "../../l1/rpc/newerGetter.ts";
import { percent, iso } from "../output/format.ts";
import type { Account, AccountOptions } from "./connection.ts";
import type { Plan } from "./plan.ts";
import { networkTerms, readRegistration } from "./register.ts";
import { commissionOf, validatorWithTerms, nameOf, now, unbondingOf } from "./terms.ts";

interface Options extends AccountOptions {
  readonly validator: number;
}
interface RegistrationOptions extends Options {
  readonly registration: string;
}

export async function setCommission(
  account: Account,
  options: Options & { readonly commission: number },
): Promise<Plan> {
  const { validator: id, commission } = options;
  const { validator, terms } = await validatorWithTerms(account, id);
  const next = percent(commission / 10_000);
  const isRise = commission / 10_000 > validator.commission;
  return {
    title: `Set the commission of ${nameOf(validator)} to ${next}`,
    terms: [
      ["now", commissionOf(validator)],
      [
        "takes effect",
        isRise ? `${when(now(terms) + terms.unbondingMs)}, so that delegators can leave first` : "immediately",
      ],
      ...(isRise ? [] : [["later", `you can raise it again, which takes ${unbondingOf(terms)}`] as const]),
    ],
    ...(commission === 0 && { phrase: "work for nothing" }),
    call: await account.table.setCommission.populateTransaction(id, commission),
    event: "CommissionChanged",
    done: (event) => {
      const fromMs = Number(event("effectiveAt")) * 1_000;
      return {
        text: `The commission of validator ${String(id)} is ${next} as of ${when(fromMs)}.`,
        value: { validator: id, commission: next, effectiveAt: iso(fromMs) },
      };
    },
  };
}

export async function announce(account: Account, { validator: id, registration }: RegistrationOptions): Promise<Plan> {
  const { network } = readRegistration(registration, account);
  return {
    title: `Announce the address and transport key of validator ${String(id)}`,
    terms: [
      ...networkTerms(network),
      ["takes effect", "once Ethereum has finalized this transaction, in about 15 minutes"],
    ],
    call: await account.table.announce.populateTransaction(id, network),
    event: "Announced",
    done: () => ({
      text: `Other nodes will use the announced address and transport key of validator ${String(id)} once Ethereum has finalized this transaction.`,
      value: { validator: id, network },
    }),
  };
}

/** The contracts of release 0.1.0 have none. */
async function keyDelayMs({ table }: Account): Promise<number> {
  return Number((await unlessReleased(table.KEY_DELAY())) ?? 0n) * 1_000;
}

export async function setKey(account: Account, { validator: id, registration }: RegistrationOptions): Promise<Plan> {
  const { key, keyHash, possession } = readRegistration(registration, account);
  const { terms } = await validatorWithTerms(account, id);
  const delayMs = await keyDelayMs(account);
  const from =
    delayMs === 0
      ? "the next committee"
      : `the first committee that is created ${span(delayMs)} after this transaction`;
  return {
    title: `Give validator ${String(id)} the voting key ${keyHash}`,
    terms: [
      ["takes effect", `with ${from}. Until that has taken over, the node still needs the old key`],
      [
        "the old key",
        `can get the validator slashed until ${span(delayMs + terms.unbondingMs)} from now: keep it safe`,
      ],
      ...(delayMs === 0
        ? []
        : [["your delegators", "see the change, and have that time to leave. Tell them that it is yours"] as const]),
    ],
    call: await account.table.setKey.populateTransaction(id, key, [...possession]),
    event: "KeyChanged",
    done: () => ({
      text: `Validator ${String(id)} will vote with key ${keyHash} starting with ${from}.`,
      value: { validator: id, keyHash },
    }),
  };
}

export async function offer(account: Account, options: Options & { readonly to: Hex }): Promise<Plan> {
  const { validator: id } = options;
  const to = getAddress(options.to);
  const { validator, terms } = await validatorWithTerms(account, id);
  return {
    title: `Offer ${nameOf(validator)} to ${to}`,
    terms: [
      [
        "once it accepts",
        `it manages the validator permanently, and gets its commission and the bond of ${account.token.show(terms.bond)}`,
      ],
      ["until then", "you can offer the validator to another account instead, such as your own"],
    ],
    phrase: `give away validator ${String(id)}`,
    call: await account.table.offer.populateTransaction(id, to),
    event: "ValidatorOffered",
    done: () => ({
      text: `Validator ${String(id)} is offered to ${to}, which can accept it now: \`validator accept\``,
      value: { validator: id, to },
    }),
  };
}

export async function accept(account: Account, { validator: id, registration }: RegistrationOptions): Promise<Plan> {
  const { network } = readRegistration(registration, account);
  const { terms } = await validatorWithTerms(account, id);
  return {
    title: `Take over validator ${String(id)}`,
    terms: [
      ...networkTerms(network),
      ["from now on", "this account manages it, and gets its commission and its bond"],
      [
        "you can lose",
        `the whole bond, if someone else has its voting key and signs conflicting votes. \`validator set-key\` changes the key, but the old one remains slashable for another ${span((await keyDelayMs(account)) + terms.unbondingMs)}`,
      ],
    ],
    call: await account.table.accept.populateTransaction(id, network),
    event: "OperatorChanged",
    done: (event) => ({
      text: `Validator ${String(id)} belongs to ${event("operator")} now.`,
      value: { validator: id, operator: event("operator") },
    }),
  };
}

export async function exit(account: Account, { validator: id }: Options): Promise<Plan> {
  const { terms, validator } = await validatorWithTerms(account, id);
  const fromMs = now(terms) + terms.unbondingMs;
  const others = account.token.show(validator.stake - validator.own);
  return {
    title: `Permanently exit ${nameOf(validator)}`,
    terms: [
      ["it cannot", "rejoin, accept stake or earn rewards ever again. To pause, use `seat leave`"],
      ["its delegators", `have ${others} staked here, and must undelegate it themselves`],
      ["your bond", `can be withdrawn from ${when(fromMs)}, unless the validator is slashed first`],
      ["your node", "must run until a committee without it has taken over"],
    ],
    phrase: `end validator ${String(id)}`,
    call: await account.table.exit.populateTransaction(id),
    event: "ValidatorExited",
    done: () => ({
      text: `Validator ${String(id)} has exited. Its bond can be withdrawn from ${when(fromMs)}: \`validator withdraw-bond\``,
      value: { validator: id, bondFrom: iso(fromMs) },
    }),
  };
}

export async function withdrawBond(account: Account, { validator: id }: Options): Promise<Plan> {
  const { table, token } = account;
  const { validator, terms } = await validatorWithTerms(account, id);
  return {
    title: `Pay the bond of ${token.show(terms.bond)} to ${validator.operator}`,
    terms: [],
    call: await table.withdrawBond.populateTransaction(id),
    event: "BondWithdrawn",
    done: (event) => {
      const [amount, operator] = [BigInt(event("amount")), event("operator")];
      return {
        text: `${operator} received ${token.show(amount)}.`,
        value: { validator: id, operator, amount: token.plain(amount) },
      };
    },
  };
}
