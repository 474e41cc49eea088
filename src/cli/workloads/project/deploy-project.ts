/**
 * Implements `project deploy`, and `app deploy` of a project. The command builds the images and stores the secrets, and
 * the scheduler runs the release.
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { describeChangedRules } from '../../../compose/changed-rules.js';
import type { PlanResponse, ProjectChangeResponse } from '../../../services/api/changes.js';
import type { ReleaseResource } from '../../../services/api/projects.js';
import { findBuilds } from '../../../services/formats/native/builds.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import type { DefinitionSource } from '../../../services/formats/parse-definitions.js';
import { isPrivatePort } from '../../../services/spec/app-traits.js';
import { confirm } from '../../shared/input/confirm.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { type ServicesSession, send, withServicesSession } from '../../shared/sessions/services-session.js';
import { waitForChanges } from '../../shared/waiting/wait-for-changes.js';
import { printBridgeWarning, printTaskWarnings } from '../../shared/waiting/wait-reports.js';
import {
  type AppDeployFlags,
  applyDocuments,
  planDocuments,
  printRecords,
  printWarnings,
} from '../app/apply-documents.js';
import type { AppDeleteFlags } from '../app/change-apps.js';
import { formatAppUrls } from '../route/route-messages.js';
import { type BuildFlags, buildImages } from './build-images.js';
import { warnOfHiddenFiles } from './hidden-files.js';
import { changesOf, printPlan } from './print-plan.js';
import { pendingSecretsOf, planSecrets, printSecretPlan, setSecrets } from './project-secrets.js';
import {
  type LocalProject,
  type ProjectFileFlags,
  printNotes,
  readProject,
  readProjectSources,
  requireSameProject,
  withReadOnlyFiles,
  withServiceLines,
} from './read-project.js';
import { withStoredVolumeNames } from './volume-names.js';
import { awaitRelease } from './wait-for-release.js';

export interface ProjectDeployFlags extends AppDeployFlags, AppDeleteFlags, BuildFlags, ProjectFileFlags {
  readonly prune: boolean;
  readonly pull?: boolean | undefined;
  readonly 'no-start'?: boolean | undefined;
}

interface Outcome {
  readonly status: number;
  readonly plan: ProjectChangeResponse;
  readonly release?: ReleaseResource | undefined;
}

export async function deployProjectFiles(flags: ProjectDeployFlags): Promise<number> {
  return deployProject(await readProjectSources(flags), flags, { isAppDeploy: false });
}

/** Deploys a project and returns the exit status. `isAppDeploy` selects the JSON format and the warnings of `app deploy`. */
export function deployProject(
  sources: readonly DefinitionSource[],
  flags: ProjectDeployFlags,
  { isAppDeploy }: { readonly isAppDeploy: boolean },
): Promise<number> {
  const project = { ...readProject(sources, flags), ...(!isAppDeploy && { changedRules: [] }) };
  const isStaged = flags.hasEarlierRules && project.composeName !== undefined;
  return withServicesSession(flags, async (session) => {
    const { features } = await send(session, (signal) => session.services.native.info(signal));
    if (!features.includes('releases') && findBuilds(project.source.value).length > 0)
      throw new MesoError('REFUSED', '"build" needs the image store of the masters: upgrade all of them first');
    const deploy =
      features.includes('releases') && !isStaged
        ? release
        : (await import('./fallback/deploy-in-stages.js')).deployInStages;
    const supported = features.includes('file-access') ? project : withReadOnlyFiles(project);
    const outcome: Outcome = await deploy(supported, session, flags).catch((error) => {
      throw withProjectHint(error, project);
    });
    const { plan, status } = outcome;
    if (status !== 0) return status;
    if (!flags['dry-run'] && !flags.detach) await printAddresses(project, session);
    if (isAppDeploy) await printRecords(changesOf(plan), session, flags);
    else if (flags.json) await session.console.print(`${JSON.stringify({ plan, release: outcome.release ?? null })}\n`);
    return 0;
  });
}

/**
 * Adds a hint to a NOT_ALLOWED error that another role may be using the project's name. That role's apps, jobs and
 * secrets are hidden, so the conflict appears only as a denied permission.
 */
function withProjectHint(error: unknown, { composeName, name }: LocalProject): unknown {
  if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED') return error;
  const hint = `The project's apps, jobs and secrets are named after it. If another role uses the project name ${name}, choose another${composeName === undefined ? '' : ' with --project'}`;
  return new MesoError(error.code, `${error.message}\n${hint}`, error);
}

