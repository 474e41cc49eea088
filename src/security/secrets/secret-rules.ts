/** Names, references, roles and limits of secrets. Pure; the masters, the services and the CLI share these rules. */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { matchesRolePattern } from '../rules/matching.js';

export const SECRET_LIMITS = {
  nameChars: 200,
  valueBytes: 64 * 1024,
  /** Retained versions of one secret. A new version evicts the oldest. */
  versions: 10,
  /**
   * Maximum number of versions of one secret that are retained beyond `versions`, because releases of its project use
   * them.
   */
  pinnedVersions: 40,
  /** Total size of the role names of one secret. */
  roleBytes: 1_024,
  secrets: 10_000,
  /** Total size of all retained values. */
  totalBytes: 32 * 1024 * 1024,
  referencesPerTask: 100,
} as const;

/** The roles of a new secret if the caller names none and has no role restriction: the two default roles of apps. */
export const DEFAULT_SECRET_ROLES: readonly string[] = ['*', 'marathon'];

/** A parsed `NAME` or `NAME@VERSION`. */
export interface SecretReference {
  readonly name: string;
  /** Undefined means the newest version. */
  readonly version?: number | undefined;
}

const SEGMENT = /^[A-Za-z0-9._-]+$/;
const VERSION = /^[1-9]\d{0,8}$/;

/** Validates a name without a version, and returns it without its leading slash. */
export function parseSecretName(text: string): string | Rejection {
  const name = text.replace(/^\//, '');
  if (name.length > SECRET_LIMITS.nameChars)
    return reject(
      'invalid',
      `invalid secret name: it has ${name.length} characters, and the limit is ${SECRET_LIMITS.nameChars}`,
    );
  const invalid = (reason: string) => reject('invalid', `invalid secret name ${JSON.stringify(text)}: ${reason}`);
  const segments = name.split('/');
  if (!segments.every((segment) => SEGMENT.test(segment)))
    return invalid('use segments of letters, digits, ".", "_" and "-", joined by "/"');
  return segments.includes('.') || segments.includes('..') ? invalid('a segment must not be "." or ".."') : name;
}

/** Parses `NAME` or `NAME@VERSION`. */
export function parseSecretReference(text: string): SecretReference | Rejection {
  const at = text.indexOf('@');
  const name = parseSecretName(at === -1 ? text : text.slice(0, at));
  if (isRejection(name)) return name;
  if (at === -1) return { name };
  const version = text.slice(at + 1);
  return VERSION.test(version)
    ? { name, version: Number(version) }
    : reject('invalid', `invalid version of secret ${name}: expected a positive integer after "@", as in ${name}@3`);
}

export function formatSecretReference({ name, version }: SecretReference): string {
  return version === undefined ? name : `${name}@${version}`;
}

/** Returns whether a task in `role` may use a secret with `secretRoles`. `*` is the default role, not a wildcard. */
export function secretAllowsRole(secretRoles: readonly string[], role: string): boolean {
  return secretRoles.some((pattern) => matchesRolePattern(pattern, role));
}
