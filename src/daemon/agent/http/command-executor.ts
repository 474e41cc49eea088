/**
 * Builds the ExecutorInfo that Mesos would generate for a command task. No such process exists here, but Mesos tools
 * look for tasks under executors. See docs/reference/protocol.md#how-tasks-end.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import { redactCommandSecrets, redactContainerSecrets } from '../../../wire/hide-secrets.js';
import type { TaskView } from '../core/model/view.js';

const MAX_COMMAND_CHARS = 15;
const TRUNCATED_COMMAND_CHARS = 12;

export function buildCommandExecutorInfo({ executorId, frameworkId, info, taskId }: TaskView): mesos.ExecutorInfo {
  const executor: mesos.ExecutorInfo = {
    executor_id: { value: executorId },
    framework_id: { value: frameworkId },
    name: `Command Executor (Task: ${taskId}) (Command: ${describeCommand(info.command)})`,
    source: taskId,
    resources: info.resources,
    type: 'CUSTOM',
  };
  if (info.command !== undefined) executor.command = redactCommandSecrets(info.command);
  if (info.container !== undefined) executor.container = redactContainerSecrets(info.container);
  if (info.labels !== undefined) executor.labels = info.labels;
  if (info.discovery !== undefined) executor.discovery = info.discovery;
  return executor;
}

function describeCommand(command: mesos.CommandInfo | undefined): string {
  const value = command?.value;
  if (command?.shell === false)
    return value === undefined ? 'NO EXECUTABLE' : `[${shorten(`${value}, ${(command.arguments ?? []).join(', ')}`)}]`;
  return value === undefined ? 'NO COMMAND' : `sh -c '${shorten(value)}'`;
}

function shorten(text: string): string {
  return text.length > MAX_COMMAND_CHARS ? `${text.slice(0, TRUNCATED_COMMAND_CHARS)}...` : text;
}
