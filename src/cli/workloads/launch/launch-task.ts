/** Implements `mesoctl task launch`: validates the request, runs the tasks, and relays their output and exit status. */

import { resolve } from 'node:path';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { currentUserName } from '../../../base/system/account.js';
import { addContextToError, type ClusterFlags, type ResolvedCluster } from '../../../client/contexts/choose-cluster.js';
import { refreshContext, resolveClusterAccess } from '../../../client/contexts/resolve-cluster.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { fallbackRoleOf, soleTeamName } from '../../../security/rules/teams.js';
import type { AccountDefaults } from '../../../services/spec/account-defaults.js';
import { HOST_NETWORK_LABEL } from '../../../wire/launch-label.js';
import { findRunsOnlyRole } from '../../../wire/run-limits.js';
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
const ACCOUNT_TIMEOUT_MS = 5000;

interface Account extends AccountDefaults {
  /** True if the master accepts only runs from the account in the role of the launch. */
  readonly isRunsOnly?: boolean;
}

/**
 * Launches the task that the flags describe and returns the exit status. Calls `submitAsRun` instead if the role
 * accepts only runs.
 */
export async function launchTask(
  input: TaskRequestInput,
  options: LaunchOptions,
  submitAsRun: (input: TaskRequestInput) => Promise<number>,
): Promise<number> {
  const { instances, interactive, tty } = options;
  const filterOf = async (texts?: readonly string[]) =>
    texts && (await import('./request/where-request.js')).parseAgentFilter(texts);
  await filterOf(input.where);
  const workdir = input.workdir && input.image === undefined ? resolve(input.workdir) : input.workdir;
  const parse = ({ role = input.role, user = currentUserName() }: AccountDefaults) =>
    withTaskSecrets(parseTaskRequest({ ...input, role, workdir }, { userName: user, env: process.env }), input.secrets);
  // Parses once without account defaults, only to report invalid flags before any request is sent.
  parse({});
  parseTimeoutFlag(options.timeout);
  if (instances !== undefined && (interactive || tty))
    throw invalidFlagError('--instances', 'cannot be used with -i or -t, which attach to a single task');
  const cluster = await resolveClusterAccess(options, process.env);
  const account = await fetchAccount(cluster, options.role);
  if (account.isRunsOnly) {
    const user = input.user ?? (input.image === undefined ? (account.user ?? currentUserName()) : undefined);
    return submitAsRun({ ...input, role: account.role ?? input.role, user });
  }
  const where = await filterOf(input.where && (await resolveWhere(input.where, cluster)));
  return run(
    cluster,
    (console) => {
      const request = { ...parse(account), where };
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
  const cluster = await resolveClusterAccess(options, process.env);
  const account = await fetchAccount(cluster, options.role);
  return run(cluster, () => parse(account), { ...options, isList: true });
}

interface RunOptions extends LaunchOptions {
  readonly isList: boolean;
}

/**
 * Fetches the account's only user and, if `givenRole` is `*`, its default role. Errors are ignored here, because the
 * framework's subscription reports them.
 */
async function fetchAccount({ access, masters }: ResolvedCluster, givenRole: string): Promise<Account> {
  if (access?.authorities === undefined) return {};
  const client = new OperatorClient({ access, masters });
  const signal = AbortSignal.timeout(ACCOUNT_TIMEOUT_MS);
  const call = (type: 'WHOAMI' | 'LIST_CLAIMS') => client.callExtension({ type }, { signal }).catch(() => undefined);
  try {
    const { level, principal = '', roles = [], run_as = [] } = (await call('WHOAMI'))?.whoami ?? {};
    const role = givenRole === '*' ? (soleRoleOf(roles) ?? soleTeamName(roles) ?? fallbackRoleOf(roles)) : undefined;
    // An account of level `framework` cannot submit runs, so it gets the master's refusal.
    const mayBeLimited = roles.length + run_as.length > 0 && level !== 'FRAMEWORK';
    const limits = (mayBeLimited && (await call('LIST_CLAIMS'))?.run_limits) || [];
    return {
      role,
      user: run_as.length === 1 ? run_as[0] : undefined,
      isRunsOnly: findRunsOnlyRole(limits, role ?? givenRole, principal) !== undefined,
    };
  } finally {
    client.close();
  }
}

function soleRoleOf([role, ...others]: readonly string[]): string | undefined {
  return others.length === 0 && !role?.endsWith('/%') ? role : undefined;
}

async function run(
  cluster: ResolvedCluster,
  describe: (console: TaskConsole | undefined) => LaunchSpec,
  options: RunOptions,
): Promise<number> {
  const fitTimeoutMs = parseTimeoutFlag(options.timeout);
  const interrupts = new InterruptSignalListener(INTERRUPT_STAGES);
  try {
    const output = createTaskOutputWriter(interrupts);
    const { printMessage } = output;
    if (cluster.warning !== undefined) printMessage(cluster.warning);
    const console = openTaskConsole(options, output, () => interrupts.raise(SIGPIPE_NUMBER));
    const launch = describe(console);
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
