/** `mesoctl task launch`: checks what is asked for, runs it as tasks, passes on output and exit status. */
import { accountName } from '../../base/system/account.js';
import { badFlag } from '../bad-flag.js';
import { clientFlags, timeoutFrom } from '../client-flags.js';
import { type ClusterFlags, withContext } from '../context/choose-cluster.js';
import { reachCluster, refreshContext } from '../context/reach-cluster.js';
import { readFlagInput, STDIN } from '../flag-file.js';
import { Interrupts, SIGPIPE_NUMBER } from '../interrupts.js';
import { openOutput } from '../task/output.js';
import type { Launch } from './launch-part.js';
import { describePlaces, exitStatusOfAll } from './report-result.js';
import { launchOf } from './requested-launch.js';
import { type ConsoleFlags, openTaskConsole, type TaskConsole } from './task-console.js';
import type { TaskPlace } from './task-place.js';
import { parseTaskRequest, type TaskRequestInput } from './task-request.js';
import { TaskRun } from './task-run.js';

export interface LaunchOptions extends ConsoleFlags, ClusterFlags {
  readonly timeout: string;
  readonly detach: boolean;
  readonly json: boolean;
  readonly debug: boolean;
  /** undefined: one task, and its JSON is no list. */
  readonly instances?: number | undefined;
}

/** Kill and wait, leave. A third signal ends the process. */
const INTERRUPT_STAGES = 2;

/** What the command line describes. Returns the exit status. */
export function launchTask(input: TaskRequestInput, options: LaunchOptions): Promise<number> {
  const { instances, interactive, tty } = options;
  const request = parseTaskRequest(input, { userName: accountName(), env: process.env });
  if (instances !== undefined && (interactive || tty))
    throw badFlag('--instances', 'stdin and the terminal are for one task: leave out -i and -t');
  return run((console) => launchOf(request, { console, instances }), { ...options, isList: instances !== undefined });
}

export interface LaunchFile {
  /** `-`: stdin. */
  readonly path: string;
  readonly role: string;
  /** What follows `--`; undefined, as it should be: nothing does. */
  readonly words: readonly string[] | undefined;
  /** All that were given. */
  readonly flags: Readonly<Record<string, unknown>>;
}

/** The others describe a task, which is what the file does. */
const FLAGS_OF_FILES: ReadonlySet<string> = new Set([...Object.keys(clientFlags), 'file', 'role', 'detach', 'timeout']);

/** What a file describes. Returns the exit status. */
export async function launchFile({ flags, path, role, words }: LaunchFile, options: LaunchOptions): Promise<number> {
  const given = Object.entries(flags).filter(
    ([name, value]) => value !== undefined && value !== false && !FLAGS_OF_FILES.has(name),
  );
  const described = [...given.map(([name]) => `--${name}`), ...(words === undefined ? [] : ['what follows --'])];
  if (described.length > 0) throw badFlag('--file', `it says all about its tasks: leave out ${described.join(', ')}`);
  const text = await readFlagInput('--file', path);
  const { parseWrittenLaunch } = await import('./written-launch.js');
  const file = path === STDIN ? 'stdin' : path;
  const launch = parseWrittenLaunch(text, { file, role, userName: accountName() });
  return run(() => launch, { ...options, isList: true });
}

interface RunOptions extends LaunchOptions {
  readonly isList: boolean;
}

async function run(describe: (console: TaskConsole | undefined) => Launch, options: RunOptions): Promise<number> {
  const cluster = await reachCluster(options, process.env);
  const fitTimeoutMs = timeoutFrom(options.timeout);
  const interrupts = new Interrupts(INTERRUPT_STAGES);
  try {
    const output = openOutput(interrupts);
    const { say } = output;
    if (cluster.warning !== undefined) say(cluster.warning);
    const console = openTaskConsole(options, output, () => interrupts.raise(SIGPIPE_NUMBER));
    const launch = describe(console);
    const interrupt = interrupts.stage(0);
    const leave = interrupts.stage(1);
    interrupt.addEventListener('abort', () => say(`ending ${launch.name}; once more leaves at once`), { once: true });
    leave.addEventListener('abort', () => say(`leaving; the master ends ${options.isList ? 'them' : 'the task'}`), {
      once: true,
    });
    const results = await new TaskRun({
      ...output,
      access: cluster.access,
      masters: cluster.masters,
      launch,
      console,
      detach: options.detach,
      fitTimeoutMs,
      debug: (line) => (options.debug ? say(line) : undefined),
      interrupt,
      leave,
    }).run();
    const places = results.flatMap((result) => (result.kind === 'detached' ? [result.place] : []));
    if (places.length > 0) printPlaces(places, { ...options, isEncrypted: cluster.access?.authorities !== undefined });
    await refreshContext(cluster, cluster.masters[0], process.env);
    return exitStatusOfAll(results, interrupts.first?.signal, say);
  } catch (error) {
    throw withContext(error, cluster);
  } finally {
    interrupts.close();
  }
}

/** stdout gets what a script wants: the ids of tasks that were left running, or all of it as JSON. */
function printPlaces(
  places: readonly TaskPlace[],
  { isEncrypted, isList, json }: RunOptions & { readonly isEncrypted: boolean },
): void {
  if (json) process.stdout.write(`${JSON.stringify(isList ? places : places[0])}\n`);
  else process.stdout.write(places.map(({ taskId }) => `${taskId}\n`).join(''));
  if (!json) process.stderr.write(`${describePlaces(places, isEncrypted)}\n`);
}
