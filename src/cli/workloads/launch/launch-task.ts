/** Implements `mesoctl task launch`: validates the request, runs the tasks, and relays their output and exit status. */

import { resolve } from 'node:path';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { currentUserName } from '../../../base/system/account.js';
import { addContextToError, type ClusterFlags, type ResolvedCluster } from '../../../client/contexts/choose-cluster.js';
import { refreshContext, resolveClusterAccess } from '../../../client/contexts/resolve-cluster.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { soleTeamName } from '../../../security/rules/teams.js';
import type { AccountDefaults } from '../../../services/spec/account-defaults.js';
import { HOST_NETWORK_LABEL } from '../../../wire/launch-label.js';
import { clientFlags, parseTimeoutFlag } from '../../shared/args/client-flags.js';
import { readFlagInput, STDIN } from '../../shared/input/flag-file.js';
import { InterruptSignalListener, SIGPIPE_NUMBER } from '../../shared/input/interrupts.js';
import { createTaskOutputWriter } from '../../shared/logs/task-output.js';
import type { LaunchSpec } from './launch-part.js';
import { combineTaskExitStatuses, describePlacements } from './report-result.js';
import { withTaskSecrets } from './request/secret-request.js';
import { parseTaskRequest, type TaskRequestInput } from './request/task-request.js';
import { buildLaunchSpec } from './requested-launch.js';
import { type ConsoleFlags, openTaskConsole, type TaskConsole } from './task-console.js';
import type { TaskPlacement } from './task-placement.js';
import { TaskRun } from './task-run.js';

export interface LaunchOptions extends ConsoleFlags, ClusterFlags {
  readonly timeout: string;
  readonly role: string;
  readonly detach: boolean;
  readonly json: boolean;
  readonly debug: boolean;
  /** Number of instances. Undefined launches one task and prints a JSON object instead of an array. */
  readonly instances?: number | undefined;
}

/** The first signal kills the tasks and waits, the second stops waiting, and a third exits immediately. */
const INTERRUPT_STAGES = 2;
const WHOAMI_TIMEOUT_MS = 5000;

/** Launches the task that the flags describe and returns the exit status. */
export async function launchTask(input: TaskRequestInput, options: LaunchOptions): Promise<number> {
  const { instances, interactive, tty } = options;
  const filterOf = async (texts?: readonly string[]) =>
    texts && (await import('./request/where-request.js')).parseAgentFilter(texts);
  await filterOf(input.where);
  const workdir = input.workdir && input.image === undefined ? resolve(input.workdir) : input.workdir;
  const parse = ({ role = input.role, user = currentUserName() }: AccountDefaults) =>
    withTaskSecrets(parseTaskRequest({ ...input, role, workdir }, { userName: user, env: process.env }), input.secrets);
  // Parses once without account defaults, only to report invalid flags before any request is sent.
  parse({});
  if (instances !== undefined && (interactive || tty))
    throw invalidFlagError('--instances', 'cannot be used with -i or -t, which attach to a single task');
  const cluster = await resolveClusterAccess(options, process.env);
  const where = await filterOf(input.where && (await resolveWhere(input.where, cluster)));
  return run(
    cluster,
    (defaults, console) => {
      const request = { ...parse(defaults), where };
      const labels = [...(request.labels ?? []), ...(input.networks?.includes('host') ? [HOST_NETWORK_LABEL] : [])];
      return buildLaunchSpec({ ...request, labels }, { console, instances });
    },
    {
      ...options,
      isList: instances !== undefined,
    },
  );
}

async function resolveWhere(where: readonly string[], { access, masters }: ResolvedCluster) {
  const { resolveMachineNames } = await import('./request/machine-names.js');
  const client = new OperatorClient({ access, masters });
  return resolveMachineNames(where, client).finally(() => client.close());
}

export interface LaunchFromFileArgs {
  /** Path of the file, or `-` for stdin. */
  readonly path: string;
  readonly role: string;
  /** Arguments after `--`. They are an error with `--file`. */
  readonly words: readonly string[] | undefined;
  /** All flags that the user set. */
  readonly flags: Readonly<Record<string, unknown>>;
}

/** Flags that are allowed with `--file`. All others describe the task and would conflict with the file. */
const FLAGS_ALLOWED_WITH_FILE: ReadonlySet<string> = new Set([
  ...Object.keys(clientFlags),
  'file',
  'role',
  'detach',
  'timeout',
]);

