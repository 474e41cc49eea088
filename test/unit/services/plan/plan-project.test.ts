import { describe, expect, it } from 'vitest';
import { checkDocuments } from '../../../../src/services/api/documents.js';
import { toProjectDocument } from '../../../../src/services/formats/native/print-project.js';
import { persistentVolumesOf } from '../../../../src/services/spec/app-traits.js';
import { secretReferencesOf } from '../../../../src/services/spec/secrets/secret-references.js';
import { planOf } from '../../apps/plan-fixture.js';
import { appOf, changesOf, digest, ProjectCluster } from './project-cluster.js';

const project = (services: object, keys: object = {}) => ({ kind: 'project', name: 'shop', ...keys, services });
const errorsOf = (document: object) =>
  checkDocuments([document]).map(({ message, path }) => `${path.slice(1).join('.')}: ${message}`);
const [APP, JOB] = [{ image: 'shop:1' }, { kind: 'job', image: 'shop:1' }];
const POD = { kind: 'pod', containers: { main: APP } };

const SHOP = project(
  {
    db: {
      image: 'postgres:16',
      env: { PASSWORD: { secret: 'shop/db' }, OLD: { secret: 'shop/db@1' }, OTHER: { secret: 'mail/db' } },
      volumes: { '/var/lib/db': 'pgdata', '/cache': 'cache', '/own': '1G' },
    },
    migrate: { ...JOB, irreversible: true, needs: { db: 'ready' }, volumes: { '/uploads': 'uploads' } },
    web: {
      image: { name: 'shop:1', pull_secret: 'other' },
      instances: 2,
      ports: { http: 8000 },
      files: { '/run/key': { secret: '/shop/db' } },
      volumes: { '/uploads': { name: 'uploads', read_only: true } },
      needs: { migrate: 'succeeded' },
    },
    sidecars: { kind: 'pod', containers: { main: { ...APP, env: { PASSWORD: { secret: 'shop/db' } } } } },
    agent: { cmd: 'sleep 1d', network: 'host' },
    outsider: { ...APP, scope: false },
    bridged: { ...APP, scope: false, network: 'bridge' },
    guest: { ...APP, scope: 'mail' },
    overlay: { ...APP, network: 'cni' },
  },
  {
    role: 'web',
    labels: { team: 'a' },
    pull_secret: 'shop/registry',
    secrets: { db: { version: 3 }, registry: { version: 1 } },
    volumes: {
      pgdata: '20G',
      uploads: { size: '5G', rollback: 'allow', fill: false },
      cache: { size: '1G', per_instance: true, disk: 'path' },
    },
    release: { stable_for: '30s', on_failure: 'pause' },
  },
);

