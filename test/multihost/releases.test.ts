/**
 * Ann, whose account is bound to a role, releases projects with PostgreSQL and nginx from a private registry. Each test has its own project and can
 * run alone. The last three remove parts of the cluster.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import type { ProjectResource, ReleaseResource } from '../../src/services/api/projects.js';
import type { AppReport, JobReport, VolumesReport } from '../../src/services/api/reports.js';
import { CliRun } from '../e2e/cli-process.js';
import { CLIENTS } from '../failover/network.js';
import { schemaErrors } from '../harness/schemas.js';
import { postgresHome } from '../images/server-images.js';
import { AGENTS, MultihostCluster } from './cluster.js';
import { type PrivateRegistry, startPrivateRegistry } from './private-registry.js';

const SLOW = { timeout: 900_000 };
const WAIT = ['--timeout', '4m'];
const ROWS = 'create table items (n int); insert into items values (1), (2)';
const COUNT = 'select count(*) from items';

const on = (agent: string) => ({ placement: { constraints: [`node.labels.node == ${agent}`] } });
const check = (test: string) => ({ test, interval: '1m', start_interval: '1s', timeout: '1m' });
const sized = (size: string) => ({ 'x-mesoctl': { size } });
/** A service that runs a script. The image has busybox. */
const script = (text: string, image = 'nginx:1') => ({
  ...{ image, command: ['sh', '-ec', text.split('$').join('$$')], stop_signal: 'SIGKILL' },
  'x-mesoctl': { rollout: { drain: 0 } },
});
/** An nginx that serves the BUILD of its image. */
const nginx = (image: string) => ({
  ...script(`echo -n $BUILD >/data/index.html; exec nginx -g 'daemon off;'`, image),
  ports: [80],
});
const db = {
  // The test connects from outside the project.
  ports: [5432],
  ...{ image: 'postgres:1', volumes: ['data:/var/lib/postgresql'], healthcheck: check('pg_isready -h 127.0.0.1') },
  'x-mesoctl': { rollout: { drain: 0 } },
};
const DATA = { volumes: { data: sized('100M') } };

let cluster: MultihostCluster;
let registry: PrivateRegistry;

/** Containers wait for the test at these gates, so that no state of a release depends on timing. */
const openGates = new Set<string>();
const gates = createServer(({ url = '' }, response) =>
  response.writeHead(openGates.has(url.slice(1)) ? 200 : 503).end(),
);
const isOpen = (gate: string) => `wget -qO- ${cluster.network.ipOf(CLIENTS)}:8000/${gate} 2>/dev/null`;
const untilOpen = (gate: string) => `until ${isOpen(gate)}; do sleep 1; done`;

const agentArgs = () => ['--docker-registry', registry.url, '--resources', 'cpus:8;mem:8192;disk:4096'];

async function get<T>(path: string): Promise<T> {
  return (await cluster.request('ann', cluster.urlOf('m1', 'services', `/mesoctl/${path}`))).json<T>();
}

/** Checks the exit status of a command, and returns all that it has printed. */
async function mesoctl(status: number, ...args: readonly string[]): Promise<string> {
  const result = await cluster.run('ann', args);
  expect(result.status, `mesoctl ${args.join(' ')}\n${result.stderr}`).toBe(status);
  return result.stdout + result.stderr;
}

/** Runs the command that `text` suggests. */
function follow(text: string, command: RegExp): Promise<string> {
  expect(text).toMatch(command);
  return mesoctl(0, ...(command.exec(text)?.[0].split(' ').slice(1) ?? []));
}

/** Runs a `project` command with `--json`, and checks its output against a schema of docs/schemas. */
async function json<T>(schema: string, ...args: readonly string[]): Promise<T> {
  const value = JSON.parse(await cluster.output('ann', 'project', ...args, '--json'));
  expect(schemaErrors(`project-${schema}`, value)).toEqual([]);
  return value;
}

