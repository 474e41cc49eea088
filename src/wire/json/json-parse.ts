/**
 * Parses JSON without losing integer precision above 2^53. It uses `JSON.parse` unless the text has 16 consecutive
 * digits or the bare Infinity or NaN that Mesos writes. Then a custom parser with an otherwise identical grammar
 * returns bigints as needed. Throws `WireDecodeError` on invalid JSON. Time is linear and nesting is limited.
 */
import { quotedExcerpt, WireDecodeError } from '../decode-error.js';
import { canonicalInt64 } from '../int64.js';

/** Maximum nesting depth of values that no schema describes. */
const MAX_DEPTH = 200;
/** Maximum number of digits parsed exactly. Longer integers fit no wire type, so their precision does not matter. */
const MAX_EXACT_DIGITS = 40;
/** Long fractions are excluded, because `JSON.parse` reads doubles correctly. */
const NEEDS_OWN_PARSER = /(?<![.\d])\d{16}|Infinity|NaN/;
const NUMBER = /-?(?:Infinity|(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)|NaN/y;
/** Threshold of `hasFewQuotes`. Above this many characters per quote, a text is mostly long strings such as base64. */
const CHARS_PER_QUOTE = 256;
const BACKSLASH = 0x5c;

/** Parses JSON text. Integers beyond 2^53 are returned as bigint. */
export function parseJson(text: string): unknown {
  // For long strings, running the custom parser is much faster than testing NEEDS_OWN_PARSER.
  if (hasFewQuotes(text) || NEEDS_OWN_PARSER.test(text)) return new ExactParser(text).parse();
  try {
    return JSON.parse(text) as unknown;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw new WireDecodeError('cannot be parsed');
    // Some errors of V8 quote the surrounding input, which may be a secret. The custom parser reports a position instead.
    if (error.message.includes('"')) return new ExactParser(text).parse();
    throw new WireDecodeError(error.message);
  }
}

function hasFewQuotes(text: string): boolean {
  let at = -1;
  for (let left = text.length; left > CHARS_PER_QUOTE; left -= CHARS_PER_QUOTE) {
    at = text.indexOf('"', at + 1);
    if (at < 0) return true;
  }
  return false;
}

/**
 * Like `parseJson`, for handwritten JSON: errors include the line, and `onDuplicateKey` reports duplicate keys. The last
 * duplicate wins.
 */
export function parseHandwrittenJson(text: string, onDuplicateKey?: (key: string, line: number) => void): unknown {
  if (text.trim() === '') throw new WireDecodeError('input is empty');
  const parser = new ExactParser(text, onDuplicateKey);
  try {
    return parser.parse();
  } catch (error) {
    throw error instanceof WireDecodeError
      ? new WireDecodeError(`line ${parser.line}: ${parser.syntaxHint ?? error.text}`)
      : error;
  }
}

/** Parses a string that holds only a number and optional white space. Returns undefined otherwise. */
export function parseNumberText(text: string): number | bigint | undefined {
  const trimmed = text.trim();
  NUMBER.lastIndex = 0;
  const match = NUMBER.exec(trimmed);
  if (match === null || match[0].length !== trimmed.length || trimmed === 'NaN') return undefined;
  return numberOf(match);
}

function numberOf(match: RegExpExecArray): number | bigint {
  const [text, fraction, exponent] = match;
  const isExact =
    fraction === undefined && exponent === undefined && text.length >= 16 && text.length <= MAX_EXACT_DIGITS;
  return isExact ? canonicalInt64(BigInt(text)) : Number(text);
}

class ExactParser {
  readonly #text: string;
  readonly #onDuplicateKey: ((key: string, line: number) => void) | undefined;
  #at = 0;
  #depth = 0;

  constructor(text: string, onDuplicateKey?: (key: string, line: number) => void) {
    this.#text = text;
    this.#onDuplicateKey = onDuplicateKey;
  }

  /** The current one-based line number. */
  get line(): number {
    return this.#text.slice(0, this.#at).split('\n').length;
  }

  /** A hint if parsing stopped at syntax that other languages allow, such as a comment or trailing comma. */
  get syntaxHint(): string | undefined {
    const next = this.#text.charAt(this.#at);
    if (next === '#' || next === '/') return 'comments are not allowed in JSON';
    if (next === "'") return 'JSON strings must use double quotes';
    const isListEnd = next === '}' || next === ']';
    return isListEnd && /,\s*$/.test(this.#text.slice(0, this.#at))
      ? 'trailing comma before the closing bracket'
      : undefined;
  }

  parse(): unknown {
    const value = this.#value();
    this.#blank();
    if (this.#at < this.#text.length) throw this.#unexpected();
    return value;
  }

  #value(): unknown {
    this.#blank();
    switch (this.#text.charCodeAt(this.#at)) {
      case 0x7b: // {
        return this.#nested(() => this.#object());
      case 0x5b: // [
        return this.#nested(() => this.#array());
      case 0x22: // "
        return this.#string();
      case 0x74: // t
        return this.#word('true', true);
      case 0x66: // f
        return this.#word('false', false);
      case 0x6e: // n
        return this.#word('null', null);
      default:
        return this.#number();
    }
  }

  #nested<T>(read: () => T): T {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) throw new WireDecodeError(`nested more than ${MAX_DEPTH} levels deep`);
    this.#at += 1;
    const value = read();
    this.#depth -= 1;
    return value;
  }

  #object(): Record<string, unknown> {
    const object = Object.create(null) as Record<string, unknown>;
    if (this.#take(0x7d)) return object;
    do {
      this.#blank();
      if (this.#text.charCodeAt(this.#at) !== 0x22) throw this.#unexpected();
      const key = this.#string();
      if (this.#onDuplicateKey !== undefined && key in object) this.#onDuplicateKey(key, this.line);
      this.#blank();
      if (!this.#take(0x3a)) throw this.#unexpected();
      object[key] = this.#value();
    } while (this.#take(0x2c));
    if (!this.#take(0x7d)) throw this.#unexpected();
    return object;
  }

  #array(): unknown[] {
    const array: unknown[] = [];
    if (this.#take(0x5d)) return array;
    do {
      array.push(this.#value());
    } while (this.#take(0x2c));
    if (!this.#take(0x5d)) throw this.#unexpected();
    return array;
  }

  /** Parses a string by finding the closing quote and delegating escapes to JSON.parse. */
  #string(): string {
    const from = this.#at;
    let end = from;
    for (let isEscaped = true; isEscaped;) {
      end = this.#text.indexOf('"', end + 1);
      if (end < 0) throw new WireDecodeError('unterminated string');
      isEscaped = false;
      for (let at = end - 1; this.#text.charCodeAt(at) === BACKSLASH; at -= 1) isEscaped = !isEscaped;
    }
    this.#at = end + 1;
    try {
      return JSON.parse(this.#text.slice(from, this.#at)) as string;
    } catch {
      throw new WireDecodeError(`invalid string at position ${from}`);
    }
  }

  #number(): number | bigint {
    NUMBER.lastIndex = this.#at;
    const match = NUMBER.exec(this.#text);
    if (match === null) throw this.#unexpected();
    this.#at = NUMBER.lastIndex;
    return numberOf(match);
  }

  #word<T>(word: string, value: T): T {
    if (!this.#text.startsWith(word, this.#at)) throw this.#unexpected();
    this.#at += word.length;
    return value;
  }

  /** Skips white space and consumes the character `code` if it is next. */
  #take(code: number): boolean {
    this.#blank();
    if (this.#text.charCodeAt(this.#at) !== code) return false;
    this.#at += 1;
    return true;
  }

  #blank(): void {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return;
      this.#at += 1;
    }
  }

  #unexpected(): WireDecodeError {
    if (this.#at >= this.#text.length) return new WireDecodeError('unexpected end of input');
    return new WireDecodeError(
      `unexpected ${quotedExcerpt(this.#text.slice(this.#at, this.#at + 1))} at position ${this.#at}`,
    );
  }
}
