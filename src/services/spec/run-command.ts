/**
 * Prepends shell lines to a job's command that set its working directory and environment, and redirect its output. The task thus opens
 * every path with its own user's permissions, and agents of any release can run it. Pure.
 */
import { ENV_FILE_VARIABLE, type RunSpec, SUBMIT_DIR_VARIABLE } from './job-spec.js';
import type { FieldError } from './spec-errors.js';

type Command = Pick<RunSpec, 'args' | 'cmd'>;

/** Maps each `%` placeholder of sbatch's file name patterns to a shell expression for use inside double quotes. */
const SYMBOLS: Readonly<Record<string, string>> = {
  '%': '%',
  A: '$MESOCTL_RUN_ID',
  a: '$((MESOCTL_ARRAY_INDEX))',
  j: `$MESOCTL_RUN_ID\${MESOCTL_ARRAY_INDEX:+_$MESOCTL_ARRAY_INDEX}`,
  N: `\${HOST:-$(uname -n)}`,
  n: '$((MESOCTL_RANK))',
  t: '$((MESOCTL_RANK))',
  u: `\${LOGNAME:-$(id -un)}`,
  x: '$MESOCTL_JOB_ID',
};
const SYMBOL = /%(\d{0,2})(.?)/gs;
/** The exit status if the command could not be started, as in `task launch`. */
const NOT_STARTED = 125;
/**
 * The variables that describe the submitter's machine, shell or own task. A run that lacks one of them must not get it
 * from `--export`.
 */
const LOCAL_VARIABLE =
  /^(?:_|OLDPWD|PWD|SHLVL|HOST|HOSTNAME|PORT(?:S|\d+|_\w+)?|XDG_RUNTIME_DIR|(?:CUDA|NVIDIA)_VISIBLE_DEVICES|(?:MESOS|MARATHON|LIBPROCESS)_\w+|MESOCTL_(?:(?:ARRAY|JOB|RUN)_\w+|HOSTS|LEADER|RANK|SIZE|SUBMIT_DIR))$/;

/** `label` is that of the run's job (`labelOfJob`). */
export function commandOfRun(run: RunSpec, label?: string): Command {
  const { container, env, error, output, workdir } = run;
  const hasImage = container?.docker !== undefined;
  const lines: string[] = [];
  const isPersonal = !hasImage && (label !== undefined || Boolean(env[ENV_FILE_VARIABLE]));
  if (workdir !== undefined) lines.push(changeDirectoryLine(workdir));
  else if (env[SUBMIT_DIR_VARIABLE] && !hasImage) lines.push(submitDirectoryLine(run, isPersonal));
  if (isPersonal) lines.push(...userLines(run));
  const symbols = { ...SYMBOLS, ...(label && { x: label }) };
  const first = error === undefined ? 'output' : 'stdout';
  if (output !== undefined) lines.push(...redirectionLines(run, output, first, symbols));
  if (error !== undefined) lines.push(...redirectionLines(run, error, 'stderr', symbols));
  // The submitter's PATH comes last, because the lines above need the standard programs.
  if (isPersonal && env.PATH === undefined) lines.push(`PATH=\${mesoctl_path:-$PATH}`);
  return withShellPrelude(run, lines);
}

/**
 * A run whose output files are relative to the directory fails without it, because its results would be lost.
 * `isPersonal` is true with `--name` or `--export`, which 0.3.0 did not have.
 */
function submitDirectoryLine({ error, output }: RunSpec, isPersonal: boolean): string {
  const remedy = `Submit it from a shared directory, set --workdir, or add --sandbox to run it in its sandbox${isPersonal ? '' : ', as version 0.3.0 did'}`;
  const cause = `mesoctl: $(id -un 2>/dev/null) cannot enter $${SUBMIT_DIR_VARIABLE} on ${SYMBOLS.N}`;
  const otherwise = [output, error].some((path) => path?.startsWith('/') === false)
    ? `{ echo "${cause}, where its output belongs. ${remedy}" >&2; exit ${NOT_STARTED}; }`
    : `echo "${cause}, so the command runs in its sandbox" >&2`;
  return `cd -- "$${SUBMIT_DIR_VARIABLE}" 2>/dev/null || ${otherwise}`;
}

/** Loads the submitter's variables, if there are any, and sets the user's home and name unless the run has its own. */
function userLines({ env }: RunSpec): string[] {
  const file = `$${ENV_FILE_VARIABLE}`;
  const load = [
    `[ -r "${file}" ] || { echo "mesoctl: $(id -un 2>/dev/null) cannot read ${file} on ${SYMBOLS.N}. --export needs a shared home directory, and an account that runs as its owner" >&2; exit ${NOT_STARTED}; }`,
    `. "${file}"`,
  ];
  const home = [
    `: "\${mesoctl_home:=$(getent passwd "$(id -u)" 2>/dev/null | cut -d: -f6)}"`,
    `if [ -d "$mesoctl_home" ] && [ -w "$mesoctl_home" ]; then HOME=$mesoctl_home; else echo "mesoctl: the user has no writable home on ${SYMBOLS.N}, so HOME is the sandbox" >&2; fi`,
  ];
  return [
    ...(env[ENV_FILE_VARIABLE] ? load : []),
    ...(env.HOME === undefined ? home : []),
    `export USER="\${USER-$(id -un 2>/dev/null)}" LOGNAME="\${LOGNAME-$(id -un 2>/dev/null)}"`,
  ];
}