/** Launches the tasks that a file describes and returns the exit status. */
export async function launchTasksFromFile(
  { flags, path, role, words }: LaunchFromFileArgs,
  options: LaunchOptions,
): Promise<number> {
  const given = Object.entries(flags).filter(
    ([name, value]) => value !== undefined && value !== false && !FLAGS_ALLOWED_WITH_FILE.has(name),
  );
  const described = [...given.map(([name]) => `--${name}`), ...(words === undefined ? [] : ['a command after --'])];
  if (described.length > 0)
    throw invalidFlagError(
      '--file',
      `cannot be used with ${described.join(', ')}: the file defines the tasks completely`,
    );
  const text = await readFlagInput('--file', path);
  const { parseLaunchFile } = await import('./launch-file.js');
  const file = path === STDIN ? 'stdin' : path;
  const parse = (defaults: AccountDefaults) =>
    parseLaunchFile(text, { file, role: defaults.role ?? role, userName: defaults.user ?? currentUserName() });
  parse({});
  return run(await resolveClusterAccess(options, process.env), parse, { ...options, isList: true });
}

interface RunOptions extends LaunchOptions {
  readonly isList: boolean;
}

/**
 * Fetches defaults from the caller's account: its only user and, if `givenRole` is `*`, its only role or team. Errors
 * are ignored here, because the framework's subscription reports them.
 */
async function fetchAccountDefaults({ access, masters }: ResolvedCluster, givenRole: string): Promise<AccountDefaults> {
  if (access?.authorities === undefined) return {};
  const client = new OperatorClient({ access, masters });
  const response = await client
    .callExtension({ type: 'WHOAMI' }, { signal: AbortSignal.timeout(WHOAMI_TIMEOUT_MS) })
    .catch(() => undefined);
  client.close();
  const [role, user] = [response?.whoami?.roles, response?.whoami?.run_as].map((names) =>
    names?.length === 1 ? names[0] : undefined,
  );
  return {
    role: givenRole !== '*' || role?.endsWith('/%') ? undefined : (role ?? soleTeamName(response?.whoami?.roles)),
    user,
  };
}

async function run(
  cluster: ResolvedCluster,
  describe: (defaults: AccountDefaults, console: TaskConsole | undefined) => LaunchSpec,
  options: RunOptions,
): Promise<number> {
  const fitTimeoutMs = parseTimeoutFlag(options.timeout);
  const defaults = await fetchAccountDefaults(cluster, options.role);
  const interrupts = new InterruptSignalListener(INTERRUPT_STAGES);
  try {
    const output = createTaskOutputWriter(interrupts);
    const { printMessage } = output;
    if (cluster.warning !== undefined) printMessage(cluster.warning);
    const console = openTaskConsole(options, output, () => interrupts.raise(SIGPIPE_NUMBER));
    const launch = describe(defaults, console);
    const interrupt = interrupts.stage(0);
    const leave = interrupts.stage(1);
    interrupt.addEventListener(
      'abort',
      () => printMessage(`stopping ${launch.name}; press Ctrl-C again to exit without waiting`),
      { once: true },
    );
    leave.addEventListener(
      'abort',
      () => printMessage(`exiting; the master will kill ${options.isList ? 'the tasks' : 'the task'}`),
      {
        once: true,
      },
    );
    const results = await new TaskRun({
      ...output,
      access: cluster.access,
      masters: cluster.masters,
      launch,
      console,
      detach: options.detach,
      fitTimeoutMs,
      debug: (line) => (options.debug ? printMessage(line) : undefined),
      interrupt,
      leave,
    }).run();
    const placements = results.flatMap((result) => (result.kind === 'detached' ? [result.placement] : []));
    if (placements.length > 0)
      printPlacements(placements, { ...options, isEncrypted: cluster.access?.authorities !== undefined });
    await refreshContext(cluster, cluster.masters[0], process.env);
    return combineTaskExitStatuses(results, interrupts.first?.signal, printMessage);
  } catch (error) {
    throw addContextToError(error, cluster);
  } finally {
    interrupts.close();
  }
}

/** Prints the IDs of detached tasks to stdout for scripts, or their full placement with `--json`. */
function printPlacements(
  placements: readonly TaskPlacement[],
  { isEncrypted, isList, json }: RunOptions & { readonly isEncrypted: boolean },
): void {
  if (json) process.stdout.write(`${JSON.stringify(isList ? placements : placements[0])}\n`);
  else process.stdout.write(placements.map(({ taskId }) => `${taskId}\n`).join(''));
  if (!json) process.stderr.write(`${describePlacements(placements, isEncrypted)}\n`);
}
