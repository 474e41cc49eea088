/** `POST runs`. An inline document is stored in the same step as its run, so neither exists without the other. */
import { assert, assertPresent } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { randomUuid } from '../../../base/system/random.js';
import type { ChangeResponse, RunRequest } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import type { JobChange } from '../../core/protocol/job-protocol.js';
import { readRunRequest } from '../../formats/metronome/batch-settings.js';
import { expandSelector } from '../../formats/native/placement.js';
import { LEASE, wholeAmountOf } from '../../formats/native/units.js';
import { describeWarnings } from '../../plan/describe-plan.js';
import { Planner, requireVersion } from '../../plan/planner.js';
import { jobIdOfName } from '../../spec/app-id.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import type { ApiRequest } from '../api-request.js';
import { newSubmission, readsAllOutput, whyNotInherit } from '../extension/jobs.js';
import type { Reply } from '../reply.js';
import { checkSecrets, planStateOf } from './apply.js';
import { type AcceptedResult, jobsChange, requireJob, type Submission, submit } from './submit.js';

export function submitRun(request: ApiRequest, body: RunRequest): Promise<Reply> {
  const { document, if_version, job } = body;
  if ((job === undefined) === (document === undefined))
    throw invalidFieldsError([{ at: ['job'], why: 'specify either "job" or "document"' }]);
  if (document !== undefined) return submit(request, () => prepareInlineRun(request, document, body));
  return submit(request, () => {
    const stored = requireJob(request, job ?? '');
    const { spec, version } = stored;
    rejectTakenName(request, spec.id);
    const inheritance = whyNotInherit(request, stored, { args: body.args, env: body.env as object | undefined });
    if (inheritance !== undefined)
      throw new MesoError('NOT_ALLOWED', inheritance, { suggestions: ['mesoctl job run -- COMMAND'] });
    requireVersion('job', spec.id, version, if_version);
    return { change: jobsChange(request, [runChangeOf(spec, body)]), respond: describeNewRun };
  });
}

async function prepareInlineRun(request: ApiRequest, document: object, body: RunRequest): Promise<Submission> {
  const nameKey = 'kind' in document ? 'name' : 'id';
  const isTemporary = !('name' in document || 'id' in document) || undefined;
  const planner = new Planner(planStateOf(request));
  planner.add(isTemporary ? { ...document, [nameKey]: `run-${randomUuid().slice(-12)}` } : document, ['document']);
  const plan = planner.finish(isTemporary ? null : body.if_version);
  const [planned] = plan.objects;
  if (planned?.kind !== 'job')
    throw invalidFieldsError([{ at: ['document'], why: 'must be a job: set "kind" to job' }]);
  const { before, spec } = planned;
  rejectTakenName(request, spec.id);
  const isAutomatic = spec.schedules.length > 0 || spec.dependencies !== undefined;
  if (isTemporary && isAutomatic)
    throw invalidFieldsError([{ at: ['document', nameKey], why: 'is required for a job with a schedule or parents' }]);
  await checkSecrets(request, plan);
  const isDryRun = (body.keep_job === true && before !== undefined) || undefined;
  const isSubmitted = !isAutomatic && (before === undefined || before.submission !== undefined);
  const submission = isSubmitted ? newSubmission(request) : undefined;
  const definition = { type: 'put-job', spec, isTemporary, submission, isDryRun } as const;
  const put = planned.change === 'none' && !isDryRun ? [] : [definition];
  const run = { ...runChangeOf(spec, body), ...(isDryRun && { spec }) };
  const jobs = [...put, run].map((change) => ({ change, basedOn: before?.version ?? null }));
  return {
    change: { type: 'apps', apps: [], jobs, force: false },
    respond: (result, warnings) => ({
      ...describeNewRun(result),
      warnings: describeWarnings(
        [...plan.warnings, ...planned.warnings.map((why) => ({ at: ['document'], why }))],
        warnings,
      ),
    }),
  };
}

/**
 * Throws NOT_ALLOWED if the name belongs to a job that the caller may not stop. Authorization would also refuse the
 * request, but its message would only name the missing permission.
 */
function rejectTakenName({ permissions, services }: ApiRequest, id: string): void {
  const job = services.jobs.jobs.get(id);
  const reason = job && permissions.whyNotStop(job.spec.run);
  if (job === undefined || reason === undefined) return;
  const owner = permissions.maySee(job.spec.run)
    ? `${job.account ?? 'another user'} (${reason})`
    : 'another user or role';
  throw new MesoError('NOT_ALLOWED', `the name ${id} is taken by a job of ${owner}. Choose another name, or omit it`, {
    suggestions: ['mesoctl job run -- COMMAND'],
  });
}

export function runChangeOf({ id, run }: JobSpec, body: RunRequest): JobChange {
  const after = body.after?.map(({ job, run: runId, ...outcome }) => ({ jobId: jobIdOfName(job), runId, ...outcome }));
  const batch = readRunRequest({ ...body, after });
  if (isSpecErrors(batch)) throw invalidFieldsError(batch.errors);
  const { args, attached, attached_ranks: attachedRanks, avoid_hosts: avoided = [], interactive } = body;
  const overrides = {
    ...(interactive && { interactive }),
    ...(body.start_at !== undefined && { startAt: Date.parse(body.start_at) }),
    ...(avoided.length > 0 && { addedConstraints: expandSelector('hostname', { not: avoided }) }),
  };
  const isAttached = readsAllOutput({ attached, attachedRanks }, { ...run, ...batch.settings });
  return {
    type: 'run-job',
    jobId: id,
    args,
    env: body.env as Record<string, string> | undefined,
    isAttached,
    isSuspended: body.paused,
    leaseSeconds: wholeAmountOf(LEASE, body.lease),
    ...batch,
    ...(Object.keys(overrides).length > 0 && { settings: { ...batch.settings, ...overrides } }),
  };
}

export function describeNewRun(result: AcceptedResult): ChangeResponse {
  const last = assertPresent('jobs' in result ? result.jobs?.at(-1) : undefined, 'a request for a run has a result');
  assert(last.type === 'run', 'an accepted request for a run creates one');
  return { kind: 'run', name: last.run.id, job: last.run.jobId };
}
