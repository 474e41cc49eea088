/** Team files, members, and what belongs to a team. Each test has its own teams. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import { CLIENTS } from '../failover/network.js';
import type { Json } from '../harness/api.mjs';
import { tar } from '../unit/fetcher/archives.js';
import { FakeRegistry } from '../unit/images/fake-registry.js';
import { IMAGE, MASTERS, type User } from './cluster.js';
import type { HttpResult } from './https.js';
import type { TeamCluster } from './team-cluster.js';

const SLOW = { timeout: 600_000 };

const outcomeOf = ({ status, text }: HttpResult) => (status < 300 ? 'ok' : `${status} ${text.replaceAll('\\"', '"')}`);
const containerOf = (more = {}) => ({ type: 'MESOS', docker: { image: IMAGE }, portMappings: [], ...more });
const routed = (...routes: readonly unknown[]) => ({
  container: containerOf({ portMappings: [{ containerPort: 80, hostPort: 0 }] }),
  routes,
});

export function declareMemberSteps(getCluster: () => TeamCluster): void {
  const services = (user: User, method: string, path: string, body?: object) =>
    getCluster().request(user, getCluster().urlOf(MASTERS[0], 'services', path), { method, ...(body && { body }) });
  /** Stores an app without instances. Its role is the first part of its id. */
  const put = async (user: User, id: string, more: object = {}) => {
    const app = { role: id.split('/')[0], cmd: 'exec sleep 3600', cpus: 0.1, mem: 32, instances: 0 };
    const body = { ...app, networks: [{ mode: 'container/bridge' }], container: containerOf(), ...more };
    return outcomeOf(await services(user, 'PUT', `/v2/apps/${id}?force=true`, body));
  };
  const appOf = async (id: string) => (await services('admin', 'GET', `/v2/apps/${id}`)).json<Json>().app;
  const running = (id: string) =>
    getCluster().until<Json>(`${id} runs`, async () => {
      const { lastTaskFailure, tasks } = await appOf(id);
      if (lastTaskFailure !== undefined) throw new Error(lastTaskFailure.message);
      return tasks.find(({ state }: Json) => state === 'TASK_RUNNING');
    });
  const call = async (user: User, type: api.Call_Type, payload: object) =>
    outcomeOf(await getCluster().call(user, { type, [type.toLowerCase()]: payload }));
  const setSecret = (user: User, name: string, value: string) => call(user, 'SET_SECRET', { name, value: btoa(value) });
  const team = (...args: readonly string[]) => getCluster().run('admin', ['team', ...args]);
  const refused = (status: number, pattern: RegExp) => ({ status, stderr: expect.stringMatching(pattern) });

  test('a printed team applies without a difference, until its quota is changed by hand', SLOW, async () => {
    const cluster = getCluster();
    const directory = cluster.path('teams');
    await cluster.output('admin', 'team', 'create', 'maps', '--limit', 'cpus=32,mem=64G', '--member', 'group:maps-dev');
    mkdirSync(directory);
    writeFileSync(`${directory}/maps.yaml`, (await team('print', 'maps')).stdout);
    expect(await team('apply', directory)).toMatchObject({ status: 0, stdout: 'Unchanged: team maps\n' });
    expect(await team('diff', directory)).toMatchObject({ status: 0, stdout: '' });
    await cluster.output('admin', 'quota', 'set', 'maps', '--limit', 'cpus=8');
    const diff = expect.stringContaining('-    cpus: 8\n+    cpus: 32\n');
    expect(await team('diff', directory)).toMatchObject({ status: 9, stdout: diff });
    expect(await team('apply', directory)).toMatchObject({ status: 0, stdout: 'Updated team maps\n' });
    expect((await team('list')).stdout).toMatch(/^maps +200102\d{4} +cpus 32, mem 64G +group:maps-dev/m);
    expect(await cluster.run('ann', ['team', 'apply', directory])).toMatchObject({ status: 4 });
    expect(await team('delete', 'maps', '--yes')).toMatchObject({ status: 0 });
    expect(await cluster.output('admin', 'quota', 'list')).not.toContain('maps');
  });

  test('taking a grant from a workload needs --force and kills no task', SLOW, async () => {
    await getCluster().setTeam('wiki', {
      members: { operate: ['wiki-dev'] },
      domains: ['wiki.test'],
      policy: { host_paths: [{ path: '/usr/share' }] },
    });
    const { container, routes } = routed('http://wiki.test');
    const volumes = [{ hostPath: '/usr/share', containerPath: '/data', mode: 'RO' }];
    const app = { instances: 1, routes, container: { ...container, volumes } };
    expect(await put('admin', 'wiki/web', app)).toBe('ok');
    const { id } = await running('wiki/web');
    const file = getCluster().path('wiki.yaml');
    writeFileSync(file, '{kind: team, name: heir, domains: [wiki.test]}\n---\n{kind: team, name: wiki}\n');
    expect(await team('apply', file)).toMatchObject(refused(6, /app \/wiki\/web: .*"host_paths".*"domains"/s));
    expect(await team('apply', file, '--force')).toMatchObject({ stdout: 'Updated team wiki\nCreated team heir\n' });
    expect(await team('delete', 'wiki', '--yes')).toMatchObject(refused(6, /it has tasks/));
    expect(await running('wiki/web')).toMatchObject({ id });
    expect(await put('admin', 'heir/idle')).toBe('ok');
    expect(await team('delete', 'heir', '--yes')).toMatchObject(refused(6, /app \/heir\/idle/));
    expect(outcomeOf(await services('admin', 'DELETE', '/v2/apps/wiki/web?force=true'))).toBe('ok');
  });

  test("no other role gets a team's domain, port or driver volume", SLOW, async () => {
    const cluster = getCluster();
    const grants = (name: string, port: number) => ({
      members: { operate: [`${name}-dev`] },
      domains: [`${name}.corp.test`],
      listen: [{ begin: port, end: port + 10 }],
      policy: { driver_volumes: [{ driver: 'nfs', names: [`${name}-*`] }] },
    });
    await cluster.setTeam('mail', grants('mail', 9000));
    await cluster.setTeam('news', grants('news', 9100));
    const external = { name: 'mail-spool', provider: 'dvdi', options: { 'dvdi/driver': 'nfs' } };
    const uses = {
      domains: routed('http://www.mail.corp.test'),
      listen: routed({ listen: 9010 }),
      driver_volumes: { container: containerOf({ volumes: [{ containerPath: '/data', mode: 'RW', external }] }) },
    };
    // A host above a team's domain does not take that domain, but a wildcard that matches it would.
    expect(await put('ann', 'a/portal', routed('http://corp.test'))).toBe('ok');
    expect(await put('ann', 'a/all', routed('http://*.corp.test'))).toContain('"domains"');
    for (const [key, use] of Object.entries(uses)) {
      const refusal = new RegExp(`^4\\d\\d .*"${key}"`);
      expect(await put('news-dev', 'news/app', use)).toMatch(refusal);
      expect(await put('admin', 'b/app', use)).toMatch(refusal);
      expect(await put('mail-dev', `mail/${key.replace('_', '-')}`, use)).toBe('ok');
    }
  });

  test("a team cannot run another's cached private image", SLOW, async () => {
    const cluster = getCluster();
    const registry = await FakeRegistry.start(undefined, cluster.network.ipOf(CLIENTS), 80);
    onTestFinished(() => registry.close());
    const auth = btoa('me:secret');
    registry.guard = ({ headers }, response) =>
      headers.authorization !== `Basic ${auth}` &&
      Boolean(response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end());
    const { digest } = registry.putImage('model', '1', [
      tar([{ path: 'bin/sh', data: readFileSync('/bin/busybox'), mode: 0o755 }]),
    ]);
    // The other agents read all images from a directory.
    await cluster.addAgent('puller');
    onTestFinished(async () => void (await cluster.daemon('puller').kill()));
    for (const name of ['lab', 'ads']) await cluster.setTeam(name, { members: { operate: [`${name}-dev`] } });
    const using = (docker: object) => ({
      ...{ instances: 1, backoffSeconds: 300, constraints: [['node', 'IS', 'puller']] },
      container: containerOf({ docker: { image: `${registry.name}/model@${digest}`, ...docker } }),
    });
    expect(await setSecret('lab-dev', 'lab/login', JSON.stringify({ auths: { [registry.name]: { auth } } }))).toBe(
      'ok',
    );
    const secrets = { login: { source: 'lab/login' } };
    expect(await put('lab-dev', 'lab/model', { ...using({ pullConfig: { secret: 'login' } }), secrets })).toBe('ok');
    await running('lab/model');
    expect(await put('ads-dev', 'ads/model', using({}))).toBe('ok');
    const failure = await cluster.until<Json>('the pull fails', async () => (await appOf('ads/model')).lastTaskFailure);
    expect(failure.message).toMatch(/credentials|log ?in|401/);
    expect(await cluster.output('lab-dev', 'image', 'list')).toContain('model');
    expect(await cluster.output('ads-dev', 'image', 'list')).not.toContain('model');
    for (const name of ['lab', 'ads']) await services('admin', 'DELETE', `/v2/apps/${name}/model?force=true`);
    await cluster.until(
      'the task is gone',
      async () => !(await services('admin', 'GET', '/v2/tasks')).text.includes('lab_model'),
    );
  });

  test('a team that exhausts its shares leaves room for another, and both rotate secrets', SLOW, async () => {
    const cluster = getCluster();
    await cluster.setTeam('hog', { members: { operate: ['hog-dev'] }, domains: ['hog.test'], share: 0.02 });
    await cluster.setTeam('calm', { members: { operate: ['calm-dev'] }, domains: ['calm.test'] });
    const outside = (i: number, more = {}) =>
      containerOf({ portMappings: [{ containerPort: 80, hostPort: 0, servicePort: 30_000 + i, ...more }] });
    const vips = (i: number) => Object.fromEntries([1, 2, 3, 4, 5, 6, 7, 8].map((n) => [`VIP_${n}`, `/v${i}-${n}:80`]));
    for (const name of ['hog', 'calm']) {
      const job = { id: `${name}.wait`, run: { cmd: 'true', cpus: 999, mem: 32, ucr: { image: { id: IMAGE } } } };
      expect(outcomeOf(await services(`${name}-dev`, 'POST', '/v1/jobs', job))).toBe('ok');
    }
    // Each attempt takes more. The key is the share at which it must be refused.
    const attempts: Record<string, (user: User, name: string, i: number) => Promise<string>> = {
      '2 service ports': (user, name, i) =>
        put(user, `${name}/ports`, {
          container: containerOf({
            portMappings: Array.from({ length: i + 1 }, (_, n) => ({ containerPort: 80 + n })),
          }),
        }),
      '2 routes': (user, name, i) =>
        put(user, `${name}/route${i}`, { container: outside(i), routes: [`http://h${i}.${name}.test`] }),
      '0 scopes': (user, name, i) => put(user, `${name}/scope${i}`, { scope: `s${i}` }),
      '20 VIP labels': (user, name, i) =>
        put(user, `${name}/vip${i}`, { container: outside(100 + i, { labels: vips(i) }) }),
      '2 waiting runs': async (user, name) => outcomeOf(await services(user, 'POST', `/v1/jobs/${name}.wait/runs`, {})),
      '2 secrets': (user, name, i) => setSecret(user, `${name}/key${i}`, 'first'),
      '20 tokens': (user) => call(user, 'CREATE_TOKEN', {}),
      '16 records': (user, name, i) => put(user, `${name}/store${i}`),
    };
    for (const [share, attempt] of Object.entries(attempts)) {
      let [outcome, i] = ['ok', 0];
      while (outcome === 'ok' && i < 25) outcome = await attempt('hog-dev', 'hog', i++);
      expect.soft(outcome).toContain(`its "share" allows ${share}`);
      expect.soft(await attempt('calm-dev', 'calm', i)).toBe('ok');
    }
    const write = (name: string) =>
      call(`${name}-dev`, 'STORE_WRITE', {
        namespace: name,
        changes: [{ key: 'k', value: btoa('x'.repeat(200_000)) }],
      });
    expect([await write('hog'), await write('calm')]).toEqual([expect.stringContaining('is full'), 'ok']);
    // Ten versions of this size exceed the share.
    for (let version = 0; version < 10; version++)
      for (const name of ['hog', 'calm'])
        expect(await setSecret(`${name}-dev`, `${name}/key0`, randomBytes(1_000).toString('hex'))).toBe('ok');
    expect(await put('calm-dev', 'calm/web', { instances: 1 })).toBe('ok');
    await running('calm/web');
    await services('admin', 'DELETE', '/v2/apps/calm/web?force=true');
    for (const name of ['hog', 'calm'])
      expect(outcomeOf(await services(`${name}-dev`, 'DELETE', `/v1/jobs/${name}.wait?stopCurrentJobRuns=true`))).toBe(
        'ok',
      );
  });

  test('a person operates one team and views another, until the teams change', SLOW, async () => {
    const cluster = getCluster();
    await cluster.setTeam('bank', { members: { view: ['pat'] } });
    await cluster.setTeam('games', { members: { operate: ['pat'] } });
    const app = { instances: 1, cmd: 'echo started; exec sleep 3600' };
    expect([await put('admin', 'bank/web', app), await put('pat', 'games/web', app)]).toEqual(['ok', 'ok']);
    const [{ id }] = await Promise.all([running('bank/web'), running('games/web')]);
    for (const noun of ['app', 'task', 'team']) expect(await cluster.output('pat', noun, 'list')).toContain('bank');
    expect(await cluster.output('bob', 'team', 'list')).toBe('');
    expect(await cluster.output('pat', 'whoami')).toContain('games,games/%,view:bank,view:bank/%');
    expect(await cluster.output('pat', 'app', 'logs', '/games/web')).toContain('started');
    expect(await put('pat', 'bank/web')).toMatch(/^403/);
    expect(await call('pat', 'KILL_TASK', { task_id: { value: id } })).toMatch(/^403/);
    expect(await call('pat', 'SET_SECRET', { name: 'bank/key', value: 'eA==', roles: ['bank'] })).toMatch(/^403/);
    for (const args of [
      ['app', 'logs', '/bank/web'],
      ['task', 'exec', id, '--', 'env'],
    ])
      expect(await cluster.run('pat', args)).toMatchObject({
        stdout: '',
        stderr: expect.stringContaining('NOT_ALLOWED'),
      });

    const watch = { isStream: true, headers: { Accept: 'application/json' }, body: { type: 'SUBSCRIBE' } };
    const ofMaster = await cluster.request(
      'pat',
      cluster.urlOf(await cluster.leader(), 'master', '/api/mesoctl/v1'),
      watch,
    );
    const ofApps = await cluster.request('pat', cluster.urlOf(await cluster.scheduler(), 'services', '/v2/events'), {
      isStream: true,
    });
    await cluster.until('the role has its team', () => ofMaster.text.includes('"team":{"name":"bank"'));
    expect([ofMaster.isClosed, ofApps.isClosed]).toEqual([false, false]);
    await cluster.setTeam('bank');
    await cluster.until('the streams are closed', () => ofMaster.isClosed && ofApps.isClosed);
    expect(await cluster.output('pat', 'app', 'list')).not.toContain('bank');
    await cluster.setTeam('bank', { members: { operate: ['pat'] } });
    expect(await setSecret('pat', 'both', 'x')).toContain('you are in several teams');
    for (const name of ['bank', 'games']) {
      await cluster.setTeam(name);
      await services('admin', 'DELETE', `/v2/apps/${name}/web?force=true`);
    }
    const { headers, status } = await cluster.call('pat', { type: 'WHOAMI' });
    expect(`${status} ${headers['www-authenticate']}`).toMatch(/^401 .*pat is in no team/);
  });
}