interface Settings {
  readonly volumes?: object;
  readonly release?: object;
}

class Project {
  constructor(readonly name: string) {}

  write(services: object, { release, volumes }: Settings = {}): string {
    const path = cluster.path(`${this.name}.yaml`);
    const file = { name: this.name, services, volumes, 'x-mesoctl': { pull_secret: 'login', release } };
    writeFileSync(path, JSON.stringify(file, null, 1));
    return path;
  }

  deploy(status: number, services: object, settings: Settings = {}, ...flags: readonly string[]): Promise<string> {
    return mesoctl(status, 'project', 'deploy', '-f', this.write(services, settings), ...WAIT, ...flags);
  }

  run(command: string, ...args: readonly string[]): Promise<string> {
    return mesoctl(0, 'project', command, this.name, ...args, ...WAIT);
  }

  until(what: string, isReached: (project: ProjectResource) => boolean): Promise<ProjectResource> {
    return cluster.until(`${this.name}: ${what}`, async () => {
      const project = await get<ProjectResource>(`v2/projects/${this.name}`);
      if (!isReached(project)) throw new Error(JSON.stringify([project.verdict, project.release]));
      return project;
    });
  }

  /** Returns the ready tasks of a service. */
  async tasks(service: string) {
    const { instances = [] } = await get<AppReport>(`v1/apps/${this.name}/${service}`);
    return instances.flatMap(({ isReady, place, taskId }) =>
      isReady && place ? { taskId, host: place.host, port: place.ports[0] } : [],
    );
  }

  /** Returns what each instance of `web` serves. A task without a check is ready before it listens. */
  pages(): Promise<string[]> {
    return cluster.until(`${this.name}/web responds`, async () =>
      Promise.all(
        (await this.tasks('web')).map(async ({ host, port }) => (await fetch(`http://${host}:${port}/`)).text()),
      ),
    );
  }

  async sql(query: string, service = 'db'): Promise<string> {
    const { host, port } = assertPresent((await this.tasks(service))[0], `${service} is ready`);
    const args = ['-XAtq', '-h', host, '-p', String(port), '-U', 'postgres', '-c', query];
    return (await promisify(execFile)(`${postgresHome()}/bin/psql`, args)).stdout.trim();
  }

  async volumes() {
    const { volumes } = await get<VolumesReport>('v1/volumes');
    return volumes
      .filter(({ appId }) => appId.startsWith(`/${this.name}:`))
      .sort((a, b) => a.name.localeCompare(b.name));
  }
}

beforeAll(async () => {
  cluster = new MultihostCluster({ masters: 3 });
  const ip = cluster.network.ipOf(CLIENTS);
  await once(gates.listen(8000, ip), 'listening');
  registry = await startPrivateRegistry(cluster.path('registry'), ip);
  for (const name of ['nginx', 'postgres'] as const) for (const tag of ['1', '2']) await registry.push(name, tag);
  await cluster.start(agentArgs());
  writeFileSync(cluster.path('login'), registry.login);
  await mesoctl(0, 'secret', 'set', 'login', '--file', cluster.path('login'));
  // An agent's first lookup can time out on a busy machine.
  for (const agent of AGENTS)
    await cluster.until(`${agent} resolves a tag`, () =>
      new Project('first').deploy(0, { web: { ...nginx('nginx:1'), deploy: on(agent) } }, {}, '--dry-run'),
    );
}, SLOW.timeout);

afterAll(async () => {
  gates.close();
  await registry?.stop();
  await cluster?.stop();
});

