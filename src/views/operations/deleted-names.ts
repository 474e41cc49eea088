/**
 * The rule that keeps a repeated command from changing a second object: for a destructive command, a name selects
 * nothing if it would select an object that was deleted in the last seven days. Every resolver of partial names applies it.
 */
import { MesoError } from '../../base/error.js';
import { formatLocalDateTime } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { replaceControlChars } from '../text/width.js';

/** What a command does with the object that a name selects. It has no default, so each command must decide. */
export interface NameUse {
  /** True if the command deletes, wipes, kills, replaces data or scales to 0. */
  readonly isDestructive: boolean;
}

export const DESTRUCTIVE: NameUse = { isDestructive: true };
export const NON_DESTRUCTIVE: NameUse = { isDestructive: false };

interface DeletedMatch {
  /** The kind of object that the command looks for, such as `app`. */
  readonly noun: string;
  readonly reference: string;
  /** The deleted object, such as `the app db`. */
  readonly deleted: string;
  /** When it was deleted, in Unix ms. */
  readonly at: number;
  /** The full name of the object that the reference would select without the rule. */
  readonly near: string;
}

export function deletedNameError({ at, deleted, near, noun, reference }: DeletedMatch): MesoError {
  const cause = `${deleted} was deleted at ${formatLocalDateTime(at / 1000)}`;
  const message = `${noun} "${reference}" not found: ${cause}. The name also matches ${near}, which was not changed.`;
  return new MesoError('NOT_FOUND', replaceControlChars(message), {
    details: { reference, candidate: near, deleted_at: new Date(at).toISOString() },
    suggestions: near === reference ? [] : [`the full name, if you mean it: ${sh`${near}`}`],
  });
}

/** Returns the part of a name that every object that it can select has in its id. It narrows the list of deletions. */
export function firstSegmentOf(name: string): string {
  return /[^/:]+/.exec(name)?.[0] ?? '';
}