describe('a project document', () => {
  const plan = new ProjectCluster().plan(SHOP);
  const sourcesOf = (name: string) => secretReferencesOf(appOf(plan, name)).map(({ source }) => source);

  it('is valid without a cluster', () => expect(errorsOf(SHOP)).toEqual([]));

  it('gives its services their ids, role and scope', () => {
    const rows = Object.values(plan.spec.services).map(({ spec }) => {
      const { role, scope } = 'run' in spec ? spec.run : spec;
      return `${spec.id} ${role} ${scope}`;
    });
    expect(rows).toEqual([
      ...['/shop/db web shop', '/shop/web web shop', '/shop/sidecars web undefined', '/shop/agent web undefined'],
      ...['/shop/outsider web undefined', '/shop/bridged web undefined', '/shop/guest web mail'],
      ...['/shop/overlay web undefined', 'shop.migrate web shop'],
    ]);
  });

  it('has the settings of the project', () => {
    expect(plan.spec).toMatchObject({
      labels: { team: 'a' },
      services: { migrate: { isIrreversible: true, needs: { db: 'ready' } } },
      release: { stableForSeconds: 30, deadlineSeconds: 600, onFailure: 'pause' },
    });
    expect(plan.spec.volumes).toEqual({
      pgdata: { size: 20_480, isFilled: true, allowsRollback: false },
      uploads: { size: 5120, isFilled: false, allowsRollback: true },
      cache: { size: 1024, isFilled: true, allowsRollback: false, perInstance: { type: 'path' } },
    });
  });

  it('mounts shared volumes, and volumes of instances', () => {
    expect(appOf(plan, 'web').sharedVolumes).toEqual([
      { volume: 'shop:uploads', containerPath: '/uploads', mode: 'RO' },
    ]);
    expect(appOf(plan, 'db').sharedVolumes).toEqual([
      { volume: 'shop:pgdata', containerPath: '/var/lib/db', mode: 'RW' },
    ]);
    expect(persistentVolumesOf(appOf(plan, 'db'))).toMatchObject([
      { containerPath: 'cache', persistent: { size: 1024, type: 'path' } },
      { containerPath: 'own', persistent: { size: 1024, type: 'root' } },
    ]);
  });

  it('pins its own secrets, and supplies the pull secret', () => {
    expect(sourcesOf('db')).toEqual(['shop/db@3', 'shop/db@1', 'mail/db', 'shop/registry@1']);
    expect(sourcesOf('web')).toEqual(['shop/db@3', 'other']);
    expect(sourcesOf('sidecars')).toEqual(['shop/db@3', 'shop/registry@1']);
  });

  it('is printed without loss', () => {
    const cluster = new ProjectCluster();
    const { spec } = cluster.deploy(SHOP);
    const printed = toProjectDocument(spec);
    expect(printed.services.db).toMatchObject({
      env: { PASSWORD: { secret: 'shop/db' }, OLD: { secret: 'shop/db@1' } },
      volumes: { '/var/lib/db': 'pgdata', '/cache': 'cache', '/own': '1G' },
    });
    expect(cluster.plan(printed).spec).toEqual(spec);
    expect(changesOf(cluster.plan(printed))).toEqual({});
    expect(toProjectDocument(new ProjectCluster().plan(printed).spec)).toEqual(printed);
  });

  it.each<[object, object, string]>([
    [{}, {}, 'services: a project needs from 1 to 100 services'],
    [Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`s${i}`, APP])), {}, 'services: a project needs'],
    [{ a: APP }, { volumes: Object.fromEntries(Array.from({ length: 51 }, (_, i) => [`v${i}`, '1G'])) }, 'at most 50'],
    [{ a: APP }, { name: 'my.shop' }, 'name: must have'],
    [{ a: APP }, { image: 'x' }, 'image: this key belongs to a service'],
    [{ A_b: APP }, {}, 'services.A_b: the name of a service'],
    [{ a: 'nginx' }, {}, 'services.a: must be an object'],
    [{ a: { ...APP, kind: 'project' } }, {}, 'services.a.kind: must be app, pod or job'],
    [{ a: { ...APP, role: 'x' } }, {}, 'services.a.role: all services have the role of their project'],
    [{ a: { ...APP, depends_on: [] } }, {}, 'services.a.depends_on: write "needs"'],
    [{ a: { ...APP, irreversible: true } }, {}, 'services.a.irreversible: only a job'],
    [
      { a: { ...APP, needs: { constructor: 'ready' } } },
      {},
      'services.a.needs.constructor: the project has no service',
    ],
    [{ a: { ...APP, needs: { a: 'ready' } } }, {}, 'services.a.needs.a: dependency cycle: a needs a.'],
    [{ a: { ...APP, needs: { b: 'ready' } }, b: { ...APP, needs: { a: 'started' } } }, {}, 'a needs b needs a'],
    [{ a: { ...APP, needs: { b: 'succeeded' } }, b: APP }, {}, 'services.a.needs.b: b restarts whenever it exits'],
    [{ a: { ...APP, needs: { b: 'ready' } }, b: JOB }, {}, 'services.a.needs.b: b is a job, so it is never ready'],
    [{ a: { ...APP, volumes: { '/d': 'data' } } }, {}, 'services.a.volumes./d: the project has no volume "data"'],
    [{ a: APP }, { volumes: { '1G': '1G' } }, 'volumes.1G: a mount would read this name as a size'],
    [{ a: APP }, { volumes: { d: { size: '1G', disk: 'mount' } } }, 'volumes.d.disk: a shared volume is on the root'],
    [{ a: APP }, { volumes: { d: { size: '1G', per_instance: true, fill: false } } }, 'volumes.d.fill: '],
    [
      { a: { ...JOB, volumes: { '/d': 'd' } } },
      { volumes: { d: { size: '1G', per_instance: true } } },
      'services.a.volumes./d: a job cannot mount "d"',
    ],
    [
      { a: { kind: 'pod', containers: { c: { ...APP, volumes: { '/d': { name: 'd' } } } } } },
      { volumes: { d: '1G' } },
      'services.a.containers.c.volumes./d: a pod cannot mount',
    ],
    [{ a: { ...JOB, nodes: 2, volumes: { '/d': 'd' } } }, { volumes: { d: '1G' } }, 'a gang runs on several agents'],
    [{ a: APP }, { secrets: { db: { from: 'a', env: 'B' } } }, 'secrets.db: needs exactly one of'],
  ])('is refused: case %#', (services, keys, expected) => {
    expect(errorsOf(project(services, keys))).toEqual([expect.stringContaining(expected)]);
  });

  it.each([{ ...APP, restart: 'on-failure' }, { ...POD, restart: 'never' }, JOB, { ...JOB, array: '0-3' }])(
    'may wait for %j to succeed',
    (b) => expect(errorsOf(project({ a: { ...APP, needs: { b: 'succeeded' } }, b }))).toEqual([]),
  );

  it('has all of its errors reported at once, with and without a cluster', () => {
    const document = project(
      {
        a: { ...APP, instanses: 2, needs: { b: 'ready', z: 'ready' } },
        b: { imge: 'x' },
        c: { ...APP, cmd: 'x', args: ['y'] },
      },
      { relase: {} },
    );
    const paths = ['relase', 'services.a.instanses', 'services.b.imge', 'services.a.needs.z', 'services.c.args'];
    for (const errors of [errorsOf(document), new ProjectCluster().errorsOf(document)])
      expect(errors.map((error) => error.split(':')[0])).toEqual(paths);
  });

  it('needs the versions of its secrets only in a request', () => {
    const document = project({ a: APP }, { secrets: { db: { env: 'PASSWORD' } } });
    expect(errorsOf(document)).toEqual([]);
    expect(new ProjectCluster().errorsOf(document)).toEqual([
      expect.stringMatching(/^secrets.db: .* send its "version"/),
    ]);
  });

  it('is refused beside other documents', () => {
    expect(() => planOf(SHOP)).toThrow('a project must be the only document of its request');
  });
});

