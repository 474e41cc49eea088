/** The request statistics in the reports of apps and routes, and in the metrics. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { appDetailsToJson, describeApp } from '../../../../src/cli/workloads/app/show-app.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { TrafficStore } from '../../../../src/services/core/model/traffic-store.js';
import { summarizeTraffic, trafficHistoryOf } from '../../../../src/services/core/read/traffic-reports.js';
import type { RouteIncident } from '../../../../src/services/diagnosis/route-incident.js';
import type { App } from '../../../../src/services/records/apps.js';
import type { RoutesReport } from '../../../../src/services/records/routes.js';
import {
  LATENCY_BOUNDS_MS,
  TRAFFIC_REPORT_INTERVAL_MS,
  type TrafficSample,
} from '../../../../src/services/records/traffic.js';
import { trafficText } from '../../../../src/views/fields/services/traffic.js';
import { startPort } from './fixture.js';
import { WEB } from './simulated-port.js';

const START = Date.UTC(2030, 0, 1);
const latencyOf = (counts: Readonly<Record<number, number>>) =>
  [...LATENCY_BOUNDS_MS, Infinity].map((bound) => counts[bound] ?? 0);
const SAMPLE = { app: '/a', route: 'http://a.test', requests: 20, failures: 0, latency: latencyOf({ 30: 20 }) };

/** Reports ten requests a second from `START` on. */
function fill(seconds: number, sample: Partial<TrafficSample> = {}, store = new TrafficStore()): TrafficStore {
  for (let ms = 0; ms <= 1000 * seconds; ms += TRAFFIC_REPORT_INTERVAL_MS)
    store.add({ ...SAMPLE, ...sample }, undefined, false, START + ms);
  return store;
}

const textAt = (store: TrafficStore, seconds: number) =>
  trafficText(summarizeTraffic(store, { app: '/a' }, START + 1000 * seconds));

it.each([
  [{}, '10 req/s, 0% failed, p95 <30ms'],
  [{ failures: 5 }, '10 req/s, 25% failed, p95 <30ms'],
  [{ latency: latencyOf({ 30: 19, 1200: 1 }) }, '10 req/s, 0% failed, p95 <30ms'],
  [{ latency: latencyOf({ 30: 18, 1200: 2 }) }, '10 req/s, 0% failed, p95 <1.2s'],
  [{ latency: latencyOf({ [Infinity]: 20 }) }, '10 req/s, 0% failed, p95 >5s'],
  [{ latency: latencyOf({}) }, '10 req/s, 0% failed'],
  [{ app: '/b' }, ''],
])('summarizes the first ten seconds of %j as "%s"', (sample, text) => {
  expect(textAt(fill(10, sample), 10)).toBe(text);
});

it('never rounds a request or a failure to zero, and omits those that are over a minute old', () => {
  expect(textAt(fill(0, { requests: 1 }), 60)).toContain('<0.1 req/s');
  expect(textAt(fill(0, { requests: 10_000, failures: 1 }), 0)).toContain('<0.1% failed');
  expect(textAt(fill(0, { failures: 20 }), 65)).toBe('0 req/s');
});

it('charts a steady rate as a level line, and nothing before the first report', () => {
  const history = trafficHistoryOf(fill(2_000), '/a', [], START + 2_000_000);
  for (const points of [history?.fine, history?.coarse])
    expect(points?.map(({ perSecond }) => perSecond)).toEqual(Array(60).fill(10));
  expect(trafficHistoryOf(fill(12), '/a', [], START + 12_000)?.fine.map(({ at }) => at - START)).toEqual([
    5_000, 10_000,
  ]);
});

it('marks releases, restarts and both kinds of rollback, but no scaling', () => {
  const time = (number: number) => new Date(START + number).toISOString();
  const steps = [
    ['good', 1],
    ['good', 1],
    ['bad', 3],
    ['good', 1],
    ['bad', 5],
    ['bad', 6],
    ['good', 7],
  ] as const;
  const versions = steps.map(([cmd, config], index) => ({
    ...({ spec: { id: '/a', cmd }, isUnproven: cmd === 'bad' } as App),
    number: index + 1,
    version: time(index + 1),
    lastConfigChangeAt: time(config),
  }));
  const marks = trafficHistoryOf(fill(0), '/a', versions.reverse(), START + 10)?.releases;
  expect(marks?.map(({ kind, number }) => `${number} ${kind}`)).toEqual([
    '3 release',
    '4 rollback',
    '5 release',
    '6 restart',
    '7 rollback',
  ]);
});

