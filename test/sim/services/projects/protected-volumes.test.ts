/** A service leaves a protected volume only with consent. Without the key it may, and that is a problem. */
import { describe, expect, it } from 'vitest';
import type { AppChange } from '../../../../src/services/core/protocol/protocol.js';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { protectionOf } from '../../../../src/services/core/state/protection.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { ProjectSpec, ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import { app } from './project-simulation.js';
import { copier, server } from './switch-scenario.js';
import { owning, project, VolumeScenario } from './volume-scenario.js';

const DB = '/shop/db';

type Options = { readonly acceptsDataRisk?: boolean; readonly isDryRun?: boolean; readonly isStopped?: boolean };

class Shop extends VolumeScenario {
  constructor(...files: readonly ProjectSpec[]) {
    super();
    for (const file of files) this.deploy(file);
  }

  send(spec: ProjectSpec, options: Options = {}, prune: string[] = []) {
    return this.request({ action: 'deploy', spec, prune, ...options });
  }

  accept(spec: ProjectSpec): void {
    this.release({ action: 'deploy', spec, prune: [], acceptsDataRisk: true });
  }

  appOf(id = DB) {
    return this.world.core.view.apps.get(id) ?? expect.unreachable();
  }

  problemOf(id = DB) {
    return appStatusOf(this.world.core.view, this.appOf(id), this.world.unixMs).problem;
  }

  put(spec: AppSpec, more: Partial<AppChange> = {}) {
    const basedOn = this.world.core.view.apps.get(spec.id)?.version ?? null;
    return this.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn, ...more }], force: true });
  }

  /** Expects a refusal that names the volume, after which the same tasks run. */
  expectRefusal(volume: string, send: () => unknown): void {
    const { taskIds } = this.world;
    const message = expect.stringMatching(`protected volume ${volume}, .*--accept-data-risk`);
    expect(send()).toMatchObject({ type: 'refused', message });
    this.rest();
    expect(this.world.taskIds).toEqual(taskIds);
  }
}

