/**
 * For each kind of obstacle and each route finding, every view gives the same cause and advice. The cases are generated
 * from the product's lists of kinds, so a new kind fails here until it has a case.
 */
import { expect, test } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { explainRoute, parseRequest } from '../../../src/cli/workloads/route/explain-route.js';
import { diagnose } from '../../../src/daemon/master/problems/diagnose.js';
import { findLimitProblem } from '../../../src/daemon/master/problems/limit-problems.js';
import { Onsets } from '../../../src/daemon/master/problems/observation.js';
import { renderProblems } from '../../../src/daemon/master/problems/render.js';
import { ROUTE_FAILURES } from '../../../src/services/api/messages/route-failures.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { findAppProblem } from '../../../src/services/core/read/problems.js';
import { evaluateServing } from '../../../src/services/core/read/route-serving.js';
import { RouteSymptoms, type ServedRoute } from '../../../src/services/core/read/route-symptoms.js';
import { RouteTable } from '../../../src/services/core/read/route-table.js';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { OBSTACLE_KINDS, type ObstacleKind } from '../../../src/services/diagnosis/app-obstacle.js';
import { toAppSymptom } from '../../../src/services/diagnosis/app-symptom.js';
import { assessApp } from '../../../src/services/diagnosis/assess-app.js';
import { buildAppReport } from '../../../src/services/http/extension/apps.js';
import { GRACE_MS } from '../../../src/services/records/grace-periods.js';
import type { IngressProbes } from '../../../src/services/records/ingress-probes.js';
import { type IngressReport, ROUTE_STATES } from '../../../src/services/records/routes.js';
import { generateLimitReadings } from '../../../src/services/shell/limit-readings.js';
import { explainApp } from '../../../src/views/explain/explain-app.js';
import { concernsProject, explainListedProblems, selectProblems } from '../../../src/views/explain/listed-problems.js';
import { assessRoute, listRemovedRoutes } from '../../../src/views/explain/route-problems.js';
import { appRow } from '../../../src/views/fields/services/app-rows.js';
import type { Problem, Symptom } from '../../../src/wire/gen/mesoctl-problems.js';
import { app, ProjectSimulation, shop } from '../../sim/services/projects/project-simulation.js';
import {
  factsOf,
  failure,
  instances,
  NOW,
  reservation,
  rollout,
  spec,
  streak,
  wait,
} from '../services/plan/app-facts.js';
import { reportOf } from './fixtures.js';

/** Returns the leader's list, which `problem list`, `top` and the web UI's overview print. */
function listOf(symptoms: readonly (Symptom | undefined)[], now: number, more: object = {}): Problem[] {
  const maps = ['agents', 'recoveredAgents', 'unreachableAgents', 'lostAgents', 'deactivatedAgents', 'machines'];
  const view = {
    ...Object.fromEntries(maps.map((name) => [name, new Map()])),
    roles: () => [],
    taskEvidence: { registries: new Map(), losses: new Map() },
    ...more,
  };
  const observation = { view: view as never, now: now / 1000, before: new Map(), onsets: new Onsets() };
  return renderProblems(
    diagnose(
      observation,
      symptoms.filter((one) => one !== undefined),
    ),
  );
}

function whyApp(report: AppReport, problems: readonly Problem[]) {
  const client = {
    find: async () => ({ matches: [] }),
    why: async () => ({ summary: '' }),
    callExtension: async () => ({ problems: { problems } }),
  };
  return explainApp(report, client as never, new AbortController().signal);
}

async function whyRoute(route: ServedRoute, report: AppReport, problems: readonly Problem[]) {
  const explainAppOf = async () => ({ report, explanation: await whyApp(report, problems) });
  return (await explainRoute([route], parseRequest(route.key), explainAppOf, problems)).explanation;
}

const QUEUED = instances({ phase: 'waiting' });
const WAITING = [QUEUED, wait()];
const LOOPING = instances({ phase: 'waiting', ...streak(3) });
const TOO_LARGE = wait({ largestAgent: { cpus: 8, mem: 50, disk: 100, gpus: 0 } });
const DRAINED = { obstacle: 'draining' };
const STALLED = rollout('rolling', { progressAt: 0 });

/** The cause, and the facts of an app that is down because of it. */
type ObstacleCase = readonly [cause: string, ...facts: object[]];

