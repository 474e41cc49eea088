/** The values of --security. */

export const SECURITY_MODES = ['off', 'optional', 'required'] as const;

export type SecurityMode =
  /** No TLS, credentials or keys. Used on loopback or with --insecure. */
  | 'off'
  /** Accepts both authenticated and anonymous peers, while a cluster migrates between modes. */
  | 'optional'
  | 'required';
