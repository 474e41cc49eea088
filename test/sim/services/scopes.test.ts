/** Scopes and VIPs in the scheduler: addresses, backends, refusals, and what the leader is sent when. */

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { backendsOf } from '../../../src/services/core/decisions/backends.js';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import { buildScope } from '../../../src/services/core/read/build-scope.js';
import { findScopeConflict } from '../../../src/services/core/validation/scope-conflicts.js';
import { ScopePublisher } from '../../../src/services/shell/scope-publisher.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { validateScope } from '../../../src/wire/validation/scope-call.js';
import { AgentCluster, MINUTE } from './agents/agent-cluster.js';

const SHOP = { role: '*', name: 'shop' };
const VIPS = { role: '*', name: '' };
const listeningOn = (containerPort: number) => ({ container: { type: 'MESOS', portMappings: [{ containerPort }] } });
const DB = { role: '*', cmd: 'good', cpus: 0.1, scope: 'shop', ...listeningOn(5432) };
const withVips = (...vips: string[]) => ({
  ...{ role: '*', cpus: 0.1 },
  portDefinitions: [{ port: 0, labels: Object.fromEntries(vips.map((vip, i) => [`VIP_${i}`, vip])) }],
});

class ScopeCluster extends AgentCluster {
  constructor() {
    super();
    this.announce(false);
  }

  /** Gives the agents addresses. After `takeOver` they have none, like agents that have not re-registered. */
  announce(lacksScopeSupport: boolean, lacksPrivatePorts = false): void {
    this.advance(0);
    const changed = [...this.view.agents.values()].map((agent, i) => ({
      ...agent,
      ip: `10.0.0.${i + 1}`,
      features: { scopes: !lacksScopeSupport, 'private-ports': !lacksPrivatePorts },
    }));
    this.world.post({ kind: 'agents', changed, gone: [], isWhole: false });
  }

  services(id = SHOP) {
    return buildScope(this.view, id).scope.services ?? [];
  }

  /** Returns "NAMES:PORT=BACKENDS" for each port. */
  summary(id = SHOP): readonly string[] {
    return this.services(id).flatMap(({ address, names = [], ports = [] }) =>
      ports.map(({ backends = [], number }) => `${names.join() || address}:${number}=${backends.length}`),
    );
  }
}

it('keeps every address and backend in each step after a takeover', async () => {
  const cluster = new ScopeCluster();
  // These ids have the same hash, so only its stored record gives the second app the same address again.
  for (const id of ['/an', '/c0']) await cluster.put(id, { ...DB, instances: 2 });
  const [, second] = cluster.services();
  expect(cluster.summary()).toEqual(['an:5432=2', 'c0:5432=2']);
  await cluster.api.marathon('DELETE', 'apps/an');
  cluster.advance(MINUTE);
  const seen = new Set<string>();
  cluster.onStep = () => void seen.add(JSON.stringify(cluster.services()));
  const id = cluster.tasksOf('/c0')[0]?.agent ?? '';
  const late = { ...assertPresent(cluster.view.agents.get(id), id), ip: undefined, isAway: true, isRecovered: true };
  assertPresent(cluster.world.cluster.agents.get(id), id).standing = 'silent';
  cluster.takeOver();
  cluster.world.post({ kind: 'agents', changed: [late], gone: [], isWhole: false });
  cluster.advance(10_000);
  expect([...seen]).toEqual([JSON.stringify([second])]);
});

it('leads a name to running instances while none is ready, but not a VIP or a route', async () => {
  const cluster = new ScopeCluster();
  const healthChecks = [{ protocol: 'HTTP', gracePeriodSeconds: 3_600 }];
  const container = { type: 'MESOS', portMappings: [{ containerPort: 5432, labels: { VIP_0: '1.2.3.4:80' } }] };
  await cluster.put('/db', { ...DB, cmd: 'sick', instances: 2, healthChecks, container });
  expect([cluster.summary(), cluster.summary(VIPS)]).toEqual([['db:5432=2'], ['1.2.3.4:80=0']]);
  expect(backendsOf(cluster.view, '/db')).toEqual([]);
  await cluster.put('/db', { cmd: 'good', instances: 1 });
  await cluster.put('/db', { cmd: 'sick' });
  expect([cluster.tasksOf('/db').length, cluster.summary()]).toEqual([2, ['db:5432=1']]);
});

it.each([
  ['is replaced', { cmd: 'good 2' }, 1],
  ['is scaled to 0', { instances: 0 }, 0],
])('keeps the name of a draining only instance only if a replacement follows: it %s', async (_, change, backends) => {
  const cluster = new ScopeCluster();
  await cluster.put('/db', { ...DB, upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } });
  await cluster.put('/db', change, 0);
  cluster.advance(2_000);
  const phases = [...cluster.view.instancesOf('/db').values()].map(({ phase }) => phase);
  expect([phases.includes('stopping'), phases.includes('running')]).toEqual([true, false]);
  expect(cluster.summary()).toEqual([`db:5432=${backends}`]);
});

