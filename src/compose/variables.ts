/** Compose's text syntaxes: variable interpolation, env files and commands. Messages never quote a value, which may be a password. Pure. */
import { type Rejection, reject } from '../base/rejection.js';

export interface Interpolation {
  readonly lookUp: (name: string) => string | undefined;
  readonly fail: (why: string) => void;
  readonly warn: (why: string) => void;
}

export interface DotenvContext extends Interpolation {
  /**
   * Counts `value` toward the limit on the total size of all values and returns it. Reports an error beyond the limit.
   */
  readonly limit: (value: string) => string;
}

const MAX_NESTING = 50;
/** Env files can double a value on each line. */
const MAX_VALUE_LENGTH = 2 ** 20;
const INVALID_VARIABLE = `invalid variable syntax: write \${NAME} or \${NAME:-default}, or $$ for a dollar sign`;

export function interpolate(text: string, context: Interpolation, depth = 0): string {
  const start = /\$(?:\$|\{|[A-Za-z_]\w*)/g;
  let result = '';
  let end = 0;
  for (let match = start.exec(text); match !== null; match = start.exec(text)) {
    result += text.slice(end, match.index);
    end = start.lastIndex;
    if (match[0] === '${') {
      const close = closingBrace(text, end);
      result += expand(close < end ? '' : text.slice(end, close), context, depth);
      end = close < end ? text.length : close + 1;
      start.lastIndex = end;
    } else result += match[0] === '$$' ? '$' : expand(match[0].slice(1), context, depth);
    if (result.length > MAX_VALUE_LENGTH) {
      context.fail('the value exceeds 1 MiB after interpolation: shorten its variables');
      return '';
    }
  }
  return result + text.slice(end);
}

function closingBrace(text: string, from: number): number {
  for (let i = from, open = 1; i < text.length; i++) {
    if (text[i] === '{') open++;
    if (text[i] === '}' && --open === 0) return i;
  }
  return text.lastIndexOf('}');
}

function expand(expression: string, context: Interpolation, depth: number): string {
  const [, name, colon, operator, rest = ''] = /^([A-Za-z_]\w*)(?:(:?)([-+?])(.*))?$/s.exec(expression) ?? [];
  if (name === undefined || depth > MAX_NESTING) {
    context.fail(INVALID_VARIABLE);
    return '';
  }
  const value = context.lookUp(name);
  const isSet = value !== undefined && !(colon === ':' && value === '');
  const operand = () => interpolate(rest, context, depth + 1);
  if (operator === '+') return isSet ? operand() : '';
  if (isSet) return value;
  if (operator === '-') return operand();
  if (operator === '?')
    context.fail(`the required variable ${name} has no value${rest && ` (${rest})`}: export it, or set it in .env`);
  else context.warn(`the variable ${name} is not set, so it is empty`);
  return '';
}

const ENV_ENTRY =
  /\s+|#.*|(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[ \t]*(?:[=:][ \t]*(?:'((?:[^'\\]|\\[\s\S])*)'|"((?:[^"\\]|\\[\s\S])*)"|(?![ \t'"])([^\n]*))|(?=\n|$))/uy;
const RAW_ENV_ENTRY = /\s+|#.*|([^\s=]+)(?:=([^\n]*)|(?=\n|$))/y;
const ESCAPES: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' },
  ...{ '"': '"', '\\': '\\', $: '$$' },
};

/** Decodes an escape sequence in a double-quoted value. Compose drops the zero of an incomplete octal escape. */
function decodeEscape(sequence: string, code: string): string {
  if (code.length > 1) return String.fromCodePoint(Number.parseInt(code, 8));
  return code === '0' ? '\\' : (ESCAPES[code] ?? sequence);
}

/**
 * Adds the entries of an env file to `into`. Unlike in `--env-file` of tasks, values are interpolated, first from `lookUp` and then from
 * earlier entries. `isRaw` takes them literally.
 */
export function parseDotenv(text: string, into: Map<string, string>, context: DotenvContext, isRaw = false): void {
  const pattern = new RegExp(isRaw ? RAW_ENV_ENTRY : ENV_ENTRY);
  let line = 1;
  const inner: Interpolation = {
    lookUp: (name) => context.lookUp(name) ?? into.get(name),
    fail: (why) => context.fail(`line ${line}: ${why}`),
    // The name could be the rest of a password that contains a dollar sign.
    warn: () => context.warn(`line ${line}: a variable is not set, so it is empty. Single quotes keep a dollar sign`),
  };
  const decode = ([, name = '', literal, quoted, plain]: RegExpExecArray) => {
    if (literal !== undefined) return isRaw ? literal : literal.replaceAll("\\'", "'");
    const template = quoted?.replace(/\\(0[0-3][0-7]{2}|.)/g, decodeEscape) ?? plain?.split(' #', 1)[0]?.trimEnd();
    return template === undefined ? context.lookUp(name) : interpolate(template, inner);
  };
  for (let at = 0; at < text.length; at = pattern.lastIndex) {
    const match = pattern.exec(text);
    if (match === null) {
      inner.fail('invalid entry: write NAME=VALUE, and close each quote');
      return;
    }
    const value = match[1] && decode(match);
    if (match[1] !== undefined && value !== undefined) into.set(match[1], context.limit(value));
    line += match[0].split('\n').length - 1;
  }
}

export interface CommandWords {
  readonly words: readonly string[];
  /** The unquoted shell operator at which Compose discards the rest. */
  readonly cutAt?: string | undefined;
}

/** Splits a command as Compose does. Unlike in a POSIX shell, a backslash in double quotes escapes every character, and `\n` is a newline. */
export function splitCommand(text: string): CommandWords | Rejection {
  const decode = (part: string) => part.replace(/\\(.)/gs, (_, c) => ('nt'.includes(c) ? ESCAPES[c] : c));
  const tokens = /([ \t\r\n]+)|'([^']*)'|"((?:[^"\\]|\\.)*)"|(\\.|[^ \t\r\n'"\\;&|<>]+)|(.)/gs;
  const words: string[] = [];
  let isInWord = false;
  for (const [, space, literal, quoted, plain = '', other] of text.matchAll(tokens)) {
    if (other === '>' && isInWord && /^\d/.test(words.at(-1) ?? '')) words.pop();
    if (other !== undefined)
      return ';&|<>'.includes(other)
        ? { words, cutAt: other }
        : reject('invalid', 'a quote is not closed: close it, or write the command as a list');
    if (space === undefined) words.push(`${isInWord ? words.pop() : ''}${literal ?? decode(quoted ?? plain)}`);
    isInWord = space === undefined;
  }
  return { words };
}
