/**
 * Which value each flag of a table has: flag, else environment, else configuration file, else default. Every error names
 * the flag, where its value came from, and what is allowed. Reads files only for `file://` values, through `readText`.
 */
import { MesoError, messageOf } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { withoutFileComments } from '../../base/text/split-list.js';
import { unquoted } from '../../base/text/unquoted.js';
import {
  defaultTextOf,
  environmentNamesOf,
  type Flag,
  type FlagContext,
  type FlagSpec,
  type FlagTable,
  type FlagValues,
  mesosNameOf,
} from './flag.js';

/** What a command line, a file or a test gives for one flag. */
export type FlagInput = string | number | boolean;

export interface FlagSources {
  /** By flag name in kebab case, from the command line. */
  readonly flags: Readonly<Record<string, FlagInput | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** By flag name in either spelling, from the configuration file. */
  readonly file?: Readonly<Record<string, unknown>> | undefined;
  readonly isRoot: boolean;
  /** Reads the file of a `file://` value; throws when it cannot. */
  readonly readText: (path: string) => string;
}

export interface ResolvedFlags<Table extends FlagTable> {
  readonly values: FlagValues<Table>;
  /** Mesos flag name (underscores) to text, defaults included, for GET_FLAGS and /state. */
  readonly texts: Readonly<Record<string, string>>;
  /** Keys of the table that somebody gave, and where: `--port`, `MESOS_PORT`, `port in /etc/mesoctl.json`. */
  readonly origins: ReadonlyMap<string, string>;
  /** What is legal and probably not meant. */
  readonly doubts: readonly string[];
}

interface Found {
  readonly text: string;
  readonly origin: string;
}

export function resolveFlags<Table extends FlagTable>(table: Table, sources: FlagSources): ResolvedFlags<Table> {
  refuseUnknownKeys(table, sources.file ?? {});
  const doubts = [...findTwins(table, sources.file ?? {})];
  const values: Record<string, unknown> = {};
  const texts: Record<string, string> = {};
  const origins = new Map<string, string>();
  const context: FlagContext = { isRoot: sources.isRoot, env: sources.env };
  for (const [key, row] of Object.entries(table)) {
    const found = findText(row, sources);
    if (found !== undefined) origins.set(key, found.origin);
    const text = found?.text ?? defaultTextOf(row, context);
    values[key] = undefined;
    if (text === undefined) continue;
    const source = { text, origin: found?.origin ?? `--${row.spec.name}` };
    const written = readFlag(row, source, sources);
    values[key] = parseFlag(row, source, written);
    const doubt = row.spec.kind.doubt?.(written);
    if (doubt !== undefined) doubts.push(`${source.origin} is "${text}": ${doubt}`);
    texts[mesosNameOf(row.spec.name)] = shownText(row, text);
  }
  // Each key of the table was parsed by its own kind, or is absent, which its type allows.
  return { values: values as FlagValues<Table>, texts, origins, doubts };
}

function findText({ spec }: Flag<unknown>, { flags, env, file }: FlagSources): Found | undefined {
  const given = flags[spec.name];
  if (given !== undefined) return { text: unquoted(String(given)), origin: `--${spec.name}` };
  for (const name of environmentNamesOf(spec)) {
    // A shell that sets them from a file with CRLF keeps the carriage return.
    const value = unquoted(env[name]?.trim() ?? '');
    if (value !== '') return { text: value, origin: name };
  }
  const [key] = keysOf(spec, file ?? {});
  return key === undefined
    ? undefined
    : { text: unquoted(textOfFileValue(file?.[key])), origin: `"${key}" of the configuration file` };
}

/** Under which names the file has it; the first counts. */
function keysOf({ name, aliases = [] }: FlagSpec<unknown>, file: Readonly<Record<string, unknown>>): readonly string[] {
  const spellings = new Set([name, ...aliases].flatMap((one) => [one, mesosNameOf(one)]));
  return [...spellings].filter((spelling) => file[spelling] !== undefined && file[spelling] !== null);
}

/** Arrays of texts are lists, other arrays and objects JSON values; integers beyond 2^53 come as bigint. */
function textOfFileValue(value: unknown): string {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value.join('\n');
  const plain = (_key: string, part: unknown) => (typeof part === 'bigint' ? String(part) : part);
  return typeof value === 'object' ? JSON.stringify(value, plain) : String(value);
}

function shownText({ spec }: Flag<unknown>, text: string): string {
  return spec.kind.show?.(text) ?? text;
}

/** What it says, which may stand in a file. */
function readFlag({ spec }: Flag<unknown>, found: Found, sources: FlagSources): string {
  const isFile =
    spec.kind.isPath !== true &&
    (found.text.startsWith('file://') || (spec.kind.takesPath === true && found.text.startsWith('/')));
  const text = isFile ? readValue(spec.name, found, sources) : found.text;
  // What Node puts in place of bytes that it cannot read, on a command line or in the environment.
  if (text.includes('\uFFFD'))
    throw badFlag(
      spec.name,
      { ...found, text: shownText({ spec }, found.text) },
      'some of its letters are not UTF-8',
      spec.kind.allowed,
    );
  // `--hostname "$(cat FILE)"` brings the carriage return of that file. A path may end with a blank.
  return spec.kind.isPath === true ? text : text.trim();
}

function parseFlag({ spec }: Flag<unknown>, found: Found, written: string): unknown {
  const value = spec.kind.parse(written);
  if (!isRejection(value)) return value;
  throw badFlag(spec.name, { ...found, text: shownText({ spec }, found.text) }, value.message, spec.kind.allowed);
}

function readValue(name: string, found: Found, sources: FlagSources): string {
  try {
    return unquoted(withoutFileComments(sources.readText(found.text.replace(/^file:\/\//, ''))).trim());
  } catch (error) {
    throw badFlag(name, found, `cannot read the file: ${messageOf(error)}`, 'a readable file');
  }
}

function badFlag(name: string, { text, origin }: Found, problem: string, allowed: string): MesoError {
  const shown = text.length > 100 ? `${text.slice(0, 100)}...` : text;
  return new MesoError('BAD_INPUT', `${origin} is "${shown}": ${problem}`, {
    details: { flag: name, value: text, origin, allowed },
    suggestions: [`--${name} takes ${allowed}`],
  });
}

function refuseUnknownKeys(table: FlagTable, file: Readonly<Record<string, unknown>>): void {
  const known = new Set(
    Object.values(table).flatMap(({ spec }) => [spec.name, ...(spec.aliases ?? [])].map(mesosNameOf)),
  );
  for (const key of Object.keys(file))
    if (!known.has(mesosNameOf(key)))
      throw new MesoError('BAD_INPUT', `the configuration file has the key "${key}", which is not a flag`, {
        details: { key },
      });
}

/** Flags that are there under two names. */
function findTwins(table: FlagTable, file: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.values(table).flatMap(({ spec }) => {
    const [first, ...others] = keysOf(spec, file).map((key) => `"${key}"`);
    if (others.length === 0) return [];
    return [`the configuration file has ${[first, ...others].join(' and ')}, which are the same flag: ${first} counts`];
  });
}