async function startTwoTeams() {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(START + 10_000);
  onTestFinished(() => clock.mockRestore());
  const { ask, services } = await startPort({
    accessControl: {
      approver: createApprover({ forbidsRoot: false, hasAccounts: true }),
      authenticate: ({ authorization: principal = '' }) => ({
        proof: 'token',
        principal,
        level: 'view',
        ...(principal !== 'all' && { roles: [principal] }),
      }),
    },
  });
  for (const [role, failures] of [
    ['a', 5],
    ['b', 15],
  ] as const) {
    const [app, route] = [`/${role}`, `http://${role}.test`];
    services.run({ ...WEB, id: app, role, routes: [route, `${route}/idle`] });
    fill(10, { app, route, failures }, services.view.traffic as TrafficStore);
  }
  vi.spyOn(services.view, 'routeIncidentsOf').mockReturnValue(
    new Map([
      ['http://b.test', { kind: 'failed', since: START, outcomes: { requests: 20, failures: 15 } } as RouteIncident],
    ]),
  );
  return (authorization: string, path: string) => ask('GET', path, undefined, { authorization });
}

it("shows a team its own counts, and none of another team's", async () => {
  const get = await startTwoTeams();
  const find = async (who: string, path: string, pattern: RegExp) => [
    ...new Set((await get(who, path)).text.match(pattern)),
  ];
  const ratios = /(?<="failureRatio":)[\d.]+/g;
  for (const path of ['routes', 'apps', 'apps?first=9', 'problems?overview']) {
    expect(await find('a', `/mesoctl/v1/${path}`, ratios), path).toEqual(['0.25']);
    expect(await find('all', `/mesoctl/v1/${path}`, ratios), path).toEqual(['0.25', '0.75']);
  }
  expect(await find('b', '/mesoctl/v1/apps/b', ratios)).toEqual(['0.75']);
  expect((await get('a', '/mesoctl/v1/apps/b')).status).toBe(404);
  const routes = /(?<=route=")[^"]+/g;
  expect(await find('a', '/metrics/prometheus', routes)).toEqual(['http://a.test']);
  expect(await find('all', '/metrics/prometheus', routes)).toEqual(['http://a.test', 'http://b.test']);
});

it('flags only the route whose failures are a problem', async () => {
  const { routes }: RoutesReport = (await (await startTwoTeams())('all', '/mesoctl/v1/routes')).json;
  expect(routes.filter(({ isFailing }) => isFailing).map(({ key }) => key)).toEqual(['http://b.test']);
});

it('exposes counters and a cumulative histogram', async () => {
  const { text } = await (await startTwoTeams())('all', '/metrics/prometheus');
  const labels = 'route="http://a.test",app="/a",role="a"';
  for (const line of [
    `requests_total{${labels}} 120`,
    `failures_total{${labels}} 30`,
    `request_duration_seconds_bucket{${labels},le="0.01"} 0`,
    `request_duration_seconds_bucket{${labels},le="0.03"} 120`,
    `request_duration_seconds_bucket{${labels},le="+Inf"} 120`,
    `request_duration_seconds_count{${labels}} 120`,
  ])
    expect(text).toContain(`\nmesoctl_services_route_${line}\n`);
});

it('prints the traffic of an app and of each route that has any', async () => {
  const { json } = await (await startTwoTeams())('a', '/mesoctl/v1/apps/a');
  const text = describeApp(json, START / 1000);
  expect(text).toContain('10 req/s, 25% failed, p95 <30ms (last minute)');
  expect(text).toMatch(/a\.test .* 10 +25% +<30ms\n/);
  expect(text).not.toMatch(/idle.*%/);
  expect(appDetailsToJson(json).traffic).toEqual({
    requests_per_second: 10,
    failure_ratio: 0.25,
    p95_ms: { min: 10, max: 30 },
  });
});
