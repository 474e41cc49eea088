/** Backend of the project editor. It plans and releases like `project deploy`, but only what its user has reviewed. */
import { MesoError } from '../../../base/error.js';
import { diffLines } from '../../../base/text/line-diff.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import { withConflictAdvice } from '../../../services/api/services-error.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { COMPOSE_PROJECT_LABEL } from '../../../services/spec/project-spec.js';
import { warningLine } from '../../fields/services/plan-lines.js';
import { chosenRoleOf, printProjectDefinition } from '../../fields/services/project-definition.js';
import { warnOfHiddenFiles } from '../../operations/projects/hidden-files.js';
import { type LocalProject, withReadOnlyFiles } from '../../operations/projects/local-project.js';
import { setSecrets } from '../../operations/projects/project-secrets.js';
import {
  applyRelease,
  describeRelease,
  type PreparedRelease,
  planRelease,
  prepareRelease,
  type ReleaseResponse,
  withProjectHint,
} from '../../operations/projects/release.js';
import { callScheduler, fetchProject } from '../../operations/projects/session.js';
import type {
  DeployProjectRequest,
  DeployProjectResult,
  ProjectPreview,
  StoredProject,
} from '../../web/projects-protocol.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { diffConvertedProject } from './compose-diff.js';
import { requireOperateLevel, revisionOf } from './definition-input.js';
import { createEnvMask } from './env-mask.js';
import { readPastedEnv, readPastedProject } from './pasted-project.js';
import { openProjectSession, type WebProjectSession } from './project-session.js';

type Request = Omit<DeployProjectRequest, 'ask'>;

export async function fetchProjectDefinition(context: BrowserClientContext, name: string): Promise<StoredProject> {
  return toStoredProject(await fetchProject(name, await openProjectSession(context)));
}

export async function deployProject(context: BrowserClientContext, request: Request): Promise<DeployProjectResult> {
  await requireOperateLevel(context, 'projects');
  const { base, input } = request;
  const env = readPastedEnv(input.env);
  const publicText = [input.text, input.name, input.role, base?.name].join('\n');
  const mask = createEnvMask(env.variables, publicText);
  const session = await openProjectSession(context);
  try {
    const result = await release(readPastedProject(input, env), request, session);
    if (result.outcome === 'conflict') return result;
    const lines = result.lines.map((line) => ({ ...line, text: mask(line.text) }));
    return { ...result, lines, diff: result.diff.map(mask), urls: result.urls.map(mask) };
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    throw new MesoError(error.code, mask(error.message), { suggestions: error.suggestions.map(mask) });
  }
}

async function release(
  written: LocalProject,
  request: Request,
  session: WebProjectSession,
): Promise<DeployProjectResult> {
  const { features } = await callScheduler(session, (signal) => session.services.native.info(signal));
  if (!features.includes('releases'))
    throw new MesoError(
      'REFUSED',
      'The scheduler is too old to release a project from the web UI. Upgrade all masters, or use: mesoctl project deploy',
    );
  const project = features.includes('file-access') ? written : withReadOnlyFiles(written);
  try {
    return await releaseIfReviewed(await prepareRelease(project, session), request, session);
  } catch (error) {
    const advised = withConflictAdvice(error, 'version-mismatch', ['review the changes again']);
    throw request.base === undefined ? withProjectHint(advised, project) : advised;
  }
}

async function releaseIfReviewed(
  prepared: PreparedRelease,
  request: Request,
  session: WebProjectSession,
): Promise<DeployProjectResult> {
  const { base, reviewed } = request;
  const { current, project } = prepared;
  const stored = current && toStoredProject(current);
  if (base !== undefined && base.name !== project.name)
    throw new MesoError(
      'BAD_INPUT',
      project.source.locate(['name'], `the name must remain ${base.name}. For a copy, create a new project.`),
    );
  if (base !== undefined && stored === undefined)
    throw new MesoError(
      'NOT_FOUND',
      `The project ${base.name} has been deleted. To create it again, copy this text into a new project.`,
    );
  if (base !== undefined && stored !== undefined && stored.revision !== base.revision)
    return { outcome: 'conflict', current: stored };
  const options = { ...request.options, if_version: current === undefined ? null : String(current.release.number) };
  const response = await planRelease(prepared, options, session);
  const hidden = await warnOfHiddenFiles(
    response.plan,
    prepared.secrets.source.value as ProjectDocument,
    session.catalog,
  );
  const planned = toPreview(prepared, response, request.input.text);
  const preview = { ...planned, lines: [...planned.lines, ...hidden] };
  if (reviewed === undefined) return preview;
  if (reviewed !== preview.digest) return { ...preview, outcome: 'outdated' };
  await setSecrets(prepared.secrets, session);
  const { plan } = await applyRelease(prepared, options, session);
  return { ...preview, outcome: 'applied', release: plan.release };
}

function toPreview(prepared: PreparedRelease, response: ReleaseResponse, text: string): ProjectPreview {
  const { current, secrets } = prepared;
  const { plan, warnings } = response;
  const general = warnings.flatMap(({ message, path }) => (path === undefined ? warningLine(message) : []));
  const effects = plan.services.map(({ change, keys, name }) => [name, change, keys]);
  const versions = secrets.changes.map(({ expected: { secret } }) => [secret.name, secret.version]);
  const state = [plan.name, plan.release, current?.release.created_at, effects, plan.removed, plan.volumes, versions];
  return {
    outcome: plan.new || secrets.changes.length > 0 ? 'planned' : 'unchanged',
    name: plan.name,
    role: chosenRoleOf(String(secrets.source.value.role)),
    release: plan.release,
    isUpdate: current !== undefined,
    hasLeftOvers: plan.left_over.length > 0,
    lines: [...general, ...describeRelease(prepared, response, { isDryRun: true, keepsIds: false })],
    diff: diffDefinition(prepared, text),
    urls: listUrls(secrets.source.value as ProjectDocument),
    digest: revisionOf(JSON.stringify(state)),
  };
}

function listUrls({ services }: ProjectDocument): readonly string[] {
  const routes = Object.values(services).flatMap((service) => ('routes' in service && service.routes) || []);
  return [...new Set(routes.flatMap((route) => (typeof route === 'string' ? route : (route.url ?? []))))];
}

function diffDefinition({ current, project, secrets }: PreparedRelease, text: string) {
  if (current === undefined) return [];
  return project.composeName === undefined
    ? diffLines(printProjectDefinition(current), text)
    : diffConvertedProject(current, secrets.source.value);
}

function toStoredProject(project: ProjectResource): StoredProject {
  const { definition, modified, name, release } = project;
  const text = printProjectDefinition(project);
  const labels = Object.values((definition as ProjectDocument).services).map((one) => one.labels);
  const hasFailed = ['failed', 'rolling-back', 'rolled-back'].includes(release.state);
  const cautions = [
    hasFailed &&
      `This is the definition of release ${release.number}, which did not succeed. Correct its fault, or the next release repeats it.`,
    modified &&
      'A service was changed outside a release. This definition lacks that change, and releasing it undoes the change.',
  ];
  return {
    name,
    text,
    revision: revisionOf(text),
    composeName: labels.map((one) => one?.[COMPOSE_PROJECT_LABEL]).find((one) => one !== undefined) ?? name,
    cautions: cautions.filter((one) => one !== false),
  };
}