/**
 * Returns the shell script that gives a run these variables and this umask. It replaces no variable that the run has.
 * Every task has HOME and PATH, so the script leaves those to `commandOfRun`. Names that a shell cannot set are omitted.
 */
export function formatEnvironmentFile(
  { HOME = '', PATH = '', ...others }: Readonly<Record<string, string | undefined>>,
  umask: number,
): string {
  const lines = Object.entries(others)
    .filter(([name]) => /^[A-Za-z_]\w*$/.test(name) && !LOCAL_VARIABLE.test(name))
    .map(([name, value = '']) => `[ "\${${name}+set}" ] || export ${name}=${quote(value)}\n`);
  return `umask 0${umask.toString(8)}\nmesoctl_home=${quote(HOME)} mesoctl_path=${quote(PATH)}\n${lines.join('')}`;
}

export function changeDirectoryLine(directory: string): string {
  return `cd ${quote(directory)} || exit ${NOT_STARTED}`;
}

export function withShellPrelude({ args, cmd }: Command, lines: readonly string[]): Command {
  if (lines.length === 0) return { args, cmd };
  if (args === undefined) return { cmd: [...lines, cmd].join('\n') };
  return { args: ['/bin/sh', '-c', [...lines, 'exec "$@"'].join('\n'), 'mesoctl', ...args] };
}

function redirectionLines(
  { array, nodes }: RunSpec,
  pattern: string,
  stream: 'output' | 'stdout' | 'stderr',
  symbols: typeof SYMBOLS,
): string[] {
  const path = quote(pattern).replaceAll(SYMBOL, (_, width: string, symbol: string) =>
    width && 'ant'.includes(symbol) ? `'"$(printf %0${width}d ${symbols[symbol]})"'` : `'"${symbols[symbol]}"'`,
  );
  const isShared =
    (array ?? nodes) !== undefined && !symbolsOf(pattern).some((one) => (array ? 'aj' : 'nt').includes(one));
  return [
    `mesoctl_file=${pattern.startsWith('/') ? '' : '"$PWD"/'}${path}`,
    `mkdir -p "\${mesoctl_file%/*}/" && true >>"$mesoctl_file" || exit ${NOT_STARTED}`,
    // Truncate the file only on the first attempt, and only if no other task of the run shares it.
    ...(isShared ? [] : ['case $MESOCTL_RUN_ATTEMPT.$MESOCTL_RUN_PREEMPTIONS in 1.0) true >"$mesoctl_file";; esac']),
    `echo "mesoctl: ${stream} goes to $mesoctl_file on ${SYMBOLS.N}" >&2`,
    `exec ${stream === 'stderr' ? 2 : 1}>>"$mesoctl_file"${stream === 'output' ? ' 2>&1' : ''}`,
  ];
}

/** Returns the file name that a task derives from `pattern`, given the value of each symbol. */
export function expandOutputPattern(pattern: string, values: Readonly<Record<string, string | number>>): string {
  return pattern.replaceAll(SYMBOL, (_, width: string, symbol: string) =>
    String(values[symbol] ?? symbol).padStart('ant'.includes(symbol) ? Number(width) : 0, '0'),
  );
}

export function* validateRunPaths(run: RunSpec): Iterable<FieldError> {
  if (run.workdir?.startsWith('/') === false) yield { at: ['workdir'], why: 'must be an absolute path on the agent' };
  for (const key of ['output', 'error'] as const) {
    const pattern = run[key];
    if (pattern === undefined) continue;
    const unknown = symbolsOf(pattern).find((symbol) => SYMBOLS[symbol] === undefined);
    if (unknown !== undefined)
      yield { at: [key], why: `"%${unknown}" is not a symbol: use %${Object.keys(SYMBOLS).join(', %')}` };
    // Redirection must wrap the command, but without `cmd` the image's ENTRYPOINT runs, which the scheduler does not
    // know.
    if (run.container?.docker !== undefined && run.cmd === undefined)
      yield {
        at: [key],
        why: 'with an image, an output file needs a shell command: set "cmd", or quote the whole command',
      };
  }
}

function symbolsOf(pattern: string): readonly string[] {
  return Array.from(pattern.matchAll(SYMBOL), ([, , symbol = '']) => symbol);
}

/** Quotes text for the shell. Unlike `shellQuote`, this always quotes, and only in the way that every sh supports. */
function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
