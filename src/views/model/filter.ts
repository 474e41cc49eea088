/**
 * Parses the filter language of lists and screens: words, `field=value` or `field:value` (substring), `field==value`
 * (exact), `cpu>2`, `age<5m`, `"two words"` and `!not`. All terms must match (see "Filters" in DESIGN.md).
 *
 * The filter is reparsed on every keystroke, so parsing never throws: an invalid term is ignored and reported in
 * `error`. Time-based terms report when their result will change, so views need not poll them. Pure.
 */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { parseDuration } from '../../base/text/duration.js';
import { parseSize } from '../../base/text/size.js';
import { splitList } from '../../base/text/split-list.js';
import { type Field, type FieldKind, findField } from '../fields/field.js';

export interface Filter<R> {
  /** Whether the filter has no terms and therefore matches every row. */
  readonly isEmpty: boolean;
  /** User-facing message for the first invalid term. Empty if all terms are valid. */
  readonly error: string;
  /** Whether the result can change as time passes, without a change to the row. */
  readonly isTimed: boolean;
  matches(row: R, searchText: () => string, now: number): boolean;
  /** Returns the next time after `now` at which a term's result for `row` flips, or Infinity if none will. */
  changesAt(row: R, now: number): number;
}

interface Term<R> {
  readonly isNegated: boolean;
  matches(row: R, searchText: () => string, now: number): boolean;
  /** Returns the time at which the term's result for `row` flips. It flips at most once. */
  readonly changesAt?: (row: R) => number | undefined;
}

type Operator = '=' | '==' | '!=' | '<' | '<=' | '>' | '>=';

/** One term of the filter text, with its quotes and negation removed and recorded as flags. */
interface Token {
  readonly text: string;
  readonly isNegated: boolean;
  readonly isQuoted: boolean;
}

export function parseFilter<R>(text: string, columns: readonly Field<R>[]): Filter<R> {
  const terms: Term<R>[] = [];
  let error = '';
  for (const token of tokensOf(text)) {
    const term = parseToken(token, columns);
    if (typeof term === 'string') error ||= term;
    else if (term !== undefined) terms.push(term);
  }
  const timed = terms.filter((term) => term.changesAt !== undefined);
  return {
    isEmpty: terms.length === 0,
    error,
    isTimed: timed.length > 0,
    matches: (row, searchText, now) => terms.every((term) => term.matches(row, searchText, now) !== term.isNegated),
    changesAt: (row, now) => timed.reduce((next, term) => earlier(next, term.changesAt?.(row), now), NEVER),
  };
}

/**
 * Returns the first incomplete term (`state=`, `!`), without quotes. Such a term is harmless while the user is typing,
 * but is an error in a submitted filter.
 */
export function findIncompleteFilterTerm<R>(text: string, columns: readonly Field<R>[]): string | undefined {
  const token = tokensOf(text).find((candidate) => parseToken(candidate, columns) === undefined);
  return token === undefined ? undefined : `${token.isNegated ? '!' : ''}${token.text}`;
}

const NEVER = Number.POSITIVE_INFINITY;

function earlier(next: number, at: number | undefined, now: number): number {
  return at !== undefined && at > now && at < next ? at : next;
}

/** Matches ignorable whitespace around an operator (`state = active`), except before a new term (`state= cpu>2`). */
const BLANKS = /("[^"]*"?)|\s*(!=|==|<=|>=|=|<|>)(?:\s+(?!\s|[a-z]\w*\s*(?:!=|[=<>])))?/gi;
/** Matches a single-quoted value, as in `--filter "state='running'"`, but not an apostrophe inside a word. */
const SINGLE_QUOTES = /(^|[\s!=:])'([^'"]*)'(?!\S)/g;
/** Matches a unit separated from its number (`mem>1 GB`, `age<5 m`), so that it is not taken for a search word. */
const DETACHED_UNIT = /("[^"]*"?)|([=<>]\d+(?:\.\d+)?)\s+(%|[a-zµ]+)(?!\S)/gi;
const TOKEN = /(!?)((?:"[^"]*"?|[^\s"])+)/g;

