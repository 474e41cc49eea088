/** `POST plan` and `POST apply`. `plan` submits the same change as a dry run, so both go through the same checks. */
import { getErrorMessage, isUnknownCall, MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { SecretInfo } from '../../../wire/gen/mesoctl-secrets.js';
import type { ApplyRequest, ApplyResponse, PlanRequest, PlanResponse } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { canUpdateWithoutRestart } from '../../api/messages/describe-change.js';
import type { AppChange } from '../../core/protocol/protocol.js';
import { assessmentOf } from '../../core/read/app-facts.js';
import { hasRolloutEnded } from '../../core/rollouts/rollouts.js';
import { LEASE, wholeAmountOf } from '../../formats/native/units.js';
import { describeObject, describePlannedObject, describeWarnings } from '../../plan/describe-plan.js';
import type { PlannedObject, PlanState } from '../../plan/plan-state.js';
import { type Plan, Planner } from '../../plan/planner.js';
import type { Definition } from '../../plan/read-documents.js';
import { requireUsableSecrets, secretNamesOf } from '../../plan/require-secrets.js';
import { isFailing } from '../../plan/superseding.js';
import { withPins } from '../../plan/with-pins.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import { segmentsOf } from '../../spec/app-id.js';
import { selectPins } from '../../spec/image-digests.js';
import type { ApiRequest } from '../api-request.js';
import { buildAppReport } from '../extension/apps.js';
import { forEachInTimeSlices } from '../in-slices.js';
import type { Reply } from '../reply.js';
import { type PinOptions, pinImages, type WorkloadToPin } from './pin-images.js';
import { type AppsChange, outcomeOfApp, submit } from './submit.js';

export function planDocuments(request: ApiRequest, body: PlanRequest): Promise<Reply> {
  return submit(request, async () => {
    const { change, entries, plan } = await prepare(request, body, true, describePlannedObject);
    return {
      change: { ...change, isDryRun: true },
      respond: (_, warnings): PlanResponse => ({
        changes: entries,
        warnings: describeWarnings(plan.warnings, warnings),
      }),
    };
  });
}

export function applyDocuments(request: ApiRequest, body: ApplyRequest): Promise<Reply> {
  return submit(request, async () => {
    const { change, entries, plan } = await prepare(request, body, false, (planned) => ({
      planned,
      ...describeObject(planned),
    }));
    return {
      change,
      respond(result, warnings): ApplyResponse {
        const stored = ('jobs' in result ? (result.jobs ?? []) : []).flatMap((one) =>
          one.type === 'job' ? one.job : [],
        );
        const jobVersions = new Map(stored.map(({ spec, version }) => [spec.id, version]));
        const changes = entries.map(({ planned: { before, kind, spec }, ...entry }) =>
          kind === 'app'
            ? { ...entry, ...outcomeOfApp(request, spec.id, before?.version, result) }
            : { ...entry, version: jobVersions.get(spec.id) ?? before?.version ?? '' },
        );
        return { changes, warnings: describeWarnings(plan.warnings, warnings) };
      },
    };
  });
}

/**
 * Plans the request, checks its secrets and pins its images. It yields to other work; the core detects concurrent
 * changes by comparing versions.
 */
async function prepare<Entry>(
  request: ApiRequest,
  body: PlanRequest,
  isPlan: boolean,
  describe: (planned: PlannedObject) => Entry,
) {
  const planner = new Planner(planStateOf(request));
  const definitions: (readonly Definition[])[] = [];
  await forEachInTimeSlices(body.documents.entries(), ([i, one]) =>
    definitions.push(planner.read(one, ['documents', i])),
  );
  await forEachInTimeSlices(definitions.flat(), (definition) => planner.plan(definition));
  const unpinned = planner.finish(body.if_version);
  if (body.lease !== undefined) requireNewJobs(unpinned.objects);
  if (body.allow_missing_secrets !== true) await checkSecrets(request, unpinned, body.pending_secrets);
  const plan =
    body.skip_images === true
      ? unpinned
      : await pinPlan(request, unpinned, {
          force: body.force,
          pull: body.pull === true,
          isPlan,
          pendingSecrets: body.pending_secrets,
          pendingImages: body.pending_images,
        });
  const entries: Entry[] = [];
  await forEachInTimeSlices(plan.objects, (planned) => entries.push(describe(planned)));
  return { change: changeOf(request, plan, body), entries, plan };
}

/** Refuses a lease on anything but new jobs, so that its expiry deletes only what the client has created. */
function requireNewJobs(objects: readonly PlannedObject[]): void {
  if (objects.some(({ kind }) => kind !== 'job')) throw misplacedLeaseError();
  const id = objects.find(({ before }) => before !== undefined)?.spec.id;
  if (id !== undefined)
    throw new MesoError('REFUSED', `cannot create job ${id} with a lease: it exists. Choose another name`, {
      details: { reason: 'exists' },
    });
}

export function misplacedLeaseError(): MesoError {
  return invalidFieldsError([{ at: ['lease'], why: 'this applies only to jobs: remove it' }]);
}

export function planStateOf({ permissions, services: { jobs, view } }: ApiRequest): PlanState {
  return {
    app(id) {
      const app = view.apps.get(id);
      if (app === undefined || !permissions.maySee(app.spec)) return undefined;
      const paths = [...view.instancesOf(id).values()].flatMap(({ place }) => place?.unbackedVolumes ?? []);
      const hosts = [...view.instancesOf(id).values()].flatMap(({ place }) => place?.host ?? []);
      const hasImageCheck = [...view.instancesOf(id).values()].some(({ place }) => place?.hasImageCheck);
      return {
        ...buildAppReport(view, app),
        spec: app.spec,
        hasImageCheck,
        hosts,
        unbackedVolumes: [...new Set(paths)],
      };
    },
    job(id) {
      const job = jobs.findJob(id);
      return job !== undefined && permissions.maySee(job.spec.run) ? job : undefined;
    },
    enforcesRole: (id) => view.groups.get(`/${segmentsOf(id)[0]}`)?.enforceRole === true,
    defaults: permissions.defaults,
    nowMs: systemClock.now().unixMs,
  };
}

/**
 * Throws NOT_FOUND for an unusable secret. Skips definitions that the caller may not run, which authorization refuses
 * later.
 */
export async function checkSecrets(
  { permissions, services }: ApiRequest,
  plan: Plan,
  pending?: PlanRequest['pending_secrets'],
): Promise<void> {
  const objects = plan.objects.filter(
    ({ kind, spec }) => permissions.whyNotRun(kind === 'app' ? spec : spec.run) === undefined,
  );
  const names = secretNamesOf(objects);
  if (names.length === 0) return;
  let secrets: readonly SecretInfo[];
  try {
    secrets = await services.listSecrets(names);
  } catch (cause) {
    // Skip the check if the leading master is too old to support secrets. The feature gate then refuses the change.
    if (isUnknownCall(cause)) return;
    const message = `cannot check the secrets with the leading master, so nothing was changed: ${getErrorMessage(cause)}`;
    throw new MesoError(cause instanceof MesoError && cause.code === 'BAD_INPUT' ? 'BAD_INPUT' : 'NO_LEADER', message, {
      cause,
    });
  }
  requireUsableSecrets(
    objects,
    secrets.filter(({ roles = [] }) => permissions.maySeeSecret(roles)),
    pending,
  );
}

function changeOf(request: ApiRequest, { objects }: Plan, body: PlanRequest): AppsChange {
  const { accept_data_risk: acceptsDataRisk, force = false, lease } = body;
  const leaseSeconds = wholeAmountOf(LEASE, lease);
  const { view } = request.services;
  // Forcing an unchanged document ends its wait for a lost ingress.
  const changed = objects.filter(
    ({ change, spec }) => change !== 'none' || (force && view.ingressBlockers.has(spec.id)),
  );
  const apps = changed.flatMap(({ before, definition, imageDigests, kind, spec }): AppChange[] => {
    if (kind !== 'app') return [];
    const stored = view.apps.get(spec.id);
    // The planner treats an app that is being deleted as absent, so take `basedOn` from the stored app. An app that the
    // caller may not see is rejected later, by authorization.
    return [
      {
        id: spec.id,
        spec,
        imageDigests,
        at: definition.at,
        ...(acceptsDataRisk && { acceptsDataRisk }),
        basedOn: before?.version ?? (stored?.isDeleting ? stored.version : null),
      },
    ];
  });
  const jobs = changed.flatMap(({ before, imageDigests, kind, spec }) =>
    kind === 'job'
      ? { change: { type: 'put-job', spec, imageDigests, leaseSeconds } as const, basedOn: before?.version ?? null }
      : [],
  );
  return { type: 'apps', jobs, ...resolveLocks(request, apps, force) };
}

/**
 * Decides whether the change supersedes the deployments that lock its apps. That needs `force`, unless each has a
 * failing app and the caller may change all their apps. Their other unfinished apps join the change if the caller may
 * change them, so that they are not left half updated.
 */
export function resolveLocks(
  request: ApiRequest,
  apps: readonly AppChange[],
  force: boolean,
): Pick<AppsChange, 'apps' | 'force' | 'isForceImplied'> {
  const { permissions, services } = request;
  const { view } = services;
  const now = systemClock.now().unixMs;
  const ids = new Set(apps.map(({ id }) => id));
  const lockIds = new Set(apps.flatMap(({ id }) => view.lockOf(id) ?? []));
  const locks = Array.from(lockIds, (id) =>
    (view.deployments.get(id)?.affectedApps ?? []).flatMap((one) => view.apps.get(one) ?? []),
  );
  const members = locks.flat();
  const mayChange = ({ spec }: App) => (permissions.whyNotStop(spec) ?? permissions.whyNotRun(spec)) === undefined;
  const supersedes =
    members.every(mayChange) && locks.every((locked) => locked.some((app) => isFailing(assessmentOf(view, app, now))));
  if (locks.length === 0 || !(force || supersedes)) return { apps, force };
  const continuing = members.flatMap((app) => {
    const { spec, version } = app;
    const rollout = view.rolloutOf(spec.id);
    const isUnfinished = rollout !== undefined && !hasRolloutEnded(rollout);
    return !ids.has(spec.id) && isUnfinished && mayChange(app) ? { id: spec.id, spec, basedOn: version } : [];
  });
  return { apps: [...apps, ...continuing], force: true, isForceImplied: !force };
}

/** Pins the images of apps and jobs that are deployed without a project. */
async function pinPlan(request: ApiRequest, plan: Plan, options: Omit<PinOptions, 'isProject'>): Promise<Plan> {
  const workloads = plan.objects.map((planned) => toWorkload(request, planned));
  const { digests, warnings } = await pinImages(request, workloads, { ...options, isProject: false });
  const objects = plan.objects.map((planned, i) =>
    // Do not pin a job's image with `pull: always`. Each run expects the newest image, even months after the
    // deployment.
    withPins(
      planned,
      (planned.kind === 'job' ? selectPins(planned.spec.run, digests[i], { omitsAlwaysPulled: true }) : digests[i]) ??
        {},
    ),
  );
  return { ...plan, objects, warnings: [...plan.warnings, ...warnings] };
}

/**
 * Builds the input of `pinImages`. An app that matches its current or last healthy version reuses that version's
 * digests, so that those tasks keep running.
 */
function toWorkload(
  { services: { view } }: ApiRequest,
  { before, change, definition: { at }, kind, spec }: PlannedObject,
): WorkloadToPin {
  if (kind === 'job') return { spec, at, pinned: before?.imageDigests, isUnchanged: change === 'none' };
  const healthy = before && findLastHealthyVersion(view.versionsOf(spec.id));
  const same = [before, healthy].find((app) => app !== undefined && canUpdateWithoutRestart(app.spec, spec));
  const pinned = same === undefined ? { ...healthy?.imageDigests, ...before?.imageDigests } : same.imageDigests;
  return { spec, at, pinned, isUnchanged: same !== undefined };
}
