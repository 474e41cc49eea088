/** Implements `job suspend` and `job resume`, which switch a job's schedules, or hold and release its runs. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { dueTimeText } from '../../../services/api/messages/due-time.js';
import type { JobReport } from '../../../services/api/reports.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { isRunActive, isSuspended, scheduleText } from '../../../views/fields/services/job.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import { changeRuns } from './change-runs.js';
import type { JobDeleteFlags } from './delete-jobs.js';
import { jobToJson } from './job-json.js';
import { fetchJob, resolveJobs } from './resolve-job.js';
import { findActiveRuns } from './stop-job.js';

interface SwitchFlags extends JobDeleteFlags {
  readonly 'schedule-only'?: boolean | undefined;
}

const RUN_EFFECTS = { pause: 'holds', resume: 'releases' } as const;

/** Switches the schedules or dependencies of a job that has any, or else its active runs. Returns the exit status. */
export function suspendOrResumeJob(name: string, action: 'pause' | 'resume', flags: SwitchFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    const { jobs, run } = await resolveJobs(name, session, NON_DESTRUCTIVE);
    const { dependencies, id, schedules } = jobs[0].spec;
    const isScheduleOnly = flags['schedule-only'] === true;
    if (isScheduleOnly && run !== undefined)
      throw invalidFlagError('--schedule-only', 'applies to a job, not to a run');
    if (run === undefined && (isScheduleOnly || schedules.length > 0 || dependencies !== undefined)) {
      await send(session, (signal) => services.native.act({ kind: 'job', name: id, action }, signal));
      console.printMessage(describeSwitch(await fetchJob(id, session)));
    } else {
      const { ifNone, runs } = await findActiveRuns(name, flags, session, NON_DESTRUCTIVE);
      if (runs.length === 0)
        throw new MesoError(
          'REFUSED',
          run ? ifNone : `job "${name}" has no schedule or active run to suspend or resume`,
        );
      // Release 0.3.0 took neither a label nor a run.
      const warning =
        run === undefined && jobIdOfName(name) === id
          ? `${workloadName(id)} has no schedule, so this ${RUN_EFFECTS[action]} its active runs. Version 0.3.0 left them alone and exited with 6: for that, add --schedule-only`
          : undefined;
      if (!(await changeRuns(runs, { action }, flags, session, warning))) return 1;
    }
    if (flags.json) await console.print(`${JSON.stringify(jobToJson(await fetchJob(id, session)))}\n`);
    return 0;
  });
}

function describeSwitch(report: JobReport): string {
  const { nextDueAt, runs, spec } = report;
  const name = workloadName(spec.id);
  if (spec.dependencies !== undefined && !isSuspended(report)) return `${name} runs ${scheduleText(spec)}.`;
  if (!isSuspended(report))
    return `${name} is scheduled${nextDueAt === undefined ? '' : `, next at ${dueTimeText(nextDueAt, spec.schedules)}`}.`;
  const live = runs.filter(isRunActive).length;
  const going = `${formatCountWithNoun(live, 'run')} still active: ${sh`mesoctl job stop ${name}`}`;
  return `${name} is suspended. ${live === 0 ? `Resume: ${sh`mesoctl job resume ${name}`}` : going}`;
}
