/** Every bound and deadline of the HTTP server in one place. Each exists because its absence lets one client stop all. */
export interface HttpLimits {
  /** Time for the first byte of a connection, and from the first byte of a request to the end of its headers, ms. Slow-loris protection. */
  readonly headersTimeoutMs: number;
  /** How often Node looks for connections past `headersTimeoutMs`, ms. */
  readonly connectionCheckIntervalMs: number;
  /** From the end of the headers to the end of a body that is read whole, ms. Streamed bodies have none. */
  readonly bodyTimeoutMs: number;
  /** Idle time of a kept connection, ms. Longer than what common clients keep theirs (Go: 90 s), or they race. */
  readonly keepAliveTimeoutMs: number;
  /** How many idle connections an address may keep past the two timeouts above, for each subscription that it holds (idle-connections.ts). */
  readonly idleConnectionsPerSubscription: number;
  /** Open connections; further ones are closed at once. undefined: as many as the limit of open files allows. */
  readonly maxConnections?: number | undefined;
  /** Largest request body that is read whole, bytes, also after decompression. Decoding it holds everything else up. */
  readonly maxBodyBytes: number;
  /** Sum over all requests being read, bytes; above it new bodies are answered 503. */
  readonly maxBodyBytesInFlight: number;
  /** How long the rest of a refused body is read and thrown away, so that the client sees the answer, ms. */
  readonly drainTimeoutMs: number;
  /** A response that makes no progress for this long is cut, ms. */
  readonly responseStallMs: number;
  /**
   * Of a reader of a large body, over all, bytes a millisecond: 2 Mbit/s. It holds pieces of the cluster as it was, which must not stay
   * for ever.
   */
  readonly minResponseSpeed: number;
  /** Sum of names and values of the headers, bytes. */
  readonly maxHeaderBytes: number;
}

/** Connections that wait to be accepted; the most that Linux allows by default (`net.core.somaxconn`). */
export const ACCEPT_QUEUE = 4_096;

/** Silence after which the kernel probes a connection that has no idle timeout, ms. */
export const TCP_KEEP_ALIVE_MS = 30_000;

/**
 * What an operator's call may have: an entry of the masters' log takes 4 MiB as protobuf, which are about twice as many bytes
 * of JSON. More could never be carried out.
 */
export const MAX_OPERATOR_BODY_BYTES = 8 * 1024 * 1024;

export const DEFAULT_HTTP_LIMITS: HttpLimits = {
  headersTimeoutMs: 10_000,
  connectionCheckIntervalMs: 2_000,
  bodyTimeoutMs: 60_000,
  keepAliveTimeoutMs: 120_000,
  idleConnectionsPerSubscription: 8,
  maxBodyBytes: 16 * 1024 * 1024,
  maxBodyBytesInFlight: 512 * 1024 * 1024,
  drainTimeoutMs: 10_000,
  responseStallMs: 75_000,
  minResponseSpeed: 256,
  maxHeaderBytes: 32 * 1024,
};
