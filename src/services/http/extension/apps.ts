/** The read-only routes below `/mesoctl/v1` for apps and their histories. */

import { hostAndPort } from '../../../net/address.js';
import { workingSetMbOf } from '../../../wire/usage.js';
import { appFilter, compareApps } from '../../api/app-order.js';
import type { AppHistory, AppListPage, AppReport } from '../../api/reports.js';
import { withoutPluginData } from '../../api/volume-storage.js';
import { reportTargets } from '../../core/decisions/report-targets.js';
import { findBlockedRestart } from '../../core/decisions/restart-blockers.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import { asReported, deploymentsOf } from '../../core/read/app-facts.js';
import { SAMPLE_SIZE } from '../../core/read/instance-summary.js';
import { appStatusOf } from '../../core/read/problems.js';
import { appSecretStatuses, findSecretAwaitedByApp } from '../../core/read/secret-reports.js';
import { summarizeTraffic, trafficHistoryOf } from '../../core/read/traffic-reports.js';
import { memberIndexOf } from '../../core/state/member-indexes.js';
import { findOwningProject } from '../../core/state/projects.js';
import { namedMountsOf, withEarlierVolumes } from '../../formats/marathon/compose-volumes.js';
import { findReachableEndpoint } from '../../placement/task/task-addresses.js';
import { followsDefaultRollback, withVersionNumbers } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import { dataHostPathsOf } from '../../spec/app-traits.js';
import { haveSameTasks, isDeepEqual } from '../../spec/configuration.js';
import { memberNameOf } from '../../spec/members.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { mapFiles, withoutContent } from '../../spec/secrets/file-map.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices, toJsonArrayInTimeSlices } from '../in-slices.js';
import { appNotFoundReply, ErrorReply, jsonReply, type Reply } from '../reply.js';
import { routeFeedOf } from './route-feed.js';

export async function listApps({ isEarlierCommand, query, permissions, services }: ApiRequest): Promise<Reply> {
  const { view } = services;
  const apps = [...view.apps.values()].filter(({ spec }) => permissions.maySee(spec));
  const first = query.get('first');
  if (first !== null) {
    if (!/^\d{1,4}$/.test(first)) return new ErrorReply(422, '"first" must be an integer from 0 to 9999');
    return jsonReply(await firstApps(view, apps, { first: Number(first), text: query.get('text') ?? '' }));
  }
  // If an app has exactly the id in `prefer`, return only that app. A client that resolves a name then needs no others.
  const preferred = query.get('prefer');
  const exact = apps.find(({ spec }) => spec.id === preferred);
  const write = (app: App) => {
    const report = buildAppReport(view, app);
    // The command of 0.2.0 compares a file with the report of `showApp` only if the list shows `files`. The volumes
    // cannot be added here instead, because the command of 0.3.0 would restore backups into them.
    const needsDetails = isEarlierCommand && namedMountsOf(app.spec).length > 0;
    return [needsDetails ? { ...report, spec: { ...report.spec, files: report.spec.files ?? {} } } : report];
  };
  return {
    status: 200,
    body: await toJsonArrayInTimeSlices(exact ? [exact] : apps, write, { before: '{"apps":[', after: ']}' }),
  };
}

async function firstApps(
  view: ServicesView,
  apps: readonly App[],
  { first, text }: { readonly first: number; readonly text: string },
): Promise<AppListPage> {
  const fits = appFilter(text);
  const found: (Pick<AppReport, 'id' | 'state' | 'problem'> & { readonly app: App })[] = [];
  const now = Date.now();
  let complete = 0;
  await forEachInTimeSlices(apps, (app) => {
    const { id } = app.spec;
    const { problem, ready, state } = appStatusOf(view, app, now);
    const listed = { id, app, state, problem };
    if (app.isDeleting || ready >= desiredInstancesOf(view, app.spec)) complete += 1;
    if (fits(listed)) found.push(listed);
  });
  const page = found.sort(compareApps).slice(0, first);
  return {
    apps: page.map(({ app }) => buildAppReport(view, app)),
    total: apps.length,
    complete,
    fitting: found.length,
  };
}

export function showApp({ isEarlierCommand, permissions, services }: ApiRequest, id: string): Reply {
  const { view } = services;
  const app = view.apps.get(id);
  if (app === undefined || !permissions.maySee(app.spec)) return appNotFoundReply(id);
  const now = Date.now();
  // Reservations of an earlier app with this id may belong to another role.
  const reservations = view
    .reservationsOf(id)
    .filter((reservation) => permissions.maySee(reservation))
    .map(withoutPluginData);
  const shared = [...new Set(sharedVolumesOf(app.spec))]
    .flatMap((volume) => view.sharedVolumeOf(volume).current ?? [])
    .filter((copy) => copy.networkVolumes !== undefined && permissions.maySee(copy));
  const homes = dataHostPathsOf(app.spec).length > 0 ? view.hostPathHomesOf(id)?.agents : undefined;
  const versions = withVersionNumbers(view.versionsOf(id)).filter(({ spec }) => permissions.maySee(spec));
  const routes = app.spec.routes && routeFeedOf(services).report(permissions, id).routes;
  return jsonReply({
    ...buildAppReport(view, app, now),
    // The command of 0.2.0 refuses to deploy a named volume to a running app that reports no persistent volume.
    spec: isEarlierCommand
      ? withEarlierVolumes(app.spec, (volume) => view.sharedVolumeOf(volume).current?.size ?? 1)
      : app.spec,
    instances: buildInstanceReports(view, app, now),
    targets: reportTargets(view, app, now),
    heldInstance: findBlockedRestart(view, app, now),
    areHealthKillsHeld: view.areHealthKillsHeld || undefined,
    reservations,
    sharedNetworkVolumes: shared.length > 0 ? shared.map(withoutPluginData) : undefined,
    disconnectedHomes: homes?.flatMap(({ agentId, host }) => (view.agents.get(agentId)?.isAway ? host : [])),
    routes: routes?.map(({ backends, key, problems, servedBy, urls }) => ({
      key,
      ready: backends.length,
      servedBy,
      urls,
      problems,
      traffic: summarizeTraffic(view.traffic, { app: id, route: key }, now),
    })),
    isUnchecked: (app.spec.routes && view.uncheckedVersionOf(id) === app.version) || undefined,
    trafficHistory: trafficHistoryOf(view.traffic, id, versions, now, view.projects.get(projectNameOf(id) ?? '')),
    events: view.eventsOf(id),
    endedTasks: view.endedTasksOf(id),
    recentAgents: view.recentAgentsOf(id),
  } satisfies AppReport);
}