describe.concurrent('on a healthy cluster', SLOW, () => {
  test('a worker that exits after five seconds rolls back the web service too, and a correction needs no --force', async () => {
    const shop = new Project('worker');
    const services = (image: string) => ({
      web: nginx(image),
      worker: script('if [ $BUILD = 2 ]; then sleep 5; echo no queue; exit 1; fi; sleep 9999', image),
    });
    const watched = { release: { stable_for: '5m' } };
    await shop.deploy(0, services('nginx:1'));
    const output = await shop.deploy(1, services('nginx:2'), watched);
    expect(output).toContain('no queue');
    for (const name of ['web', 'worker'])
      expect(output).toContain(`worker/${name}: rolled back, 1 of 1 ready, nginx:1`);
    expect(await shop.pages()).toEqual(['1']);

    // Unlike three crashes, a failing check leaves the release active for as long as the correction takes.
    const sick = { ...script('sleep 9999', 'nginx:2'), healthcheck: { ...check('false'), interval: '2s' } };
    await shop.deploy(0, { ...services('nginx:2'), worker: sick }, {}, '--detach');
    await cluster.until('the check of the worker fails', async () =>
      (await get<AppReport>('v1/apps/worker/worker')).instances?.some(({ isHealthy }) => isHealthy === false),
    );
    await shop.deploy(0, { ...services('nginx:2'), worker: script('sleep 9999', 'nginx:2') });
    expect(await shop.pages()).toEqual(['2']);
    const history = await json<ReleaseResource[]>('history', 'history', shop.name);
    expect(history.map(({ state }) => state)).toEqual(['succeeded', 'superseded', 'rolled-back', 'succeeded']);
  });

  test('a crashing database upgrade is not rolled back, and the verdict explains why', async () => {
    const shop = new Project('upgrade');
    await shop.deploy(0, { db, web: nginx('nginx:1') }, DATA);
    await shop.sql(ROWS);
    const upgraded = { ...db, image: 'postgres:2', command: 'postgres -c removed_setting=on' };
    const output = await shop.deploy(1, { db: upgraded, web: nginx('nginx:2') }, DATA);
    expect(output).toContain('unrecognized configuration parameter');
    expect(output).toMatch(/upgrade\/db: not rolled back.*postgres:2/);
    const reason = /db was not rolled back: .*upgrade:data, and may have upgraded the data/;
    for (const text of [output, await shop.run('show'), await mesoctl(0, 'why', 'project', shop.name)])
      expect(text).toMatch(reason);
    expect(await shop.pages()).toEqual(['1']);
    expect(await mesoctl(6, 'project', 'rollback', shop.name)).toContain('--accept-data-risk');
    await follow(output, /mesoctl project rollback .*--accept-data-risk/);
    expect(await shop.sql(COUNT)).toBe('2');
  });

  test('a new agent runs the pinned digest after the tag has moved, and a mistyped image stops nothing', async () => {
    const shop = new Project('pinned');
    const digest = await registry.push('nginx', 'latest', 'first');
    const web = nginx('nginx:latest');
    await shop.deploy(0, { web });
    const before = await shop.tasks('web');
    for (const image of ['nginx:lates', 'ngnix:latest'])
      expect(await shop.deploy(2, { web: nginx(image) })).toMatch(new RegExp(`line \\d+.*${image}`));
    await registry.push('nginx', 'latest', 'second');
    expect(await shop.deploy(0, { web }, {}, '--dry-run')).toMatch(/has moved.*--pull/);
    expect(await shop.deploy(0, { web })).toContain('It stays at release 1');
    expect(await shop.tasks('web')).toEqual(before);

    await cluster.addAgent('a4', agentArgs());
    const moved = { web: { ...web, deploy: on('a4') } };
    await shop.deploy(0, moved);
    expect(await shop.tasks('web')).toMatchObject([{ host: cluster.network.ipOf('a4') }]);
    expect(await shop.pages()).toEqual(['first']);
    expect(await json('show', 'show', shop.name)).toMatchObject({ services: [{ images: [{ digest }] }] });
    await shop.deploy(0, moved, {}, '--pull');
    expect(await shop.pages()).toEqual(['second']);
  });

  test('rows survive enlarging, dropping another volume, renaming, and deleting and redeploying the project', async () => {
    const shop = new Project('rows');
    const both = { db: { ...db, volumes: [...db.volumes, 'cache:/cache'] } };
    const large = { volumes: { data: sized('200M') } };
    await shop.deploy(0, both, { volumes: { ...DATA.volumes, cache: sized('10M') } });
    await shop.sql(ROWS);
    const before = await shop.tasks('db');
    await shop.deploy(0, both, { volumes: { ...large.volumes, cache: sized('10M') } });
    expect(await shop.tasks('db')).toEqual(before);
    expect(await shop.deploy(6, { db }, DATA)).toContain('shrink');
    await shop.deploy(0, { db }, large);
    expect(await shop.volumes()).toMatchObject([
      { name: 'cache', state: 'spare' },
      { name: 'data', size: 200 },
    ]);
    await mesoctl(0, 'volume', 'delete', 'rows:cache', '--confirm', 'rows:cache');

    const renamed = { main: { ...db, hostname: 'db' } };
    expect(await shop.deploy(6, renamed, large)).toContain('Deploy with --prune');
    await shop.deploy(0, renamed, large, '--prune');
    expect(await shop.sql(COUNT, 'main')).toBe('2');
    await shop.deploy(0, renamed, { volumes: { data: { ...sized('100M'), name: 'fresh' } } });
    await expect(shop.sql(COUNT, 'main')).rejects.toThrow('"items" does not exist');

    expect(await shop.run('delete', '--yes')).toMatch(/Kept .*volume rows:data/);
    await shop.deploy(0, renamed, large);
    expect(await shop.sql(COUNT, 'main')).toBe('2');
    await mesoctl(2, 'project', 'delete', shop.name, '--volumes', '--yes');
    await json('delete', 'delete', shop.name, '--volumes', '--confirm', shop.name, ...WAIT);
    await cluster.until('no volume is left', async () => (await shop.volumes()).length === 0);
  });

  test('three replicas use three agents, also after canaries are aborted and promoted', async () => {
    const shop = new Project('spread');
    const services = (image: string) => ({
      web: { ...nginx(image), deploy: { replicas: 3 }, 'x-mesoctl': { rollout: { canary: 1, drain: 0 } } },
    });
    const countAgents = async () => new Set((await shop.tasks('web')).map(({ host }) => host)).size;
    await shop.deploy(0, services('nginx:1'));
    expect(await countAgents()).toBe(3);
    await follow(await shop.deploy(0, services('nginx:2')), /mesoctl project abort \w+/);
    expect([await shop.pages(), await countAgents()]).toEqual([['1', '1', '1'], 3]);
    await follow(await shop.deploy(0, services('nginx:2')), /mesoctl project promote \w+/);
    expect([await shop.pages(), await countAgents()]).toEqual([['2', '2', '2'], 3]);
    for (const command of ['promote', 'abort']) await mesoctl(6, 'project', command, shop.name);
  });

  test('the commands list, print, stop and start a project, and report a harmless difference once', async () => {
    const shop = new Project('tour');
    const services = (image: string) => ({
      one: { ...script('echo build $BUILD; sleep 9999', image), logging: { driver: 'local' } },
      two: script('echo second; sleep 9999'),
      tool: { ...script('true'), profiles: ['tools'] },
    });
    const note = /note: .*logging/;
    expect(await shop.deploy(0, services('nginx:1'), {}, '--no-start')).toMatch(note);
    expect(await shop.tasks('one')).toEqual([]);
    expect(await shop.run('start')).toContain('tour/one: started, 1 of 1 ready.');
    expect(await shop.deploy(0, services('nginx:2'))).not.toMatch(note);
    const file = shop.write(services('nginx:2'));
    const piped = await cluster.shell('ann', `cat ${file} | mesoctl app deploy - --dry-run`);
    expect(piped).toMatch(/warning: .*tool is not deployed.*--profile tools/);
    expect(piped).toMatch(note);
    for (const args of [
      ['convert', '-f', file],
      ['show', shop.name, '--definition'],
    ]) {
      writeFileSync(cluster.path('printed.yaml'), await cluster.output('ann', 'project', ...args));
      expect(await json('deploy', 'deploy', '-f', cluster.path('printed.yaml'))).toMatchObject({
        plan: { new: false },
        release: { number: 3 },
      });
    }
    expect(await json('deploy', 'deploy', '-f', file, '--dry-run')).toMatchObject({ release: null });

    await cluster.until('both have printed', async () => (await shop.run('logs')) === 'one | build 2\ntwo | second\n');
    expect(await shop.run('logs', 'two')).toBe('two | second\n');
    expect(await mesoctl(3, 'project', 'logs', shop.name, 'three')).toContain('It has: one, two');
    await mesoctl(0, 'app', 'scale', 'tour/two', '2', ...WAIT);
    expect(await mesoctl(0, 'project', 'list')).toMatch(/^tour +ready +3\/3 +2 +3 +succeeded .* yes$/m);
    expect(await json('change', 'stop', shop.name, ...WAIT)).toMatchObject({ action: 'stop', state: 'succeeded' });
    expect(await json('list', 'list')).toContainEqual(expect.objectContaining({ name: 'tour', stopped: true }));
    expect(await shop.run('history')).toMatch(/^ +3 +deploy +succeeded .* ann +update one$/m);

    expect(await cluster.output('bob', 'project', 'list', '--json')).toBe('[]\n');
    for (const command of ['show', 'history', 'logs', 'start', 'rollback', 'delete'])
      expect(await cluster.run('bob', ['project', command, shop.name]), command).toMatchObject({ status: 3 });
  });
});