function tokensOf(text: string): readonly Token[] {
  const joined = text
    .replaceAll(SINGLE_QUOTES, '$1"$2"')
    .replaceAll(BLANKS, (_all, quoted?: string, operator?: string) => quoted ?? operator ?? '');
  const whole = joined.replaceAll(DETACHED_UNIT, (all: string, quoted?: string, amount = '', unit = '') =>
    quoted === undefined && isUnit(unit) ? `${amount}${unit}` : all,
  );
  return Array.from(whole.matchAll(TOKEN), ([, negation, body]) => ({
    text: (body ?? '').replaceAll('"', ''),
    isNegated: negation === '!',
    isQuoted: (body ?? '').startsWith('"'),
  }));
}

function isUnit(text: string): boolean {
  return text === '%' || !isRejection(parseDuration(`1${text}`)) || !isRejection(parseSize(`1${text}`));
}

const COMPARISON = /^([a-z][a-z0-9_]*)(!=|==|<=|>=|=|<|>|:)(.*)$/i;

/** Parses a token into a term. Returns undefined if it is incomplete (`!`, `state=`), or an error message. */
function parseToken<R>(token: Token, columns: readonly Field<R>[]): Term<R> | string | undefined {
  const [, name, operator, value] = token.isQuoted ? [] : (COMPARISON.exec(token.text) ?? []);
  if (name === undefined) return validateNoPattern(token, columns) ?? wordTerm(token);
  const column = findField(columns, name);
  // A colon is also part of words such as node-1:5051.
  if (operator === ':' && (column === undefined || column.kind === 'problem')) return wordTerm(token);
  if (column === undefined || column.kind === 'problem')
    return `unknown field "${name}"; valid fields: ${fieldNames(columns)}`;
  if (value === undefined || value === '') return undefined;
  return comparisonTerm(column, operator === ':' ? '=' : (operator as Operator), value, token.isNegated);
}

/** Returns an error message if the token uses the unsupported regex syntax of other tools (`name~web.*`). */
function validateNoPattern<R>({ text, isQuoted }: Token, columns: readonly Field<R>[]): string | undefined {
  const name = isQuoted ? undefined : /^([a-z]\w*)~/i.exec(text)?.[1];
  return name === undefined || findField(columns, name) === undefined
    ? undefined
    : `patterns are not supported; use ${name}= to match a substring`;
}

function fieldNames<R>(columns: readonly Field<R>[]): string {
  return columns
    .filter(({ kind, isHidden }) => kind !== 'problem' && isHidden !== true)
    .map(({ key }) => key)
    .join(' ');
}

function wordTerm<R>({ text, isNegated }: Token): Term<R> | undefined {
  const word = text.toLowerCase();
  if (word === '' || word === '!') return undefined;
  return { isNegated, matches: (_row, searchText) => searchText().includes(word) };
}

function comparisonTerm<R>(column: Field<R>, operator: Operator, value: string, isNegated: boolean): Term<R> | string {
  if (column.kind === 'text') return textTerm(column, operator, value, isNegated);
  const wanted = parseQuantity(column.kind, value);
  if (wanted === undefined) return `${column.key}${operator} expects ${EXPECTED_OPERAND[column.kind]}, got "${value}"`;
  if (column.kind === 'age' || column.kind === 'left') return timeTerm(column, operator, wanted, isNegated);
  return {
    isNegated,
    matches: (row) => {
      const found = column.value(row);
      return found === undefined ? operator === '!=' : compare(Number(found), operator, wanted);
    },
  };
}

function textTerm<R>(column: Field<R>, operator: Operator, value: string, isNegated: boolean): Term<R> | string {
  if (column.enumValues !== undefined) return enumTerm(column, column.enumValues, operator, value, isNegated);
  const part = value.toLowerCase();
  const textOf = (row: R) => String(column.value(row) ?? '').toLowerCase();
  const alternateOf = (row: R) => column.alternateValue?.(row)?.toLowerCase() ?? '';
  // The filter value `oak` also matches the display name `oak@10.0.0.1` exactly.
  const equals = (text: string) =>
    text === part || (column.alternateValue !== undefined && text.startsWith(`${part}@`));
  if (operator === '==') return { isNegated, matches: (row) => equals(textOf(row)) || equals(alternateOf(row)) };
  if (operator !== '=' && operator !== '!=') return `${column.key} is text: use ${column.key}= or ${column.key}!=`;
  return {
    isNegated: isNegated !== (operator === '!='),
    matches: (row) => textOf(row).includes(part) || (!column.isAlternateExact && alternateOf(row).includes(part)),
  };
}

