/**
 * `mesoctl migrate check` against a fake Mesos master, a mesoctl cluster and unrelated servers. One test starts a
 * cluster with the printed commands.
 */
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SCHEDULER_DRIVER_SUPPORT } from '../../src/cli/tools/migrate/framework-features.js';
import { CommandHost } from '../e2e/cli-process.js';
import { type Command, makeScratch, paste, startOld } from '../e2e/migrate-fixture.js';
import { type Cluster, freePorts, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { agent, cluster, clusterOf10, clusterOf111, framework, task } from '../harness/old-mesos.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const host = new CommandHost();
afterAll(host.stop);

async function serve(listener: RequestListener): Promise<string> {
  const server: Server = createServer(listener);
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('migrate check', () => {
  it('prints commands that start a working cluster with the same agent attributes', async () => {
    const scratch = makeScratch();
    const [port = 0] = await freePorts(1);
    const old = cluster('1.9.0', [framework(1, 'jobs', [task(1, 1)])], {
      agents: [agent(1)],
      flags: { cluster: "Ann's lab", work_dir: join(scratch, 'master') },
      agentFlags: {
        attributes: "rack:b'2;level:3",
        port: String(port),
        resources: 'cpus:2;mem:512;disk:1024',
        work_dir: join(scratch, 'agent'),
      },
    });
    const mesos = await startOld(old);
    const { master } = mesos;
    const { status, stdout, stderr } = await host.run(['migrate', 'check', master, '--json']);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    const { commands } = JSON.parse(stdout);
    expect(commands.map(({ starts }: Command) => starts)).toEqual(['master', 'agent']);
    await mesos.close();

    for (const command of commands) paste(command);
    const env = { MESOCTL_MASTER: master };
    await until(
      'the agent is registered',
      async () => (await host.run(['agent', 'list', '-o', 'name'], env)).stdout !== '',
      {
        pollMs: 200,
      },
    );
    const shown = await host.run(['agent', 'list', '--json'], env);
    expect(JSON.parse(shown.stdout)).toMatchObject([{ attributes: { rack: "b'2" } }]);
    expect((await host.run(['task', 'launch', '--mem', '32', '--', 'exit 3'], env)).status).toBe(3);
  });

  it('sends only GET requests, hides secrets, and exits with 6 for an incompatible cluster', async () => {
    const mesos = await startOld(clusterOf111());
    const { status, stdout } = await host.run(['migrate', 'check', `http://${mesos.master}/`]);
    expect(status).toBe(6);
    expect(stdout).toContain('Mesos 1.11.0 at ');
    expect(stdout).not.toContain('hunter2');
    expect(mesos.asked.sort()).toEqual(['flags', 'quota', 'slaves', 'state', 'weights'].map((name) => `GET /${name}`));
  });
});

describe('migrate check of a mesoctl cluster', () => {
  let ours: Cluster;
  beforeAll(async () => {
    ours = await startCluster({ agents: 2, master: { args: ['--offer-timeout', '5mins'] } });
    await untilAgentsActive(ours);
  });
  afterAll(() => ours?.stop());

  it('reads it like a Mesos cluster', async () => {
    const { status, stdout, stderr } = await host.run(['migrate', 'check', ours.master.address, '--json']);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    const document = JSON.parse(stdout);
    expect(schemaErrors('migrate-check', document)).toEqual([]);
    expect(document).toMatchObject({ works: true, agents: 2, agents_read: 2 });
    expect(document.commands[0].command).toContain('--offer-timeout 5mins');
    const wrong = await host.run(['migrate', 'check', ours.agents[0]?.address ?? '']);
    expect(wrong).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining('is a Mesos agent') });
  });

  it('reports driver support that matches what masters and agents accept', async () => {
    const isTaken = async (url: string, message: string) => {
      const headers = { 'Libprocess-From': 'driver(1)@127.0.0.1:1' };
      return (await fetch(`${url}/mesos.internal.${message}`, { method: 'POST', headers })).status === 202;
    };
    expect([
      await isTaken(`${ours.master.url}/master`, 'RegisterFrameworkMessage'),
      await isTaken(`${ours.agents[0]?.url}/slave(1)`, 'RegisterExecutorMessage'),
    ]).toEqual([SCHEDULER_DRIVER_SUPPORT.libmesos.verdict === 'works', true]);
  });
});

describe('migrate check of an address that is not a leading Mesos master', () => {
  it('reports a closed port, a web page, a 401 and a truncated response with their exit statuses', async () => {
    const [closed] = await freePorts(1);
    const page = await serve((_, response) => void response.end('<html>hello'));
    const strict = await serve((_, response) => void response.writeHead(401, { 'WWW-Authenticate': 'Basic' }).end());
    const cut = await serve((request, response) => {
      if (request.url === '/flags') return void response.end('{"flags": {}}');
      response.writeHead(200, { 'Content-Length': 1000 });
      response.write('{"frameworks": [', () => void response.destroy());
    });
    for (const [address, status, message] of [
      [`127.0.0.1:${closed}`, 5, 'refused'],
      [page, 1, 'received HTML instead of JSON'],
      [strict, 4, 'curl -u USER'],
      [cut, 5, 'was interrupted'],
    ] as const) {
      const result = await host.run(['migrate', 'check', address]);
      expect(result).toEqual({
        status,
        stdout: '',
        stderr: expect.stringContaining(message),
      });
    }
  });

  it("follows a follower's redirect to the leader", async () => {
    const mesos = await startOld(clusterOf10());
    const follower = await serve((request, response) => {
      if (request.url === '/flags') return void response.end(JSON.stringify({ flags: clusterOf10().flags }));
      response.writeHead(307, { Location: `//${mesos.master}${request.url}` }).end();
    });
    const { status, stdout } = await host.run(['migrate', 'check', follower]);
    expect(status).toBe(0);
    expect(stdout).toContain('(2 frameworks)');
    expect(stdout).not.toContain('hunter2');
  });
});
