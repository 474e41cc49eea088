/**
 * Ann, whose account is bound to a role, deploys and edits a Compose project: PostgreSQL, a migration and a web app on three agents.
 *
 * @duration 120s
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { AppHistory, AppReport, JobReport } from '../../src/services/api/reports.js';
import { createSteps } from '../harness/steps.js';
import { buildServerImages } from '../images/server-images.js';
import { IMAGE, MultihostCluster, type User } from './cluster.js';

const PASSWORD = 'correct $horse battery';
const PSQL = 'PGPASSWORD=$(cat /run/secrets/password) psql -XAtq -v ON_ERROR_STOP=1 -h db -U postgres';
const SLOW = { timeout: 400_000 };

const on = (agent: string) => ({ placement: { constraints: [`node.labels.node == ${agent}`] } });
const shell = (script: string) => ['sh', '-ec', script.split('$').join('$$')];
const db = {
  ...{ image: 'postgres', deploy: on('a1'), secrets: ['password'], volumes: ['data:/var/lib/postgresql'] },
  environment: { POSTGRES_PASSWORD_FILE: '/run/secrets/password' },
  healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], start_period: '5m', start_interval: '1s' },
};
// Neither of these retries, so they work only if the start order holds.
const migrate = {
  ...{ image: 'postgres', deploy: on('a2'), secrets: ['password'], volumes: ['./schema.sql:/schema.sql:ro'] },
  command: shell(`${PSQL} -f /schema.sql`),
  depends_on: { db: { condition: 'service_healthy' } },
};
const web = {
  ...{ image: 'postgres', deploy: on('a3'), secrets: ['password', 'token'], volumes: ['./motd:/motd:ro'] },
  ...{ ports: ['8080:8000'], stop_signal: 'SIGKILL', 'x-mesoctl': { rollout: { drain: 0, min_healthy: 0 } } },
  command: shell(
    `{ cat /motd /run/secrets/token; ${PSQL} -c 'select count(*) from runs'; } >index.html; httpd -f -p 8000`,
  ),
  healthcheck: { test: 'wget -qO- 127.0.0.1:8000', start_period: '5m', start_interval: '1s' },
  depends_on: { migrate: { condition: 'service_completed_successfully' } },
};

let cluster: MultihostCluster;

function write(name: string, content: string): string {
  writeFileSync(cluster.path('shop', name), content);
  return cluster.path('shop', name);
}

function writeCompose(changes: object = {}): string {
  const secrets = { password: { file: 'password' }, token: { file: 'token' } };
  const file = {
    services: { web, migrate, db, ...changes },
    volumes: { data: { 'x-mesoctl': { size: '100M' } } },
    secrets,
  };
  return write('compose.yaml', JSON.stringify(file, null, 1));
}

/** Deploys the project with some services replaced, checks the exit status, and returns the messages. */
async function deploy(status: number, changes: object = {}, flags: readonly string[] = [], user: User = 'ann') {
  const result = await cluster.run(user, ['app', 'deploy', writeCompose(changes), '--timeout', '3m', ...flags]);
  expect(result.status, result.stderr).toBe(status);
  expect(result.stdout + result.stderr).not.toContain('horse');
  if (flags.includes('--json')) expect(JSON.parse(result.stdout)).toHaveLength(2);
  return result.stderr;
}

async function get<T>(path: string): Promise<T> {
  return (await cluster.request('admin', cluster.urlOf('m1', 'services', `/mesoctl/v1${path}`))).json<T>();
}

/** Returns the number of versions of each app and secret, and of runs of each job. */
async function counts(): Promise<Record<string, number>> {
  const result: Record<string, number> = {};
  for (const { id } of (await get<{ apps: AppReport[] }>('/apps')).apps)
    result[id] = (await get<AppHistory>(`/histories${id}`)).versions.length;
  for (const { spec } of (await get<{ jobs: JobReport[] }>('/jobs')).jobs)
    result[spec.id] = (await get<JobReport>(`/jobs/${spec.id}`)).runs.length;
  for (const { name, version } of JSON.parse(await cluster.output('admin', 'secret', 'list', '--json')))
    result[name] = version;
  return result;
}

/** Checks that `action` adds one version or run to each of `names`, and changes nothing else. */
async function changing<T>(names: readonly string[], action: () => Promise<T>): Promise<T> {
  const before = await counts();
  const result = await action();
  expect(await counts()).toEqual({
    ...before,
    ...Object.fromEntries(names.map((name) => [name, (before[name] ?? 0) + 1])),
  });
  return result;
}

async function page(messages: string): Promise<string> {
  return (await fetch(`http://${/port 8000\/tcp is at (\S+)/.exec(messages)?.[1]}/`)).text();
}

beforeAll(async () => {
  const images = buildServerImages();
  cluster = new MultihostCluster();
  await cluster.start();
  symlinkSync(join(images, 'postgres.tar'), cluster.path('images', 'postgres.tar'));
  mkdirSync(cluster.path('shop'));
  write('password', PASSWORD);
  write('token', 't1 ');
  write('motd', 'm1 ');
  write('schema.sql', 'create table runs (n int); insert into runs values (1) returning n;');
}, 600_000);

afterAll(() => cluster?.stop());

const step = createSteps();

step(
  'a file with three errors, and a dry run, create nothing',
  async () => {
    const messages = await deploy(2, { bad: { build: '.', privileged: true, volumes: ['data:/data'] } });
    expect(messages.match(/compose.yaml line \d+/g)).toHaveLength(3);
    expect(await deploy(0, {}, ['--dry-run'])).toContain('shop.migrate: would run');
    expect(await counts()).toEqual({});
  },
  SLOW,
);

