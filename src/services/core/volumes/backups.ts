/**
 * Keeps the backup jobs in sync with the volumes, and detects health checks that may have failed because a backup
 * paused the task.
 */
import { TRANSFER_IDLE_TIMEOUT_MS } from '../../../wire/volume-transfer.js';
import type { Instance } from '../../records/instances.js';
import { dataVersionOf } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { JobChange } from '../protocol/job-protocol.js';
import { updateDetails } from '../reservations/transitions.js';
import {
  backupNamesOf,
  backupPlanOf,
  backupSettingsOf,
  isBackupJob,
  listBackupPlans,
  listBackupSubjects,
  planBackups,
} from '../state/backup-jobs.js';
import type { ServicesContext } from '../step/context.js';

export function reconcileBackupJobs(context: ServicesContext): void {
  const { jobs, jobsHost, options, outbox, state } = context;
  recordBackups(context);
  // Wait until the scheduler has connected. Only then are the teams known, which determine a job's network.
  if (options.jobs === undefined || !state.framework.isConnected) return;
  const subjects = [...listBackupSubjects(state, jobs)];
  const plans = subjects.map((subject) => planBackups(state, jobs, subject));
  const wanted = new Map(plans.flatMap(({ specs }) => specs).map((spec) => [spec.id, spec]));
  state.backupGaps = new Map(plans.flatMap(({ gaps }) => [...gaps]));
  state.stoppingWithBackup = [...state.backupGaps.keys()].filter(
    (id) => state.apps.get(id)?.spec.instances === 0 && state.instancesOf(id).size > 0,
  );
  state.backupRefusals.clear();
  // Do not back up possibly outdated copies: that backup would become the newest, which a restore uses by default.
  const doubtful = findPossiblyOutdatedVolumes(state);
  for (const [id, spec] of wanted) {
    const { volumes } = backupPlanOf(spec);
    const held = volumes.find((one) => doubtful.has(one.id));
    if (held === undefined) continue;
    wanted.delete(id);
    for (const { app } of volumes)
      state.backupRefusals.set(app, `another copy of ${held.app} may have newer data than the restored snapshot's`);
  }
  const changes: JobChange[] = [];
  for (const [jobId, { spec }] of jobs.jobs)
    if (isBackupJob(spec) && !wanted.has(jobId))
      changes.push({ type: 'delete-job', jobId, stopsRuns: true, isOwn: true });
  for (const [id, spec] of wanted) {
    const stored = jobs.jobs.get(id)?.spec;
    if (!isDeepEqual(stored, spec)) changes.push({ type: 'put-job', spec, isNew: !isBackupJob(stored), isOwn: true });
  }
  for (const change of changes) {
    const [result] = options.jobs.applyAll([change], jobsHost);
    if (result?.type !== 'refused') continue;
    outbox.log('warn', 'failed to update a backup job', { reason: result.message });
    if (change.type === 'put-job')
      for (const { app } of backupPlanOf(change.spec).volumes) state.backupRefusals.set(app, result.message);
  }
}

/** Stores each job's last success with the volumes that it saved, because jobs are replaced and change their volumes. */
function recordBackups(context: ServicesContext): void {
  const { jobs, state } = context;
  for (const [jobId] of listBackupPlans(jobs)) {
    const run = jobs.runsOf(jobId).find((one) => one.state === 'succeeded');
    if (run === undefined) continue;
    const [at, { volumes }] = [run.startedAt ?? run.dueAt, backupPlanOf(run.spec)];
    for (const { app, data, id } of volumes) {
      const copy = state.reservations.of(`/${app}`).find(({ place }) => place.volumes?.some((one) => one.id === id));
      if (copy === undefined || (copy.lastBackup?.at ?? 0) >= at) continue;
      const lastBackup = { at, volumes: volumes.map((one) => one.id), data: data ?? dataVersionOf(copy) };
      updateDetails(context, copy, { lastBackup });
    }
  }
}

/** Returns the ids of the volumes that wait for the operator to choose a copy after a snapshot restore. */
function findPossiblyOutdatedVolumes({ reservations, restoreRecord }: ServicesContext['state']): ReadonlySet<string> {
  const volumes = [...restoreRecord.holds]
    .filter(([, { otherCopies }]) => otherCopies.length > 0)
    .flatMap(([instanceId]) => reservations.get(instanceId)?.place.volumes ?? []);
  return new Set(volumes.map(({ id }) => id));
}

/**
 * Records in memory that a live export may pause the tasks of an app or shared volume for `limitMs`. The record expires
 * after the transfer's idle timeout plus that pause.
 */
export function expectPause({ expectedPauses, now }: ServicesContext, appId: string, limitMs: number): void {
  for (const [name, { untilMs }] of expectedPauses) if (untilMs <= now.monotonicMs) expectedPauses.delete(name);
  const maxPauseMs = Math.max(limitMs, expectedPauses.get(appId.slice(1))?.maxPauseMs ?? 0);
  expectedPauses.set(appId.slice(1), { maxPauseMs, untilMs: now.monotonicMs + TRANSFER_IDLE_TIMEOUT_MS + maxPauseMs });
}

/**
 * Whether a health check may have gone unanswered because the task was paused to clone its volumes. This is an
 * estimate, because only the agent knows when the pause occurs.
 */
export function mayBePaused(
  { expectedPauses, jobs, now, state }: ServicesContext,
  spec: AppSpec,
  { health, place }: Instance,
  check: number,
): boolean {
  const { intervalSeconds = 0, timeoutSeconds = 0 } = spec.healthChecks[check] ?? {};
  const silentMs = now.unixMs - (health[check]?.lastSuccessAt ?? 0) - (intervalSeconds + timeoutSeconds) * 1000;
  const names = backupNamesOf(spec);
  const expected = names.flatMap((name) => expectedPauses.get(name) ?? []);
  if (expected.some(({ maxPauseMs, untilMs }) => silentMs <= maxPauseMs && now.monotonicMs < untilMs)) return true;
  if (backupSettingsOf(state, spec) === undefined) return false;
  return [...listBackupPlans(jobs)].some(
    ([id, { maxPauseMs, volumes }]) =>
      silentMs <= maxPauseMs &&
      volumes.some(({ app }) => names.includes(app)) &&
      jobs.runsOf(id).some((run) => run.state === 'running' && run.place?.agentId === place?.agentId),
  );
}