it('gives a completed instance no traffic', async () => {
  const cluster = new ScopeCluster();
  await cluster.put('/db', { ...DB, restart: 'on-failure' });
  for (const task of cluster.tasksOf('/db')) cluster.finish(task);
  cluster.advance(MINUTE);
  expect(cluster.summary()).toEqual(['db:5432=0']);
});

it('reads only the apps of scopes when the address of an agent changes', async () => {
  const cluster = new ScopeCluster();
  await cluster.put('/db', DB);
  await cluster.put('/unrelated', { role: '*' });
  const [reads, before] = [vi.spyOn(cluster.view, 'instancesOf'), cluster.count('scopes-changed')];
  const changed = [...cluster.view.agents.values()].map((agent, i) => ({ ...agent, ip: `10.0.1.${i + 1}` }));
  cluster.world.post({ kind: 'agents', changed, gone: [], isWhole: false });
  cluster.world.settle();
  expect(cluster.count('scopes-changed')).toBe(before + 1);
  expect(reads).not.toHaveBeenCalledWith('/unrelated');
});

it('changes aliases without a restart, and serves the old port until the new one has a backend', async () => {
  const cluster = new ScopeCluster();
  await cluster.put('/db', DB);
  await cluster.put('/db', { aliases: ['pg'] });
  expect(cluster.launched).toHaveLength(1);
  await cluster.put('/db', listeningOn(6432), 0);
  expect(cluster.summary()).toEqual(['db,pg:6432=0', 'db,pg:5432=1']);
  cluster.advance(MINUTE);
  expect(cluster.summary()).toEqual(['db,pg:6432=1']);
  await cluster.put('/db', { scope: null, aliases: null });
  expect(cluster.view.scopes.ids()).toEqual([]);
});

it.each([
  ['both /db and /x/db', '/x/db', {}],
  ['both /db and /web', '/web', { aliases: ['db'] }],
  ['1001 backends', '/web', { instances: 1_000 }],
  ['cannot be the host name', '/localhost', {}],
])('refuses a change with "%s"', async (message, id, fields) => {
  const cluster = new ScopeCluster();
  await cluster.put('/db', DB, 0);
  await cluster.put('/other/db', { ...DB, role: 'b' }, 0);
  const { json, status } = await cluster.send(id, { ...DB, ...fields });
  expect([status, JSON.stringify(json)]).toEqual([422, expect.stringContaining(message)]);
});

it('accepts 100 apps in a scope and no more', async () => {
  const limit = 100;
  const cluster = new ScopeCluster();
  await cluster.put('/db', DB, 0);
  const { spec } = assertPresent(cluster.view.apps.get('/db'), 'db');
  const changes = Array.from({ length: limit + 1 }, (_, i) => ({
    id: `/a${i}`,
    basedOn: null,
    spec: { ...spec, id: `/a${i}` },
  }));
  expect(findScopeConflict(new AppTable(), changes.slice(1))).toBeUndefined();
  expect(findScopeConflict(new AppTable(), changes)).toContain(`${limit}.`);
});

it('keeps all members of a scope with private ports off the agents that cannot guard them', async () => {
  const cluster = new ScopeCluster();
  cluster.announce(false, true);
  const portMappings = [{ containerPort: 5432, labels: { 'mesoctl.private': 'true' } }];
  await cluster.put('/db', { ...DB, container: { type: 'MESOS', portMappings } }, 0);
  await cluster.put('/web', DB, 0);
  await cluster.put('/blog', { ...DB, scope: 'blog' }, MINUTE);
  expect(cluster.launched).toMatchObject([{ appId: '/blog' }]);
  cluster.announce(false);
  cluster.advance(2_000);
  expect(cluster.launched).toHaveLength(3);
});

it('lets an app with a scope wait for an agent that supports scopes, but not an app with a VIP', async () => {
  const cluster = new ScopeCluster();
  cluster.announce(true);
  await cluster.put('/db', DB, 0);
  await cluster.put('/orders', withVips('/orders:80'), MINUTE);
  expect(cluster.launched).toMatchObject([{ appId: '/orders' }]);
  cluster.announce(false);
  cluster.advance(2_000);
  expect(cluster.tasksOf('/db')).toHaveLength(1);
});

