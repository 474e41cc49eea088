/**
 * Implements `mesoctl dev`: runs a local cluster for one task or until Ctrl-C. stdout carries only the task's output.
 * Cluster and isolation details go to stderr.
 */

import { currentUserName } from '../../../base/system/account.js';
import type { LogLevel } from '../../../base/system/logger.js';
import { sh } from '../../../base/text/shell-word.js';
import { type DevCluster, startDevCluster } from '../../../daemon/dev/dev-cluster.js';
import { setAgentUmask } from '../../../daemon/lifecycle/umask.js';
import { formatAddress } from '../../../net/address.js';
import { describeMissingIsolation } from '../../../runtime/isolators/choose-isolation.js';
import { createDaemonLogger } from '../../cluster/daemon/terminal-logger.js';
import { requireLinux } from '../../machine-needs.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { createTaskOutputWriter, type TaskOutputWriter } from '../../shared/logs/task-output.js';
import { combineTaskExitStatuses } from '../../workloads/launch/report-result.js';
import {
  parseTaskRequest,
  type TaskRequest,
  type TaskRequestInput,
} from '../../workloads/launch/request/task-request.js';
import { buildLaunchSpec } from '../../workloads/launch/requested-launch.js';
import { TaskRun } from '../../workloads/launch/task-run.js';
import { parseFaults } from './fault-plan.js';
import { startFaultInjection } from './run-faults.js';
import { type LocalCommand, runLocalCommand, validateLocalCommand } from './run-local.js';

export interface DevOptions {
  readonly agents: number;
  /** Master port. The default is a free port for a single task, and 5050 for a long-running cluster. */
  readonly port?: number | undefined;
  readonly fitTimeoutMs: number;
  readonly debug: boolean;
  /** Runs the command as a local client of the cluster instead of as a task. */
  readonly local: boolean;
  /** Value of `--fault`. */
  readonly faults?: string | undefined;
  /** Whether to run the app and job scheduler. If undefined, a long-running cluster uses the master's default. */
  readonly services?: boolean | undefined;
  /** Undefined disables DNS. */
  readonly dnsPort?: number | undefined;
  readonly csiPluginConfigDir?: string | undefined;
  /** Socket of the Docker daemon. Undefined disables the Docker containerizer. */
  readonly dockerSocket?: string | undefined;
  /** Default registry URL or image directory. If undefined, the agent's default applies. */
  readonly dockerRegistry?: string | undefined;
  readonly enforcesPrivatePorts?: boolean | undefined;
}

/** The first signal kills the task and the second stops waiting for it. A third exits without cleanup. */
const INTERRUPT_STAGES = 2;
const DEFAULT_PORT = 5050;

/** Runs the task in `input`, or keeps the cluster up until a signal if there is none. Returns the exit status. */
export async function runDev(input: TaskRequestInput | undefined, options: DevOptions): Promise<number> {
  await requireLinux('dev');
  const request =
    input === undefined ? undefined : parseTaskRequest(input, { userName: currentUserName(), env: process.env });
  if (options.local) validateLocalCommand(input);
  const plan = options.faults === undefined ? [] : parseFaults(options.faults);
  const umask = setAgentUmask();
  const interrupts = new InterruptSignalListener(INTERRUPT_STAGES);
  const output = createTaskOutputWriter(interrupts);
  const level: LogLevel = options.debug ? 'debug' : 'error';
  try {
    const cluster = await startDevCluster({
      agents: options.agents,
      port: options.port ?? (request === undefined ? DEFAULT_PORT : 0),
      logger: createDaemonLogger('mesoctl-dev', level),
      dockerRegistry: options.dockerRegistry,
      dockerSocket: options.dockerSocket,
      enforcesPrivatePorts: options.enforcesPrivatePorts,
      services: options.services ?? (request === undefined || options.dnsPort !== undefined ? undefined : false),
      dnsPort: options.dnsPort,
      csiPluginConfigDir: options.csiPluginConfigDir,
      usesFastPings: plan.some(({ kind }) => kind === 'agent'),
      signal: interrupts.stage(0),
    }).catch((error: unknown) => {
      if (interrupts.first === undefined) throw error;
      return undefined;
    });
    if (cluster === undefined) return 128 + (interrupts.first?.signal ?? 0);
    const faults = startFaultInjection(plan, cluster.faults, output.printMessage);
    try {
      describeIsolation(cluster, output);
      if (request === undefined) return await stayUp(cluster, interrupts, output);
      if (options.local) return await runLocalCommand(localCommandOf(request, umask), cluster.master, interrupts);
      return await runAsTask(cluster, request, { options, interrupts, output });
    } finally {
      faults.stop();
      await cluster.stop();
    }
  } finally {
    interrupts.close();
  }
}

