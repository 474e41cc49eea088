/** Implements `job stop`: stops active runs and waits until they terminate. The job and its schedule remain. */

import { MesoError } from '../../base/error.js';
import { formatCountWithNoun, formatElapsedMs } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { clampTimerDelay } from '../../base/timer-delay.js';
import { forcedKillText } from '../../services/api/messages/failure-remedy.js';
import type { Run } from '../../services/api/records/jobs.js';
import { isRunActive, RUN_OUTCOME_PHRASES } from '../../views/fields/services/job.js';
import { type ChangeSession, withChangeSession } from '../app/change-session.js';
import { withinTimeout } from '../cluster/session.js';
import { confirm } from '../input/confirm.js';
import type { ServicesWatch } from '../services/services-watch.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobRunToJson } from './job-json.js';
import { findRun } from './job-name.js';
import { watchRuns } from './run-job.js';
import { fetchJobOf } from './show-job.js';

export interface JobStopFlags extends JobDeleteFlags {
  readonly detach: boolean;
}

/** Stops `target`, which is JOB/RUN, or JOB for all its active runs. Returns the exit status. */
export function stopJob(target: string, flags: JobStopFlags): Promise<number> {
  return withChangeSession(flags, async (change) => {
    const { interrupts, session, timeoutMs } = change;
    const { console, services } = session;
    const { report, run } = await fetchJobOf(target, session);
    const job = report.spec.id;
    const runs = (run === undefined ? report.runs : [findRun(report, run)]).filter(isRunActive);
    if (runs.length === 0)
      console.printMessage(run === undefined ? `${job} has no active runs.` : `${target} has already finished.`);
    else if (!(await confirmStop(job, runs, flags, change))) return 1;
    for (const { id } of runs) {
      if (interrupts.first !== undefined) return 128 + interrupts.first.signal;
      await withinTimeout(timeoutMs, 'the response', (signal) =>
        services.native.act({ kind: 'run', name: id, action: 'stop' }, signal),
      );
    }
    const after = flags.detach || runs.length === 0 ? runs : await waitForRuns(job, runs, change);
    for (const { id, killedAfterGraceSeconds: grace, state } of after)
      console.printMessage(
        `${id} ${RUN_OUTCOME_PHRASES[state] ?? 'is being stopped'}.${grace ? ` It was ${forcedKillText(grace)}.` : ''}`,
      );
    if (interrupts.first !== undefined) return 128 + interrupts.first.signal;
    if (flags.json) await console.print(`${JSON.stringify(after.map(jobRunToJson))}\n`);
    return 0;
  });
}

/** Prompts for confirmation if there are several runs or the context requires it. */
function confirmStop(
  job: string,
  runs: readonly Run[],
  flags: JobStopFlags,
  { session }: ChangeSession,
): Promise<boolean> {
  const { cluster, console } = session;
  if (runs.length === 1 && cluster.context?.confirm !== 'name') return Promise.resolve(true);
  const items = runs.map(({ id, state }) => `${id}, ${state}`);
  return confirm(
    { text: `Stop ${formatCountWithNoun(runs.length, 'run')} of ${job}?`, items, hasDryRun: false },
    { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm },
    { console, context: cluster.context },
  );
}

/** Waits for the runs and returns their final states, or the last known ones after Ctrl-C. Throws TIMEOUT. */
async function waitForRuns(job: string, runs: readonly Run[], change: ChangeSession): Promise<readonly Run[]> {
  const { interrupts, session, timeoutMs } = change;
  const deadline = AbortSignal.timeout(clampTimerDelay(timeoutMs));
  const seen = new Map(runs.map((run) => [run.id, run]));
  let watch: ServicesWatch | undefined;
  try {
    watch = await watchRuns(session, AbortSignal.any([deadline, interrupts.stage(0)]));
    for (const run of seen.values()) {
      if (!isRunActive(run)) continue;
      await watch.until(
        run.id,
        (signal) => session.services.job(job, signal),
        (report) => {
          const known = new Map(report?.runs.map((one) => [one.id, one]));
          // A missing run was deleted with its job or evicted from the history by newer runs.
          for (const [id, before] of seen)
            seen.set(id, known.get(id) ?? (isRunActive(before) ? { ...before, state: 'stopped' } : before));
          return isRunActive(seen.get(run.id) ?? run) ? undefined : true;
        },
      );
    }
  } catch (error) {
    if (deadline.aborted)
      throw new MesoError(
        'TIMEOUT',
        `${job} did not exit within ${formatElapsedMs(timeoutMs)}. It is still being stopped.`,
        {
          suggestions: [sh`mesoctl job show ${job}`],
        },
      );
    if (interrupts.first === undefined) throw error;
  } finally {
    watch?.close();
  }
  return [...seen.values()];
}