describe('the plan of a project', () => {
  it("takes the current role, or else the group's, the account's or the default one", () => {
    const cluster = new ProjectCluster();
    const role = () => appOf(cluster.plan(project({ a: APP })), 'a').role;
    expect(role()).toBe('marathon');
    cluster.settings = { defaults: { role: 'team' } };
    expect(role()).toBe('team');
    cluster.settings = { ...cluster.settings, enforcesRole: (id) => id.startsWith('/shop') };
    expect(role()).toBe('shop');
    cluster.settings = {};
    cluster.deploy(project({ b: APP }, { role: 'web' }));
    expect(role()).toBe('web');
  });

  it('lists the services that the document lacks', () => {
    const cluster = new ProjectCluster();
    cluster.deploy(project({ a: APP, b: APP, c: JOB }));
    expect(cluster.plan(project({ a: APP }))).toMatchObject({ removed: [], left_over: ['b', 'c'] });
    expect(cluster.plan(project({ a: APP }), { prune: true, keep: ['b'] })).toMatchObject({
      removed: ['c'],
      left_over: [],
    });
  });

  it('keeps the instance count with which a stopped project starts', () => {
    const cluster = new ProjectCluster();
    const spec = appOf(cluster.deploy(project({ a: { ...APP, instances: 3 } })), 'a');
    cluster.deployed.set(spec.id, { kind: 'app', spec: { ...spec, instances: 0 }, needs: {} });
    expect(appOf(cluster.plan(project({ a: APP })), 'a').instances).toBe(3);
  });

  it('restarts only the users of a secret that has a new version', () => {
    const cluster = new ProjectCluster();
    cluster.deploy(SHOP);
    const plan = cluster.plan({ ...SHOP, secrets: { db: { version: 4 }, registry: { version: 1 } } });
    expect(changesOf(plan)).toEqual({ db: 'restart', web: 'restart', sidecars: 'restart' });
  });

  it('shows a digest that has moved', () => {
    const cluster = new ProjectCluster();
    const document = project({ a: APP, b: JOB, c: { image: 'shop:2' } });
    cluster.registry = { 'shop:1': { digest: digest(1) }, 'shop:2': { digest: digest(2) } };
    cluster.deploy(document);
    cluster.registry['shop:1'] = { digest: digest(3) };
    expect(changesOf(cluster.plan(document))).toEqual({});
    const plan = cluster.plan(document, { pull: true });
    expect(changesOf(plan)).toEqual({ a: 'restart', b: 'update' });
    expect(plan.services[0]).toMatchObject({
      keys: ['image'],
      restarts: true,
      summary: expect.stringContaining('3333'),
    });
    expect(plan.spec.services.a?.imageDigests).toEqual({ 'shop:1': digest(3) });
  });

  it('gives a new service the pin of the project, and none to an unchanged one', () => {
    const cluster = new ProjectCluster();
    cluster.deploy(project({ a: APP }));
    cluster.registry = { 'shop:1': { digest: digest(1) } };
    cluster.deploy(project({ a: APP, b: APP }));
    cluster.registry = { 'shop:1': { digest: digest(2) } };
    const plan = cluster.plan(project({ a: APP, b: APP, c: APP }));
    expect(changesOf(plan)).toEqual({ c: 'create' });
    expect(plan.spec.services.c?.imageDigests).toEqual({ 'shop:1': digest(1) });
  });
});

