/** `POST volumes/backup-reads/APP`: runs a temporary job that lists the backups of an app or shared volume, or dumps one. */
import { randomUuid } from '../../../base/system/random.js';
import { buildBackupReadJob, isBackupReadJob } from '../../core/state/backup-jobs.js';
import { findImportableVolume } from '../../core/state/volume-sets.js';
import { absoluteId } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { appNotFoundReply, ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';

/** The job is deleted after this long without a renewal, so a client that dies leaves none behind. */
const LEASE_SECONDS = 60;
const MAX_READS_PER_ROLE = 16;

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
      const reads = [...services.jobs.jobs.values()].filter((job) => isBackupReadJob(job.spec));
      if (reads.filter((job) => job.spec.run.role === owner.role).length >= MAX_READS_PER_ROLE)
        return new ErrorReply(
          409,
          `${MAX_READS_PER_ROLE} jobs already read backups in role ${owner.role}: try again later`,
        );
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
