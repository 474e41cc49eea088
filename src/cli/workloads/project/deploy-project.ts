/**
 * Implements `project deploy`, and `app deploy` of a project. The command builds the images and stores the secrets, and
 * the scheduler runs the release.
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import type { ProjectChangeResponse } from '../../../services/api/changes.js';
import type { ReleaseResource } from '../../../services/api/projects.js';
import { findBuilds } from '../../../services/formats/native/builds.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import type { DefinitionSource } from '../../../services/formats/parse-definitions.js';
import { isPrivatePort } from '../../../services/spec/app-traits.js';
import { serviceChangesOf } from '../../../views/fields/services/plan-lines.js';
import { warnOfHiddenFiles } from '../../../views/operations/projects/hidden-files.js';
import { type LocalProject, withReadOnlyFiles } from '../../../views/operations/projects/local-project.js';
import { setSecrets } from '../../../views/operations/projects/project-secrets.js';
import {
  applyRelease,
  describeRelease,
  planRelease,
  prepareRelease,
  type ReleaseResponse,
  withProjectHint,
} from '../../../views/operations/projects/release.js';
import { confirm } from '../../shared/input/confirm.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { type ServicesSession, send, withServicesSession } from '../../shared/sessions/services-session.js';
import { waitForChanges } from '../../shared/waiting/wait-for-changes.js';
import { printBridgeWarning, printTaskWarnings } from '../../shared/waiting/wait-reports.js';
import { type AppDeployFlags, printPlanLines, printRecords } from '../app/apply-documents.js';
import type { AppDeleteFlags } from '../app/change-apps.js';
import { formatAppUrls } from '../route/route-messages.js';
import { CliVolumeCatalog } from '../volume/volume-catalog.js';
import { type BuildFlags, buildImages } from './build-images.js';
import { type ProjectFileFlags, readProject, readProjectSources } from './read-project.js';
import { awaitRelease } from './wait-for-release.js';

export interface ProjectDeployFlags extends AppDeployFlags, AppDeleteFlags, BuildFlags, ProjectFileFlags {
  readonly prune: boolean;
  readonly pull?: boolean | undefined;
  readonly 'no-start'?: boolean | undefined;
  readonly 'accept-data-risk'?: boolean | undefined;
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
    if (isAppDeploy) await printRecords(serviceChangesOf(plan), session, flags);
    else if (flags.json) await session.console.print(`${JSON.stringify({ plan, release: outcome.release ?? null })}\n`);
    return 0;
  });
}

async function release(project: LocalProject, session: ServicesSession, flags: ProjectDeployFlags): Promise<Outcome> {
  const { cluster, services } = session;
  const { directory, hasFilesInVolumes, name, variables } = project;
  const unbuilt = await prepareRelease(project, session);
  const { secrets } = unbuilt;
  const { documents, pending } = await buildImages([{ ...secrets.source, directory, variables }], flags, session);
  const prepared = { ...unbuilt, documents };
  const { force, prune, pull } = flags;
  const options = { force, prune, pull, no_start: flags['no-start'], accept_data_risk: flags['accept-data-risk'] };
  const printPlan = (response: ReleaseResponse) => {
    const style = { isDryRun: flags['dry-run'], keepsIds: !session.console.isTerminal };
    printPlanLines(describeRelease(prepared, response, style), session.console);
    return response.plan;
  };
  const asksToPrune = prune && cluster.context?.confirm === 'name';
  // `apply` is atomic, so a separate plan is needed only for a dry run, or before storing secrets, prompting the
  // user or checking files.
  const planned =
    flags['dry-run'] || asksToPrune || secrets.changes.length > 0 || hasFilesInVolumes
      ? printPlan(await planRelease(prepared, { ...options, pending_images: pending }, session))
      : undefined;
  if (planned !== undefined) {
    const catalog = new CliVolumeCatalog(cluster, services);
    printPlanLines(await warnOfHiddenFiles(planned, secrets.source.value as ProjectDocument, catalog), session.console);
  }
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
    const applied = await applyRelease(prepared, options, session);
    const plan = planned === undefined ? printPlan(applied) : applied.plan;
    const change = { session, interrupts, timeoutMs: cluster.timeoutMs };
    const { release, status } = await awaitRelease(change, name, plan.release, {
      detach: flags.detach,
      isNew: plan.new,
    });
    if (status !== 0 || flags.detach || release?.verdict.state !== 'ok') return { status, plan, release };
    // A release checks only the services that it changes. The others are checked here, so that the command does not
    // report success while one of them fails.
    const apps = serviceChangesOf(plan).filter(({ kind }) => kind === 'app');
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
