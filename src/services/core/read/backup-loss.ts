/** Finds the warning of a backup job that has saved a volume after a loss. Pure. */
import { sh } from '../../../base/text/shell-word.js';
import { BACKUP_AFTER_LOSS_STATUS } from '../../../wire/backup-task.js';
import type { Run } from '../../records/jobs.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { backupPlanOf, isBackupJob } from '../state/backup-jobs.js';

/** Returns the warning if the job's last successful run has found a loss. `runs` must be newest first. */
export function diagnoseBackupAfterLoss(spec: JobSpec, runs: readonly Run[]) {
  const run = isBackupJob(spec) ? runs.find(({ state }) => state === 'succeeded') : undefined;
  if (run?.exitStatus !== BACKUP_AFTER_LOSS_STATUS || isResolvedSince(run, spec)) return undefined;
  // The message names the retained backup, unless it comes from an agent of 0.4.0.
  return {
    code: 'backup-after-loss',
    summary: 'has saved a volume that has lost data',
    cause: `${run.message}. See "mesoctl job logs ${run.jobId}"`,
    since: run.endedAt ?? 0,
  } as const;
}

export function adviseOnBackupAfterLoss({ id }: JobSpec) {
  return {
    text: 'Its log names the backup from before the loss, and the commands that restore it or accept the loss. After a restore, the next backup ends this warning.',
    commands: [sh`mesoctl job logs ${id}`],
  };
}

/** Whether all volumes are now caches, or the operator has accepted their losses after the run was created. */
function isResolvedSince(run: Run, spec: JobSpec): boolean {
  const accepted = backupPlanOf(run.spec).volumes.flatMap(({ loss }) => (loss?.isAccepted ? loss.lastGeneration : []));
  const { volumes } = backupPlanOf(spec);
  const losses = volumes.flatMap(({ isCache, loss }) => (!isCache && loss) || []);
  const isNew = losses.some(({ lastGeneration }) => !accepted.includes(lastGeneration));
  return volumes.every(({ isCache }) => isCache) || (isNew && losses.every(({ isAccepted }) => isAccepted));
}
