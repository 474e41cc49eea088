/** Describes an app's failing requests, with the instances, dependency and change that may explain them. Pure; times are Unix ms. */

import { formatAge, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { taskLogsCommand } from '../../api/messages/failure-remedy.js';
import { REQUEST_CHECK_REMEDY } from '../../diagnosis/app-advice.js';
import { clearlyExceeds, failureRateOf, MIN_REQUESTS, sumOutcomes } from '../../diagnosis/failure-rate.js';
import { type Harm, outcomesOf } from '../../diagnosis/request-harm.js';
import { RECENT_CHANGE_MS } from '../../diagnosis/route-incident.js';
import { withVersionNumbers } from '../../records/app-versions.js';
import { type App, isRolloutActive } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import { isReleaseActive } from '../../records/projects.js';
import type { Advice } from '../../records/verdict.js';
import { isResidentApp } from '../../spec/app-traits.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { dependenciesOf, findFailingDependency } from '../decisions/failing-dependency.js';
import { TRAFFIC_BUCKET_MS } from '../model/traffic-store.js';
import type { ServicesView } from '../model/view.js';

const MAX_NAMES = 3;
const INSTANCE_WINDOW_MS = 60_000;
const HARM_TEXTS: Readonly<Record<Harm['kind'], string>> = {
  failed: 'failed',
  abandoned: 'failed or got no response before the client gave up',
  rejected: 'got a 4xx status',
};

/** The likeliest cause. Its `clause` is part of the summary, which is the headline of a notification. */
interface Suspect {
  readonly clause: string;
  readonly advice: Advice;
  readonly agentIds?: readonly string[];
  readonly areConnectionsFailing?: true;
}

type FailingInstances = ReturnType<typeof findFailingInstances>['failing'];

export function findRequestProblem(view: ServicesView, app: App, now: number): ServiceProblem | undefined {
  const { id, requestCheck, routes } = app.spec;
  const incidents = routes && view.routeIncidentsOf(id);
  if (routes === undefined || requestCheck === false || app.isDeleting) return undefined;
  if (incidents === undefined) return findFailedRequestCheck(view, app);
  const all = [...incidents.values()];
  const { kind, surge } = all.reduce((a, b) => (b.outcomes.failures > a.outcomes.failures ? b : a));
  const since = Math.min(...all.map((incident) => incident.since));
  const { failures, requests } = sumOutcomes(all.filter((one) => one.kind === kind).map(({ outcomes }) => outcomes));
  const from = Math.max(since, now - INSTANCE_WINDOW_MS);
  const { failing, areOthersServing, sampleTaskId } = findFailingInstances(view, id, kind, from, now);
  const { gatewayErrors = 0, ...counts } = view.traffic.total({ app: id }, from, now);
  const isUnanswered = gatewayErrors > outcomesOf(kind, counts).failures / 3;
  const change = findLastChange(view, app, since);
  const logs = sh`mesoctl app logs ${workloadName(id)}`;
  const dependency = suspectDependency(view, app, since, now);
  const lastAt = (kind === 'failed' ? view.traffic.lastFailureAt(id) : undefined) ?? now;
  // What was observed comes before a change, which only happened at the same time.
  const { advice, agentIds, areConnectionsFailing, clause }: Suspect =
    dependency ??
    (areOthersServing ? suspectInstances(failing, isUnanswered) : undefined) ??
    suspectFullAgent(view, app) ??
    suspectRestart(view, app, since, lastAt, logs) ??
    (isUnanswered ? suspectConnections(failing, logs) : undefined) ??
    (change && suspectChange(change, logs)) ??
    suspectTraffic(surge !== undefined, logs);
  const cause = [
    `${failures} of the last ${requests} requests ${HARM_TEXTS[kind]}`,
    isUnanswered &&
      "many got 502 or 504, so the ingress's connections to the instances fail, unless the app sends that status",
    surge && `the traffic had risen to ${surge} times its usual rate`,
    failing.length > 0 && `failing instances: ${listSome(failing.map(({ host, taskId }) => `${taskId} on ${host}`))}`,
    change && `the last change was ${change.text}, ${formatAge(change.leadMs / 1000)} before the failures began`,
  ];
  const code = all.some(({ isCritical }) => isCritical) ? 'requests-failing' : 'requests-degraded';
  const summary = `fails ${code === 'requests-failing' ? '' : 'some '}requests to ${listSome([...incidents.keys()])}${clause}`;
  const commands = [...(dependency ? [] : [sh`mesoctl why app ${workloadName(id)}`]), ...(advice.commands ?? [])];
  // The log of a task that has crashed explains more than that of its replacement.
  const crash = view.lastFailureOf(id);
  const taskId = crash?.state === 'TASK_FAILED' && crash.at >= from ? crash.taskId : sampleTaskId;
  const details = { summary, cause: cause.filter(Boolean).join('; '), since, agentIds, areConnectionsFailing, taskId };
  return { kind: 'app', id, code, severity: SEVERITIES[code], advice: { ...advice, commands }, ...details };
}

/** Whether the app's incidents are of failed requests, and it has answered enough requests since its last failure. */
export function haveRequestsRecovered(view: ServicesView, appId: string, now: number): boolean {
  const [incidents, lastAt] = [view.routeIncidentsOf(appId), view.traffic.lastFailureAt(appId)];
  if (lastAt === undefined || !incidents?.values().every(({ kind }) => kind === 'failed')) return false;
  return view.traffic.total({ app: appId }, lastAt + 2 * TRAFFIC_BUCKET_MS.fine, now).requests >= MIN_REQUESTS;
}

/** The verdict of a version that has failed its request check stays `unhealthy`, even after the requests have ended. */
function findFailedRequestCheck(
  view: ServicesView,
  { lastConfigChangeAt, spec: { id } }: App,
): ServiceProblem | undefined {
  const cause = view.requestFailureOf(id);
  if (cause === undefined || isRolloutActive(view.rolloutOf(id))) return undefined;
  const advice = { text: REQUEST_CHECK_REMEDY, commands: [sh`mesoctl why app ${workloadName(id)}`] };
  const code = 'requests-degraded';
  const details = {
    summary: 'runs a version that has failed its request check',
    since: Date.parse(lastConfigChangeAt),
  };
  return { kind: 'app', id, code, severity: SEVERITIES[code], cause, advice, ...details };
}

function findFailingInstances(view: ServicesView, appId: string, kind: Harm['kind'], from: number, now: number) {
  const instances = view.instancesOf(appId);
  const counts = view.traffic
    .byInstance(appId, from, now)
    .filter((one) => instances.get(one.instanceId)?.isReady)
    .map((one) => ({ ...one, ...outcomesOf(kind, one) }));
  const bad = counts.filter((one) => clearlyExceeds(one, 0, 1));
  const others = sumOutcomes(counts.filter((one) => !clearlyExceeds(one, 0, 1)));
  const failing = bad.flatMap(({ agentId, instanceId }) => {
    const instance = instances.get(instanceId);
    return instance?.place?.agentId === agentId
      ? { agentId, host: instance.place.host, taskId: taskIdOf(instance) }
      : [];
  });
  const areOthersServing =
    others.requests >= MIN_REQUESTS &&
    !clearlyExceeds(others, 0) &&
    clearlyExceeds(sumOutcomes(bad), failureRateOf(others));
  // Not every ingress counts by instance.
  const sample =
    instances.get(counts.find((one) => one.failures > 0)?.instanceId ?? '') ??
    [...instances.values()].find((one) => one.isReady);
  return { failing, areOthersServing, sampleTaskId: failing[0]?.taskId ?? (sample && taskIdOf(sample)) };
}

interface Change {
  readonly text: string;
  /** The time from the change to the first failures. */
  readonly leadMs: number;
  /** Undefined if the change is too old to be a suspect, or created the app. */
  readonly advice: ((logs: string) => Advice) | undefined;
}

/** Returns the migration or version that most recently preceded the failures. `since` is the start of a bucket. */
function findLastChange(view: ServicesView, app: App, since: number): Change | undefined {
  const [migration, version] = [findLastMigration(view, app, since), findLastVersion(view, app, since)];
  if (migration === undefined || version === undefined) return migration ?? version;
  return migration.isRunning || migration.leadMs < version.leadMs ? migration : version;
}

/** A migration can lock the tables of the app that keeps serving while it runs. */
function findLastMigration(view: ServicesView, { spec }: App, since: number) {
  const releases = view.projects.get(projectNameOf(spec.id) ?? '') ?? [];
  const release = releases.find(({ plan }) => plan.createdAt < since + TRAFFIC_BUCKET_MS.fine);
  const runs = Object.entries(release?.steps ?? {}).filter(([, { runId }]) => runId !== undefined);
  const [job, step] = runs.find(([, { state }]) => state === 'applying') ?? runs[0] ?? [];
  if (release === undefined || job === undefined) return undefined;
  const { number, plan, project } = release;
  const isRunning = step?.state === 'applying' && isReleaseActive(release);
  const leadMs = Math.max(0, since - plan.createdAt);
  const text = isRunning
    ? 'The migration is still running, and may lock data that the app needs. Check its logs, and wait for it or stop it.'
    : 'Check the logs of the migration and of the app. If the failures continue, deploy a correction.';
  const advice = (logs: string) => ({
    text,
    commands: [sh`mesoctl job logs ${job}`, logs, sh`mesoctl project show ${project}`],
  });
  return {
    text: `the migration ${job} of release ${number}${plan.by.principal ? ` by ${plan.by.principal}` : ''}`,
    leadMs,
    advice: isRunning || leadMs < RECENT_CHANGE_MS ? advice : undefined,
    isRunning,
  };
}

/** Considers the versions of the app and of its dependencies. */
function findLastVersion(view: ServicesView, app: App, since: number): Change | undefined {
  const isEarlier = ({ version }: App) => Date.parse(version) < since + TRAFFIC_BUCKET_MS.fine;
  const [last] = [app, ...dependenciesOf(view, app)]
    .flatMap(({ spec }) => withVersionNumbers(view.versionsOf(spec.id)).find(isEarlier) ?? [])
    .sort((a, b) => Date.parse(b.version) - Date.parse(a.version));
  if (last === undefined) return undefined;
  const name = workloadName(last.spec.id);
  const text = `version ${last.number} of ${name}${last.by?.principal ? ` by ${last.by.principal}` : ''}`;
  const leadMs = Math.max(0, since - Date.parse(last.version));
  const isCurrent = view.apps.get(last.spec.id)?.lastConfigChangeAt === last.lastConfigChangeAt;
  const advice = (logs: string) => ({
    text: isCurrent
      ? 'Check its logs. If that change is the cause, roll it back or deploy a corrected definition.'
      : 'That version has been replaced since, which may have ended the failures. If they continue, check the logs.',
    commands: [logs, sh`mesoctl app history ${name}`],
  });
  return { text, leadMs, advice: last.number > 1 && leadMs < RECENT_CHANGE_MS ? advice : undefined };
}

function suspectDependency(view: ServicesView, app: App, since: number, now: number): Suspect | undefined {
  const dependency = findFailingDependency(view, app, since, now);
  if (dependency === undefined) return undefined;
  const name = workloadName(dependency.appId);
  return {
    clause: `, and its dependency ${name} ${dependency.condition}`,
    advice: { text: `Repair ${name} first.`, commands: [sh`mesoctl why app ${name}`] },
    agentIds: dependency.agentId === undefined ? [] : [dependency.agentId],
  };
}

/** A database on a full disk refuses writes, although it passes its health checks. */
function suspectFullAgent(view: ServicesView, app: App): Suspect | undefined {
  for (const { spec } of dependenciesOf(view, app).filter((one) => isResidentApp(one.spec)))
    for (const { place } of view.instancesOf(spec.id).values()) {
      const agent = place && view.agents.get(place.agentId);
      if (place === undefined || agent?.full === undefined || agent.isStuck === true) continue;
      return {
        clause: `, and its dependency ${workloadName(spec.id)} is on ${place.host}, which is full`,
        advice: {
          text: 'Free the exhausted resource of that agent.',
          commands: [sh`mesoctl agent show ${place.host}`],
        },
        agentIds: [place.agentId],
      };
    }
  return undefined;
}

/** A problem outlasts its failures, so it can still be open when the dependency that caused them is back. */
function suspectRestart(
  view: ServicesView,
  app: App,
  since: number,
  lastAt: number,
  logs: string,
): Suspect | undefined {
  const isBack = ({ health, isReady, phaseSince }: Instance) =>
    isReady && phaseSince > since && lastAt - (health[0]?.firstSuccessAt ?? phaseSince) < GRACE_MS.recentFailure;
  const restarted = dependenciesOf(view, app).find(({ spec }) => {
    const instances = [...view.instancesOf(spec.id).values()];
    return instances.length > 0 && instances.every(isBack);
  });
  if (restarted === undefined) return undefined;
  const name = workloadName(restarted.spec.id);
  const text = `${name} runs again, which may have ended the failures. If they continue, check the logs.`;
  return { clause: `, and its dependency ${name} has restarted`, advice: { text, commands: [logs] } };
}

function suspectInstances(failing: FailingInstances, isUnanswered: boolean): Suspect | undefined {
  if (failing.length === 0) return undefined;
  const named = failing.slice(0, MAX_NAMES);
  const commands = named.map(({ taskId }) => taskLogsCommand(taskId));
  const where = ` on ${listSome([...new Set(failing.map(({ host }) => host))])}`;
  if (isUnanswered) {
    const suspect = suspectConnections(failing, ...commands);
    return { ...suspect, clause: where + suspect.clause };
  }
  const text =
    'Its other instances work. Check the logs of the failing ones, and whether their agents reach the services that the app uses.';
  return { clause: where, advice: { text, commands }, agentIds: named.map(({ agentId }) => agentId) };
}

function suspectConnections(failing: FailingInstances, ...commands: string[]): Suspect {
  const text =
    "Check that no firewall blocks the ingress from the agents' task ports. Then check the logs, and that the app listens on the port of the route on all addresses.";
  return {
    clause: ', because connections from the ingress fail',
    advice: { text, commands },
    agentIds: [...new Set(failing.map(({ agentId }) => agentId))].slice(0, MAX_NAMES),
    areConnectionsFailing: true,
  };
}

function suspectChange({ advice, text }: Change, logs: string): Suspect | undefined {
  return advice && { clause: `, after ${text}`, advice: advice(logs) };
}

function suspectTraffic(isSurge: boolean, logs: string): Suspect {
  const suspect = (clause: string, text: string) => ({ clause, advice: { text, commands: [logs] } });
  if (isSurge) return suspect(', after a surge of traffic', 'Add instances, or limit the rate of requests.');
  return suspect('', 'Check its logs, and the services that it uses.');
}

function listSome(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
