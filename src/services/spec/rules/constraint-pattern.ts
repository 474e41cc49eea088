/**
 * Compiles the patterns of LIKE and UNLIKE. Marathon uses Java's backtracking engine. Here RE2 runs them in linear time, so that no definition
 * can stall the scheduler, and the Java constructs that constraints commonly use are translated. Pure.
 */
import { RE2JS } from 're2js';

/** Tests whether an entire value matches a pattern. */
type Matcher = (value: string) => boolean;

const MAX_TRANSLATED_CHARS = 1024;
/** Matches one regex token: a quoted literal, a named class, an escape, a bracketed class or a single character. */
const TOKEN = /\\Q.*?(?:\\E|$)|\\[pP]\{\w+\}|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]?|./gs;
/** Matches a counted repetition, the end of a range beyond Latin-1, an escape or a single character. */
const SIZED_TOKEN = /\{(\d{1,4})(?:,(\d{0,4}))?\}|-(?:\\x\{|[^\0-\xff])|\\.|./gs;
/**
 * Estimated cost, in instructions, of a case-insensitive range beyond Latin-1. The compiler visits each character in
 * it.
 */
const FOLDED_RANGE_COST = 1_000;
const POSIX_CLASS = /\\([pP])\{(Lower|Upper|ASCII|Alpha|Digit|Alnum|Punct|Graph|Print|Blank|Cntrl|XDigit|Space)\}/g;
const LEADING_FLAGS = /^\(\?[ims]+\)/;
/** `((?!X).)*`, the idiom for "does not contain X". */
const EXCLUSION = /^\((?:\?:)?\(\?!(.+)\)\.\)\*\$?$/s;

/** Compiles a LIKE or UNLIKE pattern. Returns undefined if it is invalid or unsupported. */
export function compilePattern(pattern: string): Matcher | undefined {
  try {
    const compiled = RE2JS.compile(pattern);
    return (value) => compiled.matches(value);
  } catch {
    return pattern.length > MAX_TRANSLATED_CHARS ? undefined : compileJavaPattern(pattern);
  }
}

/**
 * Estimates, in linear time, by how much a pattern's compiled instruction count exceeds its length. Counted repetitions
 * are unrolled, so `a{1000}` takes a thousand instructions.
 */
export function countPatternExpansion(pattern: string): number {
  const foldsCase = /\(\?[msU]*i/.test(pattern);
  const enclosing: number[] = [];
  let [size, last] = [0, 0];
  for (const [token, min, max] of pattern.matchAll(SIZED_TOKEN)) {
    if (token === '(') {
      enclosing.push(size);
      [size, last] = [0, 0];
    } else if (token === ')') [size, last] = [(enclosing.pop() ?? 0) + size, size];
    else if (min !== undefined) {
      const repeated = last * Math.max(1, Number(min), Number(max ?? 0));
      [size, last] = [Math.min(Number.MAX_SAFE_INTEGER, size - last + repeated), Math.min(2 ** 32, repeated)];
    } else {
      last = 1;
      size += foldsCase && /^-(\\x\{|[^\0-\xff])/.test(token) ? FOLDED_RANGE_COST : 1;
    }
  }
  return Math.max(0, enclosing.reduce((sum, outer) => sum + outer, size) - pattern.length);
}

/**
 * Whether a character class contains `&&` or a nested class. RE2 accepts both, but treats them as literal characters.
 */
export function hasCharClassSetOperators(pattern: string): boolean {
  return tokensOf(pattern).some((token) => token.startsWith('[') && /&&|[^\\]\[(?!:)/.test(token));
}

function compileJavaPattern(pattern: string): Matcher | undefined {
  const flags = LEADING_FLAGS.exec(pattern)?.[0] ?? '';
  const compile = (part: string) => RE2JS.compile(flags + part, RE2JS.LOOKBEHINDS);
  try {
    const alternatives = alternativesOf(pattern.slice(flags.length)).map((terms) => compileTerms(terms, compile));
    return (value) => alternatives.some((matches) => matches(value));
  } catch {
    return undefined;
  }
}

/** Compiles one alternative of a pattern. A leading lookahead becomes a separate prefix test. */
function compileTerms(terms: readonly string[], compile: (part: string) => RE2JS): Matcher {
  const [first = '', ...rest] = terms;
  if (first === '^') return compileTerms(rest, compile);
  if (/^\(\?[=!].*\)$/s.test(first)) {
    const [ahead, matchesRest] = [compile(first.slice(3, -1)), compileTerms(rest, compile)];
    return (value) => ahead.matcher(value).lookingAt() === first.startsWith('(?=') && matchesRest(value);
  }
  const excluded = EXCLUSION.exec(terms.join(''))?.[1];
  const compiled = compile(excluded ?? terms.join(''));
  return (value) => (excluded === undefined ? compiled.matches(value) : !compiled.matcher(value).find());
}

/** Splits a pattern at its top-level `|`. Each alternative is a list of tokens and whole groups. */
function alternativesOf(pattern: string): readonly (readonly string[])[] {
  let terms: string[] = [];
  const alternatives = [terms];
  let depth = 0;
  for (const token of tokensOf(pattern).map(withPosixClasses)) {
    if (depth > 0) terms.push(`${terms.pop()}${token}`);
    else if (token !== '|') terms.push(token);
    else {
      terms = [];
      alternatives.push(terms);
    }
    if (token === '(') depth++;
    if (token === ')') depth--;
  }
  return alternatives;
}

function withPosixClasses(token: string): string {
  if (token.startsWith('\\Q')) return token;
  return token.replace(POSIX_CLASS, (_match, letter: string, name: string) => {
    const posix = `[:${letter === 'P' ? '^' : ''}${name.toLowerCase()}:]`;
    return token.startsWith('[') ? posix : `[${posix}]`;
  });
}

function tokensOf(pattern: string): readonly string[] {
  return pattern.match(TOKEN) ?? [];
}
