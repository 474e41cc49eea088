/** `POST runs` with `service`: runs a command in a temporary job that copies a deployed service of a project. */
import { MesoError } from '../../../base/error.js';
import { randomUuid } from '../../../base/system/random.js';
import type { RunRequest } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { buildOneOffJob, findOneOffObstacle, listOmittedPaths } from '../../core/projects/one-off-job.js';
import { currentServicesOf } from '../../core/state/projects.js';
import { hasDockerSemantics } from '../../spec/app-traits.js';
import { serviceIdOf, serviceNameOf } from '../../spec/project-spec.js';
import type { ApiRequest } from '../api-request.js';
import { newSubmission } from '../extension/jobs.js';
import type { Reply } from '../reply.js';
import { describeNewRun, runChangeOf } from './runs.js';
import { jobsChange, requireProject, submit } from './submit.js';

export function submitServiceRun(request: ApiRequest, name: string, body: RunRequest): Promise<Reply> {
  const { args = [], entrypoint } = body;
  if ((body.job ?? body.document) !== undefined)
    throw invalidFieldsError([{ at: ['service'], why: 'cannot be combined with "job" or "document"' }]);
  // The service's own command could start a second database on the data of the first.
  if (args.length === 0 && !entrypoint) throw invalidFieldsError([{ at: ['args'], why: 'is required with "service"' }]);
  return submit(request, () => {
    const { jobs, view } = request.services;
    const [projectName = ''] = name.split('/');
    const project = requireProject(request, projectName);
    const all = currentServicesOf(view, jobs, project).map(({ deployed }) => deployed);
    const names = all.map(({ spec }) => serviceNameOf(spec.id));
    const wanted = name.slice(projectName.length + 1);
    const service = all[names.indexOf(wanted)];
    if (service === undefined)
      throw new MesoError(
        'NOT_FOUND',
        `project "${projectName}" has no deployed service "${wanted}". It has: ${names.join(', ')}`,
      );
    const obstacle = findOneOffObstacle(view, project, service);
    if (obstacle !== undefined) throw new MesoError('REFUSED', `cannot run a command for ${name}: ${obstacle}`);
    const id = serviceIdOf(projectName, `run-${randomUuid().slice(-12)}`, 'job');
    const spec = buildOneOffJob(view, service, { id, args, entrypoint });
    if (entrypoint && !hasDockerSemantics(spec.run))
      throw invalidFieldsError([{ at: ['entrypoint'], why: `${name} has no image that runs as under Docker` }]);
    const { imageDigests } = service;
    const submission = newSubmission(request);
    const put = { type: 'put-job', spec, imageDigests, submission, isTemporary: true } as const;
    const warnings = listOmittedPaths(service).map((path) => ({
      path: ['service'],
      message: `the volume at ${path} belongs to an instance, so this command does not get it. "mesoctl app exec" does`,
    }));
    return {
      change: jobsChange(request, [put, runChangeOf(spec, { ...body, args: undefined })]),
      respond: (result) => ({ ...describeNewRun(result), warnings }),
    };
  });
}
