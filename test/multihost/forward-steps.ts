/** Ann reaches her database through `app forward`. Part of two-teams.test.ts. */
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { afterAll, expect } from 'vitest';
import { FORWARD_PROTOCOL } from '../../src/wire/tunnel-protocol.js';
import { CliRun } from '../e2e/cli-process.js';
import { createSteps } from '../harness/steps.js';
import { buildServerImages, postgresHome } from '../images/server-images.js';
import type { MultihostCluster } from './cluster.js';

const COMMON = { kind: 'app', role: 'a', where: { node: 'a1' }, rollout: { drain: '0s', min_healthy: '0s' } };
const DATABASE = {
  ...{ ...COMMON, name: 'ledger', image: 'postgres', host_user: 'nobody', cpus: 0.5, mem: '512M' },
  args: ['postgres', '-c', 'fsync=off', '-c', 'listen_addresses=*'],
  env: { POSTGRES_PASSWORD: 'secret' },
  scope: 'ledger',
  ports: { pg: { container: 5432, private: true } },
};
/** It is on the host network, listens only on IPv6, and answers when the client has finished sending. */
const COUNTER = {
  ...{ ...COMMON, name: 'counter', cpus: 0.1, mem: '32M', ports: { count: 0 } },
  cmd: `exec /usr/bin/python3 -c "
import socket
server = socket.create_server(('::1', $PORT0), family=socket.AF_INET6)
while True:
  with server.accept()[0] as client: client.sendall(b'%d' % len(client.makefile('rb').read()))"`,
};
const CHECKSUM = "select count(*), md5(string_agg(md5(body), '' order by id)) from entries";

