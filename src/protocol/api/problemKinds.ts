interface ProblemKind {
  readonly status: number;
  readonly title: string;
}

/** Every failure has one of these codes. The meaning and the status of a code never change. */
export const problemKinds = {
  "malformed-request": { status: 400, title: "The request is malformed" },
  "unknown-route": { status: 404, title: "There is no such route" },
  "unknown-block": { status: 404, title: "This node has no such finalized block" },
  "unknown-transaction": { status: 404, title: "This node does not know the transaction" },
  "unknown-finalization": { status: 404, title: "This node has no such finalization" },
  "unknown-handover": { status: 404, title: "This epoch has no finalized handover" },
  "unknown-resume": { status: 404, title: "No certified resume is waiting to be applied on L1" },
  "unknown-network": { status: 404, title: "This node does not publish the contract addresses" },
  "unknown-committee": { status: 404, title: "This node does not know the committee" },
  "method-not-allowed": { status: 405, title: "The route does not support this method" },
  "duplicate-transaction": { status: 409, title: "The transaction has already been submitted" },
  "transaction-pending": { status: 409, title: "The transaction is not finalized yet" },
  "not-checkpointed": { status: 409, title: "L1 keeps no checkpoint for this block yet" },
  pruned: { status: 410, title: "This node has pruned the data at this height" },
  "request-too-large": { status: 413, title: "The request body is too large" },
  "transaction-too-large": { status: 413, title: "The transaction is too large" },
  "uri-too-long": { status: 414, title: "The URL is too long" },
  "unsupported-media-type": { status: 415, title: "The route does not support this media type" },
  "invalid-transaction": { status: 422, title: "The transaction can never be included" },
  "rate-limited": { status: 429, title: "Too many requests" },
  overloaded: { status: 429, title: "The chain is at capacity" },
  "headers-too-large": { status: 431, title: "The request headers are too large" },
  internal: { status: 500, title: "The node failed to handle the request" },
  "not-ready": { status: 503, title: "This node is not ready" },
  "l1-unavailable": { status: 503, title: "This node cannot read checkpoints from L1" },
  unhealthy: { status: 503, title: "This node cannot recover by itself" },
  "too-many-subscribers": { status: 503, title: "Too many subscribers are connected to this node" },
} as const satisfies Readonly<Record<string, ProblemKind>>;

export type ProblemCode = keyof typeof problemKinds;
