/** Submits the task of `task launch` as a run, in a role whose run limits have `runs_only`. */

import { MesoError } from '../../../base/error.js';
import { isJobLabel } from '../../../wire/job-label.js';
import { clientFlags } from '../../shared/args/client-flags.js';
import { openConsole } from '../../shared/output/console.js';
import type { TaskRequestInput } from '../launch/request/task-request.js';
import { jobFlags } from './job-flags.js';
import { type JobRunFlags, runJob } from './run-job.js';

const SUPPORTED_FLAGS: ReadonlySet<string> = new Set([
  ...Object.keys({ ...clientFlags, ...jobFlags }),
  ...['name', 'detach', 'interactive', 'tty', 'timeout'],
]);

/** How long the run outlasts a command that was killed. Like a launched task, it must not outlive its command. */
const LEASE = '60s';

/** Returns the exit status. Throws REFUSED for a flag that `job run` does not have. */
export function launchAsRun(input: TaskRequestInput, flags: JobRunFlags): Promise<number> {
  const { image, name, role, workdir } = input;
  const unsupported = Object.entries(flags)
    .filter(([flag, value]) => value !== undefined && value !== false && !SUPPORTED_FLAGS.has(flag))
    .map(([flag]) => `--${flag}`);
  if (unsupported.length > 0)
    throw new MesoError(
      'REFUSED',
      `cannot launch the task: role ${role} accepts only runs, which do not support ${unsupported.join(', ')}. Use job run`,
      { suggestions: ['mesoctl job run --help', 'mesoctl quota list'] },
    );
  openConsole(flags).printMessage(`mesoctl: role ${role} accepts only runs, so the task is queued as with job run`);
  const label = name !== undefined && isJobLabel(name) ? name : undefined;
  const sandbox = image === undefined && workdir === undefined;
  const lease = flags.detach || flags.interactive || flags.tty ? undefined : LEASE;
  return runJob(undefined, { ...input, label, sandbox }, [], { ...flags, lease });
}