const OBSTACLES: Readonly<Record<ObstacleKind, readonly ObstacleCase[]>> = {
  secret: [['no secret key for role a', ...WAITING, { awaitedSecret: { name: 'key', role: 'a', reason: 'missing' } }]],
  restore: [['from a restored snapshot', ...WAITING, { isHeldByRestore: true }]],
  'shared-volume': [
    [
      'shop:data is on a1',
      QUEUED,
      { sharedVolumes: [{ volume: 'shop:data', current: reservation({ appId: '/shop:data', size: 1, ...DRAINED }) }] },
    ],
  ],
  'deleted-member': [
    [
      'its task may still run on a1',
      instances(),
      spec({ hasMembers: true }),
      { reservations: [reservation({ memberIndex: 0, state: 'released', obstacle: 'away' })] },
    ],
  ],
  volume: [
    ['its volumes are on a1', QUEUED, { reservations: [reservation(DRAINED)] }],
    ['its volumes are on a1', LOOPING, { reservations: [reservation(DRAINED)] }],
  ],
  agent: [['a1 is unreachable', instances({ phase: 'unreachable' })]],
  ingress: [
    ['ingress edge has stopped', QUEUED, STALLED, { awaitedIngress: { name: 'edge', loss: { cause: 'silent' } } }],
  ],
  dependency: [['it is waiting for db', QUEUED, { awaitedAppId: '/db' }]],
  'blocked-update': [['no port', QUEUED, STALLED, { updateBlocker: 'no port' }]],
  quota: [
    ['exceed a quota limit', QUEUED, wait({ quotaLimit: '1 cpu' })],
    ['exceed a quota limit', LOOPING, wait({ quotaLimit: '1 cpu' }), failure()],
  ],
  'too-large': [['it needs 100M mem, but no agent has more than 50M mem', QUEUED, TOO_LARGE]],
  queue: [
    ['no agent has offered resources', ...WAITING],
    ['exit 2', LOOPING, wait(), failure()],
    ['exit 2', LOOPING, wait(), failure(), { isUnproven: true }],
  ],
  check: [
    ['status 500', instances({ hasBeenReady: true, isHealthy: false, health: [{ lastFailureCause: 'status 500' }] })],
  ],
  launch: [['on a1: pulling', instances({ phase: 'starting', task: { state: 'TASK_STARTING', message: 'pulling' } })]],
  stop: [['is being stopped', instances(), { stopping: instances({ phase: 'stopping' }).instances }]],
  failure: [['exit 1', instances({ phase: 'starting' }), failure()]],
  unready: [['has not passed its checks yet', instances({})]],
};

const { view: EMPTY_VIEW } = new ProjectSimulation().core;
const WEB_ROUTE: ServedRoute = {
  ...parseRequest('web.test'),
  ...{ key: 'http://web.test', app: '/web', role: 'a', stripPath: false, middlewares: [] },
  ...{ backends: [], servedBy: ['edge'], urls: [], problems: [] },
};

function diagnoseFacts(parts: readonly object[], leader: object = {}) {
  const assessed = assessApp(factsOf(parts), NOW);
  const stored = { spec: assessed.spec, version: new Date(0).toISOString(), lastConfigChangeAt: 'v2' };
  const problem = assertPresent(findAppProblem(EMPTY_VIEW, stored as never, NOW, assessed), 'the app has a problem');
  const symptom = toAppSymptom(assessed, problem, { project: undefined, isProven: false });
  const report = { ...reportOf({}), ...assessed, problem } as unknown as AppReport;
  return { assessed, report, list: listOf([symptom && { ...symptom, routes: [WEB_ROUTE.key] }], NOW, leader) };
}

test.for(OBSTACLE_KINDS)('every view gives the same cause and advice for the obstacle %s', async (kind) => {
  expect(OBSTACLES[kind]?.length, 'this kind needs a case').toBeGreaterThan(0);
  for (const [cause, ...parts] of OBSTACLES[kind]) {
    const { assessed, list, report } = diagnoseFacts(parts);
    expect(assessed.obstacle?.kind).toBe(kind);
    const [ofApp, ofRoute] = [await whyApp(report, list), await whyRoute(WEB_ROUTE, report, list)];
    const [finding] = assessRoute(list, WEB_ROUTE).findings;
    const hasCause = expect.stringContaining(cause);
    expect(list).toMatchObject([{ reason: hasCause }]);
    const advice = assertPresent(list[0]?.advice?.text, 'the problem has advice');
    expect({ ofApp, ofRoute, row: appRow(report), finding }).toMatchObject({
      ofApp: { summary: hasCause, first_step: advice },
      ofRoute: { summary: hasCause, first_step: advice },
      row: { note: hasCause },
      // A drain is planned work, which the list of routes does not warn about.
      finding: list[0]?.symptoms?.[0]?.planned ? undefined : { message: hasCause, remedy: advice },
    });
  }
});

test('why app gives the cause to which the leader has traced a crash loop', async () => {
  const agent = { id: 'a1', info: { hostname: 'a1' }, connected: true, full: 'the disk is full' };
  const parts = [LOOPING, wait(), failure({ agentId: 'a1' })];
  const { list, report } = diagnoseFacts(parts, { agents: new Map([['a1', agent]]) });
  expect(list).toMatchObject([{ cause: 'MACHINE' }]);
  for (const explanation of [await whyApp(report, list), await whyRoute(WEB_ROUTE, report, list)])
    expect(explanation).toMatchObject({
      summary: expect.stringContaining('agent a1 is full: the disk is full'),
      first_step: list[0]?.advice?.text,
    });
});

