import { describe, expect, test } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { getOrInsert } from '../../../../src/base/get-or-insert.js';
import { explainRoute, parseRequest } from '../../../../src/cli/workloads/route/explain-route.js';
import { backendEndpointOf, backendsOf } from '../../../../src/services/core/decisions/backends.js';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { trafficHistoryOf } from '../../../../src/services/core/read/traffic-reports.js';
import { buildAppReport } from '../../../../src/services/http/extension/apps.js';
import { withVersionNumbers } from '../../../../src/services/records/app-versions.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import type { TrafficSample } from '../../../../src/services/records/traffic.js';
import type { AppSpec, RolloutSpec } from '../../../../src/services/spec/app-spec.js';
import { routesOf } from '../../../../src/services/spec/network/routes.js';
import type { ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { ROLE } from '../reserving-cluster.js';
import { httpCheck } from '../specs.js';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';
import { sharing } from './volume-scenario.js';

const WEB = '/shop/web';
const ROUTED: Partial<AppSpec> = {
  instances: 2,
  portDefinitions: [{ port: 0, protocol: 'tcp', labels: {} }],
  routes: [{ url: 'http://shop.test' }],
};
const STOP_FIRST = { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
const rollout = (given: Partial<RolloutSpec> = {}): Partial<AppSpec> => ({
  rollout: { canary: 0, autoPromote: false, minHealthySeconds: 0, onFailure: 'rollback', drainSeconds: 2, ...given },
});
const web = (version: string, given: Partial<AppSpec> = {}) =>
  app('web', `serve ${version}`, { db: 'ready' }, { ...ROUTED, ...given });
const project = (service: ServiceSpec, db = 'serve db') => shop([service, app('db', db)]);

/** Adds an ingress that reports every 2 s. The version `bad` fails all its requests. */
class Site extends ProjectSimulation {
  perSecond = 10;
  judgesReleases = true;
  badCommand = 'serve bad';
  /** The share of requests that fail on every instance. */
  sharedRate = 0;
  /** The shares of the other outcomes. */
  shares: { abandoned?: number; gatewayErrors?: number; rejected?: number } = {};
  brokenInstance: string | undefined;
  /** The highest share of the backends that the version `bad` has had. */
  badShare = 0;
  /** The successive severities of the problem of failing requests. */
  readonly severities: (string | undefined)[] = [undefined];
  /** Replaces the samples of each backend. `seconds` is the time since its first report. */
  samplesOf: ((cmd: string | undefined, seconds: number) => Partial<TrafficSample>[]) | undefined;
  readonly #firstReports = new Map<string, number>();
  #seconds = 0;
  #owedFailures = 0;

  override run(seconds: number): void {
    for (let left = seconds; left > 0; left--) {
      super.run(1);
      if (++this.#seconds % 2 === 0) this.#report();
      const severity = this.symptom?.severity;
      if (severity !== this.severities.at(-1)) this.severities.push(severity);
    }
  }

  /** Changes an app outside a release. */
  change({ spec }: ServiceSpec): void {
    const basedOn = this.core.view.apps.get(spec.id)?.version ?? null;
    this.ask({ type: 'apps', apps: [{ id: spec.id, spec: spec as AppSpec, basedOn }], force: true });
    this.settle();
  }

  get symptom() {
    return [...generateSymptoms(this.core.view, this.core.jobs, this.unixMs)].find(
      (one) => one?.id === 'requests/shop/web',
    );
  }

  get status() {
    return appStatusOf(this.core.view, assertPresent(this.core.view.apps.get(WEB), WEB), this.unixMs);
  }

  #report(): void {
    const spec = this.core.view.apps.get(WEB)?.spec;
    if (spec === undefined || this.perSecond === 0) return;
    const backends = backendsOf(this.core.view, WEB);
    const requests = Math.ceil((2 * this.perSecond) / (backends.length || 1));
    const common = { app: WEB, route: routesOf(spec)[0]?.key ?? '', requests, latency: [requests, 0, 0, 0, 0, 0, 0] };
    const bad = backends.filter((one) => one.spec.cmd === this.badCommand);
    this.badShare = Math.max(this.badShare, bad.length / (backends.length || 1));
    const samples = backends.flatMap((one): TrafficSample[] | TrafficSample => {
      const seconds = this.#seconds - getOrInsert(this.#firstReports, one.instance.id, () => this.#seconds);
      const given = this.samplesOf?.(one.spec.cmd, seconds);
      if (given) return given.map((own) => ({ ...common, backend: backendEndpointOf(one, 0), failures: 0, ...own }));
      const isBroken =
        bad.includes(one) || one.instance.id === this.brokenInstance || this.commands.includes('serve bad-db');
      this.#owedFailures = (this.#owedFailures % 1) + requests * (isBroken ? 1 : this.sharedRate);
      const others = Object.fromEntries(
        Object.entries(this.shares).map(([key, share]) => [key, Math.round(share * requests)]),
      );
      return { ...common, ...others, backend: backendEndpointOf(one, 0), failures: Math.floor(this.#owedFailures) };
    });
    if (backends.length === 0) samples.push({ ...common, backend: undefined, failures: requests });
    this.post({
      kind: 'traffic',
      principal: 'edge',
      report: { ingress: 'edge', judgesReleases: this.judgesReleases, samples },
    });
    this.settle();
  }
}

function serving(given: Partial<AppSpec> = {}, settings: Partial<Site> = {}): Site {
  const site = Object.assign(new Site(), settings);
  site.addAgent('a2');
  expect(site.release(project(web('v1', given)))).toBe('succeeded');
  site.run(60);
  return site;
}

function timeRelease(site: Site, service: ServiceSpec) {
  const start = site.elapsedMs;
  return { state: site.release(project(service)), seconds: (site.elapsedMs - start) / 1000 };
}

const V1 = ['serve db', 'serve v1', 'serve v1'];

describe('a release that fails requests', () => {
  test('is marked in the history of the traffic, with its reason and its rollback', () => {
    const site = serving();
    site.release(project(web('bad')));
    const { view } = site.core;
    const versions = withVersionNumbers(view.versionsOf(WEB));
    expect(trafficHistoryOf(view.traffic, WEB, versions, site.unixMs, view.projects.get('shop'))?.releases).toEqual([
      { at: expect.any(Number), number: 2, kind: 'release', failure: expect.stringContaining('requests failed') },
      { at: expect.any(Number), number: 3, kind: 'rollback' },
    ]);
  });

  test.for([
    ['start-first', {}],
    ['stop-first', STOP_FIRST],
  ] as const)('is rolled back within 30 s: %s', ([, given]) => {
    const site = serving(given);
    const { seconds, state } = timeRelease(site, web('bad', given));
    expect([state, site.commands]).toEqual(['rolled-back', V1]);
    expect(seconds).toBeLessThanOrEqual(30);
    expect(site.summary.release.verdict).toMatchObject({
      code: 'unhealthy',
      message: expect.stringMatching(/(\d+) of \1 requests failed, against 0 of \d+ with the previous version/),
      subject: { task: expect.stringContaining('shop_web') },
    });
    const symptoms = [...generateSymptoms(site.core.view, site.core.jobs, site.unixMs)];
    expect(symptoms.find((one) => one?.subject.kind === 'project')?.reason_without_output).toBe(
      'in release 2, shop/web failed its checks or its requests',
    );
  });

  test('is rolled back at one request a second, which takes longer than the stability period', () => {
    expect(serving(STOP_FIRST, { perSecond: 1 }).release(project(web('bad', STOP_FIRST)))).toBe('rolled-back');
  });

  test.for([true, false])('reaches only its canary, with auto_promote: %s', (autoPromote) => {
    const given = { instances: 4, ...rollout({ canary: 1, autoPromote }) };
    const site = serving(given);
    expect([site.release(project(web('bad', given))), site.badShare]).toEqual(['rolled-back', 0.2]);
  });

  test.for(['v1', 'v2'])('is rolled back if the broken service is behind web %s', (version) => {
    const slow = rollout({ minHealthySeconds: 6 });
    const site = serving(slow);
    expect([site.release(project(web(version, slow), 'serve bad-db')), site.commands]).toEqual(['rolled-back', V1]);
    expect(site.summary.release.verdict.message).toContain('shop/web fails since shop/db changed');
  });

  test('is not rolled back past an irreversible migration, and stays unhealthy', () => {
    const site = serving();
    const migration = { ...job('migrate', 'exit 1'), isIrreversible: true } as const;
    const bad = app('web', 'serve bad', { migrate: 'succeeded' }, ROUTED);
    expect(site.release(shop([bad, migration, app('db', 'serve db')]))).toBe('failed');
    site.run(30);
    expect([site.steps.web, site.status.verdict.code]).toEqual(['kept', 'unhealthy']);
    expect(site.commands).not.toContain('serve v1');
  });

  test('fails again when it is repeated with on_failure: none, and accepts its fix', () => {
    const site = serving();
    const spec = project(web('bad'));
    const kept = { ...spec, release: { ...spec.release, onFailure: 'none' } } as const;
    expect([site.release(kept), site.release(kept), site.release(project(web('v2')))]).toEqual([
      'failed',
      'failed',
      'succeeded',
    ]);
  });

  test('succeeds if the ingress does not judge releases, and the problem names the change', () => {
    const site = serving({}, { judgesReleases: false });
    expect(site.release(project(web('bad')))).toBe('succeeded');
    site.run(30);
    expect(site.symptom?.title).toBe(
      'app /shop/web fails requests to http://shop.test, after version 2 of shop/web by ann',
    );
  });

  test('succeeds without a problem with request_check: false, which changes in place', () => {
    const site = serving();
    expect(site.release(project(web('bad', { requestCheck: false })))).toBe('succeeded');
    site.run(60);
    expect(site.severities).toEqual([undefined]);
    const { taskIds } = site;
    site.release(project(web('bad')));
    expect([site.taskIds, site.symptom?.severity]).toEqual([taskIds, 'CRITICAL']);
  });

  test('succeeds if it is a rollback', () => {
    const site = serving({}, { perSecond: 0 });
    site.release(project(web('bad')));
    site.release(project(web('v2')));
    site.perSecond = 10;
    site.run(30);
    expect(site.release(project(web('bad')))).toBe('succeeded');
  });
});

describe('a version whose requests are still open', () => {
  /** The version `slow` reports `outcome` from 30 s on, and `early` before that. */
  function withSlowVersion(outcome: Partial<TrafficSample>[], early: Partial<TrafficSample>[] = []): Site {
    const site = serving();
    site.samplesOf = (cmd, seconds) => (cmd === 'serve slow' ? (seconds < 30 ? early : outcome) : [{}]);
    return site;
  }
  const FAILED = [{ requests: 10, failures: 10 }];
  const isUnchecked = ({ core: { view } }: Site) => view.uncheckedVersionOf(WEB) === view.apps.get(WEB)?.version;

  test.for([[], [{ requests: 10, abandoned: 10 }]].map((early) => ({ early })))(
    'is rolled back once they fail, after $early',
    ({ early }) => {
      const site = withSlowVersion(FAILED, early);
      expect([site.release(project(web('slow'))), site.commands]).toEqual(['rolled-back', V1]);
    },
  );

  test.for([0, 1])('is rolled back outside a release, with %i canaries and despite a takeover', (canary) => {
    const site = withSlowVersion(FAILED);
    const { taskIds } = site;
    site.change(web('slow', rollout({ canary, autoPromote: true })));
    site.run(8);
    site.restart();
    site.settle();
    site.run(60);
    expect(site.commands).toEqual(V1);
    if (canary > 0) expect(site.taskIds).toEqual(taskIds);
  });

  test('succeeds with its first answer', () => {
    const site = withSlowVersion([{}]);
    const { seconds, state } = timeRelease(site, web('slow'));
    expect([state, seconds > 30 && seconds < 36, isUnchecked(site)]).toEqual(['succeeded', true, false]);
  });

  test.for([0, 1])('succeeds 60 s later without evidence, with %i canaries and a short deadline', (canary) => {
    const service = web('slow', rollout({ canary, autoPromote: true }));
    const usual = timeRelease(serving(), service).seconds;
    const site = withSlowVersion([]);
    const spec = project(service);
    const start = site.elapsedMs;
    expect(site.release({ ...spec, release: { ...spec.release, deadlineSeconds: 30 } })).toBe('succeeded');
    expect((site.elapsedMs - start) / 1000 - usual).toBeCloseTo(60, -1);
    expect(isUnchecked(site)).toBe(true);
  });

  test.for([true, false])(
    'is not awaited after a quiet minute, and is unchecked if the ingress judges: %s',
    (judgesReleases) => {
      const site = serving({}, { judgesReleases });
      site.perSecond = 0;
      site.run(70);
      expect([timeRelease(site, web('v2')).seconds < 20, isUnchecked(site)]).toEqual([true, judgesReleases]);
    },
  );

  test.for([
    ['WebSockets', { isStream: true, latency: [0, 0, 0, 0, 0, 0, 0] }],
    ['long polls', { latency: [0, 0, 0, 0, 0, 0, 48] }],
  ] as const)('stays if it refuses as few %s as its predecessor, and the others last 25 s', ([, long]) => {
    const site = serving();
    const refused = { ...long, requests: 2, failures: 2, latency: [0, 0, 0, 0, 0, 0, 0] };
    site.samplesOf = (_, seconds) => (seconds < 25 ? [refused] : [refused, { ...long, requests: 48 }]);
    site.run(310);
    expect([site.release(project(web('v2'))), site.severities]).toEqual(['succeeded', [undefined]]);
  });

  test('raises no problem while the only WebSockets that end are the refused ones', () => {
    const site = serving();
    site.samplesOf = () => [{ isStream: true, failures: 10 }];
    site.run(90);
    expect(site.severities).toEqual([undefined]);
  });
});

describe('a good release', () => {
  test('takes as long with traffic as without, and raises no problem at 1% of failures', () => {
    const site = serving(STOP_FIRST, { sharedRate: 0.01 });
    const next = web('v2', STOP_FIRST);
    expect(timeRelease(site, next)).toEqual(timeRelease(serving(STOP_FIRST, { perSecond: 0 }), next));
    expect(site.release(project(web('v3', { ...STOP_FIRST, ...rollout({ minHealthySeconds: 50 }) })))).toBe(
      'succeeded',
    );
    site.run(60);
    expect(site.severities).toEqual([undefined]);
  });

  test('promotes its canary even if the reports end', () => {
    const site = serving();
    site.perSecond = 0;
    expect(site.release(project(web('v2', rollout({ canary: 1, autoPromote: true }))))).toBe('succeeded');
  });

  test.for([1, 5, 11])('stays if the database crashes after %i s, and the problem names it', (seconds) => {
    const site = serving(STOP_FIRST);
    site.deploy(project(web('v2', STOP_FIRST)));
    site.run(seconds);
    site.overrides.set('serve db', 'crash 0');
    site.sharedRate = 1;
    site.run(60);
    expect(site.summary.release.state).toBe('succeeded');
    expect(site.symptom).toMatchObject({
      title: expect.stringContaining('its dependency shop/db'),
      advice: { commands: ['mesoctl why app shop/db'] },
    });
  });

  test('stays if an unknown dependency fails after the old version has gone', () => {
    const site = serving();
    site.deploy(project(web('v2')));
    site.run(8);
    site.sharedRate = 1;
    expect(site.finish()).toBe('succeeded');
  });

  test('stays if the app had begun to fail just before', () => {
    const site = serving(STOP_FIRST);
    site.sharedRate = 1;
    site.run(8);
    expect(site.release(project(web('v2', STOP_FIRST)))).toBe('succeeded');
  });
});

describe('an app whose update fails requests', () => {
  test.for([0, 1])('gets a corrected secret at once, with %i canaries', (canary) => {
    const site = serving();
    site.secrets.set('password', 'wrong');
    site.secrets.setRoles('password', [ROLE]);
    const secret = { env: { PASSWORD: { secret: 'it' } }, secrets: { it: { source: 'password' } } };
    site.change(web('bad', { ...secret, ...rollout({ onFailure: 'none', canary, autoPromote: true }) }));
    site.run(40);
    expect(site.status.verdict.code).toBe('unhealthy');
    site.secrets.set('password', 'right');
    site.run(2);
    expect(site.core.view.apps.get(WEB)?.secretVersions).toEqual({ password: 2 });
  });

  test.for([0, 1])('is neither proven nor promoted by an hour without requests, with %i canaries', (canary) => {
    const site = serving();
    site.change(web('bad', rollout({ onFailure: 'none', canary, autoPromote: true })));
    site.run(40);
    const { taskIds } = site;
    site.advance(3_600_000);
    site.run(4);
    expect([site.status.verdict.code, site.taskIds]).toEqual(['unhealthy', taskIds]);
  });

  test.for([0, 1])('stays failed through takeovers until its requests succeed, with %i canaries', (canary) => {
    const site = serving();
    site.change(web('bad', rollout({ onFailure: 'none', canary, autoPromote: true })));
    site.run(40);
    const { taskIds } = site;
    for (const perSecond of [0, 10]) {
      site.perSecond = perSecond;
      site.restart();
      site.settle();
      site.run(40);
      expect([site.status.verdict.code, site.taskIds]).toEqual(['unhealthy', taskIds]);
    }
    site.badCommand = 'none';
    site.run(60);
    expect(site.status.verdict.code).toBe('ready');
  });

  test('is rolled back although min_healthy exceeds the stability period and the ingress is late', () => {
    const site = serving();
    site.change(web('bad', rollout({ minHealthySeconds: 12 })));
    site.run(11);
    site.perSecond = 0;
    site.run(6);
    site.perSecond = 10;
    site.run(30);
    expect(site.commands).toEqual(V1);
  });

  test.for([
    ['rollback', 0, 'returned', 'ready'],
    ['rollback', 1, 'returned', 'ready'],
    ['pause', 0, undefined, 'unhealthy'],
    ['pause', 1, 'paused', 'unhealthy'],
    ['none', 0, undefined, 'unhealthy'],
    ['none', 1, 'rolling', 'unhealthy'],
  ] as const)('follows on_failure: %s with %i canaries', ([onFailure, canary, state, code]) => {
    const site = serving();
    site.change(web('bad', rollout({ onFailure, canary, autoPromote: true })));
    site.run(40);
    expect([site.core.view.rolloutOf(WEB)?.state, site.status.verdict.code]).toEqual([state, code]);
    site.change(web('v2'));
    site.run(30);
    expect(site.status.verdict.code).toBe('ready');
    expect(site.core.view.versionsOf(WEB).find(({ spec }) => spec.cmd === 'serve bad')?.isUnproven).toBe(true);
  });
});

describe('the problem of failing requests', () => {
  test('names the one failing instance and its agent within 45 s, and ends after the repair', () => {
    const site = serving();
    const { instance, place } = assertPresent(backendsOf(site.core.view, WEB)[1], 'a second backend');
    site.brokenInstance = instance.id;
    site.run(45);
    expect(site.symptom).toMatchObject({
      title: `app /shop/web fails requests to http://shop.test on ${place.host}`,
      reason: expect.stringContaining(`failing instances: ${taskIdOf(instance)} on ${place.host}; the last change`),
      agent_ids: [place.agentId],
    });
    expect(site.status.problem?.code).toBe('requests-failing');
    site.brokenInstance = undefined;
    site.run(70);
    expect(site.severities).toEqual([undefined, 'CRITICAL', undefined]);
  });

  test.for([
    [14, 4, 'CRITICAL'],
    [28, 4, 'CRITICAL'],
    [14, 3, undefined],
  ] as const)(
    'of a site with one request in %i s, after %i failures in a row, is %s',
    ([interval, count, severity]) => {
      const site = serving({ instances: 1 });
      const end = 300 + count * interval;
      site.samplesOf = (_, seconds) =>
        seconds % interval === 0 ? [{ requests: 1, failures: Number(seconds > 300 && seconds <= end) }] : [];
      site.run(end - 58);
      expect(site.symptom?.severity).toBe(severity);
    },
  );

  function interruptDatabase(): Site {
    const site = serving();
    site.release(project(web('v2')));
    site.run(30);
    site.change(app('db', 'serve db', {}, { instances: 0 }));
    site.sharedRate = 1;
    site.run(60);
    site.change(app('db', 'serve db'));
    site.run(4);
    return site;
  }

  test('does not blame the last release once a stopped database is back', () => {
    const site = interruptDatabase();
    site.sharedRate = 0;
    const titles = new Set<string | undefined>();
    for (let left = 90; left > 0; left--) {
      titles.add(site.symptom?.title);
      site.run(1);
    }
    expect([...titles]).toEqual([expect.stringMatching(/its dependency shop.db has restarted$/), undefined]);
  });

  test('names the last release if the failures outlast the restart of the database', () => {
    const site = interruptDatabase();
    site.run(70);
    expect(site.symptom?.title).toContain('after version');
  });

  test.for([
    [0, 'after version 2 of shop/web by ann', 'roll it back', undefined],
    [1, 'because connections from the ingress fail', 'no firewall', true],
  ] as const)(
    'with a share of %d of failed connections after a release, ends with "%s"',
    ([share, cause, advice, flag]) => {
      const site = serving();
      site.release(project(web('v2')));
      site.run(90);
      Object.assign(site, { sharedRate: 1, shares: { gatewayErrors: share } }).run(45);
      const { connections_fail, title } = site.symptom ?? {};
      expect([title, connections_fail]).toEqual([`app /shop/web fails requests to http://shop.test, ${cause}`, flag]);
      expect(site.symptom?.advice?.text).toContain(advice);
    },
  );

  test.for([
    [0, true],
    [0.5, undefined],
  ] as const)('is recovering only if a share of %d still fails', ([sharedRate, expected]) => {
    const site = serving();
    Object.assign(site, { sharedRate: 1 }).run(60);
    expect(site.symptom).toMatchObject({ recovering: undefined });
    Object.assign(site, { sharedRate }).run(20);
    expect(site.symptom).toMatchObject({ recovering: expected });
  });

  test('no longer advises a rollback once the version that it names has been rolled back', () => {
    const site = serving({}, { judgesReleases: false });
    site.release(project(web('bad')));
    site.run(30);
    expect(site.symptom?.advice?.text).toContain('roll it back');
    site.request({ action: 'rollback', acceptsDataRisk: false });
    expect([site.finish(), site.commands]).toEqual(['succeeded', V1]);
    expect(site.symptom?.title).toContain('after version 2 of shop/web');
    expect(site.symptom?.advice?.text).toMatch(/^That version has been replaced since/);
    expect(site.symptom?.advice?.text).not.toContain('roll it back');
  });

  test('names a running migration as the last change', () => {
    const site = serving();
    const next = app('web', 'serve v2', { migrate: 'succeeded' }, ROUTED);
    site.deploy(shop([next, job('migrate', 'serve lock'), app('db', 'serve db')]));
    site.sharedRate = 1;
    site.run(45);
    expect(site.symptom).toMatchObject({
      title: expect.stringMatching(/after the migration shop.migrate of release 2 by ann$/),
      advice: { text: expect.stringContaining('still running') },
    });
  });

  test('stays as a warning after the requests have ended, while the verdict is unhealthy', () => {
    const site = serving();
    const migration = { ...job('migrate', 'exit 1'), isIrreversible: true } as const;
    site.release(shop([app('web', 'serve bad', { migrate: 'succeeded' }, ROUTED), migration, app('db', 'serve db')]));
    site.perSecond = 0;
    site.run(900);
    expect(site.status.verdict).toMatchObject({ code: 'unhealthy', advice: site.symptom?.advice?.text });
    expect(site.symptom?.title).toContain('has failed its request check');
  });

  test('names the full agent of a database instead of the last release', () => {
    const site = new Site();
    // A shared volume is placed only once a new term has got the whole list of agents.
    site.restart();
    const volumes = { data: { size: 100, isFilled: true, allowsRollback: false } };
    for (const version of ['v1', 'v2'])
      expect(site.release(shop([web(version), sharing('db', ['data'])], { volumes }))).toBe('succeeded');
    site.run(30);
    site.tellOf('a1', { isDraining: true, full: 'the disk is full' });
    site.sharedRate = 1;
    site.run(60);
    expect(site.symptom).toMatchObject({
      title: expect.stringMatching(/its dependency shop.db is on a1, which is full$/),
      agent_ids: ['a1'],
    });
  });

  test.for([
    ['db', true],
    ['web', true],
    ['other', false],
  ] as const)('attributes the failures to the silent agent of %s: %s', ([silent, isAttributed]) => {
    const site = new Site();
    site.addAgent('a2');
    const on = (host: string): Partial<AppSpec> => ({ constraints: [['hostname', 'IS', host]] });
    const hostOf = (name: string) => on(name === silent ? 'a2' : 'a1');
    const others = ['db', 'other'].map((name) => app(name, `serve ${name}`, {}, hostOf(name)));
    expect(site.release(shop([web('v1', hostOf('web')), ...others]))).toBe('succeeded');
    site.run(30);
    site.tellOf('a2', { silentSince: site.unixMs });
    site.sharedRate = 1;
    site.run(60);
    expect(site.symptom?.code).toBe('requests-failing');
    expect(site.symptom?.agent_ids ?? []).toEqual(isAttributed ? ['a2'] : []);
    const symptoms = [...generateSymptoms(site.core.view, site.core.jobs, site.unixMs)];
    const dependents = symptoms.flatMap((one) => (one?.code === 'dependency-lost' ? one.subject.id : []));
    expect(dependents).toEqual(silent === 'db' ? [WEB] : []);
    expect(symptoms.find((one) => one?.code === 'down')).toMatchObject({
      subject: { id: `/shop/${silent}` },
      agent_ids: ['a2'],
    });
  });

  test('warns of one broken instance among 25, but not of its burst', () => {
    const site = serving({ instances: 25, mem: 32 });
    const { instance } = assertPresent(backendsOf(site.core.view, WEB)[24], 'the last backend');
    const reasons = [15, 55].map((seconds) => {
      site.brokenInstance = instance.id;
      site.run(seconds);
      const reason = site.symptom?.reason;
      site.brokenInstance = undefined;
      site.run(60);
      return reason;
    });
    expect(reasons).toEqual([undefined, expect.stringContaining(`failing instances: ${taskIdOf(instance)} on`)]);
    expect(site.severities).toEqual([undefined, 'WARNING', undefined]);
  });

  test('opens and stays open while the health checks flap', () => {
    const site = serving({ healthChecks: [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })] });
    const tasks = site.taskIds.filter((id) => id.includes('web'));
    site.sharedRate = 1;
    for (const healthy of [false, true, false, true, false, true, false, true]) {
      for (const id of tasks) site.cluster.update(id, 'TASK_RUNNING', { healthy });
      site.run(10);
    }
    expect(site.severities).toEqual([undefined, 'CRITICAL']);
  });

  test('appears in why app and why route', async () => {
    const site = serving({}, { sharedRate: 1 });
    const report = buildAppReport(site.core.view, assertPresent(site.core.view.apps.get(WEB), WEB));
    const explanation = explainAppState(report);
    const request = parseRequest('shop.test');
    const route = { ...request, key: 'http://shop.test', app: WEB, role: 'shop', stripPath: false, middlewares: [] };
    const served = { ...route, backends: [{ host: 'a1', port: 1 }], servedBy: ['edge'], urls: [], problems: [] };
    const ofRoute = await explainRoute([served], request, async () => ({ report, explanation }));
    for (const { first_step, summary } of [explanation, ofRoute.explanation]) {
      expect(summary).toMatch(/fails requests to http:..shop.test: \d+ of the last \d+ requests failed/);
      expect(first_step).toBe('Check its logs, and the services that it uses.');
    }
  });

  test('ignores a burst, and stays one warning while a minority fails on and off', () => {
    const site = serving();
    for (const [rate, seconds] of [
      [1, 15],
      [0, 90],
      [0.15, 50],
      [0, 30],
      [0.15, 50],
    ] as const) {
      site.sharedRate = rate;
      site.run(seconds);
    }
    expect(site.severities).toEqual([undefined, 'WARNING']);
    site.perSecond = 0;
    site.run(340);
    expect(site.symptom).toBeUndefined();
  });
});

describe('requests that go wrong without a status of 500', () => {
  function disturbed(seconds: number, change: Partial<Site>, usual: Partial<Site> = {}): Site {
    const site = serving({}, usual);
    site.run(120);
    Object.assign(site, change).run(seconds);
    return site;
  }

  test.for([
    [0.2, 'WARNING'],
    [1, 'CRITICAL'],
  ] as const)('are a problem for as long as a share of %d hangs', ([abandoned, severity]) => {
    const site = disturbed(45, { shares: { abandoned } });
    expect(site.symptom).toMatchObject({
      reason: expect.stringContaining('no response before the client gave up'),
      task_id: expect.stringContaining('shop_web'),
      advice: { commands: ['mesoctl why app shop/web', 'mesoctl app logs shop/web'] },
    });
    site.run(900);
    expect(site.severities).toEqual([undefined, severity]);
    site.shares = {};
    site.run(70);
    expect(site.symptom).toBeUndefined();
  });

  test('are a problem if the hang is older than the counts', () => {
    expect(serving({}, { shares: { abandoned: 1 } }).symptom?.severity).toBe('CRITICAL');
  });

  test('are critical if a hang follows a minority of failures', () => {
    const site = disturbed(45, { shares: { abandoned: 0.8 } }, { sharedRate: 0.2 });
    expect(site.severities).toEqual([undefined, 'WARNING', 'CRITICAL']);
  });

  test('are no problem if they are the usual long polls, or a burst among those', () => {
    const site = disturbed(15, { shares: { abandoned: 1 } }, { shares: { abandoned: 0.4 } });
    site.shares = { abandoned: 0.4 };
    site.run(90);
    expect(site.severities).toEqual([undefined]);
  });

  test('name a surge, but do not take the retries of failed connections for one', () => {
    expect(disturbed(45, { perSecond: 50, shares: { abandoned: 0.8 } }).symptom?.reason).toContain('5 times its usual');
    const { symptom } = disturbed(45, { perSecond: 50, sharedRate: 1, shares: { gatewayErrors: 1 } });
    expect(symptom?.advice?.text).toContain('firewall');
  });

  test.for([{ rejected: 1 }, { abandoned: 1 }])('name the release, and do not roll it back: %j', (shares) => {
    const site = disturbed(0, { shares });
    expect(site.release(project(web('v2')))).toBe('succeeded');
    site.run(40);
    expect(site.symptom?.title).toContain('after version 2 of shop/web');
  });

  test('are no problem if a scanner is rejected while visitors are served, or long after a change', () => {
    const site = disturbed(600, { perSecond: 200, shares: { rejected: 0.95 } });
    site.shares = { rejected: 1 };
    site.run(90);
    expect(site.severities).toEqual([undefined]);
  });
});