interface DevRunContext {
  readonly options: DevOptions;
  readonly interrupts: InterruptSignalListener;
  readonly output: TaskOutputWriter;
}

async function runAsTask(
  { master: { ip: host, port } }: DevCluster,
  request: TaskRequest,
  { interrupts, options, output: { printMessage, write } }: DevRunContext,
): Promise<number> {
  interrupts
    .stage(0)
    .addEventListener(
      'abort',
      () => printMessage(`stopping ${request.name}; press Ctrl-C again to exit without waiting`),
      {
        once: true,
      },
    );
  const results = await new TaskRun({
    masters: [{ host, port }],
    launch: buildLaunchSpec(request),
    detach: false,
    fitTimeoutMs: options.fitTimeoutMs,
    write,
    printMessage,
    debug: (line) => (options.debug ? printMessage(line) : undefined),
    interrupt: interrupts.stage(0),
    leave: interrupts.stage(1),
  }).run();
  return combineTaskExitStatuses(results, interrupts.first?.signal, printMessage);
}

/** Converts a task request into a local command. A shell command runs under `/bin/sh`, as in a task. */
function localCommandOf({ command }: TaskRequest, umask: number): LocalCommand {
  const variables = command.environment?.variables ?? [];
  return {
    words: command.shell === true ? ['/bin/sh', '-c', command.value ?? ''] : (command.arguments ?? []),
    variables: Object.fromEntries(variables.map(({ name, value }) => [name, value ?? ''])),
    umask,
  };
}

async function stayUp(
  cluster: DevCluster,
  interrupts: InterruptSignalListener,
  { printMessage }: TaskOutputWriter,
): Promise<number> {
  const master = formatAddress({ host: cluster.master.ip, port: cluster.master.port });
  const count = cluster.agentUrls.length;
  printMessage(
    `master http://${master}, ${count === 1 ? 'one agent' : `${count} agents`}: ${cluster.agentUrls.join(' ')}`,
  );
  printMessage(`try: ${sh`mesoctl task launch --master ${master} -- echo hello`}`);
  printMessage(`Ctrl-C stops the cluster and removes ${cluster.directory}`);
  void cluster.servicesUrl?.then((url) => printMessage(`apps and jobs ${url}/v2/apps`));
  const stopping = interrupts.stage(0);
  await new Promise<void>((resolve) => {
    if (stopping.aborted) resolve();
    else stopping.addEventListener('abort', () => resolve(), { once: true });
  });
  printMessage('stopping all tasks and cleaning up');
  return 128 + (interrupts.first?.signal ?? 0);
}

function describeIsolation(
  { isolation: { isolation, reduced } }: DevCluster,
  { printMessage }: TaskOutputWriter,
): void {
  printMessage(`isolation ${isolation.join(',')}`);
  if (reduced.length === 0) return;
  const lost = reduced.map(({ isolator }) => isolator);
  printMessage(
    `reduced isolation: without ${describeMissingIsolation(lost)}; run mesoctl doctor for the cause and the fix`,
  );
}
