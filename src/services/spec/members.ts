/** The names and limits of a service with `members`. Pure. */
import { segmentsOf } from './app-id.js';
import type { AppSpec } from './app-spec.js';

export const MAX_MEMBERS = 25;

/** The text that a member's index replaces in `env`, `args`, `cmd` and `hostname`. */
export const INDEX_PLACEHOLDER = '{index}';

/** Returns the index that the value or its text is, if any. A prefix of an instance id needs three characters not to be one. */
export function parseMemberIndex(value: unknown): number | undefined {
  const isNumeric = (typeof value === 'string' || typeof value === 'number') && /^\d\d?$/.test(String(value));
  return isNumeric ? Number(value) : undefined;
}

/** Returns the name of one member in its scope, such as "db-0". */
export function memberNameOf(spec: Pick<AppSpec, 'id'>, index: number): string {
  return `${segmentsOf(spec.id).at(-1)}-${index}`;
}

/** Returns the name that follows the leading member, such as "db-leader". */
export function leaderNameOf(spec: Pick<AppSpec, 'id'>): string {
  return `${segmentsOf(spec.id).at(-1)}-leader`;
}
