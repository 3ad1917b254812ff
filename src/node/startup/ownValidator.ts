import { keyHash, type Bls } from "../../base/crypto/bls.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import type { L1Client } from "../../l1/rpc/l1Client.ts";
import { readNotices } from "../../l1/staking/notices.ts";
import type { OwnValidator } from "../health/health.ts";
import { NoticeWatch } from "../health/noticeWatch.ts";
import { watchRegistration } from "../health/registrationWatch.ts";
import { measuredSigner } from "../metrics/consensusMetrics.ts";
import { openNextTransportKey, openTransportKey, openVotingKeys } from "../setup/identity.ts";
import type { Signer, VotingKeys } from "../signer/signer.ts";
import { replaceTransportKey } from "../signer/validatorKeys.ts";
import { domainOf, type Context } from "./context.ts";

/** The keys of this node's validator. */
export interface Own extends OwnValidator {
  readonly keys: VotingKeys;
  readonly transportSeed: Uint8Array;
  /** Sets the callback that reports this node's readiness to the remote signer. */
  readonly watch: (isReady: () => boolean) => void;
}

export async function openOwn(context: Context, bls: Bls, follower: L1Follower): Promise<Own> {
  const { config, book, ports, parts, registry, restart } = context;
  const { clock, logger } = ports;
  const transport = await openTransportKey(config);
  let isReady = (): boolean => false;
  const opened = await openVotingKeys(config, { ...ports, bls, domain: domainOf(context) }, () => isReady());
  parts.add("voting keys", opened, (part) => part.close());
  let signedMs: number | undefined;
  const measured = new Map<Signer, Signer>();
  const measure = (signer: Signer): Signer => {
    const signed = (): void => void (signedMs = clock.monotonicMs());
    const known = measured.get(signer) ?? measuredSigner(registry, signer, signed);
    measured.set(signer, known);
    return known;
  };
  const keys: VotingKeys = { ...opened, signers: () => opened.signers().map(measure) };
  const { keyDir } = config;
  watchRegistration({
    follower,
    book,
    logger,
    transportKey: transport.publicKey,
    signers: opened.signers,
    nextTransportKey: async () => (await openNextTransportKey(config))?.publicKey,
    replaced: () => {
      restart(() => (keyDir === null ? undefined : replaceTransportKey(nodeFileSystem, keyDir)));
    },
  });
  return {
    keys,
    transportSeed: transport.seed,
    transportKey: transport.publicKey,
    signedMs: () => signedMs,
    signerFault: () => opened.signerFault?.(),
    watch: (answer) => {
      isReady = answer;
    },
  };
}

/** Follows what L1 holds against this node's validator. */
export function watchNotices(
  { book, ports, parts }: Context,
  client: L1Client,
  follower: L1Follower,
  own: Own,
): NoticeWatch {
  const entries = () => own.keys.signers().map(({ publicKey }) => follower.validatorOfKey(keyHash(publicKey)));
  const watch = new NoticeWatch({
    clock: ports.clock,
    logger: ports.logger,
    validator: () => entries().find((entry) => entry !== undefined)?.id,
    read: (id) => readNotices(client.provider, book.stakeTable, id),
  });
  return parts.add("attendance watch", watch, (part) => {
    part.stop();
  });
}