async function release(project: LocalProject, session: ServicesSession, flags: ProjectDeployFlags): Promise<Outcome> {
  const { cluster, services } = session;
  const { directory, hasFilesInVolumes, inactiveServices, name, variables } = project;
  const current = await send(session, (signal) => services.native.project({ name }, signal));
  requireSameProject(project, Object.values((current?.definition as ProjectDocument | undefined)?.services ?? {}));
  const secrets = await planSecrets(await withStoredVolumeNames(project, session), current?.role, session);
  const { documents, pending } = await buildImages([{ ...secrets.source, directory, variables }], flags, session);
  const { force, prune, pull } = flags;
  const options = { force, prune, pull, keep: [...inactiveServices], no_start: flags['no-start'] };
  const printPlanOf = async (sent: Promise<Pick<PlanResponse, 'project' | 'warnings'>>) => {
    const response = await withServiceLines(project, sent);
    const plan = response.project as ProjectChangeResponse;
    printNotes(project, flags['dry-run'] ? undefined : plan, session.console);
    warnOfChangedRules(project, plan, session);
    printWarnings(response, session);
    printSecretPlan(secrets, session);
    const unprinted = plan.secrets?.filter((one) => !secrets.changes.some(({ request }) => request.name === one.name));
    printPlan({ ...plan, secrets: unprinted }, session, flags['dry-run']);
    return plan;
  };
  const asksToPrune = prune && cluster.context?.confirm === 'name';
  // `apply` is atomic, so a separate plan is needed only for a dry run, or before storing secrets, prompting the
  // user or checking files.
  const planned =
    flags['dry-run'] || asksToPrune || secrets.changes.length > 0 || hasFilesInVolumes
      ? await printPlanOf(
          planDocuments(
            documents,
            { ...options, pending_images: pending, pending_secrets: pendingSecretsOf(secrets) },
            session,
          ),
        )
      : undefined;
  if (planned !== undefined) await warnOfHiddenFiles(planned, secrets.source.value as ProjectDocument, session);
  if (planned !== undefined && flags['dry-run']) return { status: 0, plan: planned };
  if (asksToPrune && planned !== undefined && planned.removed.length > 0) {
    const question = {
      text: `Delete ${formatCountWithNoun(planned.removed.length, 'service')}?`,
      items: planned.removed,
    };
    if (!(await confirm(question, { ...flags, noInput: flags['no-input'] }, cluster)))
      return { status: 1, plan: planned };
  }
  await setSecrets(secrets, session);
  const interrupts = new InterruptSignalListener(1);
  try {
    const sent = applyDocuments(documents, options, session);
    const plan =
      planned === undefined
        ? await printPlanOf(sent)
        : ((await withServiceLines(project, sent)).project as ProjectChangeResponse);
    const change = { session, interrupts, timeoutMs: cluster.timeoutMs };
    const { release, status } = await awaitRelease(change, name, plan.release, {
      detach: flags.detach,
      isNew: plan.new,
    });
    if (status !== 0 || flags.detach || release?.verdict.state !== 'ok') return { status, plan, release };
    // A release checks only the services that it changes. The others are checked here, so that the command does not
    // report success while one of them fails.
    const apps = changesOf(plan).filter(({ kind }) => kind === 'app');
    const unchanged = apps.filter((app) => app.change === 'none');
    const last = await waitForChanges(change, unchanged, { onSettled: () => undefined });
    const changed = last === 0 ? apps.filter((one) => !unchanged.includes(one)) : [];
    const reads = changed.map((app) => send(session, (signal) => services.app(`/${app.name}`, signal)));
    const reports = (await Promise.all(reads)).filter((report) => report !== undefined);
    for (const report of reports) {
      printTaskWarnings(report, undefined, change);
      for (const line of formatAppUrls(report)) session.console.printMessage(line);
    }
    await printBridgeWarning(name, reports, change);
    return { status: last, plan, release };
  } finally {
    interrupts.close();
  }
}

/** Warns in the release that creates a service, or adopts it from 0.2.0. An adopted service keeps its own volumes. */
function warnOfChangedRules(
  { changedRules = [] }: LocalProject,
  plan: ProjectChangeResponse,
  { console }: ServicesSession,
): void {
  const isCreated = (service: string) => plan.services.some((one) => one.name === service && one.change === 'create');
  const due = changedRules.filter(
    ({ rule, service }) => isCreated(service) || (plan.release === 1 && rule !== 'volume'),
  );
  if (plan.new && due.length > 0) console.printMessage(`warning: ${describeChangedRules(due)}`);
}

/** Prints one ready instance's address for each published port, so that the user can connect without an ingress. */
async function printAddresses({ name, ports, source }: LocalProject, session: ServicesSession): Promise<void> {
  for (const [service, { published }] of ports) {
    if (published.length === 0 || !Object.hasOwn(source.value.services as object, service)) continue;
    const report = await send(session, (signal) => session.services.app(`/${name}/${service}`, signal));
    const place = report?.instances?.find(({ isReady }) => isReady)?.place;
    for (const [i, { containerPort, labels, protocol }] of (report?.spec.container?.portMappings ?? []).entries())
      if (place !== undefined && published.includes(containerPort))
        session.console.printMessage(
          `${name}/${service}: port ${containerPort}/${protocol} is at ${place.host}:${place.ports[i]}${isPrivatePort({ labels }) ? ' (private)' : ''}`,
        );
  }
}
