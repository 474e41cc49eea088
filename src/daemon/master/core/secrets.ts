/** The master core's read-only access to the secret store. The shell implements it, because it holds the keys. */
import { type Rejection, reject } from '../../../base/rejection.js';
import type { SecretConsumer } from '../../../security/secrets/job-tie.js';
import type { SecretInfo } from '../../../wire/gen/mesoctl-secrets.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface ResolvedSecret {
  /** The name without a leading slash and without a version. */
  readonly name: string;
  readonly version: number;
  /** The plaintext, or the member that the reference's `key` selects. It must not be logged or stored. */
  readonly value: Uint8Array;
}

/** A secret that was created, changed or deleted. */
export interface SecretChange {
  readonly name: string;
  /** Its roles before the change. Empty for a new secret. */
  readonly previousRoles: readonly string[];
}

/** All methods are synchronous and read from memory. */
export interface Secrets {
  /**
   * Decrypts the value that a task in `role` gets for a reference, whose name is `NAME` or `NAME@VERSION`. The message
   * of a rejection is meant for the task's status update, and never contains a part of a value. Without `run`, a secret
   * that is tied to a job is refused.
   */
  resolve(reference: mesos.Secret_Reference, role: string, run?: SecretConsumer): ResolvedSecret | Rejection;
  find(name: string): SecretInfo | undefined;
  /** Iterates over the metadata of all secrets. Each step reads the current state, so the iteration may be paused. */
  list(): Iterable<SecretInfo>;
}

/** The rejection for a missing secret and for one that the role may not use. They must be indistinguishable. */
export function noSecretForRole(name: string, role: string): Rejection {
  return reject('not-found', `no secret ${name} for role ${role}`);
}

export const NO_SECRETS: Secrets = {
  resolve: ({ name }, role) => noSecretForRole(name, role),
  find: () => undefined,
  list: () => [],
};