export function declareForwardSteps(getCluster: () => MultihostCluster): void {
  const step = createSteps();
  const commands: CliRun[] = [];
  afterAll(async () => {
    for (const { child } of commands) child.kill();
    await Promise.all(commands.map(({ done }) => done));
  });

  async function forward(args: readonly string[], env = {}): Promise<{ command: CliRun; port: number }> {
    const command = new CliRun(args, { XDG_CONFIG_HOME: getCluster().path('ann'), ...env });
    commands.push(command);
    await command.shows('stdout', '\n');
    return { command, port: Number(/:(\d+)/.exec(command.stdout)?.[1]) };
  }

  async function postgres(program: string, ...args: readonly string[]): Promise<string> {
    const env = { PGHOST: '127.0.0.1', PGUSER: 'postgres', PGPASSWORD: 'secret' };
    return (await execa(join(postgresHome(), 'bin', program), args, { env, timeout: 200_000 })).stdout;
  }

  const psql = (...args: readonly string[]) => postgres('psql', '-XAtw', '-v', 'ON_ERROR_STOP=1', ...args);
  const createUser = async (name: string, level: string) =>
    (await getCluster().output('admin', 'user', 'create', name, '--level', level, '--role', 'a')).trim();

  step(
    'dumps and restores 100 MB, and audits the connections',
    async () => {
      const cluster = getCluster();
      const image = cluster.path('images', 'postgres.tar');
      if (!existsSync(image)) symlinkSync(join(buildServerImages(), 'postgres.tar'), image);
      await cluster.deploy('ann', DATABASE);
      expect((await forward(['app', 'forward', 'ledger', 'pg'])).port).toBe(5432);
      await cluster.until('PostgreSQL accepts queries', () => psql('-c', 'create database restored'));
      await psql(
        '-c',
        'create table entries as select id, repeat(md5(id::text), 3200) body from generate_series(1, 1000) id',
      );
      const dump = cluster.path('ann', 'dump.sql');
      await postgres('pg_dump', '-f', dump);
      expect(statSync(dump).size).toBeGreaterThan(100e6);
      await psql('-f', dump, 'restored');
      expect(await psql('-c', CHECKSUM, 'restored')).toBe(await psql('-c', CHECKSUM));
      const line = /"action":"FORWARD","object":"ledger\S+:5432","principal":"ann".*"status":101/;
      await cluster.until('it is audited', () => line.test(readFileSync(cluster.path('a1.audit'), 'utf8')));
    },
    { timeout: 400_000 },
  );

  step('refuses level view and another role', async () => {
    const cluster = getCluster();
    const listed = await cluster.request('ann', cluster.urlOf('a1', 'agent', '/containers'), await ticketOf('ann'));
    const containers = listed.json<{ container_id: string; executor_id: string }[]>();
    const id = containers.find(({ executor_id }) => executor_id.startsWith('ledger'))?.container_id;
    const url = cluster.urlOf('a1', 'agent', `/forward?container_id=${id}&port=pg`);
    const headers = { Connection: 'Upgrade', Upgrade: FORWARD_PROTOCOL };
    const viewer = { token: await createUser('vera', 'view') };
    for (const ticket of [await ticketOf('bob'), await ticketOf('ann', viewer)])
      expect((await cluster.request(undefined, url, { ...ticket, headers })).status).toBe(403);
  });

  async function ticketOf(user: 'ann' | 'bob', credentials = {}): Promise<{ token: string }> {
    const cluster = getCluster();
    const { agent_id } = JSON.parse(await cluster.output('ann', 'task', 'show', 'ledger', '--json'));
    const body = { type: 'GET_TICKET', get_ticket: { agent_id } };
    const url = cluster.urlOf(await cluster.leader(), 'master', '/api/mesoctl/v1');
    const response = await cluster.request(user, url, { method: 'POST', body, ...credentials });
    return { token: response.json<{ ticket: { ticket: string } }>().ticket.ticket };
  }

  step('closes the connection when its token is deleted', async () => {
    const cluster = getCluster();
    const env = { MESOCTL_TOKEN_FILE: cluster.path('olga.token') };
    writeFileSync(env.MESOCTL_TOKEN_FILE, await createUser('olga', 'operate'));
    const { port } = await forward(['task', 'forward', 'ledger', '0:5432'], env);
    const query = psql('-p', `${port}`, '-c', 'select pg_sleep(600)').catch(({ exitCode }) => exitCode);
    await cluster.until('the query runs', () =>
      psql('-c', "select 1 from pg_stat_activity where wait_event = 'PgSleep'").then(Boolean),
    );
    const tokens: { id: string; user: string }[] = JSON.parse(await cluster.output('admin', 'token', 'list', '--json'));
    await cluster.output('admin', 'token', 'delete', tokens.find(({ user }) => user === 'olga')?.id ?? '');
    // psql exits with 2 when it loses its connection.
    expect(await query).toBe(2);
  });

  step('explains an unknown name and a closed port', async () => {
    const unknown = await getCluster().run('ann', ['app', 'forward', 'ledger', 'sql']);
    expect(unknown).toMatchObject({ status: 2, stderr: expect.stringContaining('use pg, or a number') });
    const { command, port } = await forward(['app', 'forward', 'ledger', '0:81']);
    await once(connect(port, '127.0.0.1').resume(), 'close');
    await command.shows('stderr', 'nothing listens on localhost:81');
  });

  step('relays a half-close, and follows a restart', async () => {
    const cluster = getCluster();
    await cluster.deploy('ann', COUNTER);
    const { port } = await forward(['app', 'forward', 'counter', '0:count']);
    const count = (size: number) =>
      cluster.until(
        'it answers',
        async () => Number(await text(connect(port, '127.0.0.1').end(Buffer.alloc(size)))) || false,
      );
    expect(await count(3)).toBe(3);
    await cluster.output('ann', 'app', 'restart', 'counter');
    expect(await count(3e6)).toBe(3e6);
  });

  step("refuses another task's port on the host network", async () => {
    const cluster = getCluster();
    const { published } = JSON.parse(await cluster.output('ann', 'task', 'show', 'ledger', '--json'));
    const result = await cluster.run('ann', ['app', 'forward', 'counter', `${published[0].host_port}`]);
    expect(result).toMatchObject({ status: 4, stderr: expect.stringContaining('reserved for other tasks') });
    for (const app of ['counter', 'ledger']) await cluster.output('ann', 'app', 'scale', app, '0');
  });
}