describe('the ports of an image', () => {
  const start = () =>
    Object.assign(new ProjectCluster(), { registry: { 'shop:1': { digest: digest(1), ports: [80, 443] } } });
  const portsOf = (cluster: ProjectCluster, a: object, options?: { pull: true }) =>
    appOf(cluster.plan(project({ a }), options), 'a').container?.portMappings?.map(({ name }) => name) ?? [];

  it.each([
    [{}, ['tcp-80', 'tcp-443']],
    [{ ports: { 'tcp-443': 443, 'tcp-9': 9 } }, ['tcp-443', 'tcp-9', 'tcp-80']],
    [{ routes: [{ url: 'http://a.example', port: 443 }], health: { http: '/' } }, ['tcp-80', 'tcp-443']],
    [{ ports: { http: 8000 } }, ['http']],
    [{ network: 'host' }, []],
  ])('for %j are %j', (keys, expected) => {
    expect(errorsOf(project({ a: { ...APP, ...keys } }))).toEqual([]);
    expect(portsOf(start(), { ...APP, ...keys })).toEqual(expected);
  });

  it('must exist for a route', () => {
    const document = project({ a: { image: 'shop:2', routes: ['http://a.example'] } });
    expect(start().errorsOf(document)).toEqual([expect.stringMatching(/^services.a.routes/)]);
  });

  it('stay without the registry, also for a new image', () => {
    const cluster = start();
    cluster.deploy(project({ a: APP }));
    (cluster as ProjectCluster).registry = {};
    expect(cluster.plan(project({ a: APP })).services).toMatchObject([{ change: 'none', warnings: [] }]);
    expect(portsOf(cluster, { image: 'shop:2' })).toEqual(['tcp-80', 'tcp-443']);
    const checked = { image: 'shop:2', health: { cmd: 'true' } };
    expect(cluster.plan(project({ a: checked })).services[0]?.warnings).toHaveLength(1);
  });

  it('follow the pin, not the tag', () => {
    const cluster = start();
    cluster.deploy(project({ a: APP }));
    cluster.registry['shop:1'] = { digest: digest(2), ports: [8080] };
    expect(portsOf(cluster, APP)).toEqual(['tcp-80', 'tcp-443']);
    expect(portsOf(cluster, APP, { pull: true })).toEqual(['tcp-8080']);
  });
});

