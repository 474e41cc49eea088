/**
 * Resolves each flag's value. The precedence is command line, environment, configuration file, default. Every error
 * names the flag, the value's source and the valid values. Files are read only through `readText`.
 */
import { getErrorMessage, MesoError } from '../../base/error.js';
import {
  defaultTextOf,
  environmentNamesOf,
  type Flag,
  type FlagContext,
  type FlagSpec,
  type FlagTable,
  type FlagValues,
  toMesosFlagName,
} from '../../base/flags/flag.js';
import { isRejection } from '../../base/rejection.js';
import { usableMemoryBytes } from '../../base/system/heap-flags.js';
import { stripListOrJsonComments } from '../../base/text/split-list.js';
import { unquoted } from '../../base/text/unquoted.js';

/** The raw value of one flag. */
export type FlagInput = string | number | boolean;

export interface FlagSources {
  /** Command-line flag values, keyed by kebab-case name. */
  readonly flags: Readonly<Record<string, FlagInput | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Configuration file values, keyed by flag name with dashes or underscores. */
  readonly file?: Readonly<Record<string, unknown>> | undefined;
  readonly isRoot: boolean;
  /** Reads the file of a `file://` value; throws when it cannot. */
  readonly readText: (path: string) => string;
}

export interface ResolvedFlags<Table extends FlagTable> {
  readonly values: FlagValues<Table>;
  /** Flag values as text, including defaults, keyed by Mesos flag name (underscores). Used by GET_FLAGS and /state. */
  readonly texts: Readonly<Record<string, string>>;
  /** The source of each explicitly set flag, by table key, such as `--port` or `MESOS_PORT`. */
  readonly origins: ReadonlyMap<string, string>;
  /** Warnings about valid values that are probably mistakes. */
  readonly warnings: readonly string[];
}

interface SourcedText {
  readonly text: string;
  readonly origin: string;
}

export function resolveFlags<Table extends FlagTable>(table: Table, sources: FlagSources): ResolvedFlags<Table> {
  rejectUnknownKeys(table, sources.file ?? {});
  const warnings = [...duplicateKeyWarnings(table, sources.file ?? {})];
  const values: Record<string, unknown> = {};
  const texts: Record<string, string> = {};
  const origins = new Map<string, string>();
  const context: FlagContext = { isRoot: sources.isRoot, env: sources.env, memoryBytes: usableMemoryBytes() };
  for (const [key, row] of Object.entries(table)) {
    const found = findText(row, sources);
    if (found !== undefined) origins.set(key, found.origin);
    const text = found?.text ?? defaultTextOf(row, context);
    values[key] = undefined;
    if (text === undefined) continue;
    const source = { text, origin: found?.origin ?? `--${row.spec.name}` };
    const written = readFlag(row, source, sources);
    values[key] = parseFlag(row, source, written);
    const warning = row.spec.kind.warningFor?.(written);
    if (warning !== undefined) warnings.push(`${source.origin} is "${text}": ${warning}`);
    texts[toMesosFlagName(row.spec.name)] = redactedText(row, text);
  }
  // The cast is safe: each value was parsed by its flag's kind, or is optional and absent.
  return { values: values as FlagValues<Table>, texts, origins, warnings };
}

function findText({ spec }: Flag<unknown>, { flags, env, file }: FlagSources): SourcedText | undefined {
  const given = flags[spec.name];
  if (given !== undefined) return { text: unquoted(String(given)), origin: `--${spec.name}` };
  for (const name of environmentNamesOf(spec)) {
    // Variables sourced from a CRLF file end with a carriage return.
    const value = unquoted(env[name]?.trim() ?? '');
    if (value !== '') return { text: value, origin: name };
  }
  const [key] = keysOf(spec, file ?? {});
  return key === undefined
    ? undefined
    : { text: unquoted(textOfFileValue(file?.[key])), origin: `"${key}" of the configuration file` };
}

/** Returns the spellings of this flag that the configuration file uses, in order of precedence. */
function keysOf({ name, aliases = [] }: FlagSpec<unknown>, file: Readonly<Record<string, unknown>>): readonly string[] {
  const spellings = new Set([name, ...aliases].flatMap((one) => [one, toMesosFlagName(one)]));
  return [...spellings].filter((spelling) => file[spelling] !== undefined && file[spelling] !== null);
}

/**
 * Converts a configuration file value to flag text. String arrays become lists; other arrays and objects become JSON.
 * Integers above 2^53 arrive as bigint.
 */
function textOfFileValue(value: unknown): string {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value.join('\n');
  const plain = (_key: string, part: unknown) => (typeof part === 'bigint' ? String(part) : part);
  return typeof value === 'object' ? JSON.stringify(value, plain) : String(value);
}

function redactedText({ spec }: Flag<unknown>, text: string): string {
  return spec.kind.redact?.(text) ?? text;
}

/** Returns the text to parse, reading it from a file if the value refers to one. */
function readFlag({ spec }: Flag<unknown>, found: SourcedText, sources: FlagSources): string {
  const isFile =
    spec.kind.isPath !== true &&
    (found.text.startsWith('file://') || (spec.kind.readsAbsolutePath === true && found.text.startsWith('/')));
  const text = isFile ? readValue(spec.name, found, sources) : found.text;
  // Node substitutes U+FFFD for invalid UTF-8 in arguments and environment variables.
  if (text.includes('\uFFFD'))
    throw badFlag(
      spec.name,
      { ...found, text: redactedText({ spec }, found.text) },
      'the value is not valid UTF-8',
      spec.kind.allowed,
    );
  // `--hostname "$(cat FILE)"` can include a carriage return. Paths are not trimmed, since they may end with a space.
  return spec.kind.isPath === true ? text : text.trim();
}

function parseFlag({ spec }: Flag<unknown>, found: SourcedText, written: string): unknown {
  const value = spec.kind.parse(written);
  if (!isRejection(value)) return value;
  throw badFlag(spec.name, { ...found, text: redactedText({ spec }, found.text) }, value.message, spec.kind.allowed);
}

function readValue(name: string, found: SourcedText, sources: FlagSources): string {
  try {
    return unquoted(stripListOrJsonComments(sources.readText(found.text.replace(/^file:\/\//, ''))).trim());
  } catch (error) {
    throw badFlag(name, found, `cannot read the file: ${getErrorMessage(error)}`, 'a readable file');
  }
}

function badFlag(name: string, { text, origin }: SourcedText, problem: string, allowed: string): MesoError {
  const excerpt = text.length > 100 ? `${text.slice(0, 100)}...` : text;
  return new MesoError('BAD_INPUT', `${origin} is "${excerpt}": ${problem}`, {
    details: { flag: name, value: text, origin, allowed },
    suggestions: [`--${name} expects ${allowed}`],
  });
}

function rejectUnknownKeys(table: FlagTable, file: Readonly<Record<string, unknown>>): void {
  const known = new Set(
    Object.values(table).flatMap(({ spec }) => [spec.name, ...(spec.aliases ?? [])].map(toMesosFlagName)),
  );
  for (const key of Object.keys(file))
    if (!known.has(toMesosFlagName(key)))
      throw new MesoError('BAD_INPUT', `unknown flag "${key}" in the configuration file`, {
        details: { key },
      });
}

/** Warns about flags that the configuration file sets under two names. */
function duplicateKeyWarnings(table: FlagTable, file: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.values(table).flatMap(({ spec }) => {
    const [first, ...others] = keysOf(spec, file).map((key) => `"${key}"`);
    if (others.length === 0) return [];
    return [`the configuration file has ${[first, ...others].join(' and ')}, which are the same flag; using ${first}`];
  });
}
