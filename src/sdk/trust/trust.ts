import { Writer } from "../../base/codec/writer.ts";
import type { Bls } from "../../base/crypto/bls.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Epochs from "../../protocol/Epochs.ts";
import * as Header from "../../protocol/Header.ts";
import * as Confirmation from "../../protocol/lightclient/confirmation.ts";
import * as FinalizedHeader from "../../protocol/lightclient/finalizedHeader.ts";
import { TrustError, VerificationError, type TrustFault, type VerificationFault } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import type { Transport } from "../transport/transport.ts";
import type { AskCommittee, CommitteeSource } from "./committees.ts";
import { createEpochCommittees, type AskHandovers, type EpochCommittees } from "./epochCommittees.ts";
import { InFlight } from "./inFlight.ts";

/** How far a header's time may be ahead of the local clock, in seconds. L1 allows this plus `maxClockDriftMs`. */
export const HEADER_DRIFT_SECONDS = 120n;
/** Maximum number of verified headers to cache. One header often proves several responses. */
export const REMEMBERED_HEADERS_MAX = 256;

const MS_PER_SECOND = 1000n;

export interface TrustOptions {
  readonly domain: Domain;
  readonly epochLength: bigint;
  readonly committees: CommitteeSource;
  /** Reads committees and handovers from endpoints. */
  readonly ask: { readonly committee: AskCommittee; readonly handovers: AskHandovers };
  readonly bls: Pick<Bls, "verifyAggregate">;
  /** Wall time in milliseconds. */
  readonly nowMs: () => number;
}

/** Verifies what an endpoint claims to be final. Both methods throw `VerificationError` or `TrustError` unless it is proven. */
export interface Trust {
  finalized(finalized: FinalizedHeader.FinalizedHeader, endpoint: string): Promise<void>;
  block(confirmed: Confirmation.ConfirmedBlock, endpoint: string): Promise<void>;
}

/** Implements `TrustOptions.ask` on top of a transport. */
export function committeeRequests(transport: Transport): TrustOptions["ask"] {
  return {
    committee: (id, isGenuine) => {
      const { request, schema } = Endpoints.committee(id);
      return transport.ask(request, schema, (committee, endpoint) => {
        if (isGenuine(committee)) return committee;
        throw new VerificationError(endpoint, { code: "false-committee", committee: id });
      });
    },
    handovers: (after, check) => {
      const { request, schema } = Endpoints.handovers({ after });
      return transport.ask(request, schema, ({ handovers }, endpoint) => check(handovers, endpoint));
    },
  };
}

/** What is wrong with a finalized header, if anything. */
type Finding = { readonly lie: VerificationFault } | { readonly doubt: TrustFault } | undefined;

function requireNone(finding: Finding, endpoint: string): void {
  if (finding === undefined) return;
  throw "lie" in finding ? new VerificationError(endpoint, finding.lie) : new TrustError(endpoint, finding.doubt);
}

export function createTrust(options: TrustOptions): Trust {
  const remembered = new Set<Hash>();
  const inFlight = new InFlight<Hash, Finding>();
  const epochCommittees = createEpochCommittees(
    options.committees,
    options.ask.handovers,
    async (handover, endpoint) => {
      requireNone(await findSignatureFault(options, handover), endpoint);
    },
  );

  async function finalized(given: FinalizedHeader.FinalizedHeader, endpoint: string): Promise<void> {
    const fingerprint = fingerprintOf(given);
    if (remembered.has(fingerprint)) return;
    const find = async (): Promise<Finding> =>
      (await findSignatureFault(options, given)) ?? findEpochFault(epochCommittees, given.header, options.epochLength);
    requireNone(await inFlight.share(fingerprint, find), endpoint);
    remembered.add(fingerprint);
    keepNewest(remembered, REMEMBERED_HEADERS_MAX);
  }

  return {
    finalized,
    block: async (confirmed, endpoint) => {
      const verdict = Confirmation.verifyInHistory(confirmed);
      if (!verdict.ok) throw new VerificationError(endpoint, verdict.fault);
      await finalized(confirmed.finalized, endpoint);
    },
  };
}

/** The fingerprint includes the certificate, because callers pass it on as verified. */
function fingerprintOf({ header, certificate }: FinalizedHeader.FinalizedHeader): Hash {
  const writer = new Writer();
  Header.write(writer, header);
  Certificate.write(writer, certificate);
  return keccakHash(writer.finish());
}

/**
 * SDK-3: a finalized header is valid if and only if its committee comes from the trusted source and is still trusted, a quorum
 * signed it, its timestamp is not in the future, and the committee was active in its epoch.
 */
async function findSignatureFault(options: TrustOptions, given: FinalizedHeader.FinalizedHeader): Promise<Finding> {
  const { header } = given;
  // Lies are looked for first, so that a forged header is not blamed on the client's clock or its committees.
  const malformed = FinalizedHeader.checkForm(given, header.committee, options.epochLength);
  if (malformed !== undefined) return { lie: malformed };
  const trusted = await options.committees.committee(header.committee, options.ask.committee);
  if (trusted === undefined) return { doubt: { code: "unknown-committee", committee: header.committee } };
  const verdict = FinalizedHeader.verify(given, trusted.committee, options);
  if (!verdict.ok) return { lie: verdict.fault };
  const now = BigInt(Math.floor(options.nowMs())) / MS_PER_SECOND;
  const { trustedUntil } = trusted;
  if (now >= trustedUntil)
    return { doubt: { code: "committee-not-trusted", committee: header.committee, trustedUntil } };
  if (header.timestamp / MS_PER_SECOND > now + HEADER_DRIFT_SECONDS) {
    return { doubt: { code: "header-from-future", height: header.height, timestamp: header.timestamp, now } };
  }
  return undefined;
}

async function findEpochFault(
  epochCommittees: EpochCommittees,
  { epoch, height, committee }: Header.Header,
  epochLength: bigint,
): Promise<Finding> {
  const active = await epochCommittees(epoch);
  if (active === undefined) return { doubt: { code: "epoch-too-old", epoch } };
  if (active.committee !== committee) {
    return { lie: { code: "wrong-committee", given: committee, expected: active.committee } };
  }
  const expected = Epochs.at(height, epochLength, active.epochShift);
  return epoch === expected ? undefined : { lie: { code: "wrong-epoch", given: epoch, expected } };
}

/** Throws `VerificationError` unless the light client has verified the response. */
export function requireProven(verdict: Confirmation.ConfirmationVerdict, endpoint: string): void {
  if (!verdict.ok) throw new VerificationError(endpoint, verdict.fault);
}