it('shares a VIP between the apps of one role, and keeps its address when the first is deleted', async () => {
  const cluster = new ScopeCluster();
  await cluster.put('/blue', withVips('/shop/orders:80', '192.0.2.9:81'));
  await cluster.put('/green', withVips('shoporders:80'));
  await cluster.put('/foreign', { ...withVips('shoporders:90', '192.0.2.9:91'), role: 'b' });
  expect(cluster.summary(VIPS)).toEqual(['shoporders.marathon.l4lb.thisdcos.directory:80=2', '192.0.2.9:81=1']);
  const address = cluster.services(VIPS)[0]?.address;
  await cluster.api.marathon('DELETE', 'apps/blue');
  cluster.advance(MINUTE);
  expect(cluster.services(VIPS)).toMatchObject([{ address }]);
});

it('leaves out backends of VIPs rather than build a scope that the master would refuse', async () => {
  const cluster = new ScopeCluster();
  await cluster.put('/many', {
    ...withVips(...Array.from({ length: 900 }, (_, i) => `192.0.2.9:${i + 1}`)),
    instances: 11,
  });
  const { isTruncated, scope } = buildScope(cluster.view, VIPS);
  expect([isTruncated, validateScope(scope)]).toEqual([true, undefined]);
  expect(cluster.summary(VIPS).filter((port) => !port.endsWith('=0'))).toHaveLength(900);
});

describe('the publisher', () => {
  /** `log` lists the calls that succeeded, with their backends per service, and the effects that were let through. */
  async function start() {
    const cluster = new ScopeCluster();
    await cluster.put('/db', { ...DB, instances: 0 });
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const over = new AbortController();
    onTestFinished(() => {
      over.abort();
      vi.useRealTimers();
    });
    const log: string[] = [];
    const callExtension = vi.fn(async ({ set_scope: call }: api.Call): Promise<api.Response> => {
      const counts = call?.scopes?.flatMap(({ services = [] }) =>
        services.map(({ names, ports }) => `${names}=${ports?.[0]?.backends?.length}`),
      );
      log.push(`${call?.inventory ? 'all' : 'set'} ${counts}`);
      return { type: 'SET_SCOPE' };
    });
    const logger = createLogger({ name: 'test', level: 'error' });
    const publisher = new ScopePublisher({
      view: cluster.view,
      operator: { callExtension },
      epoch: 1,
      logger,
      signal: over.signal,
    });
    const forward = (thenMs: number) => {
      for (const effect of cluster.effects.splice(0)) {
        if (effect.kind === 'scopes-changed') publisher.markChanged(effect.ids);
        if (effect.kind === 'accept' || effect.kind === 'kill')
          publisher.whenPublished(effect, () => log.push(effect.kind));
      }
      return vi.advanceTimersByTimeAsync(thenMs);
    };
    void publisher.run();
    await forward(0);
    expect(log.splice(0)).toEqual(['all db=0']);
    return { callExtension, cluster, forward, log, publisher };
  }

  it('combines the changes of 250 ms, and holds back only the launches and kills that must follow them', async () => {
    const { cluster, forward, log } = await start();
    await cluster.put('/db', { instances: 1 });
    await cluster.put('/web', DB);
    await cluster.put('/web', { instances: 0 });
    await cluster.put('/unrelated', { role: '*' });
    await forward(249);
    expect(log.splice(0)).toEqual(['accept']);
    await forward(1);
    expect(log).toEqual(['set db=1,web=0', 'accept', 'accept', 'kill']);
  });

  it('sends SUPPRESS and REVIVE behind a delayed launch, and otherwise at once', async () => {
    const { cluster, forward, log, publisher } = await start();
    const send = (kind: 'revive' | 'suppress') =>
      publisher.whenPublished({ type: 'now', kind, roles: ['*'], budgets: [] }, () => log.push(kind));
    await cluster.put('/db', { instances: 1 });
    await forward(0);
    send('suppress');
    send('revive');
    await forward(250);
    send('suppress');
    expect(log).toEqual(['set db=1', 'accept', 'suppress', 'revive', 'suppress']);
  });

  it('sends everything again after a failure, before the launch', async () => {
    const { callExtension, cluster, forward, log } = await start();
    callExtension.mockRejectedValueOnce(new Error('no leader'));
    await cluster.put('/db', { instances: 1 });
    await forward(5_000);
    expect(log).toEqual(['all db=1', 'accept']);
  });

  it.each([
    [501, 250],
    [503, 10_000],
  ])('launches although the leader keeps responding with %i, after %i ms', async (status, ms) => {
    const { callExtension, cluster, forward, log } = await start();
    callExtension.mockRejectedValue(new MesoError('PROTOCOL', 'refused', { details: { status } }));
    await cluster.put('/db', { instances: 1 });
    await forward(ms - 1);
    expect(log).toEqual([]);
    await forward(1);
    expect(log).toEqual(['accept']);
  });
});
