/** Implements `job signal`. It calls the agents directly, because a signal changes nothing that the scheduler stores. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { AgentClient } from '../../../client/agent-client.js';
import { signalNumberOf } from '../../../runtime/docker/signal-number.js';
import { parseArrayIndexes } from '../../../services/spec/array-indexes.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { attemptEach } from '../../shared/errors/join-failures.js';
import { confirm } from '../../shared/input/confirm.js';
import { type ServicesSession, withServicesSession } from '../../shared/sessions/services-session.js';
import { findContainer } from '../task/task-container.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { listRunningTasks } from './run-tasks.js';
import { findActiveRuns } from './stop-job.js';

interface JobSignalFlags extends JobDeleteFlags {
  readonly index?: string | undefined;
}

const MAX_SIGNAL = 64;

/** Sends the signal to the running tasks of `target`. Returns the exit status. */
export function signalRuns(target: string, name: string, flags: JobSignalFlags): Promise<number> {
  const signal = signalNumberOf(name) ?? 0;
  if (signal < 1 || signal > MAX_SIGNAL)
    throw new MesoError('BAD_INPUT', `"${name}" is not a signal: write USR1, SIGUSR1 or 10`);
  const indexes = flags.index === undefined ? undefined : parseArrayIndexes(flags.index);
  if (typeof indexes === 'string') throw invalidFlagError('--index', indexes);
  return withServicesSession(flags, async (session) => {
    const { cluster, console } = session;
    const tasks: { readonly run: string; readonly task: string }[] = [];
    const { runs } = await findActiveRuns(target, flags, session, DESTRUCTIVE);
    for (const run of runs)
      for (const { index = -1, taskId } of await listRunningTasks(run, session))
        if (indexes?.has(index) !== false) tasks.push({ run: run.id, task: taskId });
    if (tasks.length === 0)
      throw new MesoError(
        'REFUSED',
        `cannot send ${name}: ${target} has no running task${indexes ? ' with such an index' : ''}`,
        {
          suggestions: [sh`mesoctl job show ${target}`],
        },
      );
    const items = [...new Set(tasks.map(({ run }) => run))];
    const question = { text: `Send ${name} to ${formatCountWithNoun(items.length, 'run')}?`, items, hasDryRun: false };
    const options = { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm };
    const needsConsent = items.length > 1 || cluster.context?.confirm === 'name';
    if (needsConsent && !(await confirm(question, options, { console, context: cluster.context }))) return 1;
    await attemptEach(tasks, async ({ task }) => {
      await signalTask(task, signal, session);
      console.printMessage(`Sent ${name} to ${task}.`);
    });
    if (flags.json) await console.print(`${JSON.stringify(tasks)}\n`);
    return 0;
  });
}

async function signalTask(reference: string, signal: number, { cluster }: ServicesSession): Promise<void> {
  const { address, containerId } = await findContainer({ reference, framework: undefined }, cluster);
  const agent = new AgentClient({ agent: address, access: address.access, timeoutMs: cluster.timeoutMs });
  try {
    await agent.call({ type: 'KILL_CONTAINER', kill_container: { container_id: containerId, signal } });
  } finally {
    agent.close();
  }
}
