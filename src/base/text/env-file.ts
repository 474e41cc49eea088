/**
 * Parses `--env-file`, with one NAME=VALUE per line, by Docker Compose's rules: quotes around a value are removed
 * (`docker run` keeps them), and a quoted value may span lines. Variables such as `$HOME` are not expanded.
 */
import { type Rejection, reject } from '../rejection.js';

const NAME = /^\s*(?:export\s+)?([^\s=#'"]+)[^\S\n]*(=?)[^\S\n]*/;
/** Matches a quoted value. A backslash before the closing single quote is literal, as in `'C:\'`. */
const QUOTED = /^(?:'([^']*)'|'((?:[^'\\]|\\[\s\S])*)'|"((?:[^"\\]|\\[\s\S])*)")[^\S\n]*(?:#.*)?(?:\n|$)/;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Returns the entries in `--env` syntax: NAME=VALUE, or NAME to copy the user's own value. */
export function parseEnvFile(text: string): readonly string[] | Rejection {
  const pairs: string[] = [];
  for (let at = 0; at < text.length;) {
    const rest = text.slice(at);
    const ignored = /^\s*(?:#.*)?(?:\n|$)/.exec(rest)?.[0];
    if (ignored !== undefined) {
      at += Math.max(1, ignored.length);
      continue;
    }
    const [head = '', name = '', equals] = NAME.exec(rest) ?? [];
    const value = head === '' ? undefined : readValue(rest.slice(head.length));
    if (value === undefined || (equals === '' && value.text !== '')) return notAPair(text, at);
    pairs.push(equals === '' ? name : `${name}=${value.text}`);
    at += head.length + value.length;
  }
  return pairs;
}

interface Value {
  readonly text: string;
  /** Number of characters consumed, including quotes, comment and newline. */
  readonly length: number;
}

/** Reads one value. Returns undefined for an unclosed quote, or for text after the closing quote. */
function readValue(rest: string): Value | undefined {
  const [whole, plain, single, escaped = ''] = QUOTED.exec(rest) ?? [];
  if (whole !== undefined) {
    const text = escaped.replaceAll(/\\([\s\S])/g, (all, letter: string) => letterOf(all, letter));
    return { text: plain ?? single?.replaceAll("\\'", "'") ?? text, length: whole.length };
  }
  if (/^['"]/.test(rest)) return undefined;
  const [line = ''] = rest.split('\n', 1);
  return { text: line.replace(/(?:^|\s)#.*$/, '').trim(), length: line.length + 1 };
}

/** Decodes a backslash escape. Unknown escapes keep their backslash. */
function letterOf(all: string, letter: string): string {
  return ESCAPES[letter] ?? (/["\\$]/.test(letter) ? letter : all);
}

function notAPair(text: string, at: number): Rejection {
  const line = text.slice(0, at).split('\n').length;
  return reject('malformed', `line ${line} is not NAME=VALUE, or has an unterminated quote`);
}
