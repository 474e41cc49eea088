/** Implements `job stop`: stops active runs and waits until they terminate. The job and its schedule remain. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatCountWithNoun, formatElapsedMs, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { forcedKillText } from '../../../services/api/messages/failure-remedy.js';
import type { JobReport } from '../../../services/api/reports.js';
import type { Run } from '../../../services/records/jobs.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { type ArrayIndexes, memberIndexesOf, parseArrayIndexes } from '../../../services/spec/array-indexes.js';
import { isRunActive, RUN_OUTCOME_PHRASES } from '../../../views/fields/services/job.js';
import { DESTRUCTIVE, type NameUse } from '../../../views/operations/deleted-names.js';
import { collectFailures, joinFailures } from '../../shared/errors/join-failures.js';
import { confirm } from '../../shared/input/confirm.js';
import { Progress } from '../../shared/output/progress.js';
import { type ChangeSession, withChangeSession } from '../../shared/sessions/change-session.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import type { ServicesWatch } from '../../shared/sessions/services-watch.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import {
  describeOtherWork,
  fetchLaunchedTasks,
  formatWorkList,
  killLaunchedTasks,
  NO_OTHER_WORK,
  type OtherWork,
  selectOtherWork,
  suspendJob,
} from './account-work.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobRunToJson } from './job-json.js';
import { findRun } from './job-name.js';
import { fetchOwnerFilter, type OwnerFilter, type OwnerFlags } from './own-account.js';
import { fetchJobsNamed, resolveJobs } from './resolve-job.js';
import { watchRuns } from './run-job.js';

export interface JobStopFlags extends JobDeleteFlags, OwnerFlags {
  readonly detach: boolean;
  readonly all?: boolean;
  readonly index?: string | undefined;
}

/** Maximum number of indexes of an array job that can be active at once. */
const MAX_ACTIVE_INDEXES = 1_000;

/**
 * Stops `target`: one run (JOB/RUN) or a job's active runs (JOB). Without a target, the flags must select an account, and
 * all of its runs are stopped. Returns the exit status. A refusal is thrown only after all other work has been stopped.
 */
export function stopJob(target: string | undefined, flags: JobStopFlags): Promise<number> {
  const { account, all, index, mine } = flags;
  if (all && target !== undefined) throw invalidFlagError('--all', 'applies to a whole account: omit JOB');
  if (target === undefined && ((mine !== true && account === undefined) || index !== undefined))
    throw new MesoError('BAD_INPUT', 'JOB is missing: specify JOB or JOB/RUN, or only --mine for all your runs');
  const indexes = index === undefined ? undefined : parseArrayIndexes(index);
  if (typeof indexes === 'string') throw invalidFlagError('--index', indexes);
  return withChangeSession(flags, async (change) => {
    const { interrupts, session, timeoutMs } = change;
    const { console, services } = session;
    const found = await findActiveRuns(target, flags, session, DESTRUCTIVE);
    if (found.runs.length === 0) console.printMessage(found.ifNone);
    let runs = withIndexes(found.runs, indexes);
    const other = target === undefined ? await findOtherWork(found, session) : NO_OTHER_WORK;
    const included = all ? other : NO_OTHER_WORK;
    if (!(await confirmStop(target ?? account ?? 'yours', runs, included, flags, change))) return 1;
    const refusedJobs = await collectFailures(included.scheduled, (id) => suspendJob(id, session));
    // A schedule may have created another run while the prompt waited.
    if (included.scheduled.length > 0) ({ runs } = await findActiveRuns(target, flags, session, DESTRUCTIVE));
    let unsent = runs.length;
    const refusedRuns = await collectFailures(runs, async ({ id }) => {
      if (interrupts.first !== undefined) return;
      unsent--;
      await withinTimeout(timeoutMs, 'the response', (signal) =>
        services.native.act({ kind: 'run', name: id, action: 'stop', indexes: index }, signal),
      );
    });
    if (unsent > 0 && interrupts.first !== undefined) return 128 + interrupts.first.signal;
    const stopped = runs.filter((run) => !refusedRuns.has(run));
    const after = flags.detach || stopped.length === 0 ? stopped : await waitForRuns(stopped, indexes, change);
    for (const run of after)
      console.printMessage(
        index === undefined
          ? describeStop(run)
          : `${flags.detach || interrupts.first ? 'Stopping' : 'Stopped'} the unfinished indexes among ${index} of ${run.id}.`,
      );
    if (interrupts.first !== undefined) return 128 + interrupts.first.signal;
    const kills = await killLaunchedTasks(included.launched, !flags.detach, session.cluster);
    const left = all ? [] : describeOtherWork(other);
    if (left.length > 0) {
      const stop =
        account === undefined ? 'mesoctl job stop --mine --all' : sh`mesoctl job stop --account ${account} --all`;
      console.printMessage(formatWorkList('This work continues:', left));
      console.printMessage(`To stop it too: ${stop}`);
    }
    const failures = [...refusedJobs.values(), ...refusedRuns.values(), ...kills.failures.values()];
    if (failures.length > 0) {
      const refused = { scheduled: [...refusedJobs.keys()], launched: [...kills.failures.keys()].flat() };
      if (target === undefined || runs.length > 1)
        console.printMessage(
          formatWorkList('This work was not stopped:', describeWork([...refusedRuns.keys()], refused)),
        );
      throw joinFailures(failures);
    }
    if (flags.json) await console.print(`${JSON.stringify(after.map(jobRunToJson))}\n`);
    return kills.status;
  });
}

