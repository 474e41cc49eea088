/** Changes active runs: `job set`, `job stop --requeue`, and `job suspend` and `job resume` for runs. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { durationSecondsSchema } from '../../../services/formats/marathon/file-schemas.js';
import { DURATION } from '../../../services/formats/native/units.js';
import { hasWaitingTask, type Run } from '../../../services/records/jobs.js';
import { attemptEach } from '../../shared/errors/join-failures.js';
import { confirm } from '../../shared/input/confirm.js';
import { type ServicesSession, send, withServicesSession } from '../../shared/sessions/services-session.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobRunToJson } from './job-json.js';
import { fetchJob } from './resolve-job.js';
import { findActiveRuns } from './stop-job.js';

type Change =
  | { readonly action: 'pause' | 'resume' | 'requeue' }
  | { readonly action: 'set'; readonly timeout: string }
  | { readonly action: 'set'; readonly max_running: number };

interface JobSetFlags extends JobDeleteFlags {
  readonly 'kill-after'?: string | undefined;
  readonly 'max-running'?: number | undefined;
}

const VERBS = { set: 'Change the limit of', pause: 'Suspend', resume: 'Resume', requeue: 'Requeue' } as const;

/** Sets one limit of the active runs of `target`. Returns the exit status. */
export function setRuns(target: string, flags: JobSetFlags): Promise<number> {
  const { 'max-running': max_running } = flags;
  if (max_running !== undefined) return changeActiveRuns(target, { action: 'set', max_running }, flags);
  const seconds = durationSecondsSchema.safeParse(flags['kill-after']);
  if (!seconds.success || seconds.data < 1)
    throw invalidFlagError('--kill-after', seconds.error?.issues[0]?.message ?? 'must be at least 1s');
  return changeActiveRuns(target, { action: 'set', timeout: DURATION.format(seconds.data) }, flags);
}

/** Changes the active runs of `target`. Returns the exit status. */
export function changeActiveRuns(target: string | undefined, change: Change, flags: JobDeleteFlags): Promise<number> {
  if (target === undefined) throw new MesoError('BAD_INPUT', 'JOB is missing: specify JOB or JOB/RUN');
  return withServicesSession(flags, async (session) => {
    // A time limit can kill a run as well.
    const isDestructive = change.action === 'requeue' || 'timeout' in change;
    const { ifNone, runs } = await findActiveRuns(target, flags, session, { isDestructive });
    if (runs.length === 0) throw new MesoError('REFUSED', ifNone, { suggestions: [sh`mesoctl job show ${target}`] });
    // If the change applies to no run, the scheduler's refusal says why.
    const applicable = runs.filter((run) => appliesTo(run, change));
    const selected = applicable.length > 0 ? applicable : runs;
    if (!(await changeRuns(selected, change, flags, session))) return 1;
    if (!flags.json) return 0;
    const after: Run[] = [];
    for (const run of selected)
      after.push((await fetchJob(run.jobId, session)).runs.find(({ id }) => id === run.id) ?? run);
    await session.console.print(`${JSON.stringify(after.map(jobRunToJson))}\n`);
    return 0;
  });
}

/** A run without a task is already in the queue, and only an array has `%N`. */
function appliesTo({ members, spec, state }: Run, change: Change): boolean {
  if (change.action === 'requeue') return state !== 'waiting' && members?.active !== 0;
  return !('max_running' in change) || spec.run.array !== undefined;
}

/** Prints `warning`, and applies the change to each run. Returns false if the user does not confirm it. */
export async function changeRuns(
  runs: readonly Run[],
  change: Change,
  flags: JobDeleteFlags,
  session: ServicesSession,
  warning?: string,
): Promise<boolean> {
  const { cluster, console, services } = session;
  if (!(await send(session, (signal) => services.native.info(signal))).features.includes('run-changes'))
    throw new MesoError('REFUSED', 'cannot change a run: the scheduler is older than 0.4.0. Upgrade the masters');
  if (warning !== undefined) console.printMessage(`mesoctl: warning: ${warning}`);
  const text = `${VERBS[change.action]} ${formatCountWithNoun(runs.length, 'run')}?`;
  const question = { text, items: runs.map(({ id, state }) => `${id}, ${state}`), hasDryRun: false };
  const options = { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm };
  const needsConsent = runs.length > 1 || (change.action === 'requeue' && cluster.context?.confirm === 'name');
  if (needsConsent && !(await confirm(question, options, { console, context: cluster.context }))) return false;
  await attemptEach(runs, async (run) => {
    const request = { kind: 'run', name: run.id, ...change } as const;
    const { warnings = [] } = await send(session, (signal) => services.native.act(request, signal));
    console.printMessage(`${run.id} ${describeChange(run, change)}`);
    for (const { message } of warnings) console.printMessage(`mesoctl: warning: ${message}`);
  });
  return true;
}

function describeChange(run: Run, change: Change): string {
  if ('timeout' in change) return `has a time limit of ${change.timeout}.`;
  if ('max_running' in change) return `runs at most ${change.max_running} of its indexes at a time.`;
  if (change.action === 'requeue') return 'is being stopped, and then returns to the queue.';
  if (change.action === 'resume') return run.hold === undefined ? 'was not suspended.' : 'is resumed.';
  const resume = `Resume: ${sh`mesoctl job resume ${run.id}`}`;
  if (!hasWaitingTask(run)) return `keeps running, but will not start again from the queue. ${resume}`;
  return `is suspended${run.members?.active ? ', but its running indexes continue' : ''}. ${resume}`;
}