step(
  'the database, the migration and the web app start in order, with the port of the image',
  async () => {
    const all = ['/shop/db', '/shop/web', 'shop.migrate', 'shop/password', 'shop/token'];
    expect(await page(await changing(all, () => deploy(0, {}, ['--json'])))).toBe('m1 t1 1\n');
    const { lastFailure, spec } = await get<AppReport>('/apps/shop/web');
    expect({ lastFailure, role: spec.role }).toEqual({ role: 'a' });
  },
  SLOW,
);

step(
  'a second deployment changes nothing, also by an administrator or from the output of app convert',
  () =>
    changing([], async () => {
      expect(await deploy(0)).not.toContain('Pulling');
      await deploy(0, {}, [], 'admin');
      const converted = await cluster.output('ann', 'app', 'convert', writeCompose());
      expect(converted).toContain('containerPort: 5432');
      expect(converted).not.toContain('horse');
      const { stderr } = await cluster.run('ann', ['app', 'deploy', write('converted.yaml', converted)]);
      expect(stderr.match(/no changes/g), stderr).toHaveLength(3);
    }),
  SLOW,
);

step(
  "a taken route, another team's project or an image that cannot be pulled changes nothing",
  () =>
    changing([], async () => {
      expect(await deploy(2, {}, ['--project', 'copy'])).toMatch(/line \d+.*\/shop\/web already has the route/);
      expect(await deploy(6, {}, ['--project', 'copy'], 'bob')).toContain('8080');
      await deploy(4, {}, ['--prune', '--yes'], 'bob');
      expect(await deploy(2, { db: { ...db, image: 'absent' } })).toMatch(/line \d+.*cannot read the ports of absent/);
      const forced = await deploy(0, { db: { ...db, image: 'absent', expose: [] } }, ['--dry-run']);
      expect(forced).toContain('5432/tcp as before');
    }),
  SLOW,
);

step(
  'an edited file, an edited secret, or both, restart only their service, once',
  async () => {
    write('motd', 'm2 ');
    expect(await page(await changing(['/shop/web'], () => deploy(0)))).toBe('m2 t1 1\n');
    write('token', 't2 ');
    expect(await page(await changing(['/shop/web', 'shop/token'], () => deploy(0)))).toBe('m2 t2 1\n');
    write('motd', 'm3 ');
    write('token', 't3 ');
    expect(await page(await changing(['/shop/web', 'shop/token'], () => deploy(0)))).toBe('m3 t3 1\n');
  },
  SLOW,
);

step(
  'a failed migration shows its log, holds back the web app, and runs again each time',
  async () => {
    write('motd', 'm4 ');
    write('schema.sql', 'insert into typo values (2);');
    for (let attempt = 0; attempt < 2; attempt++)
      expect(await changing(['shop.migrate'], () => deploy(1))).toMatch(
        /relation "typo" does not exist.*Not deployed until you repeat the command: shop\/web\./s,
      );
  },
  SLOW,
);

step(
  'the data survives an update of the database, and a corrected migration releases the web app',
  async () => {
    write('schema.sql', 'insert into runs values (2);');
    Object.assign(db.environment, { REVISION: '2' });
    expect(await page(await changing(['/shop/db', 'shop.migrate', '/shop/web'], () => deploy(0)))).toBe('m4 t3 2\n');
  },
  SLOW,
);

step(
  'a deployment waits for an active run of the migration, and starts another even if that run fails',
  async () => {
    await cluster.output('ann', 'job', 'run', 'shop.migrate', '--detach', '--', 'sh', '-c', 'sleep 6; exit 3');
    await changing(['shop.migrate'], () => deploy(0));
    const [own, earlier] = (await get<JobReport>('/jobs/shop.migrate')).runs;
    expect(own?.dueAt).toBeGreaterThanOrEqual(earlier?.endedAt ?? Number.NaN);
  },
  SLOW,
);

step(
  'the migration is due again if an earlier deployment created an indirect dependency after the last run',
  async () => {
    const cache = { image: IMAGE, scale: 0, expose: [6379] };
    await deploy(0, { cache });
    expect(await deploy(0, { cache, db: { ...db, depends_on: ['cache'] } }, ['--dry-run'])).toContain(
      'shop.migrate: no changes.\nshop.migrate: would run.',
    );
    await cluster.output('ann', 'app', 'delete', 'shop/cache');
  },
  SLOW,
);

step(
  "removed services stay, and --prune asks before it deletes the project's own",
  async () => {
    await cluster.deploy('ann', { id: '/shop/manual', image: IMAGE, instances: 0 });
    const removed = { db: undefined, migrate: undefined, web: { ...web, depends_on: [] } };
    await changing([], async () => {
      expect(await deploy(2, { manual: { image: IMAGE } })).toContain('is not part of this project');
      expect(await deploy(0, removed)).toMatch(/kept without --prune: .*db/);
      expect(await deploy(2, removed, ['--prune'])).toContain('Delete 2 services with all data?');
    });
    // The renamed service takes over the route of its predecessor.
    expect(await page(await deploy(0, { ...removed, web: undefined, www: removed.web }, ['--prune', '--yes']))).toBe(
      'm4 t3 3\n',
    );
    await cluster.until(
      'the apps are deleted',
      async () => (await get<{ apps: AppReport[] }>('/apps')).apps.length === 2,
    );
    expect(Object.keys(await counts()).sort()).toEqual(['/shop/manual', '/shop/www', 'shop/password', 'shop/token']);
  },
  SLOW,
);