/** Warns if the leader cannot list the tasks of `task launch`, which must not keep the runs from being stopped. */
async function findOtherWork(
  { isSelected, jobs }: ActiveRuns,
  { cluster, console }: ServicesSession,
): Promise<OtherWork> {
  const tasks = await fetchLaunchedTasks(cluster).catch(() => undefined);
  if (tasks === undefined)
    console.printMessage(
      'mesoctl: warning: the leader did not list the tasks of task launch. If there are any, they keep running',
    );
  return selectOtherWork(jobs, tasks ?? [], isSelected);
}

/** Says what the stop of a run waits for. The scheduler gives up a task after its agent has been unreachable for ten minutes. */
export function describeWait({ id, isAgentLost, place }: Run): string {
  if (isAgentLost !== true) return `Waiting for ${id} to exit`;
  return `Waiting up to 10 minutes for the unreachable agent ${place?.host ?? 'of the run'}. Ctrl-C ends only the wait`;
}

function describeStop({ id, killedAfterGraceSeconds: grace, state }: Run): string {
  return `${id} ${RUN_OUTCOME_PHRASES[state] ?? 'is being stopped'}.${grace ? ` It was ${forcedKillText(grace)}.` : ''}`;
}

interface ActiveRuns {
  /** The selected active runs, newest first. */
  readonly runs: readonly Run[];
  /** The message for the case that there are none. */
  readonly ifNone: string;
  /** The jobs that were searched. */
  readonly jobs: readonly JobReport[];
  readonly isSelected: OwnerFilter;
}

export async function findActiveRuns(
  target: string | undefined,
  flags: Partial<JobDeleteFlags> & OwnerFlags,
  session: ServicesSession,
  use: NameUse,
): Promise<ActiveRuns> {
  const { services } = session;
  const isSelected = await fetchOwnerFilter(flags, session);
  const runs: Run[] = [];
  let ifNone = `${flags.account === undefined ? 'You have' : `${flags.account} has`} no active runs${target === undefined ? '' : ` of ${target}`}.`;
  const { jobs, run } =
    target === undefined
      ? { jobs: await fetchJobsNamed([], session), run: undefined }
      : await resolveJobs(target, session, use);
  // A list includes only one run per job, preferring an active run, so jobs with an active run are fetched in full.
  for (const { spec } of jobs.filter((job) => run !== undefined || job.runs.some(isRunActive))) {
    const report = await send(session, (signal) => services.job(spec.id, signal));
    if (report !== undefined) runs.push(...(run === undefined ? report.runs : [findRun(report, run)]));
  }
  if (target !== undefined && !flags.mine && flags.account === undefined) {
    const name = jobIdOfName(target) === jobs[0]?.spec.id ? workloadName(target) : target;
    ifNone = run === undefined ? `${name} has no active runs.` : `${target} has already finished.`;
  }
  const active = runs.filter((one) => isRunActive(one) && isSelected(one.account));
  // Sorts newest first, so that queued runs are stopped before the runs they wait for, and thus never start.
  return { runs: active.sort((a, b) => b.dueAt - a.dueAt), ifNone, jobs, isSelected };
}