function withDriver(name: string, driver = 'share'): Partial<AppSpec> {
  const external = { name, provider: 'dvdi', options: { 'dvdi/driver': driver } };
  const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
  return { container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', external }] }, upgradeStrategy };
}

/** Returns a service that has the volume at the path `data`. */
function serviceOf(kind: string, volume: string, protect?: boolean, name = 'db', cmd = 'serve db'): ServiceSpec {
  const own = { cmd, ...(protect !== undefined && kind !== 'shared' && { volumeProtection: { [volume]: protect } }) };
  if (kind === 'driver') return app(name, cmd, {}, { ...withDriver(volume), ...own });
  const service = kind === 'shared' ? server(name, volume, {}, cmd) : owning(name, { [volume]: 10 }, own);
  const spec = service.spec as AppSpec;
  const volumes = [...(spec.container?.volumes ?? []), { containerPath: '/data', hostPath: volume, mode: 'RW' }];
  const mounts =
    kind === 'shared'
      ? { sharedVolumes: [{ volume: `shop:${volume}`, containerPath: 'data', mode: 'RW' }] }
      : { container: { ...spec.container, volumes } };
  return { ...service, spec: { ...spec, ...mounts } } as ServiceSpec;
}

function projectOf(services: readonly ServiceSpec[], names: readonly string[], protect?: boolean): ProjectSpec {
  const volumes = names.map((name) => [name, { size: 10, isFilled: true, allowsRollback: false, protect }]);
  return { ...project(services), volumes: Object.fromEntries(volumes) };
}

function fileOf(kind: string, volume: string, protect?: boolean, name = 'db', cmd?: string): ProjectSpec {
  return projectOf([serviceOf(kind, volume, protect, name, cmd)], kind === 'shared' ? [volume] : [], protect);
}

const specOf = ({ services }: ProjectSpec) => services.db?.spec as AppSpec;

describe.each([
  ['shared', 'shop:'],
  ['own', 'shop/db:'],
  ['driver', ''],
])('a %s volume', (kind, prefix) => {
  const file = (volume: string, protect?: boolean, name?: string, cmd?: string) =>
    fileOf(kind, volume, protect, name, cmd);
  const mounted = (shop: Shop) => JSON.stringify([shop.appOf().spec.sharedVolumes, shop.appOf().spec.container]);

  it('gains, changes and loses its key without a restart', () => {
    const shop = new Shop(file('old'));
    const { taskIds } = shop.world;
    for (const protect of [true, false, undefined]) {
      shop.deploy(file('old', protect));
      const [reservation] = shop.world.core.view.allReservations();
      if (reservation) expect(protectionOf(shop.world.core.view, reservation)).toBe(protect);
      expect(shop.world.taskIds).toEqual(taskIds);
    }
  });

  it('refuses an earlier file that lacks the key, also in a dry run and after a takeover', () => {
    const shop = new Shop(file('old'));
    shop.accept(file('new', true));
    shop.world.restart();
    shop.expectRefusal(`${prefix}new`, () => shop.send(file('old')));
    shop.expectRefusal(`${prefix}new`, () => shop.send(file('old'), { isDryRun: true }));
    shop.accept(file('old'));
    expect([mounted(shop), shop.problemOf()]).toEqual([expect.stringContaining('old'), undefined]);
  });

  it.each([
    ['a renamed volume', () => file('new', true)],
    ['a removed mount', () => projectOf([app('db', 'serve db')], [])],
    ['a service that is renamed with its volume', () => file('new', true, 'postgres')],
  ])('refuses %s', (_, next) => {
    const shop = new Shop(file('old', true));
    shop.expectRefusal(`${prefix}old`, () => shop.send(next(), {}, next().services.db ? [] : ['db']));
  });

  it('refuses another volume for a service that was pruned in between', () => {
    const shop = new Shop(file('old', true));
    shop.deploy(projectOf([app('web', 'serve web')], []), { prune: ['db'] });
    shop.expectRefusal(`${prefix}old`, () => shop.send(file('new')));
  });

  it('refuses each rollback that leaves the volume, until the risk is accepted', () => {
    const shop = new Shop(file('old', true));
    const { spec } = shop.appOf();
    shop.accept(file('new', true));
    shop.expectRefusal(`${prefix}new`, () => shop.request({ action: 'rollback', acceptsDataRisk: false }));
    shop.expectRefusal(`${prefix}new`, () => shop.put(spec, { isRollback: true }));
    expect(shop.put(spec, { isRollback: true, acceptsDataRisk: true }).type).toBe('deployed');
  });

  it('is not unmounted by the automatic rollback of the release that added it', () => {
    const shop = new Shop(projectOf([app('db', 'serve db')], []));
    const added = file('new', true);
    shop.send({ ...added, services: { ...added.services, web: app('web', 'no-image', { db: 'ready' }) } });
    shop.world.finish();
    expect([shop.world.steps.db, mounted(shop)]).toEqual(['kept', expect.stringContaining('new')]);
  });

  it('refuses to abort or cancel a deployment that has written to it', () => {
    const shop = new Shop(file('old', true));
    const rollout = { canary: 0, autoPromote: false, minHealthySeconds: 9000, onFailure: 'none', drainSeconds: 0 };
    const next = { ...specOf(file('new', true)), rollout } as AppSpec;
    const sent = shop.put(next, { acceptsDataRisk: true, keepsVolumes: true });
    if (kind === 'shared')
      shop.send({ ...file('new', true), services: { db: { kind: 'app', needs: {}, spec: next } } });
    shop.rest();
    shop.expectRefusal(`${prefix}new`, () => shop.ask({ type: 'rollout', appId: DB, action: 'abort' }));
    const deploymentId = shop.world.core.view.lockOf(DB) ?? expect.unreachable(JSON.stringify(sent));
    if (kind !== 'shared')
      shop.expectRefusal(`${prefix}new`, () => shop.ask({ type: 'cancel', deploymentId, force: false }));
  });

  it('keeps its key in a rollback to a release without it', () => {
    const shop = new Shop(file('old'), file('old', true, 'db', 'serve db 2'));
    shop.release({ action: 'rollback', acceptsDataRisk: false });
    expect(shop.world.commands).toEqual(['serve db']);
    shop.expectRefusal(`${prefix}old`, () => shop.send(file('new')));
  });

  it('lets a service return to it without consent while the other volume is unused', () => {
    const shop = new Shop(file('old', true));
    shop.release({ action: 'deploy', spec: file('new', true), prune: [], acceptsDataRisk: true, isStopped: true });
    shop.deploy(file('old', true));
    expect(shop.problemOf()).toBeUndefined();
  });

  describe('without the key', () => {
    const returned = (protect?: boolean) => {
      const shop = new Shop(file('old', protect));
      shop.accept(file('new', protect));
      shop.deploy(file('old', protect));
      return shop;
    };

    it('reports a return to it, also after a takeover and a later release, until the advised rollback', () => {
      const shop = returned();
      shop.world.restart();
      shop.deploy(file('old', undefined, 'db', 'serve db 2'));
      expect(shop.problemOf()).toMatchObject({
        code: 'volume-abandoned',
        severity: 'bad',
        summary: `runs without its data in ${prefix}new`,
        cause: expect.stringContaining(`abandoned volume ${prefix}old`),
      });
      expect(shop.problemOf()?.advice?.commands?.[0]).toBe('mesoctl project rollback shop 2 --accept-data-risk');
      shop.release({ action: 'rollback', release: 2, acceptsDataRisk: true });
      expect([mounted(shop), shop.problemOf()]).toEqual([expect.stringContaining('new'), undefined]);
    });

    it.each([
      ['the other file', (shop: Shop) => shop.deploy(file('new'))],
      ['the same file with consent', (shop: Shop) => shop.accept(file('old'))],
      ['protect: false', (shop: Shop) => shop.deploy(file('old', false))],
    ])('ends the problem with %s', (_, end) => {
      const shop = returned();
      end(shop);
      expect(shop.problemOf()).toBeUndefined();
    });

    it('reports nothing for a cache', () => {
      expect(returned(false).problemOf()).toBeUndefined();
    });

    it.each([true, false])('reports the rollback of one app unless its risk is accepted (%s)', (acceptsDataRisk) => {
      const shop = new Shop(file('old'));
      const { spec } = shop.appOf();
      shop.accept(file('new'));
      expect(shop.put(spec, { isRollback: true, acceptsDataRisk }).type).toBe('deployed');
      shop.rest();
      expect(shop.problemOf()?.code).toBe(acceptsDataRisk ? undefined : 'volume-abandoned');
    });
  });
});

describe.each(['shared', 'own'])('a new, empty %s volume without the key', (kind) => {
  it('is a problem that names the first volume, also after a second switch', () => {
    const shop = new Shop(fileOf(kind, 'old'), fileOf(kind, 'new'), fileOf(kind, 'third'));
    expect(shop.problemOf()).toMatchObject({
      summary: expect.stringMatching(/:old$/),
      cause: expect.stringMatching(/empty volume \S+:third/),
    });
  });

  it('is no problem once the volume that was left is dismissed, even after a takeover', () => {
    const shop = new Shop(fileOf(kind, 'old'), fileOf(kind, 'new'));
    const dismiss = (name: string) => {
      const copies = shop.world.core.view.allReservations();
      const [change] = copies.flatMap(({ appId, instanceId, volumes = [] }) =>
        volumes.flatMap(({ containerPath, id }) =>
          containerPath.endsWith(name) ? { type: 'dismiss-volume' as const, appId, instanceId, volumeId: id } : [],
        ),
      );
      expect(shop.ask(change ?? expect.unreachable()).type).toBe('done');
    };
    dismiss('new');
    expect(shop.problemOf()?.advice?.commands?.[1]).toMatch(/^mesoctl volume dismiss shop\S*:old$/);
    dismiss('old');
    shop.world.restart();
    shop.rest();
    expect(shop.problemOf()).toBeUndefined();
  });

  it('is a problem of a renamed service', () => {
    const shop = new Shop(fileOf(kind, 'old'));
    shop.deploy(fileOf(kind, 'new', undefined, 'postgres'), { prune: ['db'] });
    expect(shop.problemOf('/shop/postgres')?.code).toBe('volume-abandoned');
  });
});

describe('a shared volume', () => {
  const upgrade = (protect?: boolean) =>
    projectOf([copier(), { ...serviceOf('shared', 'new'), needs: { copy: 'succeeded' } }], ['old', 'new'], protect);

  it('needs consent once for a job that copies it, if it is protected', () => {
    const shop = new Shop(fileOf('shared', 'old', true));
    shop.expectRefusal('shop:old', () => shop.send(upgrade(true)));
    shop.send(upgrade(true), { acceptsDataRisk: true });
    expect(shop.send(upgrade(true))).toMatchObject({ type: 'release', isNew: false });
    expect(shop.world.finish()).toBe('succeeded');
    shop.deploy({ ...upgrade(true), labels: { changed: 'yes' } });
  });

  it('is protected by the file that leaves it', () => {
    const shop = new Shop(fileOf('shared', 'old'));
    shop.expectRefusal('shop:old', () => shop.send(upgrade(true)));
  });

  it('is not abandoned if a job copies it', () => {
    expect(new Shop(fileOf('shared', 'old'), upgrade()).problemOf()).toBeUndefined();
  });

  it('is not abandoned if an import fills the new volume before the service starts', () => {
    const shop = new Shop(fileOf('shared', 'old'));
    shop.deploy(fileOf('shared', 'new'), { isStopped: true });
    expect(shop.problemOf()).toBeUndefined();
    const { appId, instanceId } = shop.copyOf('new') ?? expect.unreachable();
    expect(shop.ask({ type: 'finish-import', appId, instanceId }).type).toBe('done');
    shop.release({ action: 'start' });
    expect([shop.tasks.length, shop.problemOf()]).toEqual([1, undefined]);
  });

  it('is no problem once it is deleted', () => {
    const shop = new Shop(fileOf('shared', 'old'), fileOf('shared', 'new'));
    expect(shop.problemOf()?.code).toBe('volume-abandoned');
    shop.wipe(shop.copyOf('old')?.instanceId);
    expect(shop.problemOf()).toBeUndefined();
  });

  it('passes to a renamed service without consent', () => {
    const shop = new Shop(fileOf('shared', 'old', true));
    shop.deploy(fileOf('shared', 'old', true, 'postgres'), { prune: ['db'] });
    expect(shop.tasks).toEqual([expect.stringMatching(/^postgres/)]);
  });

  it('fails a release if a superseded version has started on it since the request', () => {
    const shop = new Shop(fileOf('shared', 'old', true));
    shop.world.cluster.dying = new Set();
    shop.send(fileOf('shared', 'new', true), { acceptsDataRisk: true });
    shop.world.run(5);
    const db = { ...serviceOf('shared', 'old'), needs: { wait: 'succeeded' } } as const;
    expect(shop.send(projectOf([copier('exit 60 wait', 'wait', {}, []), db], ['old'], true)).type).toBe('release');
    const { cluster } = shop.world;
    const dying = [...(cluster.dying ?? [])];
    cluster.dying = undefined;
    for (const id of dying) cluster.update(id, 'TASK_KILLED');
    expect(shop.world.finish()).toBe('failed');
    expect(shop.appOf().spec.sharedVolumes?.[0]?.volume).toBe('shop:new');
  });
});

describe('an app outside a project', () => {
  const appOn = (volume: string, driver?: string, more: Partial<AppSpec> = {}) =>
    ({
      ...app('db', 'serve db', {}, { ...withDriver(volume, driver), scope: undefined }).spec,
      ...{ id: '/db', volumeProtection: { [volume]: true }, ...more },
    }) as AppSpec;

  it('leaves its protected volume, by name or by driver, only with consent', () => {
    const shop = new Shop();
    shop.put(appOn('old'));
    shop.rest();
    shop.expectRefusal('old', () => shop.put(appOn('new')));
    shop.expectRefusal('old', () => shop.put(appOn('old', 'other')));
    expect(shop.put(appOn('new'), { acceptsDataRisk: true }).type).toBe('deployed');
  });

  it('is not rolled back automatically after it has written to another protected volume', () => {
    const shop = new Shop();
    shop.put(appOn('old'));
    shop.rest();
    const rollout = { canary: 0, autoPromote: false, minHealthySeconds: 30, onFailure: 'rollback', drainSeconds: 0 };
    shop.put(appOn('new', undefined, { cmd: 'crash 1', rollout } as never), { acceptsDataRisk: true });
    shop.world.run(600);
    expect(shop.appOf('/db').spec.volumeProtection).toEqual({ new: true });
    expect(shop.world.started.filter((cmd) => cmd === 'serve db')).toHaveLength(1);
  });
});
