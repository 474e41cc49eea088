/** `POST volumes/backup-reads/APP`: runs a temporary job that lists the backups of an app or shared volume, or dumps one. */
import { randomUuid } from '../../../base/system/random.js';
import { BACKUP_READ_VARIABLE, type BackupRead } from '../../../wire/backup-task.js';
import { buildBackupReadJob, isBackupReadJob } from '../../core/state/backup-jobs.js';
import { findImportableVolume } from '../../core/state/volume-sets.js';
import type { Job } from '../../records/jobs.js';
import { absoluteId } from '../../spec/app-id.js';
import type { JobSpec } from '../../spec/job-spec.js';
import type { ApiRequest } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { appNotFoundReply, ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';

/** The job is deleted after this long without a renewal, so a client that dies leaves none behind. */
const LEASE_SECONDS = 60;
/** Each limit applies to listings and to dumps separately, so that listings cannot interrupt a restore. */
const MAX_READS_PER_ROLE = 16;
const MAX_READS_PER_ACCOUNT = 4;

/** Responds with the `id` and `jobId` of the run. The job is authorized like one that the caller has defined. */
export async function startBackupRead(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const { agentId, snapshotId } = fields;
  if (typeof agentId !== 'string') return new ErrorReply(422, '"agentId" must be a string');
  if (snapshotId !== undefined && (typeof snapshotId !== 'string' || !/^[\da-f]{64}$/.test(snapshotId)))
    return new ErrorReply(422, '"snapshotId" must be the full id of a restic snapshot');
  const { permissions, services } = request;
  const [appId, suffix] = [absoluteId(id), randomUuid().slice(-12)];
  const app = appId.slice(1);
  return change(
    request,
    (view) => {
      const owner = view.apps.get(appId)?.spec ?? findImportableVolume(view, appId);
      if (owner === undefined || !permissions.maySee(owner)) return appNotFoundReply(appId);
      const denial = permissions.whyNotUseRole(owner.role);
      if (denial !== undefined) return new ErrorReply(403, denial);
      const spec = buildBackupReadJob(view, services.jobs, { agentId, app, snapshotId, suffix });
      if (spec?.run.role !== owner.role)
        return new ErrorReply(409, `${app} has no backups: add the key "backup" to its definition`);
      const excess = findExceededReadLimit(services.jobs.jobs.values(), spec, permissions.caller.principal);
      if (excess !== undefined) return new ErrorReply(409, `${excess}: try again later`);
      const changes = [
        { type: 'put-job', spec, isTemporary: true, leaseSeconds: LEASE_SECONDS, isOwn: true },
        { type: 'run-job', jobId: spec.id, isOwn: true },
      ] as const;
      return { type: 'apps', apps: [], jobs: changes.map((one) => ({ change: one, basedOn: null })), force: false };
    },
    (result) => {
      const started = 'jobs' in result ? result.jobs?.at(-1) : undefined;
      return started?.type === 'run'
        ? jsonReply({ id: started.run.id, jobId: started.run.jobId })
        : replyToChangeResult(result);
    },
  );
}

/** Returns an error clause if `spec` would exceed a limit of its role. Anonymous callers have only the role's limit. */
function findExceededReadLimit(jobs: Iterable<Job>, spec: JobSpec, account: string | undefined): string | undefined {
  const { role } = spec.run;
  const reads = [...jobs].filter(
    (job) => isBackupReadJob(job.spec) && job.spec.run.role === role && isListing(job.spec) === isListing(spec),
  );
  const activity = `already ${isListing(spec) ? 'list' : 'restore'} backups in role ${role}`;
  if (account !== undefined && reads.filter((job) => job.account === account).length >= MAX_READS_PER_ACCOUNT)
    return `${MAX_READS_PER_ACCOUNT} jobs of ${account} ${activity}`;
  return reads.length >= MAX_READS_PER_ROLE ? `${MAX_READS_PER_ROLE} jobs ${activity}` : undefined;
}

function isListing({ run }: JobSpec): boolean {
  return (JSON.parse(run.env[BACKUP_READ_VARIABLE] as string) as BackupRead).snapshotId === undefined;
}
