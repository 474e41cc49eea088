/** What the commands of scripts that were written for 0.2.0 do to the real scheduler, with a simulated agent. */

import { afterEach, describe, expect, it, vi } from 'vitest';
import { withServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { setApp } from '../../../src/cli/workloads/app/set-app.js';
import { deployFiles } from '../../../src/cli/workloads/deploy/deploy-files.js';
import { actOnProject } from '../../../src/cli/workloads/project/change-project.js';
import { deployProjectFiles } from '../../../src/cli/workloads/project/deploy-project.js';
import { runWhyProject, showProject } from '../../../src/cli/workloads/project/show-project.js';
import { CliVolumeCatalog } from '../../../src/cli/workloads/volume/volume-catalog.js';
import { toUngroupedProblem } from '../../../src/services/api/messages/symptom.js';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import { persistentVolumesOf } from '../../../src/services/spec/app-traits.js';
import { toVolumeRows, volumeToJson } from '../../../src/views/fields/services/volume-rows.js';
import { AgentVolumes } from '../../../src/views/operations/volumes/agent-volumes.js';
import { withImportTarget } from '../../../src/views/operations/volumes/import-target.js';
import { chooseVolume, matchVolumes } from '../../../src/views/operations/volumes/volume-reference.js';
import { volumeDeletionPrompt } from '../../../src/views/operations/volumes.js';
import { ROLE, resourcesOf } from '../../sim/services/reserving-cluster.js';
import { startNativePort } from '../services/http/native-fixture.js';
import { convertFile, writeProject } from './compose-directory.js';

vi.mock('../../../src/cli/shared/sessions/services-session.js', async (original) => ({
  ...(await original<object>()),
  withServicesSession: vi.fn(),
}));
afterEach(() => vi.unstubAllEnvs());

const EARLIER = '0.2.0';
const PLAIN = { image: 'db', network_mode: 'host', restart: 'always' };
const DB = { ...PLAIN, volumes: ['pg:/data'] };
const FLAGS = { detach: true, force: true };
const compose = (services: object, pg = {}) => ({ services, volumes: { pg: { 'x-mesoctl': { size: '16m' }, ...pg } } });

async function start() {
  const { converge, machine, port, world } = await startNativePort({
    resolveImage: async () => ({ outcome: 'FOUND', digest: `sha256:${'a'.repeat(64)}` }),
  });
  const services = new ServicesClient({ address: port.address, access: { authorization: () => 'ops' } });
  const lines: string[] = [];
  const session = {
    services,
    cluster: { client: { callExtension: async () => ({}) }, timeoutMs: 60_000 },
    console: { printMessage: (line: string) => lines.push(line), print: (text: string) => lines.push(text), hint() {} },
    nowMs: Date.now,
  };
  vi.mocked(withServicesSession).mockImplementation((_, run) => run(session as never));
  const finish = async (command: Promise<number>) => {
    expect(await command).toBe(0);
    converge();
    return lines.splice(0).join('\n');
  };
  const app = (id = '/shop/db') => machine.view.apps.get(id);
  return {
    ...{ app, finish, port, services, world },
    leader: session.cluster.client,
    catalog: new CliVolumeCatalog(session.cluster as never, services),
    ownVolumes: () => persistentVolumesOf(app()?.spec ?? {}).map(({ containerPath }) => containerPath),
    rows: async () => toVolumeRows((await services.volumes(new AbortController().signal)).volumes),
    set: (input: object, name = 'db') => finish(setApp(name, { words: [], ...input }, FLAGS as never)),
    deploy(file: object, rules = '') {
      vi.stubEnv('MESOCTL_COMPOSE_RULES', rules);
      const flags = { ...FLAGS, role: 'services' in file ? ROLE : undefined };
      return finish(deployFiles([writeProject(JSON.stringify(file))], flags as never));
    },
  };
}

describe('with the rules of 0.2.0', () => {
  it('services own their volumes, always restart, and wait until their dependencies are ready', async () => {
    const { app, deploy, ownVolumes } = await start();
    const file = compose({ db: DB, web: { ...PLAIN, restart: undefined, depends_on: ['db'] } });
    expect(await deploy(file, EARLIER)).not.toContain('unlike in');
    expect([ownVolumes(), app()?.spec.sharedVolumes]).toEqual([['pg'], undefined]);
    const { dependencies, restart = 'always' } = app('/shop/web')?.spec ?? {};
    expect([dependencies, restart]).toEqual([['/shop/db'], 'always']);
  });

  it('a secret is readable by all, and no local directory becomes a volume', async () => {
    const db = { ...PLAIN, secrets: ['key'], volumes: ['./etc:/etc/db'] };
    const file = JSON.stringify({ services: { db }, secrets: { key: { file: 'password' } } });
    const path = writeProject(file, { password: 'x', 'etc/a': 'a' });
    const { document, services } = await convertFile(path, {
      hasEarlierRules: true,
      env: { COMPOSE_ENV_FILES: 'none' },
    });
    expect(services.db?.files).toMatchObject({ '/run/secrets/key': { mode: '0444' } });
    expect(document.volumes).toBeUndefined();
  });

  it('neither app deploy nor app set pins a tag', async () => {
    const { app, deploy, set } = await start();
    const container = { type: 'MESOS', docker: { image: 'web', forcePullImage: true } };
    await deploy({ id: '/new', role: ROLE, container });
    await deploy({ id: '/old', role: ROLE, container }, EARLIER);
    expect([app('/new')?.imageDigests, app('/old')?.imageDigests]).toEqual([{ web: expect.any(String) }, undefined]);
    await set({ env: ['A=1'] }, 'old');
    expect(app('/old')?.imageDigests).toBeUndefined();
  });

  it.each([
    [{}, '/moved', 'shop:pg'],
    [{ name: 'live' }, '/data', 'shop:live'],
  ])('the shared volume %j keeps its data at %s', async (pg, containerPath, volume) => {
    const { app, deploy, ownVolumes } = await start();
    await deploy(compose({ db: DB }, pg));
    const file = compose({ db: { ...DB, volumes: [`pg:${containerPath}`] } }, pg);
    await deploy(file, EARLIER);
    expect([ownVolumes(), app()?.spec.sharedVolumes]).toEqual([[], [{ volume, containerPath, mode: 'RW' }]]);
    expect(await deploy(file, EARLIER)).toContain('no changes');
  });

  it('backups are refused instead of dropped', async () => {
    const file = { ...compose({ db: DB }), 'x-mesoctl': { backup: { secret: 'shop/backup' } } };
    await expect((await start()).deploy(file, EARLIER)).rejects.toThrow('"backup" needs a release');
  });
});

it('refuses unknown rules', async () => {
  await expect((await start()).deploy(compose({ db: DB }), '0.2')).rejects.toThrow('unknown value "0.2"');
});

it('only app deploy warns of the changed rules, once, and names the affected services', async () => {
  const { deploy, finish } = await start();
  const file = compose({
    db: DB,
    worker: { ...PLAIN, restart: undefined },
    web: { ...PLAIN, depends_on: ['db'] },
    api: { ...PLAIN, depends_on: { db: { condition: 'service_healthy' } } },
  });
  const flags = { file: [writeProject(JSON.stringify(file))], role: ROLE, 'dry-run': true };
  expect(await finish(deployProjectFiles(flags as never))).not.toContain('unlike in');
  expect(await deploy(file)).toMatch(/volume \(db\); .* 0 \(worker\); .* check \(web\).* MESOCTL_COMPOSE_RULES=0.2.0/);
  expect(await deploy(file)).not.toContain('unlike in');
});

it('a release finds a volume with a name under its key', async () => {
  const { deploy, ownVolumes } = await start();
  await deploy(compose({ db: DB }, { name: 'live' }), EARLIER);
  expect(await deploy(compose({ db: DB }, { name: 'live' }))).toContain('shop/db: no changes');
  expect(ownVolumes()).toEqual(['pg']);
});

it.each([
  [[{}], 'shop:pg'],
  [[], 'shop:shop_pg'],
  [[{ name: 'shop_pg', key: 'old' }, {}], 'shop:shop_pg'],
])("after the volumes %j, Docker's name shop_pg means %s", async (earlier, volume) => {
  const { app, deploy } = await start();
  for (const { key = 'pg', name } of [...earlier, { key: 'next', name: 'shop_pg' }] as {
    key?: string;
    name?: string;
  }[])
    await deploy({
      services: { db: { ...PLAIN, volumes: [`${key}:/data`] } },
      volumes: { [key]: compose({}, { name }).volumes.pg },
    });
  expect(app()?.spec.sharedVolumes).toMatchObject([{ volume }]);
});

it("excludes a volume from the backups by Docker's name, although it is stored under its former key", async () => {
  const { deploy } = await start();
  await deploy(compose({ db: DB }));
  const file = {
    services: { db: { ...PLAIN, volumes: ['next:/data'] } },
    volumes: { next: compose({}, { name: 'shop_pg' }).volumes.pg },
    'x-mesoctl': { backup: { secret: 'shop/backup', exclude: ['shop_pg'] } },
  };
  expect(await deploy(file)).toContain('backup added');
});

it('why project and project show name the failing requests of a ready service', async () => {
  const { deploy, finish, world } = await start();
  await deploy({ services: { db: { ...PLAIN, 'x-mesoctl': { ports: { http: 0 }, routes: ['http://shop.test'] } } } });
  const samples = [{ app: '/shop/db', route: 'http://shop.test', requests: 50, failures: 50, latency: [] }];
  for (let i = 0; i < 8; i++) {
    world.post({ kind: 'traffic', principal: 'edge', report: { ingress: 'edge', judgesReleases: false, samples } });
    world.advance(5000);
  }
  expect(await finish(runWhyProject('shop', { json: true } as never).then(() => 0))).toContain(
    '/shop/db fails requests',
  );
  expect(await finish(showProject('shop', {} as never).then(() => 0))).toMatch(/^shop ready.*db fails requests/s);
});

it.each(['problems', 'routes'] as const)('project show warns if the request for the %s fails', async (request) => {
  const { deploy, finish, services } = await start();
  await deploy({ services: { db: PLAIN } });
  vi.spyOn(services, request).mockRejectedValue(new Error('the connection was reset'));
  expect(await finish(showProject('shop', {} as never).then(() => 0))).toMatch(
    /^shop ready.*Cannot list the project's problems: the connection was reset/s,
  );
});

it.each([
  ['job', 'shop.report', 'run-failed'],
  ['volume', '/shop:pg', 'volume-stranded'],
] as const)(
  'why project gives the cause to which the leader has traced the problem of a %s',
  async (kind, id, code) => {
    const { deploy, finish, leader, services } = await start();
    await deploy({ services: { db: PLAIN } });
    const own = { kind, id, code, severity: 'bad', summary: 'has failed', since: 0 } as const;
    const report = vi.spyOn(services, 'problems').mockResolvedValue({ problems: [own] } as never);
    const why = async () => JSON.parse(await finish(runWhyProject('shop', { json: true } as never).then(() => 0)));
    expect(JSON.stringify(await why())).toMatch(/has failed.*(Check its details|Export the data)/);
    const machine = { cause: 'MACHINE', title: 'agent a1 is unreachable', advice: { text: 'Check that machine.' } };
    const problems = [{ ...toUngroupedProblem(own), ...machine, subject: { kind: 'agent', id: 'a1' } }];
    vi.spyOn(leader, 'callExtension').mockResolvedValue({ problems: { problems } });
    expect(JSON.stringify(await why())).toMatch(/agent a1 is unreachable.*has failed.*Check that machine/);
    report.mockResolvedValue({ problems: [] } as never);
    expect(JSON.stringify(await why())).toContain('No action needed');
  },
);

it('why project names the lost volume of a stopped project', async () => {
  const { deploy, finish, world } = await start();
  await deploy(compose({ db: DB }));
  await finish(actOnProject({ kind: 'project', name: 'shop', action: 'stop' }, FLAGS as never));
  const why = () => finish(runWhyProject('shop', { json: true } as never).then(() => 0));
  expect(await why()).toContain('No action needed');
  world.markGone('a1');
  world.settle();
  expect(await why()).toMatch(/cannot start on its data: its volume shop:pg is on a1.*Restore or import/s);
});

it.each([true, false])('project rollback prints its plan, with --dry-run %s', async (isDryRun) => {
  const { app, deploy, finish } = await start();
  for (const MODE of ['old', 'new']) await deploy({ services: { db: { ...PLAIN, environment: { MODE } } } });
  const flags = { ...FLAGS, 'dry-run': isDryRun };
  const output = await finish(actOnProject({ kind: 'project', name: 'shop', action: 'rollback' }, flags as never));
  expect(output).toContain('shop/db: env MODE. Restarts 1 instance');
  expect(app()?.spec.env.MODE).toBe(isDryRun ? 'new' : 'old');
});

it.each([
  [
    'is deployed with a warning if it hides data',
    [],
    async () => true,
    /^(?!cannot).*warning: .* has at \/data\/rows.* without that local file/s,
  ],
  ['may cover an empty mount point', [], async () => false, /^(?!.*hide).*files \+\/data\/rows/s],
  ['hides data if it is mounted by name', ['./data/rows:/data/rows'], async () => true, /warning: .* would hide/],
  ['gets a warning if the agent cannot answer', [], () => Promise.reject(new Error('down')), /may hide .*: down/],
])('a new file in a local directory %s', async (_, more, answer, output) => {
  const { finish, world } = await start();
  world.addAgent('large');
  world.cluster.totals.set('large', resourcesOf('cpus:4;mem:4096;disk:4096;ports:[31000-31099]'));
  const deploy = (mounts: readonly string[], files: Record<string, string>) => {
    const file = JSON.stringify({ services: { db: { ...PLAIN, volumes: ['./data:/data', ...mounts] } } });
    const path = writeProject(file, { 'data/db.conf': 'x', ...files });
    return finish(deployFiles([path], { ...FLAGS, role: ROLE } as never));
  };
  await deploy([], {});
  const hasData = vi.fn(answer);
  vi.spyOn(AgentVolumes, 'of').mockResolvedValueOnce({ hasData } as never);
  expect(await deploy(more, { 'data/rows': 'local' }).catch((error) => error.message)).toMatch(output);
  expect(hasData.mock.calls).toEqual([[expect.objectContaining({ reference: 'shop:local.data' }), 'rows']]);
});

describe('a shared volume', () => {
  it('goes by the names of the apps that mount it', async () => {
    const { deploy, rows } = await start();
    await deploy(compose({ db: DB, web: PLAIN }));
    const find = async (name: string) => chooseVolume(matchVolumes(await rows(), name), name);
    for (const name of ['shop/db', 'db:/data', '/shop/db:pg'])
      expect(volumeToJson(await find(name))).toMatchObject({ name: 'shop:pg', app: '/shop/db', path: '/data' });
    expect(volumeToJson(await find('shop:pg'))).toMatchObject({ app: '/shop:pg', mounts: [{ app: '/shop/db' }] });
    for (const name of ['shop/web', 'db:/other']) await expect(find(name)).rejects.toThrow('no persistent volume');
    expect(volumeDeletionPrompt(await find('db'), []).name).toBe('shop/db');
    await deploy(compose({ db: DB, web: DB }));
    expect(volumeDeletionPrompt(await find('db'), []).name).toBe('shop:pg');
  });

  it('is the target of an import that names its app and an agent', async () => {
    const { catalog, deploy, rows } = await start();
    await deploy(compose({ db: DB }));
    vi.spyOn(AgentVolumes, 'find').mockResolvedValueOnce({ agentId: (await rows())[0]?.agentId } as never);
    const target = { reference: 'shop/db', agent: 'a1', isDestructive: false, signal: new AbortController().signal };
    expect(await withImportTarget(target, catalog, async ({ row }) => row.reference)).toBe('shop:pg');
  });

  it.each([undefined, 'pg:/data'])('grows with app set and --volume %s, and never shrinks', async (volume) => {
    const { app, deploy, rows, set } = await start();
    await deploy(compose({ db: DB }));
    const version = app()?.version;
    await set({ volumeSize: '32M', volumes: volume && [volume] });
    await expect(set({ volumeSize: '31M' })).rejects.toThrow('cannot shrink shop:pg');
    await deploy(compose({ db: DB }));
    expect([await rows(), app()?.version]).toMatchObject([[{ reference: 'shop:pg', size: 32 }], version]);
  });

  it('stays as it is when the definition that an earlier command shows is deployed again', async () => {
    const { deploy, ownVolumes, port } = await start();
    await deploy(compose({ db: DB }));
    const headers = { authorization: 'ops', 'mesoctl-pods': 'as-apps' };
    const { spec } = (await port.ask('GET', '/mesoctl/v1/apps/shop/db', undefined, headers)).json;
    expect(await deploy(spec)).toContain('shop/db: no changes');
    expect(ownVolumes()).toEqual([]);
  });

  it('is also a persistent volume only in the details that an earlier command reads', async () => {
    const { deploy, port } = await start();
    await deploy(compose({ db: DB }));
    const read = async (path: string, headers: object) =>
      (await port.ask('GET', `/mesoctl/v1/apps${path}`, undefined, { authorization: 'ops', ...headers })).json;
    const earlier = { 'mesoctl-pods': 'as-apps' };
    expect(persistentVolumesOf((await read('/shop/db', earlier)).spec)).toMatchObject([{ persistent: { size: 16 } }]);
    expect((await read('', earlier)).apps).toMatchObject([{ spec: { files: {}, container: { volumes: [] } } }]);
    for (const headers of [{}, { ...earlier, 'mesoctl-volumes': 'shared' }])
      expect(persistentVolumesOf((await read('/shop/db', headers)).spec)).toEqual([]);
  });
});
