/**
 * Pure functions that normalize command lines written in the style of Mesos or other tools: global flags before the
 * command, `--agent_ping_timeout`, `--insecure=true`. Arguments after `--` belong to the task and are never changed.
 */

/** Flags that may precede the command, mapped to whether they take a value. */
export const LEADING_FLAGS: Readonly<Record<string, boolean>> = {
  '--master': true,
  '--context': true,
  '-c': true,
  '--timeout': true,
  '--color': true,
  '--output': true,
  '-o': true,
  '--columns': true,
  '--sort': true,
  '--limit': true,
  '-l': true,
  '--json': false,
  '--no-header': false,
  '--watch': false,
  '-w': false,
  '--quiet': false,
  '-q': false,
  '--yes': false,
  '-y': false,
  '--no-input': false,
  '--debug': false,
};

/** Splits `argv` at the first `--`. `after` is undefined if there is none. */
export function splitAtDoubleDash(argv: readonly string[]): {
  readonly before: readonly string[];
  readonly after: readonly string[] | undefined;
} {
  const at = argv.indexOf('--');
  return at < 0 ? { before: argv, after: undefined } : { before: argv.slice(0, at), after: argv.slice(at + 1) };
}

/**
 * Restores the hyphens that word processors and chat clients turn into typographic dashes, as in `—cpus 1 — date`. No
 * valid argument starts with such a dash.
 */
export function normalizeDashes(argv: readonly string[]): readonly string[] {
  const end = argv.findIndex((word) => /^(?:--|[–—])$/.test(word));
  const before = (end < 0 ? argv : argv.slice(0, end)).map((word) =>
    word.replace(/^[–—](?=[a-z])/i, word.length === 2 ? '-' : '--'),
  );
  return end < 0 ? before : [...before, '--', ...argv.slice(end + 1)];
}

/** Splits off the flags that precede the command. */
export function splitLeadingFlags(argv: readonly string[]): {
  readonly leading: readonly string[];
  readonly rest: readonly string[];
} {
  let at = 0;
  while (at < argv.length) {
    const [name = '', inlineValue] = splitAssignment(argv[at] ?? '');
    const takesValue = LEADING_FLAGS[name];
    if (takesValue === undefined) break;
    at += takesValue && inlineValue === undefined ? 2 : 1;
  }
  return { leading: argv.slice(0, at), rest: argv.slice(at) };
}

/** Moves leading flags after the command: `--master M task launch x` becomes `task launch x --master M`. */
export function moveLeadingFlags(argv: readonly string[]): readonly string[] {
  const { before, after } = splitAtDoubleDash(argv);
  const { leading, rest } = splitLeadingFlags(before);
  if (leading.length === 0 || rest.length === 0) return argv;
  return [...rest, ...leading, ...(after === undefined ? [] : ['--', ...after])];
}

/**
 * Puts a space before the value of `--sort -cpu`, which the flag trims again. The parser would otherwise read the value
 * as the flag `-c`, even in `--sort=-cpu`.
 */
export function escapeSortValue(argv: readonly string[]): readonly string[] {
  const { before, after } = splitAtDoubleDash(argv);
  const escaped = before.map((word, i) =>
    before[i - 1] === '--sort' ? word.replace(/^-[a-z]{2}/i, ' $&') : word.replace(/^--sort=-/, '--sort= -'),
  );
  return after === undefined ? escaped : [...escaped, '--', ...after];
}

/**
 * Replaces underscores in flag names with hyphens. For flags in `booleanNames`, `--x=true` becomes `--x` and
 * `--x=false` becomes `--no-x`, or is dropped if `canNegate` is false.
 */
export function normalizeFlagSpelling(
  argv: readonly string[],
  booleanNames: ReadonlySet<string>,
  { canNegate = true }: { readonly canNegate?: boolean } = {},
): string[] {
  const { before, after } = splitAtDoubleDash(argv);
  const normalized = before.flatMap((word) => {
    if (!/^--[A-Za-z]/.test(word)) return word;
    const [name = '', value] = splitAssignment(word);
    const plain = name.replaceAll('_', '-');
    if (value === undefined) return plain;
    if (!booleanNames.has(plain.slice(2))) return `${plain}=${value}`;
    if (value === 'true' || value === '1') return plain;
    if (value !== 'false' && value !== '0') return `${plain}=${value}`;
    return canNegate ? `--no-${plain.slice(2)}` : [];
  });
  return after === undefined ? normalized : [...normalized, '--', ...after];
}

/** Returns whether errors should be printed as JSON, as requested by `--json` or `-o json`. */
export function wantsJson(argv: readonly string[]): boolean {
  const { before } = splitAtDoubleDash(argv);
  return before.some(
    (word, i) =>
      word === '--json' ||
      word === '--output=json' ||
      word === '-ojson' ||
      (word === 'json' && ['-o', '--output'].includes(before[i - 1] ?? '')),
  );
}

export function wantsDebug(argv: readonly string[]): boolean {
  return splitAtDoubleDash(argv).before.includes('--debug');
}

export function splitAssignment(word: string): readonly [string, string | undefined] {
  const at = word.indexOf('=');
  return at < 0 ? [word, undefined] : [word.slice(0, at), word.slice(at + 1)];
}