test('why app gives the cause of an outage while the deployment is paused', async () => {
  const { list, report } = diagnoseFacts([QUEUED, TOO_LARGE, rollout('paused', { progressAt: 0 })]);
  expect((await whyApp(report, list)).summary).toContain(list[0]?.reason);
});

const WEB = '/shop/web';
const KEY = 'https://shop.test';
const EDGE = { name: 'edge', address: '::1', since: 0, httpsPort: 443, listen: [], certificates: ['acme'] } as const;

interface RouteCase {
  readonly cause: string;
  /** How the connected ingresses differ from one that serves the route. */
  readonly ingresses?: readonly Partial<IngressReport>[];
  readonly lacksBackends?: true;
  /** True if visitors may not be affected. */
  readonly isNotice?: true;
  arrange?(site: ProjectSimulation): void;
}

const CLOSED = { closedPorts: [{ port: 443, isRefused: false, since: 1 }] };

/** Connects the ingress with these results of its probes, and sends it requests for `seconds`. */
function probeAndVisit(site: ProjectSimulation, found: Partial<IngressProbes>, seconds = 0, isRemoved = false): void {
  const probes = { reachedPorts: [443], closedPorts: [], certificateFailures: [], ...found };
  site.post({ kind: 'ingresses', ingresses: [{ ...EDGE, id: '1', probes }] });
  const samples = [{ app: WEB, route: KEY, isRemoved, requests: 5, failures: 0, latency: [5, 0, 0, 0, 0, 0, 0] }];
  for (let passed = 0; passed < seconds; passed += 5) {
    site.post({ kind: 'traffic', principal: undefined, report: { ingress: 'edge', judgesReleases: false, samples } });
    site.advance(5_000);
  }
  site.advance(1_000);
}

const ROUTE_FINDINGS: Readonly<Record<string, RouteCase>> = {
  'no-ingress': { cause: 'No ingress is connected', ingresses: [] },
  'no-port': { cause: 'No ingress listens on an https port', ingresses: [{ httpsPort: undefined }] },
  'no-backend': { cause: "No ready instance has the route's port", lacksBackends: true },
  'no-middleware': { cause: 'does not have the middleware auth', ingresses: [{ middlewares: [] }] },
  'no-certificate': { cause: 'has no certificate for the host', ingresses: [{ certificates: [] }] },
  'several-acme': { cause: 'Several ingresses use ACME', ingresses: [{}, { name: 'other' }] },
  'ingress-blocked': {
    cause: 'connections to port 443 of ::1 are blocked',
    arrange: (site) => probeAndVisit(site, CLOSED),
  },
  'ingress-unverified': {
    cause: 'the masters can no longer connect',
    isNotice: true,
    arrange: (site) => probeAndVisit(site, CLOSED, 5),
  },
  'ingress-idle': {
    cause: 'had steady requests, and now gets none',
    isNotice: true,
    arrange(site) {
      probeAndVisit(site, {}, 130);
      site.advance(GRACE_MS.endedTraffic);
    },
  },
  'certificate-invalid': {
    cause: 'a certificate that is no longer trusted',
    arrange: (site) => probeAndVisit(site, { certificateFailures: [{ host: 'shop.test', check: 'trust', since: 1 }] }),
  },
  'limit-route-certificate': {
    cause: 'the certificate for shop.test on ingress edge has expired',
    arrange(site) {
      const certificates = [
        { app: WEB, route: KEY, source: 'files', issuedAt: 0, expiresAt: site.unixMs - 1 },
      ] as const;
      const report = { ingress: 'edge', judgesReleases: false, samples: [], certificates };
      site.post({ kind: 'traffic', principal: 'edge', report });
      site.settle();
    },
  },
};

