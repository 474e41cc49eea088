/** `POST /mesoctl/v1/routes/reports`, and the store that it fills. */
import { expect, it } from 'vitest';
import type { Caller } from '../../../../src/security/caller.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { TrafficStore } from '../../../../src/services/core/model/traffic-store.js';
import type { TrafficReport } from '../../../../src/services/records/traffic.js';
import { startPort } from './fixture.js';
import { startSimulatedPort, WEB } from './simulated-port.js';

const PATH = '/mesoctl/v1/routes/reports';
const SUBJECT = { app: WEB.id, route: 'http://a.test' };
const SAMPLE = { ...SUBJECT, requests: 3, failures: 1, latency: [3, 0, 0, 0, 0, 0, 0] };
const CERTIFICATE = { ...SUBJECT, source: 'files', issuedAt: 0, expiresAt: 1 } as const;
const REPORT = { ingress: 'edge', judgesReleases: true, samples: [SAMPLE], certificates: [CERTIFICATE] };
const NOW_MS = 1_800_000_000_000;

it.each<[Partial<Caller>, boolean, 'judges' | 'informs' | 'is ignored']>([
  [{ level: 'view' }, true, 'informs'],
  [{ level: 'view', isIngress: true }, true, 'judges'],
  [{ level: 'view', isIngress: true }, false, 'informs'],
  [{ level: 'view', isIngress: true, roles: ['b'] }, true, 'is ignored'],
  [{ level: 'operate', roles: ['a'] }, true, 'judges'],
  [{ level: 'operate', roles: ['a'], runAs: ['other'] }, true, 'informs'],
  [{ level: 'operate', roles: ['b'], viewRoles: ['a'] }, true, 'is ignored'],
])('the report of %j with judgesReleases=%s %s', async (rights, judgesReleases, expected) => {
  const approver = createApprover({ hasAccounts: true });
  const { ask, services } = await startPort({
    accessControl: { approver, authenticate: () => ({ proof: 'token', principal: 'edge', ...rights }) },
  });
  const reports: TrafficReport[] = [];
  Object.assign(services, { reportTraffic: (report: TrafficReport) => reports.push(report) });
  services.run({ ...WEB, role: 'a', routes: [SUBJECT.route] });
  expect((await ask('POST', PATH, { ...REPORT, judgesReleases })).status).toBe(200);
  const effects = reports.flatMap((report) => report.samples.map(() => (report.judgesReleases ? 'judges' : 'informs')));
  expect(effects.join() || 'is ignored').toBe(expected);
  expect(reports.flatMap(({ certificates = [] }) => certificates)).toHaveLength(effects.length);
});

it.each([
  { requests: 3.5 },
  { failures: -1 },
  { failures: 4 },
  { abandoned: 2, rejected: 1 },
  { gatewayErrors: 2 },
  { latency: [3] },
])('refuses a sample with %j', async (change) => {
  const { ask } = await startPort();
  const response = await ask('POST', PATH, { ...REPORT, samples: [{ ...SAMPLE, ...change }] });
  expect(response).toMatchObject({ status: 422, text: expect.stringContaining('samples.0') });
});

it("attributes counts to the backend's instance, ignores unknown routes, and forgets all after half an hour", async () => {
  const { ask, get, report, world } = await startSimulatedPort();
  await ask('POST', '/v2/apps', { ...WEB, routes: [SUBJECT.route] });
  report('TASK_RUNNING');
  const [backend] = (await get('/mesoctl/v1/routes')).routes[0].backends;
  await ask('POST', PATH, {
    ...REPORT,
    samples: [SAMPLE, { ...SAMPLE, backend }, { ...SAMPLE, route: 'http://b.test' }],
  });
  const { traffic } = world.core.view;
  const [instance] = world.core.view.instancesOf(WEB.id).values();
  const at = traffic.firstReportAt(WEB.id) ?? 0;
  expect(traffic.total({ app: WEB.id }, at, at).requests).toBe(6);
  expect(traffic.total({ app: WEB.id, configId: instance?.configId }, at, at).requests).toBe(3);
  expect(traffic.byInstance(WEB.id, at, at)).toMatchObject([{ instanceId: instance?.id, failures: 1 }]);
  world.advance(32 * 60_000);
  expect(traffic.isEmpty).toBe(true);
});

it('overwrites old buckets, and keeps the counts that may judge releases apart', () => {
  const store = new TrafficStore();
  for (let i = 199; i >= 0; i--) store.add(SAMPLE, undefined, i === 0, NOW_MS - i * 5_000);
  expect(store.total(SUBJECT, 0, NOW_MS).failures).toBe(61);
  expect(store.total(SUBJECT, 0, NOW_MS, 'coarse').failures).toBe(200);
  expect(store.total({ ...SUBJECT, judgesReleases: true }, 0, NOW_MS).failures).toBe(1);
  expect(store.total(SUBJECT, 0, NOW_MS + 600_000).failures).toBe(0);
});

it("bounds the certificates without letting one account displace another's", () => {
  const store = new TrafficStore();
  store.setCertificates('ann', 'edge', [CERTIFICATE], NOW_MS);
  for (let i = 0; i < 600; i++) store.setCertificates('bob', `edge-${i}`, [CERTIFICATE], NOW_MS + 1);
  expect(store.certificates().length).toBeLessThan(600);
  expect(store.certificates()).toContainEqual({ ...CERTIFICATE, ingress: 'edge' });
});
