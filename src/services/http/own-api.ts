/** `/mesoctl/v1`: what Marathon has no place for, in one answer each. Commands and views are made of it. */
import { hostAndPort } from '../../net/address.js';
import { appFilter, compareApps } from '../client/app-order.js';
import type { App, Instance } from '../core/model.js';
import { taskIdOf } from '../core/model.js';
import type { ServicesView } from '../core/view.js';
import { absoluteId } from '../spec/app-id.js';
import type { ApiRequest } from './api-request.js';
import { findWay, type Paths } from './find-way.js';
import { inSlices, listInSlices } from './in-slices.js';
import { deploymentsByApp } from './marathon/app-list.js';
import { change } from './marathon/change.js';
import { listJobs, putJob, retryRun, showJob, startRun, switchJob } from './own-jobs.js';
import { isRefusal, json, Refusal, type Reply, unknownApp } from './reply.js';
import type { AppHistory, AppReport, AppState, FirstApps } from './reports.js';

const MAX_ADDRESSES = 20;
/** A wait of so long is a failure that repeats itself, not a hiccup. */
const FAILING_MS = 10_000;
const ACTIONS = ['promote', 'pause', 'resume', 'abort'] as const;
const ENDED: ReadonlySet<string> = new Set(['done', 'failed', 'returned', 'cancelled']);

type Way = (request: ApiRequest, id: string, part: string) => Reply | Promise<Reply>;

const PATHS: Paths<Way> = [
  [/^apps$/, { get: listApps }],
  [/^apps\/(.+)$/, { get: (request, id) => showApp(request, absoluteId(id)) }],
  [/^histories\/(.+)$/, { get: (request, id) => showHistory(request, absoluteId(id)) }],
  [/^rollouts\/(.+)$/, { post: (request, id) => steerRollout(request, absoluteId(id)) }],
  [/^jobs$/, { get: listJobs }],
  [/^jobs\/([^/]+)$/, { get: showJob, put: putJob }],
  [/^jobs\/([^/]+)\/runs$/, { post: startRun }],
  [/^jobs\/([^/]+)\/runs\/([^/]+)\/retry$/, { post: retryRun }],
  [/^jobs\/([^/]+)\/suspend$/, { post: (request, id) => switchJob(request, id, false) }],
  [/^jobs\/([^/]+)\/resume$/, { post: (request, id) => switchJob(request, id, true) }],
];

/** `path`: below `/mesoctl/v1`, without slashes at its ends. */
export function answerOwn(request: ApiRequest, path: string): Reply | Promise<Reply> {
  const found = findWay(PATHS, { base: '/mesoctl/v1', method: request.method, path });
  return isRefusal(found) ? found : found.way(request, found.first, found.second);
}

async function listApps({ query, rights, services }: ApiRequest): Promise<Reply> {
  const { view } = services;
  const apps = [...view.apps.values()].filter(({ spec }) => rights.maySee(spec));
  const deployments = deploymentsByApp(view);
  const first = query.get('first');
  if (first !== null) {
    if (!/^\d{1,4}$/.test(first)) return new Refusal(422, '"first" is a number below 10000');
    return json(await firstApps(view, apps, deployments, { first: Number(first), text: query.get('text') ?? '' }));
  }
  const write = (app: App) => [reportOf(view, app, deployments.get(app.spec.id))];
  return { status: 200, body: await listInSlices(apps, write, { before: '{"apps":[', after: ']}' }) };
}

async function firstApps(
  view: ServicesView,
  apps: readonly App[],
  deployments: ReadonlyMap<string, readonly string[]>,
  { first, text }: { readonly first: number; readonly text: string },
): Promise<FirstApps> {
  const fits = appFilter(text);
  const found: { readonly id: string; readonly state: AppState; readonly app: App }[] = [];
  let complete = 0;
  await inSlices(apps, (app) => {
    const { id, instances } = app.spec;
    const ready = readyOf(view, id).length;
    const listed = { id, app, state: stateOf(view, app, ready, deployments.has(id)) };
    if (app.isDeleting || ready >= instances) complete += 1;
    if (fits(listed)) found.push(listed);
  });
  const shown = found.sort(compareApps).slice(0, first);
  return {
    apps: shown.map(({ app, id }) => reportOf(view, app, deployments.get(id))),
    total: apps.length,
    complete,
    fitting: found.length,
  };
}

function showApp({ rights, services }: ApiRequest, id: string): Reply {
  const { view } = services;
  const app = view.apps.get(id);
  if (app === undefined || !rights.maySee(app.spec)) return unknownApp(id);
  const instances = Array.from(view.instancesOf(id).values(), (instance) => ({
    ...instance,
    taskId: taskIdOf(instance),
  }));
  // Those of an app that had this id before may be of another role.
  const reservations = view.reservationsOf(id).filter((reservation) => rights.maySee(reservation));
  return json({ ...reportOf(view, app, deploymentsByApp(view).get(id)), instances, reservations } satisfies AppReport);
}

/** It may have had a role that the caller does not see. */
function showHistory({ rights, services: { view } }: ApiRequest, id: string): Reply {
  const app = view.apps.get(id);
  if (app === undefined || !rights.maySee(app.spec)) return unknownApp(id);
  return json({ versions: view.versionsOf(id).filter(({ spec }) => rights.maySee(spec)) } satisfies AppHistory);
}

/** Also while it is being deleted: people watch it go. */
function reportOf(view: ServicesView, app: App, deployments: readonly string[] = []): AppReport {
  const { id } = app.spec;
  const ready = readyOf(view, id);
  return {
    id,
    state: stateOf(view, app, ready.length, deployments.length > 0),
    spec: app.spec,
    version: app.version,
    versions: view.versionsOf(id).map(({ by, version }) => ({ version, by })),
    wanted: app.isDeleting ? 0 : app.spec.instances,
    ready: ready.length,
    by: app.by,
    addresses: ready.flatMap((instance) => addressOf(instance) ?? []).slice(0, MAX_ADDRESSES),
    deployments,
    rollout: view.rolloutOf(id),
    lastFailure: view.lastFailureOf(id),
    wait: view.waitOf(id),
  };
}

function readyOf(view: ServicesView, id: string): readonly Instance[] {
  return [...view.instancesOf(id).values()].filter(({ isReady, phase }) => isReady && phase === 'running');
}

function stateOf(view: ServicesView, app: App, ready: number, isDeploying: boolean): AppState {
  const { id, instances } = app.spec;
  const wait = view.waitOf(id);
  const rollout = view.rolloutOf(id);
  if (app.isDeleting) return 'deleting';
  if (isDeploying || (rollout !== undefined && !ENDED.has(rollout.state))) return 'deploying';
  if (wait !== undefined && wait.delayLeftMs > FAILING_MS) return 'failing';
  if (wait !== undefined) return 'waiting';
  if (instances === 0) return 'suspended';
  return ready < instances ? 'degraded' : 'running';
}

function addressOf({ place }: Instance): string | undefined {
  const port = place?.ports.find((candidate) => candidate !== null);
  return place === undefined || port === undefined || port === null ? undefined : hostAndPort(place.host, port);
}

async function steerRollout(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isRefusal(fields)) return fields;
  const action = ACTIONS.find((name) => name === fields.action);
  if (action === undefined) return new Refusal(422, `"action" is one of ${ACTIONS.join(', ')}`);
  return change(request, (view) => {
    const app = view.apps.get(id);
    if (app === undefined || !request.rights.maySee(app.spec)) return unknownApp(id);
    return request.refusalFor(app.spec) ?? { type: 'rollout', appId: id, action };
  });
}