export function buildInstanceReports(view: ServicesView, app: App, now: number): NonNullable<AppReport['instances']> {
  return Array.from(view.instancesOf(app.spec.id).values(), (instance) => {
    const { configId, ...reported } = asReported(view, instance, now);
    const index = app.spec.hasMembers && memberIndexOf(view, instance.id);
    const member = index === undefined ? undefined : memberNameOf(app.spec, index);
    const address = addressOf(view, app, instance);
    return { ...reported, version: configId, taskId: taskIdOf(instance), address, member };
  });
}

/** Returns the app's versions, except those with a role that the caller may not see. */
export function showHistory(
  { permissions, services: { view }, treatsPodsAsApps: isCommand }: ApiRequest,
  id: string,
): Reply {
  const app = view.apps.get(id);
  if (app === undefined || !permissions.maySee(app.spec)) return appNotFoundReply(id);
  const versions = withVersionNumbers(view.versionsOf(id)).filter(({ spec }) => permissions.maySee(spec));
  return jsonReply({ versions: isCommand ? withRollbackMarked(versions) : versions } satisfies AppHistory);
}

/**
 * The commands of 0.3.0 and 0.4.0 roll back to the newest healthy version whose definition or digests differ from the
 * current ones. After a default rollback, `app deploy || app rollback` would therefore go back twice. A digest for a name
 * that no image can have makes them choose the restored version, and they never show it.
 */
function withRollbackMarked<Version extends App>(versions: readonly Version[]): readonly Version[] {
  const [current, ...older] = versions;
  if (current === undefined || !followsDefaultRollback(versions)) return versions;
  return [{ ...current, imageDigests: { ...current.imageDigests, '(rolled back)': '' } }, ...older];
}

/** Builds an app's report, without file contents. Apps that are being deleted have one too, so users can follow the deletion. */
export function buildAppReport(view: ServicesView, app: App, now = Date.now()): AppReport {
  const { id } = app.spec;
  const { outdated, problem, ready, readySample, state, verdict } = appStatusOf(view, app, now);
  const load = view.usage.get(id);
  const claim = view.scopes.claimsOf(id).find(({ scope }) => scope.name === app.spec.scope);
  return {
    id,
    project: findOwningProject(view, app.spec),
    state,
    verdict,
    spec: mapFiles(app.spec, withoutContent),
    imageDigests: app.imageDigests,
    version: app.version,
    versions: withVersionNumbers(view.versionsOf(id).map(toVersionReport)),
    wanted: app.isDeleting ? 0 : desiredInstancesOf(view, app.spec),
    ready,
    outdated,
    problem,
    used: load && { cpus: load.cpus, memMb: load.mem_mb, workingSetMb: workingSetMbOf(load) },
    traffic: summarizeTraffic(view.traffic, { app: id }, now),
    by: app.by,
    addresses: readySample.flatMap((instance) => addressOf(view, app, instance) ?? []).slice(0, SAMPLE_SIZE),
    deployments: deploymentsOf(view, id),
    scope: claim && { name: claim.scope.name, names: claim.names, address: claim.address },
    rollout: view.rolloutOf(id),
    autoscaling: view.autoscalingOf(id),
    updateBlocker: app.spec.allAgents && view.updateBlockerOf(id),
    precedingRollout: app.precedingRollout,
    lastFailure: view.lastFailureOf(id),
    leaderVacancy: app.spec.leader && view.leaderVacancyOf(id),
    wait: view.waitOf(id),
    secrets: appSecretStatuses(view, app),
    awaitedSecret: findSecretAwaitedByApp(view, app),
  };
}

function toVersionReport(app: App, at: number, versions: readonly App[]): AppReport['versions'][number] {
  const { by, failure, isUnproven, number, version } = app;
  const before = versions[at + 1];
  const isContinuation =
    before !== undefined &&
    (before.lastConfigChangeAt === app.lastConfigChangeAt ||
      (!isDeepEqual(before.secretVersions, app.secretVersions) && haveSameTasks(before, app)));
  return {
    version,
    number,
    by,
    failure,
    isUnproven: isUnproven || undefined,
    isContinuation: isContinuation || undefined,
  };
}

/** Returns the instance's reachable HOST:PORT, using the ports of the app version that it runs. */
function addressOf(view: ServicesView, app: App, instance: Instance): string | undefined {
  const isOwn = ({ lastConfigChangeAt }: App) => lastConfigChangeAt === instance.configId;
  const { spec } = isOwn(app) ? app : (view.versionsOf(app.spec.id).find(isOwn) ?? app);
  const endpoint = findReachableEndpoint(spec, instance);
  return endpoint && hostAndPort(endpoint.host, endpoint.port);
}
