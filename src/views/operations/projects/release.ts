/**
 * The steps of a deployment, for `project deploy` and the web UI: prepare, plan, store the secrets, and apply. A caller
 * plans before it stores secrets, so that a refused project stores none.
 */
import { MesoError } from '../../../base/error.js';
import { describeChangedRules } from '../../../compose/changed-rules.js';
import type { ApplyRequest, PlanRequest, PlanResponse, ProjectChangeResponse } from '../../../services/api/changes.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import {
  describeFieldWarnings,
  describeProjectPlan,
  type PlanLine,
  type PlanStyle,
  warningLine,
} from '../../fields/services/plan-lines.js';
import { submitDocuments } from '../submit-documents.js';
import { describeNotes, type LocalProject, requireSameProject, withServiceLines } from './local-project.js';
import { describeSecretPlan, pendingSecretsOf, planSecrets, type SecretPlan } from './project-secrets.js';
import { callScheduler, type ProjectSession } from './session.js';
import { withStoredVolumeNames } from './volume-names.js';

export interface PreparedRelease {
  readonly project: LocalProject;
  /** The deployed project. Undefined if it is new, or hidden from the caller. */
  readonly current: ProjectResource | undefined;
  readonly secrets: SecretPlan;
  /** The documents to send. A caller that builds images replaces them. */
  readonly documents: readonly SourceDocument[];
}

export type ReleaseOptions = Pick<
  ApplyRequest,
  'accept_data_risk' | 'force' | 'if_version' | 'no_start' | 'prune' | 'pull'
>;

export interface ReleaseResponse extends Pick<PlanResponse, 'warnings'> {
  readonly plan: ProjectChangeResponse;
}

/** Completes the project's document with its role, stored volume names and secret versions. It changes nothing. */
export async function prepareRelease(project: LocalProject, session: ProjectSession): Promise<PreparedRelease> {
  const { name } = project;
  const current = await callScheduler(session, (signal) => session.services.native.project({ name }, signal));
  requireSameProject(project, Object.values((current?.definition as ProjectDocument | undefined)?.services ?? {}));
  const secrets = await planSecrets(await withStoredVolumeNames(project, session), current?.role, session);
  return { project, current, secrets, documents: [secrets.source] };
}

export function planRelease(
  release: PreparedRelease,
  options: ReleaseOptions & Pick<PlanRequest, 'pending_images'>,
  session: ProjectSession,
): Promise<ReleaseResponse> {
  const pending_secrets = pendingSecretsOf(release.secrets);
  return submit(release, session, (request, signal) =>
    session.services.native.plan({ ...options, ...request, pending_secrets }, signal),
  );
}

/** Starts the release, and does not wait for it. The caller has stored its secrets with `setSecrets`. */
export function applyRelease(
  release: PreparedRelease,
  options: ReleaseOptions,
  session: ProjectSession,
): Promise<ReleaseResponse> {
  return submit(release, session, (request, signal) =>
    session.services.native.apply({ ...options, ...request }, signal),
  );
}

async function submit(
  { documents: sources, project }: PreparedRelease,
  session: ProjectSession,
  send: (request: ApplyRequest, signal: AbortSignal) => Promise<Pick<PlanResponse, 'project' | 'warnings'>>,
): Promise<ReleaseResponse> {
  const keep = [...project.inactiveServices];
  const sent = submitDocuments(sources, (documents) =>
    callScheduler(session, (signal) => send({ documents, keep }, signal)),
  );
  const response = await withServiceLines(project, sent);
  return { plan: response.project as ProjectChangeResponse, warnings: response.warnings };
}

export function describeRelease(
  { project, secrets }: PreparedRelease,
  response: ReleaseResponse,
  style: PlanStyle & { readonly isDryRun: boolean },
): readonly PlanLine[] {
  const { plan } = response;
  const others = plan.secrets?.filter((one) => !secrets.changes.some(({ request }) => request.name === one.name));
  return [
    ...describeNotes(project, style.isDryRun ? undefined : plan),
    ...warnOfChangedRules(project, plan),
    ...describeFieldWarnings(response),
    ...describeSecretPlan(secrets),
    ...describeProjectPlan({ ...plan, secrets: others }, style),
  ];
}

/** Warns in the release that creates a service, or adopts it from 0.2.0. An adopted service keeps its own volumes. */
function warnOfChangedRules({ changedRules = [] }: LocalProject, plan: ProjectChangeResponse): readonly PlanLine[] {
  const isCreated = (service: string) => plan.services.some((one) => one.name === service && one.change === 'create');
  const due = changedRules.filter(
    ({ rule, service }) => isCreated(service) || (plan.release === 1 && rule !== 'volume'),
  );
  return plan.new && due.length > 0 ? [warningLine(describeChangedRules(due))] : [];
}

/**
 * Adds a hint to a NOT_ALLOWED error that another role may be using the project's name. That role's apps, jobs and
 * secrets are hidden, so the conflict appears only as a denied permission.
 */
export function withProjectHint(error: unknown, { composeName, name }: LocalProject): unknown {
  if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED') return error;
  const hint = `The project's apps, jobs and secrets are named after it. If another role uses the project name ${name}, choose another${composeName === undefined ? '' : ' with --project'}`;
  return new MesoError(error.code, `${error.message}\n${hint}`, error);
}