describe('the volumes of a project', () => {
  const USER = { ...APP, volumes: { '/d': 'data' } };
  const [SHARED, OWN] = [{ volumes: { data: '1G' } }, { volumes: { data: { size: '1G', per_instance: true } } }];
  const deployed = (services: object, keys?: object) => {
    const cluster = new ProjectCluster();
    cluster.deploy(project(services, keys));
    return cluster;
  };

  it('are created, enlarged or left', () => {
    const cluster = deployed({ a: USER }, { volumes: { data: '1G', logs: '1G' } });
    expect(cluster.plan(project({ a: USER }, { volumes: { data: '2G', logs: '1G', new: '3G' } })).volumes).toEqual([
      { name: 'data', change: 'grow', size_mb: 2048 },
      { name: 'logs', change: 'none', size_mb: 1024 },
      { name: 'new', change: 'create', size_mb: 3072 },
    ]);
  });

  it('get a warning if a new one takes the place of another', () => {
    const cluster = deployed({ a: USER }, SHARED);
    const warningsOf = (volumes: object) =>
      cluster
        .plan(project({ a: { ...APP, volumes } }, { volumes: { data: '1G', other: '1G' } }))
        .services[0]?.warnings.join();
    expect(warningsOf({ '/d': 'other' })).toMatch(/\/d starts empty.* stays in the volume shop:data/);
    expect(warningsOf({ '/d': 'data', '/e': 'other' })).not.toContain('starts empty');
  });

  it('can be the first or the last of a running app', () => {
    expect(changesOf(deployed({ a: APP }).plan(project({ a: USER }, OWN)))).toEqual({ a: 'restart' });
    expect(changesOf(deployed({ a: USER }, OWN).plan(project({ a: APP })))).toEqual({ a: 'restart' });
  });

  it('stay with the instances that have their data', () => {
    const plan = deployed({ a: USER }, OWN).plan(project({ a: USER }, SHARED));
    expect(changesOf(plan)).toEqual({});
    expect(plan.spec.volumes.data?.perInstance).toEqual({ type: 'root' });
  });

  it('stay with the instances of a deleted app', () => {
    const cluster = Object.assign(new ProjectCluster(), { volumes: [{ name: 'data', size: 1024, service: 'a' }] });
    const spec = appOf(cluster.plan(project({ a: USER }, SHARED)), 'a');
    expect([spec.sharedVolumes, persistentVolumesOf(spec).length]).toEqual([undefined, 1]);
  });

  it.each([
    ['shared with an app', { a: USER, b: USER }, SHARED],
    ['shared with a job', { a: USER, b: { ...USER, kind: 'job' } }, SHARED],
    ['taken by a renamed service', { b: USER }, OWN],
  ])('cannot be %s before the data is moved', (_, services, keys) => {
    expect(deployed({ a: USER }, OWN).errorsOf(project(services, keys))).toEqual([
      expect.stringMatching(/volumes.\/d: this mount would be empty.*mesoctl volume export shop\/a/),
    ]);
  });

  it('cannot be replaced by a new volume at their path', () => {
    const document = project({ a: { ...APP, volumes: { '/d': 'other' } } }, { volumes: { other: '1G' } });
    expect(deployed({ a: USER }, OWN).errorsOf(document)).toEqual([
      expect.stringContaining('this mount would be empty'),
    ]);
  });

  it('are new for a further app if the document says per_instance', () => {
    expect(changesOf(deployed({ a: USER }, OWN).plan(project({ a: USER, b: USER }, OWN)))).toEqual({ b: 'create' });
  });

  it('cannot become per-instance volumes once they are shared', () => {
    expect(deployed({ a: USER }, SHARED).errorsOf(project({ a: USER }, OWN))).toEqual([
      expect.stringMatching(/^volumes.data.per_instance: .* would hide/),
    ]);
  });
});