/** Keeps the array runs that contain any of `indexes`, if given. Throws NOT_FOUND if that removes every run. */
function withIndexes(runs: readonly Run[], indexes: ArrayIndexes | undefined): readonly Run[] {
  if (indexes === undefined || runs[0] === undefined) return runs;
  const arrays = runs.filter(
    ({ spec }) => spec.run.array && [...memberIndexesOf(spec.run)].some((one) => indexes.has(one)),
  );
  if (arrays.length > 0) return arrays;
  const job = workloadName(runs[0].jobId);
  throw new MesoError('NOT_FOUND', `--index: ${job} has no active array with such an index`, {
    suggestions: [sh`mesoctl job show ${job}`],
  });
}

function describeWork(runs: readonly Run[], other: OtherWork): readonly string[] {
  return [...runs.map(({ id, state }) => `${id}, ${state}`), ...describeOtherWork(other)];
}

/** Prompts for confirmation if there is other work or several runs, or if the context requires it. */
function confirmStop(
  job: string,
  runs: readonly Run[],
  other: OtherWork,
  flags: JobStopFlags,
  { session }: ChangeSession,
): Promise<boolean> {
  const { cluster, console } = session;
  const others = describeOtherWork(other);
  const unconfirmed = cluster.context?.confirm === 'name' ? 0 : 1;
  if (others.length === 0 && runs.length <= unconfirmed) return Promise.resolve(true);
  const what = others.length > 0 ? 'all this work' : formatCountWithNoun(runs.length, 'run');
  return confirm(
    {
      text: `Stop ${flags.index ? `indexes ${flags.index} in ` : ''}${what} of ${job}?`,
      items: describeWork(runs, other),
      hasDryRun: false,
    },
    { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm },
    { console, context: cluster.context },
  );
}

/** Waits for the runs, or only for their `indexes`, and returns their final states, or the last known ones after Ctrl-C. Throws TIMEOUT. */
async function waitForRuns(
  runs: readonly Run[],
  indexes: ArrayIndexes | undefined,
  change: ChangeSession,
): Promise<readonly Run[]> {
  const { interrupts, session, timeoutMs } = change;
  const deadline = AbortSignal.timeout(clampTimerDelay(timeoutMs));
  const seen = new Map(runs.map((run) => [run.id, run]));
  let job = runs[0]?.jobId ?? '';
  let watch: ServicesWatch | undefined;
  const progress = new Progress(session.console, 'Waiting for the runs to exit', session.nowMs);
  try {
    watch = await watchRuns(session, AbortSignal.any([deadline, interrupts.stage(0)]));
    for (const run of seen.values()) {
      if (!isRunActive(run)) continue;
      job = run.jobId;
      await watch.until(
        run.id,
        async (signal) => ({
          members:
            indexes && (await session.services.runMembers(run, { first: MAX_ACTIVE_INDEXES, state: 'active' }, signal)),
          report: await session.services.job(job, signal),
        }),
        ({ members, report }) => {
          const known = new Map(report?.runs.map((one) => [one.id, one]));
          // A missing run was deleted with its job or evicted from the history by newer runs.
          for (const [id, before] of seen)
            if (before.jobId === job)
              seen.set(id, known.get(id) ?? (isRunActive(before) ? { ...before, state: 'stopped' } : before));
          const isActive = members?.some(({ index }) => indexes?.has(index)) ?? isRunActive(seen.get(run.id) ?? run);
          progress.update(describeWait(seen.get(run.id) ?? run));
          return isActive ? undefined : true;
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
    progress.end();
    watch?.close();
  }
  return [...seen.values()];
}
