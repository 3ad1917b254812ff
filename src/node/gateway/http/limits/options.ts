/** Limits for clients. Times are in milliseconds. */
export interface ApiOptions {
  /** The maximum number of requests per address and window. Opening the stream counts as one request. */
  readonly requestsPerWindow: number;
  readonly rateWindowMs: number;
  /** The maximum number of addresses that the rate limiter tracks. */
  readonly rateClientsMax: number;
  /** Simultaneous connections. Each needs a file descriptor. */
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
  readonly subscribersMax: number;
  readonly subscribersPerAddressMax: number;
  /** How long a client may take to receive a stream message or start reading a response before it is disconnected. */
  readonly sendTimeoutMs: number;
  /** The timeout for receiving a complete request. */
  readonly requestTimeoutMs: number;
  /** The addresses and networks of proxies whose `X-Forwarded-For` is trusted. `loopback` means this machine. */
  readonly proxies: readonly string[];
}

export const defaultApiOptions: ApiOptions = {
  requestsPerWindow: 10_000,
  rateWindowMs: 10_000,
  rateClientsMax: 10_000,
  connectionsMax: 4_096,
  connectionsPerAddressMax: 256,
  subscribersMax: 256,
  subscribersPerAddressMax: 32,
  sendTimeoutMs: 30_000,
  requestTimeoutMs: 30_000,
  proxies: ["loopback"],
};
