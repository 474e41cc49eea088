/**
 * Prepends shell lines to a job's command that set its working directory and redirect its output. The task thus opens
 * every path with its own user's permissions, and agents of any release can run it. Pure.
 */
import { type RunSpec, SUBMIT_DIR_VARIABLE } from './job-spec.js';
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

export function commandOfRun(run: RunSpec): Command {
  const { container, env, error, output, workdir } = run;
  const lines: string[] = [];
  if (workdir !== undefined) lines.push(changeDirectoryLine(workdir));
  else if (env[SUBMIT_DIR_VARIABLE] && container?.docker === undefined)
    lines.push(
      `cd -- "$${SUBMIT_DIR_VARIABLE}" 2>/dev/null || echo "mesoctl: $(id -un 2>/dev/null) cannot enter $${SUBMIT_DIR_VARIABLE} on ${SYMBOLS.N}, so the command runs in its sandbox" >&2`,
    );
  if (output !== undefined) lines.push(...redirectionLines(run, output, error === undefined ? 'output' : 'stdout'));
  if (error !== undefined) lines.push(...redirectionLines(run, error, 'stderr'));
  return withShellPrelude(run, lines);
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
): string[] {
  const path = quote(pattern).replaceAll(SYMBOL, (_, width: string, symbol: string) =>
    width && 'ant'.includes(symbol) ? `'"$(printf %0${width}d ${SYMBOLS[symbol]})"'` : `'"${SYMBOLS[symbol]}"'`,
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
