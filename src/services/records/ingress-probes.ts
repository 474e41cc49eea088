/** What the scheduler has found by connecting to an ingress. It is stored with the ingress. Times are Unix ms. */

/** The checks of a served certificate, in the order in which they are made. Passing one implies the earlier ones. */
export const CERTIFICATE_CHECKS = ['handshake', 'host', 'start', 'trust'] as const;

export interface ClosedPort {
  readonly port: number;
  /** False if the connections get no answer. */
  readonly isRefused: boolean;
  readonly since: number;
}

/** A host whose certificate fails a check that it has passed before. */
export interface CertificateFailure {
  /** The host of the route, which may be a wildcard. */
  readonly host: string;
  readonly check: (typeof CERTIFICATE_CHECKS)[number];
  /** The error code of the TLS library, such as `UNABLE_TO_VERIFY_LEAF_SIGNATURE`. */
  readonly error?: string | undefined;
  readonly since: number;
}

export interface IngressProbes {
  /** The ports that have ever accepted a connection from a scheduler. */
  readonly reachedPorts: readonly number[];
  /** Those of `reachedPorts` that no longer accept connections. */
  readonly closedPorts: readonly ClosedPort[];
  readonly certificateFailures: readonly CertificateFailure[];
}