/** Builds a term for an enum field that matches any listed value: `state=run`, `state=TASK_RUNNING,TASK_STAGING`. */
function enumTerm<R>(
  column: Field<R>,
  known: readonly string[],
  operator: Operator,
  value: string,
  isNegated: boolean,
): Term<R> | string {
  if (operator !== '=' && operator !== '==' && operator !== '!=')
    return `${column.key} is text: use ${column.key}= or ${column.key}!=`;
  const requested = splitList(value.toUpperCase()).map((word) => word.replace(/^TASK_/, ''));
  const isMatch = (word: string, part: string) => (operator === '==' ? word === part : word.includes(part));
  const unknown = requested.find((part) => !known.some((word) => isMatch(word, part)));
  if (unknown !== undefined)
    return `unknown ${column.key} "${unknown.toLowerCase()}"; valid values: ${known.join(' ').toLowerCase()}`;
  const found = new Set(known.filter((word) => requested.some((part) => isMatch(word, part))));
  return {
    isNegated: isNegated !== (operator === '!='),
    matches: (row) => found.has(String(column.value(row))),
  };
}

/** Builds a term for an age or a remaining time. Its result flips once, at `changesAt`. An exact tie counts as older. */
function timeTerm<R>(column: Field<R>, operator: Operator, seconds: number, isNegated: boolean): Term<R> | string {
  if (operator === '=' || operator === '==' || operator === '!=')
    return `${column.key} is a duration: use ${column.key}< or ${column.key}>`;
  const isAge = column.kind === 'age';
  const isTrueAfter = isAge === (operator === '>' || operator === '>=');
  const changesAt = (row: R): number | undefined => {
    const at = column.value(row);
    if (at === undefined) return undefined;
    return isAge ? Number(at) + seconds : Number(at) - seconds;
  };
  const matches = (row: R, _searchText: () => string, now: number): boolean => {
    const flipTime = changesAt(row);
    return flipTime !== undefined && now >= flipTime === isTrueAfter;
  };
  return { isNegated, matches, changesAt };
}

function compare(found: number, operator: Operator, wanted: number): boolean {
  switch (operator) {
    case '=':
    case '==':
      return found === wanted;
    case '!=':
      return found !== wanted;
    case '<':
      return found < wanted;
    case '<=':
      return found <= wanted;
    case '>':
      return found > wanted;
    case '>=':
      return found >= wanted;
  }
}

const EXPECTED_OPERAND: Readonly<Record<FieldKind, string>> = {
  text: 'text',
  problem: 'a severity',
  number: 'a number',
  size: 'a size such as 512M or 2G',
  share: 'a percentage such as 10%',
  age: 'a duration such as 30s, 5m or 2h',
  left: 'a duration such as 30s, 5m or 2h',
};

/** Parses an operand into the field's unit: seconds for times, megabytes for sizes. Undefined if it is invalid. */
function parseQuantity(kind: FieldKind, text: string): number | undefined {
  if (kind === 'age' || kind === 'left') return unlessRejected(parseDuration(text, { bareMs: 1000 }), 1000);
  if (kind === 'size') return unlessRejected(parseSize(text, { bareBytes: BYTES_PER_MB }), BYTES_PER_MB);
  const [, digits, unit] = /^(\d+(?:\.\d+)?)(%?)$/.exec(text) ?? [];
  if (digits === undefined || (unit === '%' && kind !== 'share')) return undefined;
  return kind === 'share' ? Number(digits) / 100 : Number(digits);
}

function unlessRejected(parsed: number | Rejection, perUnit: number): number | undefined {
  return isRejection(parsed) ? undefined : parsed / perUnit;
}
