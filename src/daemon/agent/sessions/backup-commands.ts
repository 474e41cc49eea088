/** Finds and runs the backup commands that tasks declare in labels. See src/runtime/volumes/transfer/DESIGN.md. */
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { formatDuration } from '../../../base/text/duration.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import type { BackupCommand } from '../../../runtime/volumes/transfer/command-clone.js';
import { BACKUP_COMMAND_LABEL_PREFIX, BACKUP_DIR_VARIABLE } from '../../../wire/backup-task.js';
import { withSecretValues } from '../../../wire/secret-references.js';
import type { AgentView, TaskView } from '../core/model/view.js';
import { describeWaitStatus } from '../core/tasks/wait-status.js';
import { findLastLine } from '../shell/checks/check-output.js';
import type { ExecProcess, ExecProcesses } from '../shell/exec-processes.js';
import type { ExecTarget } from './exec-target.js';

interface BackupCommandDeps {
  readonly view: Pick<AgentView, 'frameworks'>;
  readonly execProcesses: Pick<ExecProcesses, 'launch'>;
  readonly containerizer: Pick<Containerizer, 'destroy'>;
  findExecTarget(containerId: string): ExecTarget | undefined;
}

const TIMEOUT_MS = 6 * 3600_000;
/** How long to wait for a process that the kernel cannot kill. */
const DESTROY_TIMEOUT_MS = 10_000;

/** Returns a running task's command for the volume. Throws if a task of the volume has a label with a wrong path. */
export function findBackupCommand(deps: BackupCommandDeps, volumeDir: string): BackupCommand | undefined {
  for (const task of [...deps.view.frameworks.values()].flatMap(({ tasks }) => [...tasks.values()])) {
    const labels = task.info.labels?.labels?.filter(({ key }) => key.startsWith(BACKUP_COMMAND_LABEL_PREFIX)) ?? [];
    const target = labels.length === 0 ? undefined : deps.findExecTarget(task.container.id);
    if (!target?.volumes?.some(({ source }) => source === volumeDir)) continue;
    for (const { key, value = '' } of labels) {
      const path = resolveInTask(target, key.slice(BACKUP_COMMAND_LABEL_PREFIX.length));
      const source = findVolumeAt(path, task, target);
      if (source === undefined)
        throw new Error(
          `the label ${key} of task ${task.taskId} must end with the path of a writable persistent volume`,
        );
      if (source !== volumeDir) continue;
      return {
        isTaskRunning: () => deps.findExecTarget(target.containerId) !== undefined,
        async run(name, logsDir, signal) {
          const program = {
            argv: ['/bin/sh', '-ec', value],
            environment: { [BACKUP_DIR_VARIABLE]: `${path}/${name}` },
          };
          const started = await deps.execProcesses.launch({ ...target, sandboxDir: logsDir }, program);
          const failure = await waitForFailure(deps, started, signal);
          if (failure === undefined) return;
          const line = await findLastLine(logsDir, withSecretValues(task.info, task.container.secrets));
          throw new Error(`the command in the label ${key} ${failure}${line === undefined ? '' : `: ${line}`}`);
        },
      };
    }
  }
  return undefined;
}

function resolveInTask({ environment, sandboxDir }: ExecTarget, path: string): string {
  return resolve(environment.MESOS_SANDBOX ?? sandboxDir, path);
}

/** Returns the directory of the writable persistent volume that the task mounts, as a whole, at `path`. */
function findVolumeAt(path: string, { info }: TaskView, target: ExecTarget): string | undefined {
  const alias = info.container?.volumes?.find(({ container_path }) => resolveInTask(target, container_path) === path);
  const mounted = resolveInTask(target, alias?.host_path ?? alias?.source?.sandbox_path?.path ?? path);
  return target.volumes?.find((one) => !one.readOnly && resolveInTask(target, one.containerPath) === mounted)?.source;
}

/** Describes how the process failed, or resolves to undefined after status 0. Kills it at an abort or the timeout. */
async function waitForFailure(
  { containerizer }: BackupCommandDeps,
  { containerId, ended }: ExecProcess,
  signal: AbortSignal,
): Promise<string | undefined> {
  const timer = new AbortController();
  const stopped = delay(TIMEOUT_MS, undefined, { signal: AbortSignal.any([signal, timer.signal]), ref: false });
  const exit = await Promise.race([ended, stopped.catch(() => undefined)]);
  timer.abort();
  if (exit?.waitStatus === 0) return undefined;
  if (exit !== undefined) return exit.waitStatus === undefined ? 'was killed' : describeWaitStatus(exit.waitStatus);
  await containerizer.destroy(containerId);
  await Promise.race([ended, delay(DESTROY_TIMEOUT_MS, undefined, { ref: false })]);
  signal.throwIfAborted();
  return `did not finish within ${formatDuration(TIMEOUT_MS)}`;
}
