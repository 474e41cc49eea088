/** Kills a task of any framework with the KILL_TASK extension call. */
import { sh } from '../../../base/text/shell-word.js';
import { sendRequest } from '../live/hooks.js';

/** Returns the command that kills the tasks with these row keys. It names their framework if they share one. */
export function killCommand(keys: readonly string[]): string {
  const [framework, other] = new Set(keys.map((key) => key.slice(0, key.indexOf('/'))));
  const ids = keys.map((key) => key.slice(key.indexOf('/') + 1));
  const flags = framework === undefined || other !== undefined ? [] : ['--framework', framework];
  // Without the separator, an ID that starts with a dash would be read as a flag.
  const args = ids.some((id) => id.startsWith('-')) ? [...flags, '--', ...ids] : [...ids, ...flags];
  return sh`mesoctl task kill ${args}`;
}

/** Kills the task with row key `key`. Rejects with `RequestError`. */
export async function killTask(key: string): Promise<void> {
  const slash = key.indexOf('/');
  const framework_id = { value: key.slice(0, slash) };
  const task_id = { value: key.slice(slash + 1) };
  await sendRequest({ ask: 'mesoctl', call: { type: 'KILL_TASK', kill_task: { framework_id, task_id } } });
}