function diagnoseRoute({ arrange, ingresses = [{}], lacksBackends }: Partial<RouteCase>, ageMs: number, count = 1) {
  const site = new ProjectSimulation();
  const portDefinitions = [{ port: 0, protocol: 'tcp', labels: {} }] as const;
  const routes = [{ url: KEY, middlewares: ['auth'] }];
  expect(site.release(shop([app('web', 'serve', {}, { instances: count, portDefinitions, routes })]))).toBe(
    'succeeded',
  );
  arrange?.(site);
  const { core, unixMs: now } = site;
  const table = new RouteTable(core.view);
  table.refresh();
  const { route: bare } = assertPresent(table.entries.get(KEY), 'the route exists');
  const connected = ingresses.map((one) => ({ ...EDGE, ...one }));
  const route = { ...bare, ...(lacksBackends && { backends: [] }), ...evaluateServing(bare, connected) };
  const tracker = new RouteSymptoms();
  const [, ofRoutes = []] = [now - ageMs, now].map((at) => [...tracker.generate(core.view, [[route]], at)]);
  const readings = [...generateLimitReadings(core, { readLimits: () => [] } as never, now / 1000)].flat();
  const ofLimits = readings.flatMap((one) => findLimitProblem({ before: new Map(), now: now / 1000 }, one) ?? []);
  const list = [...listOf([...generateSymptoms(core.view, core.jobs, now), ...ofRoutes], now), ...ofLimits];
  const own = buildAppReport(core.view, assertPresent(core.view.apps.get(WEB), WEB), now);
  const report = { ...own, routes: [{ ...route, ready: route.backends.length }] };
  return { list, report, route };
}

const ROUTE_CODES = new Set([...ROUTE_STATES, ...Object.keys(ROUTE_FAILURES), ...Object.keys(ROUTE_FINDINGS)]);
ROUTE_CODES.delete('ok');

test.for([...ROUTE_CODES])('every view gives the same cause and advice for the route finding %s', async (code) => {
  const given = assertPresent(ROUTE_FINDINGS[code], 'this finding needs a case');
  const { list, report, route } = diagnoseRoute(given, GRACE_MS.lostIngress);
  expect(list).toMatchObject([{ symptoms: [{ code }] }]);
  const [{ advice, reason, title }] = list as [Problem];
  expect(`${title}: ${reason}`).toContain(given.cause);
  expect(assessRoute(list, { ...route, key: 'https://other.test', problems: [] }).findings).toEqual([]);
  const explained = { summary: expect.stringContaining(given.cause), first_step: advice?.text };
  expect({
    ofApp: await whyApp(report, list),
    ofRoute: await whyRoute(route, report, list),
    ofProject: explainListedProblems(selectProblems(list, concernsProject('shop', [route])), true),
    row: assessRoute(list, route),
  }).toMatchObject({
    ofApp: explained,
    ofRoute: explained,
    ofProject: explained,
    row: {
      severity: given.isNotice ? 'normal' : 'bad',
      findings: [{ code, message: expect.stringContaining(given.cause.slice(1)), remedy: advice?.text }],
    },
  });
});

test('a missing certificate file and its failed probe are one problem, which is not that of the whole ingress', () => {
  const certificateFailures = [{ host: 'shop.test', check: 'host', since: 1 }] as const;
  const arrange = (site: ProjectSimulation) => probeAndVisit(site, { certificateFailures });
  const { list } = diagnoseRoute({ arrange, ingresses: [{ certificates: [] }] }, GRACE_MS.lostIngress);
  expect(list).toMatchObject([
    { id: 'routes/db/certificate', symptoms: [{ code: 'certificate-invalid' }, { code: 'no-certificate' }] },
  ]);
});

test('every view gives the same cause and advice for a removed route', async () => {
  const site = new ProjectSimulation();
  const portDefinitions = [{ port: 0, protocol: 'tcp', labels: {} }] as const;
  for (const url of [KEY, 'https://shpo.test'])
    site.release(shop([app('web', 'serve', {}, { portDefinitions, routes: [{ url }] })]));
  probeAndVisit(site, {}, 20, true);
  const { core, unixMs: now } = site;
  const list = listOf([...generateSymptoms(core.view, core.jobs, now)], now);
  const hasCause = expect.stringContaining(`a deployment removed the route ${KEY}`);
  expect(list).toMatchObject([{ reason: hasCause }]);
  const explained = { summary: hasCause, first_step: list[0]?.advice?.text };
  const explainUrl = async (url: string) =>
    (await explainRoute([], parseRequest(url), async () => undefined, list)).explanation;
  expect({
    ofApp: await whyApp(buildAppReport(core.view, assertPresent(core.view.apps.get(WEB), WEB), now), list),
    ofRoute: await explainUrl(`${KEY}/cart`),
    rows: listRemovedRoutes(list),
  }).toMatchObject({
    ofApp: explained,
    ofRoute: explained,
    rows: [{ key: KEY, problems: [{ message: hasCause, remedy: explained.first_step }] }],
  });
  expect((await explainUrl('https://other.test')).summary).not.toEqual(hasCause);
});

test.for([
  ['is served', {}, GRACE_MS.lostIngress, 1],
  ['has only just lost its certificate', { ingresses: [{ certificates: [] }] }, GRACE_MS.lostIngress - 1, 1],
  ['belongs to a stopped app', { ingresses: [{ certificates: [] }] }, GRACE_MS.lostIngress, 0],
] as const)('a route that %s is no problem', ([, given, ageMs, count]) => {
  expect(diagnoseRoute(given, ageMs, count).list).toEqual([]);
});
