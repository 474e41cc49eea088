/** Ann runs PostgreSQL, enlarges it and moves it to another agent, while a client inserts rows. Part of two-teams.test.ts. */
import { readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, expect } from 'vitest';
import { mesoctlPath } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { buildServerImages, postgresHome, SERVER_UID } from '../images/server-images.js';
import { AGENTS, type MultihostCluster } from './cluster.js';

const APP = '/orders';
const PASSWORD = 'correct horse battery';
const WRITE_PAUSE_MS = 50;
const RETRY_PAUSE_MS = 1_000;
const STEP_OPTIONS = { timeout: 300_000 };

const definition = (mem: number, size: string) => ({
  ...{ id: APP, role: 'a', image: 'postgres', hostUser: 'nobody', cpus: 0.5, mem },
  args: ['postgres', '-c', 'config_file=/etc/postgresql.conf'],
  env: { POSTGRES_PASSWORD: { secret: 'orders-password' } },
  files: { '/etc/postgresql.conf': { from: 'postgresql.conf' } },
  volumes: { '/var/lib/postgresql': size },
  ports: { sql: 5432 },
  rollout: { drain: '0s', min_healthy: '0s' },
});

export function declareDatabaseSteps(getCluster: () => MultihostCluster): void {
  const step = createSteps();
  const acknowledged: number[] = [];
  let isWriting = true;
  let writer: Promise<void> | undefined;
  let address = '';

  const ann = (...args: string[]) => getCluster().output('ann', ...args);
  const showVolume = async (...args: string[]) => JSON.parse(await ann('volume', 'show', APP, '--json', ...args));
  const hostOf = ({ directory }: { directory: string }) =>
    AGENTS.find((name) => directory.startsWith(getCluster().daemon(name).workDir)) ?? '';

  async function sql(statement: string, password = PASSWORD): Promise<string> {
    const args = ['-XAtw', '-c', statement, `postgres://postgres@${address}/postgres?connect_timeout=5`];
    return (await execa(join(postgresHome(), 'bin/psql'), args, { env: { PGPASSWORD: password }, timeout: 30_000 }))
      .stdout;
  }

  /** Looks up the instance's address, and waits until it accepts queries. */
  function connect(): Promise<string> {
    const cluster = getCluster();
    return cluster.until('PostgreSQL accepts queries', async () => {
      const report = await cluster.request('ann', cluster.urlOf('m1', 'services', `/mesoctl/v1/apps${APP}`));
      const [found] = report.json<{ addresses: string[] }>().addresses;
      if (found === undefined) return undefined;
      address = found;
      return sql('select 1');
    });
  }

  async function writeRows(): Promise<void> {
    for (let id = 1; isWriting; id++) {
      await sql(`insert into orders values (${id})`).then(
        () => acknowledged.push(id),
        () => delay(RETRY_PAUSE_MS),
      );
      await delay(WRITE_PAUSE_MS);
    }
  }

  /** Waits for further commits, and then checks that the table has every row that was ever acknowledged. */
  async function expectAllRows(): Promise<void> {
    await connect();
    const wanted = acknowledged.length + 10;
    await getCluster().until('more rows are committed', () => acknowledged.length >= wanted);
    const expected = [...acknowledged];
    const present = new Set((await sql('select id from orders')).split('\n').map(Number));
    expect(expected.filter((id) => !present.has(id))).toEqual([]);
  }

  function stopWriting(): Promise<void> | undefined {
    isWriting = false;
    return writer;
  }

  afterAll(stopWriting);

  step(
    'starts with its password from a secret and its configuration from a file',
    async () => {
      const cluster = getCluster();
      symlinkSync(join(buildServerImages(), 'postgres.tar'), cluster.path('images', 'postgres.tar'));
      writeFileSync(cluster.path('ann', 'password'), PASSWORD);
      writeFileSync(
        cluster.path('ann', 'postgresql.conf'),
        "listen_addresses = '*'\nshared_buffers = 16MB\nmax_connections = 23\n",
      );
      await ann('secret', 'set', 'orders-password', '--file', cluster.path('ann', 'password'));
      await cluster.deploy('ann', definition(192, '100M'));
      await connect();
      await expect(sql('select 1', 'wrong')).rejects.toThrow('password authentication failed');
      expect(await sql('show max_connections')).toBe('23');
      await sql('create table orders (id int primary key)');
      writer = writeRows();
      await expectAllRows();
    },
    STEP_OPTIONS,
  );

  step(
    'keeps every committed row when its memory and volume grow under writes',
    async () => {
      const { directory, size_mb } = await showVolume();
      expect(size_mb).toBe(100);
      await getCluster().deploy('ann', definition(320, '200M'));
      await expectAllRows();
      expect(await showVolume()).toMatchObject({ directory, size_mb: 200, state: 'in-use' });
      expect(Number(await ann('app', 'exec', APP, '--', 'sh', '-c', 'echo $MARATHON_APP_RESOURCE_MEM'))).toBe(320);
    },
    STEP_OPTIONS,
  );

  step('hides its volume from the other team', async () => {
    const cluster = getCluster();
    expect(await cluster.output('bob', 'volume', 'list', '--json')).toBe('[]\n');
    expect(await cluster.run('bob', ['volume', 'export', (await showVolume()).id])).toMatchObject({
      status: 3,
      stdout: '',
    });
  });

  step(
    'keeps every committed row when it is exported and imported on another agent',
    async () => {
      const cluster = getCluster();
      const old = await showVolume();
      const agents: { id: string }[] = JSON.parse(await ann('agent', 'list', '--json'));
      const target = agents.find(({ id }) => id !== old.agent_id)?.id ?? '';
      await ann('app', 'scale', APP, '0');
      const script = `"$@" volume export orders | tee orders.tar | "$@" volume import orders --agent ${target}`;
      await execa('sh', ['-c', script, 'sh', process.execPath, mesoctlPath], {
        cwd: cluster.path('ann'),
        env: { XDG_CONFIG_HOME: cluster.path('ann') },
      });

      const moved = await showVolume('--agent', target);
      const [before, after] = [old, moved].map(({ directory }) => statSync(join(directory, 'data')));
      expect(after).toMatchObject({ uid: before?.uid, gid: before?.gid, mode: before?.mode });
      const listing = await execa('tar', ['-tvf', cluster.path('ann', 'orders.tar'), './data/PG_VERSION']);
      expect(listing.stdout).toContain(` ${SERVER_UID}/${SERVER_UID} `);
      for (const [volume, action] of [
        [old, 'POST /volumes/export'],
        [moved, 'PUT /volumes/import'],
      ]) {
        const line = `"action":"${action}","object":"a ${volume.id}","principal":"ann"`;
        await cluster.until(`${action} is audited`, () =>
          readFileSync(cluster.path(`${hostOf(volume)}.audit`), 'utf8').includes(line),
        );
      }

      await ann('app', 'scale', APP, '1');
      await ann('volume', 'delete', old.name, '--confirm', 'orders');
      await expectAllRows();
      expect(await showVolume()).toMatchObject({ agent_id: target, size_mb: 200, state: 'in-use' });
      await stopWriting();
      await ann('app', 'scale', APP, '0');
      return `${acknowledged.length} acknowledged rows`;
    },
    STEP_OPTIONS,
  );
}