describe('after a fault', SLOW, () => {
  /** An agent that no test removes. */
  let remainingAgent: 'a1' | 'a2' = 'a1';

  test('a migration runs once, although the command and the leader are killed in each state', async () => {
    const shop = new Project('failover');
    const first = {
      db: { ...db, deploy: on('a1') },
      web: { ...nginx('nginx:1'), healthcheck: check(isOpen('old-web')) },
    };
    const { command, image } = script(
      `psql -h db -U postgres -c 'insert into items values (3)'; ${untilOpen('migrated')}`,
      db.image,
    );
    const second = {
      ...first,
      migrate: { command, image, depends_on: { db: { condition: 'service_healthy' } } },
      web: {
        ...script(`${untilOpen('crash')}; exit 1`),
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
      },
      // Its volume cannot be created while the agent is deactivated.
      store: { ...script('sleep 9999'), volumes: ['files:/files'], deploy: on('a3') },
    };
    const volumes = { ...DATA.volumes, files: sized('10M') };
    openGates.add('old-web');
    await shop.deploy(0, first, DATA);
    await shop.sql(ROWS);
    const file = shop.write(second, { volumes, release: { stable_for: '1h' } });

    /** Starts or joins the release, lets it advance to `state`, and kills the command, the leader and the scheduler. */
    async function killIn(state: ReleaseResource['state'], advance?: () => unknown): Promise<void> {
      const isInState = ({ release }: ProjectResource) => release.number === 2 && release.state === state;
      const run = new CliRun(['project', 'deploy', '-f', file, '--timeout', '10m'], {
        XDG_CONFIG_HOME: cluster.path('ann'),
      });
      try {
        await cluster.until('the command prints its plan', () => run.stderr.includes('failover/web: '));
        await advance?.();
        await shop.until(state, isInState);
      } finally {
        run.child.kill('SIGKILL');
      }
      expect(await run.done).toMatchObject({ status: 137 });
      for (const host of new Set([await cluster.leader(), await cluster.scheduler()])) {
        await cluster.daemon(host).kill();
        await cluster.daemon(host).restart();
      }
      await cluster.scheduler();
      await shop.until(`${state} after the takeover`, isInState);
    }

    await cluster.output('admin', 'agent', 'deactivate', cluster.network.ipOf('a3'));
    await killIn('preparing');
    await killIn('applying', async () => {
      await cluster.output('admin', 'agent', 'reactivate', cluster.network.ipOf('a3'));
      await cluster.until('the migration has inserted its row', async () => (await shop.sql(COUNT)) === '3');
    });
    await killIn('stabilizing', () => openGates.add('migrated'));
    expect((await get<JobReport>('v1/jobs/failover.migrate')).runs).toMatchObject([{ state: 'succeeded' }]);
    openGates.delete('old-web');
    await killIn('rolling-back', () => openGates.add('crash'));
    openGates.add('old-web');
    await shop.until('it is rolled back', ({ release }) => release.state === 'rolled-back');
    expect(await shop.pages()).toEqual(['1']);
    openGates.delete('crash');
    await shop.deploy(0, second, { volumes });
    expect(await shop.sql(COUNT)).toBe('3');
  });

  test('nothing starts empty after agent gone, and an import restores the set', async () => {
    const shop = new Project('lost');
    const services = {
      db: { ...db, volumes: [...db.volumes, 'site:/site:ro'] },
      web: {
        ...script(`echo -n + >>/data/index.html; exec nginx -g 'daemon off;'`),
        ports: [80],
        volumes: ['site:/data'],
      },
    };
    const names = ['lost:data', 'lost:site'];
    await shop.deploy(0, services, { volumes: { ...DATA.volumes, site: sized('10M') } });
    await shop.sql(ROWS);
    await follow(
      await mesoctl(6, 'volume', 'export', 'lost:data', cluster.path('refused')),
      /mesoctl project stop \w+/,
    );
    for (const name of names) await mesoctl(0, 'volume', 'export', name, cluster.path(name));
    await shop.run('start');

    const { host } = assertPresent((await shop.volumes())[0], 'the project has volumes');
    if (host === cluster.network.ipOf('a1')) remainingAgent = 'a2';
    const other = cluster.network.ipOf(remainingAgent);
    await cluster.output('admin', 'agent', 'gone', host, '--confirm', host);
    await shop.until('all wait', ({ services }) =>
      services.every(({ verdict }) => verdict.code === 'volume-unavailable'),
    );
    const advice = await mesoctl(0, 'why', 'project', shop.name);
    await follow(advice, /mesoctl project stop \w+/);
    expect(await shop.volumes()).toMatchObject(names.map(() => ({ host, state: 'lost' })));
    for (const name of names) {
      const command = `mesoctl volume import ${name} FILE --agent AGENT`;
      expect(advice).toContain(command);
      await follow(command.replace('FILE', cluster.path(name)).replace('AGENT', other), /.+/);
    }
    await shop.run('start');
    expect(await shop.tasks('db')).toMatchObject([{ host: other }]);
    // The backup has the mark of the first start.
    expect([await shop.sql(COUNT), await shop.pages()]).toEqual(['2', ['++']]);
  });

  test('restart and rollback use cached images while the registry is down', async () => {
    const shop = new Project('offline');
    // Placement does not prefer an agent that has the image, and only the agent that ran a release has cached it.
    const services = { web: { ...nginx('nginx:stable'), deploy: on(remainingAgent) } };
    for (const build of ['old', 'new']) {
      await registry.push('nginx', 'stable', build);
      await shop.deploy(0, services, {}, '--pull');
    }
    await registry.stop();
    const before = await shop.tasks('web');
    expect(await shop.deploy(6, services, {}, '--pull')).toContain('cannot pull');
    await shop.deploy(0, services);
    await shop.deploy(2, { web: nginx('nginx:3') });
    expect(await shop.tasks('web')).toEqual(before);
    await shop.run('restart');
    expect(await shop.tasks('web')).not.toEqual(before);
    expect(await shop.pages()).toEqual(['new']);
    await shop.run('rollback');
    expect(await shop.pages()).toEqual(['old']);
  });
});
