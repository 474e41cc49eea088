/**
 * Formats completion candidates for the shell scripts: a directive line, then one candidate per line. Names from the
 * cluster are untrusted. Those with control or bidirectional characters are omitted, because a sanitized name would
 * match no object.
 */

import { type BashLine, quoteForBash } from './bash-line.js';
import type { CompletionCandidate } from './complete.js';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

/**
 * First line of the output: `words` precedes candidates, `open` also suppresses the trailing space, and `files`
 * requests file name completion.
 */
type Directive = 'words' | 'open' | 'files';

const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/u;
const MAX_CANDIDATES = 200;

export interface CompletionOutput {
  readonly candidates: readonly CompletionCandidate[];
  readonly files: boolean;
}

/** Formats candidates for zsh and fish as `value TAB description`. */
export function formatCompletions({ candidates, files }: CompletionOutput): string {
  if (files) return 'files\n';
  const shown = printable(candidates);
  return `${lines(
    directiveOf(shown),
    shown.map(({ value, description }) => `${value}\t${description}`),
  )}`;
}

/**
 * Formats candidates for bash. Bash inserts them verbatim, so they are quoted and lack the prefix that bash keeps. When
 * bash only lists them (`isListing`), they are unquoted and have descriptions.
 */
export function formatBashCompletions(
  { candidates, files }: CompletionOutput,
  line: Pick<BashLine, 'prefix' | 'quote'>,
  { isListing, columns }: { readonly isListing: boolean; readonly columns: number },
): string {
  if (files) return 'files\n';
  const shown = printable(candidates);
  const directive = directiveOf(shown);
  const { prefix, quote } = line;
  if (isListing && shown.length > 1) return lines(directive, listed(shown, columns));
  return lines(
    directive,
    shown.flatMap(({ value }) => quoteForBash(value.slice(prefix.length), quote) ?? []),
  );
}

/** Formats candidates as `value  description`, padded so that bash prints one per line. */
function listed(candidates: readonly CompletionCandidate[], columns: number): string[] {
  const widest = Math.max(...candidates.map(({ value }) => value.length));
  return candidates.map(({ value, description }) => {
    const text = `${value.padEnd(widest)}  ${description}`.trimEnd();
    return (text.length < columns ? text : `${text.slice(0, Math.max(1, columns - 2))}…`).padEnd(columns / 2 + 1);
  });
}

function printable(candidates: readonly CompletionCandidate[]): readonly CompletionCandidate[] {
  return candidates
    .filter(({ value }) => value !== '' && !UNPRINTABLE.test(value))
    .slice(0, MAX_CANDIDATES)
    .map(({ value, description }) => ({ value, description: description.replace(/[\p{C}\p{Zl}\p{Zp}]+/gu, ' ') }));
}

/** Suppresses the trailing space if all candidates are incomplete, such as `--output=` or `a,`. */
function directiveOf(candidates: readonly CompletionCandidate[]): Directive {
  return candidates.length > 0 && candidates.every(({ value }) => /[=,/]$/.test(value)) ? 'open' : 'words';
}

function lines(directive: Directive, rest: readonly string[]): string {
  return [directive, ...rest].map((line) => `${line}\n`).join('');
}
