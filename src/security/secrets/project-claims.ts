/**
 * What each release of a project claims of the secrets below the project's name. The scheduler stores a claim with its release,
 * and the leader reads it from the services' store. A value has the role in its first line, and then one reference per line.
 */

export const SECRET_CLAIM_PREFIX = 'secret-claim/';
/** Keeps a claim within the size of one value. */
const MAX_REFERENCES = 1_000;

export interface SecretClaim {
  readonly role: string;
  /** The versions that the release uses or would restore, as `NAME@VERSION`. */
  readonly references: readonly string[];
}

export function encodeSecretClaim({ references, role }: SecretClaim): Uint8Array {
  return new TextEncoder().encode([role, ...references.slice(0, MAX_REFERENCES)].join('\n'));
}

export function decodeSecretClaim(value: Uint8Array | undefined): SecretClaim {
  const [role = '', ...references] = new TextDecoder().decode(value).split('\n');
  return { role, references };
}
