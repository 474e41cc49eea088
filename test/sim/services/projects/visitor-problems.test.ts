/** The problems that follow from the probes of an ingress, from the end of its traffic, and from a removed route. */

import { expect, test } from 'vitest';
import { toDefinitionChange } from '../../../../src/services/core/read/project-definitions.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { removedRouteWarnings } from '../../../../src/services/http/change-warnings.js';
import type { IngressProbes } from '../../../../src/services/records/ingress-probes.js';
import type { KnownIngress } from '../../../../src/services/records/routes.js';
import type { TrafficSample } from '../../../../src/services/records/traffic.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';

const EDGE: KnownIngress = { id: '1', name: 'edge', address: '192.0.2.1', httpPort: 80, httpsPort: 443, listen: [] };
const [HTTP, HTTPS] = ['http://shop.test', 'https://shop.test'];
const STREAM = { latency: [0, 0, 0, 0, 0, 0, 0] };
const version = (url: string, service = 'web') =>
  shop([app(service, 'serve', {}, { routes: [{ url }], portDefinitions: [{ port: 0, protocol: 'tcp' }] })]);
const closed = (...ports: number[]) => ({ closedPorts: ports.map((port) => ({ port, isRefused: false, since: 1 })) });
const failureOf = (host: string) => ({ certificateFailures: [{ host, check: 'host', since: 1 } as const] });

function start(route: string, found: Partial<IngressProbes> = {}, given: Partial<KnownIngress> = {}) {
  const world = new ProjectSimulation();
  expect(world.release(version(route))).toBe('succeeded');
  const probes = { reachedPorts: [80, 443], closedPorts: [], certificateFailures: [], ...found };
  world.post({ kind: 'ingresses', ingresses: [{ ...EDGE, probes, ...given }] });
  const visit = (seconds: number, more: Partial<TrafficSample> = {}, principal?: string) => {
    const samples = [{ app: '/shop/web', route, requests: 5, failures: 0, latency: [5, 0, 0, 0, 0, 0, 0], ...more }];
    for (let passed = 0; passed <= seconds; passed += 5) {
      if (passed > 0) world.advance(5_000);
      world.post({ kind: 'traffic', principal, report: { ingress: 'edge', judgesReleases: false, samples } });
    }
  };
  const symptoms = () =>
    [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)].flatMap((one) => one ?? []);
  const problemsAfter = (seconds: number) => {
    world.advance(seconds * 1000);
    return symptoms().map(({ code, severity }) => `${severity} ${code}`);
  };
  return { problemsAfter, symptoms, visit, world };
}

test.each([
  ['its port is closed', HTTP, closed(80), {}, ['CRITICAL ingress-blocked']],
  ['the other port is closed', HTTP, closed(443), {}, []],
  ['the port of its redirect is closed', HTTPS, closed(80), {}, ['CRITICAL ingress-blocked']],
  ["another role's ingress is closed", HTTP, closed(80), { roles: ['ads'] }, []],
  ['its certificate fails', HTTPS, failureOf('shop.test'), {}, ['CRITICAL certificate-invalid']],
  ["another host's certificate fails", HTTPS, failureOf('ads.test'), {}, []],
])('judges a route if %s', (_, route, found, given, expected) => {
  const { problemsAfter, symptoms } = start(route, found, given);
  expect(problemsAfter(1)).toEqual(expected);
  expect(symptoms().map(({ routes }) => routes)).toEqual(expected.map(() => [route]));
});

test.each([
  ['requests arrive', closed(80, 443), {}, undefined, 'WARNING ingress-unverified'],
  ['requests arrive only at the other port', closed(80), {}, undefined, 'CRITICAL ingress-blocked'],
  ['only streams close', closed(80, 443), STREAM, undefined, 'CRITICAL ingress-blocked'],
  ['another account reports requests', closed(80, 443), {}, 'bob', 'CRITICAL ingress-blocked'],
])('judges a closed port while %s', (_, found, more, principal, expected) => {
  const { problemsAfter, visit } = start(HTTPS, found);
  visit(10, more, principal);
  expect(problemsAfter(29)).toEqual([expected]);
  expect(problemsAfter(1)).toEqual(['CRITICAL ingress-blocked']);
});

test.each([
  [120, ['WARNING ingress-idle']],
  [115, []],
])('lists the end of %i s of steady requests as %j, until the next request', (seconds, expected) => {
  const { problemsAfter, visit } = start(HTTP);
  visit(seconds);
  expect([problemsAfter(59), problemsAfter(1)]).toEqual([[], expected]);
  visit(0);
  expect(problemsAfter(61)).toEqual([]);
});

test('stops listing ended traffic after half an hour', () => {
  const { problemsAfter, visit } = start(HTTP);
  visit(120);
  expect([problemsAfter(1_790), problemsAfter(90)]).toEqual([['WARNING ingress-idle'], []]);
});

test.each([
  ['misspells a busy host', 5, version('http://shpo.test'), [], 1],
  ['misspells a host with few requests', 0, version('http://shpo.test'), [], 0],
  ['redirects it to https', 5, version(HTTPS), [], 0],
  ['moves it to another service', 5, version(HTTP, 'front'), ['web'], 0],
  ['prunes its service', 5, version('http://shpo.test', 'front'), ['web'], 1],
])('warns as needed of a release that %s', (_, seconds, spec, prune, count) => {
  const { visit, world } = start(HTTP);
  visit(seconds);
  world.advance(1_000);
  const { jobs, view } = world.core;
  const change = { type: 'project', action: 'deploy', name: 'shop', basedOn: 1, spec, prune, force: false } as const;
  const warnings = removedRouteWarnings(change, toDefinitionChange(view, jobs, change), view, world.unixMs);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining(`${HTTP} of shop/web, which had 10 requests`)));
});

test.each(['web', 'front'])('lists a route that %s lacks while its requests keep arriving', (service) => {
  const { problemsAfter, visit, world } = start(HTTP);
  const release = (url: string) => {
    world.deploy(version(url, service), { prune: service === 'web' ? [] : ['web'] });
    expect(world.finish()).toBe('succeeded');
  };
  const removed = { isRemoved: true, failures: 5 };
  release('http://shpo.test');
  visit(10, removed);
  expect(problemsAfter(5)).toEqual([]);
  visit(0, removed);
  expect([problemsAfter(60), problemsAfter(1)]).toEqual([['CRITICAL route-removed'], []]);
  world.advance(3_600_000);
  visit(15, removed);
  expect(problemsAfter(0)).toEqual(['WARNING route-removed']);
  release(HTTP);
  visit(0, removed);
  expect(problemsAfter(0)).toEqual([]);
});
