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
  // Do not back up held copies: that backup would become the newest, which a restore uses by default.
  const causes = new Map(listHeldVolumes(state));
  for (const [id, spec] of wanted) {
    const { volumes } = backupPlanOf(spec);
    const [cause] = volumes.flatMap((one) => causes.get(one.id) ?? []);
    if (cause === undefined) continue;
    wanted.delete(id);
    for (const { app } of volumes) state.backupRefusals.set(app, cause);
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
  if (wanted.size > 0 && state.networkReservations().length > 0) options.jobs.volumesChanged(jobsHost);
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

/** Yields the volumes that wait for the operator to choose their data, after a loss or a snapshot restore. */
function* listHeldVolumes(state: ServicesContext['state']): Iterable<readonly [id: string, cause: string]> {
  for (const copy of state.reservations.all()) {
    const name = copy.appId.slice(1);
    for (const { id, isHeld } of state.openLossesOf(copy) ?? [])
      if (isHeld) yield [id, `a volume of ${name} has lost data, which has to be restored or accepted first`];
    if (state.restoreRecord.holds.get(copy.instanceId)?.otherCopies.length)
      for (const { id } of copy.place.volumes ?? [])
        yield [id, `another copy of ${name} may have newer data than the restored snapshot's`];
  }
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
