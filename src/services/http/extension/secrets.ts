/** GET /mesoctl/v1/secret-uses: the apps and jobs that name secrets. The masters, which store the secrets, do not know them. */
import { isRejection } from '../../../base/rejection.js';
import { parseSecretName } from '../../../security/secrets/secret-rules.js';
import type { SecretUse } from '../../api/reports.js';
import { appSecretStatuses, jobSecretStatuses } from '../../core/read/secret-reports.js';
import type { App } from '../../records/apps.js';
import type { Job } from '../../records/jobs.js';
import type { ApiRequest } from '../api-request.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { ErrorReply, type Reply } from '../reply.js';

export async function listSecretUses({ permissions, query, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const given = query.get('name');
  const name = given === null ? undefined : parseSecretName(given);
  if (isRejection(name)) return new ErrorReply(422, name.message);
  const usesOfApp = (app: App): readonly SecretUse[] => {
    const { id, instances, role } = app.spec;
    const statuses = !app.isDeleting && permissions.maySee(app.spec) ? appSecretStatuses(view, app) : undefined;
    return (statuses ?? []).map((status) => ({
      kind: 'app',
      id,
      role,
      restarts: status.onChange === 'restart' && instances > 0,
      ...status,
    }));
  };
  const usesOfJob = ({ spec: { id, run } }: Job): readonly SecretUse[] => {
    const statuses = permissions.maySee(run) ? jobSecretStatuses(view.secrets, run) : undefined;
    return (statuses ?? []).map((status) => ({ kind: 'job', id, role: run.role, restarts: false, ...status }));
  };
  const write = (user: App | Job) =>
    ('isDeleting' in user ? usesOfApp(user) : usesOfJob(user)).filter((use) => use.name === (name ?? use.name));
  const users = [...view.apps.values(), ...jobs.jobs.values()];
  return { status: 200, body: await toJsonArrayInTimeSlices(users, write, { before: '{"uses":[', after: ']}' }) };
}
