/**
 * Parses contexts, the named clusters in the configuration file. Unknown keys are ignored for compatibility with other
 * versions. A key that resembles a known one is an error, because a misspelt safety setting would silently do nothing.
 */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { findNearest } from '../../base/text/nearest.js';
import { type Address, parseAddresses } from '../../net/address.js';

/** The colours that a context can give the header line. */
export const HEADER_BAR_COLORS = ['red', 'yellow', 'green', 'blue', 'magenta', 'cyan'] as const;
export type HeaderBarColor = (typeof HEADER_BAR_COLORS)[number];

export interface ClusterContext {
  readonly name: string;
  readonly masters: readonly Address[];
  /** Path of the CA bundle, relative to the configuration file. Undefined for an unsecured cluster. */
  readonly ca: string | undefined;
  /** Path of the token file. Undefined if not logged in. The token is never sent without `ca`. */
  readonly tokenFile: string | undefined;
  /** If true, commands that change the cluster are rejected. */
  readonly readonly: boolean;
  /** If set, confirmation prompts require the context name instead of y, and killing a single task prompts too. */
  readonly confirm: 'name' | undefined;
  /** Colour of the header line in `top`. */
  readonly color: HeaderBarColor | undefined;
}

/** The context settings of the configuration file. */
export interface ContextsConfig {
  /** Name of the default context. */
  readonly current: string | undefined;
  /** Unvalidated context definitions by name. */
  readonly entries: ReadonlyMap<string, unknown>;
}

const TOP_FIELDS = ['current', 'contexts'] as const;
const FIELDS = ['masters', 'ca', 'token_file', 'readonly', 'confirm', 'color'] as const;
const NAME = /^\p{L}[\p{L}\p{N}._@-]{0,62}$/u;

export function checkContextName(name: string): Rejection | undefined {
  if (NAME.test(name)) return undefined;
  return reject('invalid', `invalid context name "${name}": expected a letter followed by letters, digits or . _ @ -`);
}

/**
 * Extracts the contexts from parsed YAML whose mappings are `Map`s. `content` is undefined or null for a missing or
 * empty file.
 */
export function parseContextsConfig(content: unknown): ContextsConfig | Rejection {
  if (content === undefined || content === null) return { current: undefined, entries: new Map() };
  if (!(content instanceof Map)) return reject('invalid', 'expected a mapping with a "contexts" key');
  const invalid = misspelt(content, TOP_FIELDS);
  if (invalid !== undefined) return invalid;
  const current: unknown = content.get('current') ?? undefined;
  if (current !== undefined && typeof current !== 'string')
    return reject('invalid', '"current" must be a context name');
  const contexts: unknown = content.get('contexts') ?? new Map();
  if (!(contexts instanceof Map)) return reject('invalid', '"contexts" must map each name to "masters: [HOST:PORT]"');
  return { current, entries: new Map([...contexts].map(([name, value]) => [String(name), value])) };
}

export function parseContext(name: string, value: unknown): ClusterContext | Rejection {
  if (!(value instanceof Map)) return reject('invalid', `context ${name} has no "masters: [HOST:PORT]"`);
  const invalid = misspelt(value, FIELDS);
  if (invalid !== undefined) return reject('invalid', `context ${name}: ${invalid.message}`);
  const masters = parseMasters(value.get('masters'));
  const ca = parseFile(value.get('ca'));
  const tokenFile = parseFile(value.get('token_file'));
  const readonly = parseSwitch(value.get('readonly'));
  const confirm = parseWord(value.get('confirm'), ['name']);
  const color = parseWord(value.get('color'), HEADER_BAR_COLORS);
  const wrongField = (field: string, { message }: Rejection) =>
    reject('invalid', `context ${name}, ${field}: ${message}`);
  if (isRejection(masters)) return wrongField('masters', masters);
  if (isRejection(ca)) return wrongField('ca', ca);
  if (isRejection(tokenFile)) return wrongField('token_file', tokenFile);
  if (isRejection(readonly)) return wrongField('readonly', readonly);
  if (isRejection(confirm)) return wrongField('confirm', confirm);
  if (isRejection(color)) return wrongField('color', color);
  return { name, masters, ca, tokenFile, readonly, confirm, color };
}

/** Parses a boolean, including the yes/no and on/off of YAML 1.1. */
function parseSwitch(value: unknown): boolean | Rejection {
  const word = String(value ?? false).toLowerCase();
  if (['true', 'yes', 'on'].includes(word)) return true;
  return ['false', 'no', 'off'].includes(word) ? false : reject('invalid', `"${word}" is neither true nor false`);
}

function parseWord<Word extends string>(value: unknown, words: readonly Word[]): Word | undefined | Rejection {
  if (value === undefined || value === null) return undefined;
  const word = words.find((known) => known === String(value).toLowerCase());
  return word ?? reject('invalid', `invalid value "${String(value)}": expected ${words.join(', ')}`);
}

function parseFile(value: unknown): string | undefined | Rejection {
  if (value === undefined || value === null) return undefined;
  return typeof value === 'string' && value !== '' ? value : reject('invalid', 'expected a file name');
}

/** Parses a list of addresses, or one string in `--master` syntax. */
function parseMasters(value: unknown): readonly Address[] | Rejection {
  const parts: readonly unknown[] = Array.isArray(value) ? value : [value ?? ''];
  if (!parts.every((part) => typeof part === 'string')) return reject('invalid', 'expected [HOST:PORT, HOST:PORT]');
  return parseAddresses(parts.join(','));
}

/** Rejects keys that resemble a known key, such as `read_only`, `Masters` or `context`. */
function misspelt(fields: ReadonlyMap<unknown, unknown>, known: readonly string[]): Rejection | undefined {
  for (const field of fields.keys()) {
    const word = String(field);
    if (known.includes(word)) continue;
    const intended = findNearest(word.toLowerCase().replaceAll(/[-_ ]/g, ''), known);
    if (intended !== undefined) return reject('invalid', `unknown field "${word}". Did you mean "${intended}"?`);
  }
  return undefined;
}
