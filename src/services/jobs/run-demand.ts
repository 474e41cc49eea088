/** Presents a run to placement as a task template, with extra environment variables that identify the run. */
import { labelOfJob } from '../../wire/job-label.js';
import { ATTACHED_INPUT_LABEL, ATTACHED_OUTPUT_LABEL } from '../../wire/launch-label.js';
import type { PlacementDemand, WaitingTask } from '../placement/placement.js';
import type { InstancePlacement } from '../records/instances.js';
import type { Run } from '../records/jobs.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import type { JobSpec } from '../spec/job-spec.js';
import { commandOfRun } from '../spec/run-command.js';

/** Templates are reused, because placement caches its results by their identity. */
const templates = new WeakMap<JobSpec, TaskTemplate>();

/** Returns the demand for `units`: the run itself, or members of it. `placed` holds the placements of the job's other tasks. */
export function buildRunPlacementDemand(
  run: Run,
  version: string,
  placed: readonly InstancePlacement[],
  units: readonly Run[] = [run],
): PlacementDemand {
  const spec = taskTemplateOf(run.spec);
  const waiting = units.map((unit) => buildWaitingTask(run, unit, spec.id));
  return { id: run.id, spec, configId: version, imageDigests: run.imageDigests, waiting, placed, launching: 0 };
}

function buildWaitingTask(run: Run, unit: Run, appId: string): WaitingTask {
  const { attempt, dueAt, failedOn, id, index, isAttached, notBefore, preemptions = 0, taskId } = unit;
  const extraEnv: Record<string, string> = {
    // Metronome launches each run as a Marathon app below the job's path.
    MARATHON_APP_ID: `${appId}/${run.id}`,
    MESOCTL_JOB_ID: run.jobId,
    MESOCTL_RUN_ID: run.id,
    MESOCTL_RUN_ATTEMPT: String(attempt),
    MESOCTL_RUN_PREEMPTIONS: String(preemptions),
  };
  const { container, user = '' } = run.spec.run;
  // A team's allocated user has no passwd entry, so functions such as Python's getuser() fail without these variables.
  if (container?.docker === undefined && /^\d+$/.test(user)) {
    extraEnv.USER = run.account ?? user;
    extraEnv.LOGNAME = extraEnv.USER;
  }
  if (run.spec.run.array !== undefined) {
    extraEnv.MESOCTL_ARRAY_INDEX = String(index);
    extraEnv.MESOCTL_ARRAY_COUNT = String(run.arrayCount ?? run.members?.total);
  }
  const extraLabels = [
    ...(isAttached === true ? [ATTACHED_OUTPUT_LABEL] : []),
    ...(run.spec.run.interactive === 'stdin' ? [ATTACHED_INPUT_LABEL] : []),
  ];
  return { taskId, instanceId: id, since: notBefore ?? dueAt, isReplacement: false, failedOn, extraEnv, extraLabels };
}

export function taskTemplateOf(job: JobSpec): TaskTemplate {
  const known = templates.get(job);
  if (known !== undefined) return known;
  const { constraints, container, env, files, networks, pullSecret, role, secrets, user } = job.run;
  const spec: TaskTemplate = {
    id: `/${job.id.replaceAll('.', '/')}`,
    isRun: true,
    // Only tasks that can be preempted may borrow resources, and the master never preempts a task with a persistent
    // volume.
    borrows: (job.run.preemptible === true && !job.run.sharedVolumes?.length) || undefined,
    uninterruptedMs: uninterruptedMsOf(job),
    ...commandOfRun(job.run, labelOfJob(job)),
    ...(job.run.interactive === 'terminal' && { tty: true }),
    instances: 1,
    cpus: job.run.cpus,
    mem: job.run.mem,
    disk: job.run.disk,
    gpus: job.run.gpus,
    resourceLimits: job.run.resourceLimits,
    rateLimits: job.run.rateLimits,
    executor: '',
    user,
    env,
    secrets,
    files,
    labels: job.labels,
    role,
    constraints,
    fetch: job.run.fetch,
    networks,
    scope: job.run.scope,
    reaches: job.run.reaches,
    sharedVolumes: job.run.sharedVolumes,
    portDefinitions: [],
    requirePorts: false,
    container:
      pullSecret === undefined || container?.docker === undefined
        ? container
        : { ...container, docker: { ...container.docker, pullConfig: { secret: pullSecret } } },
    imageSemantics: job.run.imageSemantics,
    hostUser: job.run.hostUser,
    healthChecks: [],
    taskKillGracePeriodSeconds: job.run.taskKillGracePeriodSeconds,
  };
  templates.set(job, spec);
  return spec;
}

/**
 * Returns the time limit of a job whose runs should wait rather than be killed by maintenance. A scheduled run would be
 * missed if it waited, and a preemptible run returns to the queue when it is killed.
 */
function uninterruptedMsOf({ run: { preemptible, timeoutSeconds }, schedules }: JobSpec): number | undefined {
  return timeoutSeconds === undefined || preemptible === true || schedules.length > 0
    ? undefined
    : timeoutSeconds * 1000;
}
