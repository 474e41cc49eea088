/** The output and exit status of tasks on a real Docker Engine whose default log driver is syslog. */
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isLong } from '../harness/long.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { checkOutRelease, RELEASE_0_2_SECRETS } from '../upgrade/released.js';
import { DockerCluster } from './docker-cluster.js';

const DEADLINE = { deadlineMs: isLong ? 600_000 : 120_000 };
const SMALL_LOG = ['log-driver=json-file', 'log-opt=max-size=100k', 'log-opt=max-file=2'];
const NOTICE = 'mesoctl: some output may be missing';
const numbers = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, i) => `${first + i}\n`).join('');

describe('a task in a Docker container', { timeout: 900_000 }, () => {
  let directory: string;
  let daemonFlags: readonly string[];
  let docker: DockerCluster;
  let syslog = '';
  const server = createServer((socket) => socket.on('error', () => undefined).on('data', (data) => (syslog += data)));

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-syslog-'));
    await once(server.listen(`${directory}/log`), 'listening');
    daemonFlags = ['--live-restore', '--log-driver=syslog', `--log-opt=syslog-address=unix://${directory}/log`];
    docker = await DockerCluster.start(...daemonFlags);
    const flags = ['--max-log-size=30MB'];
    await docker.addAgent('docker', 'cpus:8;mem:4096', flags);
  }, 600_000);
  afterAll(async () => {
    await docker?.stop();
    server.close();
    rmSync(directory, { recursive: true });
  });

  /** Launches a script in its sandbox. In it, `await NAME` waits for `release(NAME)`. */
  async function launch(script: string, parameters: readonly string[] = [], cpus = 1) {
    const { client, image } = docker.engine;
    const flags = [
      '-d',
      '--runtime=docker',
      `--image=${image}`,
      '--network=none',
      `--cpus=${cpus}`,
      ...parameters.map((one) => `--docker-param=${one}`),
    ];
    const prelude = 'cd $MESOS_SANDBOX; await() { until [ -e $1 ]; do sleep 0.2; done; }';
    const { status, stderr, stdout } = await docker.run('task', 'launch', ...flags, '--', `${prelude}; ${script}`);
    expect(status, stderr).toBe(0);
    const id = stdout.trim();
    const [listed] = await client.listContainers(`mesoctl.task=${id}`);
    const mounts = (await client.findContainer(listed?.Id ?? ''))?.HostConfig.Mounts;
    const path = (name: string) => `${mounts?.find(({ Target }) => Target === '/mnt/mesos/sandbox')?.Source}/${name}`;
    const read = (name = 'stdout') => (existsSync(path(name)) ? readFileSync(path(name), 'latin1') : '');
    return {
      id,
      read,
      release: (name: string) => writeFileSync(path(name), ''),
      printed: (text: string, name?: string) =>
        until(`the output ${text}`, () => read(name).includes(text), { ...DEADLINE, explain: () => read('stderr') }),
      ended: () =>
        until(
          'the task has terminated',
          async () => {
            const shown = JSON.parse((await docker.run('task', 'show', '--json', id)).stdout);
            return /FINISHED|FAILED|KILLED/.test(shown.state) && shown;
          },
          DEADLINE,
        ),
    };
  }

  it("delivers a burst exactly once although Docker's log rotates", async () => {
    const lines = isLong ? 3_000_000 : 60_000;
    const task = await launch(`await go; seq 1 ${lines}`, SMALL_LOG);
    task.release('go');
    await task.ended();
    expect([task.read().length, task.read() === numbers(1, lines), task.read('stderr')]).toEqual([
      numbers(1, lines).length,
      true,
      '',
    ]);
  });

  it("logs to the daemon's driver and the sandbox, keeps partial lines and Latin-1, and can exit with 137", async () => {
    const task = await launch('echo central; printf "caf\\351"; await go; exit 137');
    await until('syslog has the line', () => syslog.includes('central'), DEADLINE);
    await task.printed('central\ncaf\xe9');
    task.release('go');
    expect((await task.ended()).message).toContain('exited with status 137');
  });

  it('fills the sandbox without a log driver, also while the agent is down', async () => {
    const task = await launch('echo 1; await down; seq 2 400000; await up; echo 400001; echo end >&2', [
      'log-driver=none',
    ]);
    await task.printed('1\n');
    await docker.cluster.agents[0]?.kill();
    task.release('down');
    await task.printed('400000\n');
    await docker.cluster.agents[0]?.restart();
    task.release('up');
    await task.ended();
    expect([task.read() === numbers(1, 400_001), task.read('stderr')]).toEqual([true, 'end\n']);
  });

  it('continues after a restart of Docker, and reports the gap if its log has rotated or cannot be read', async () => {
    const script = 'echo 1; await a; seq 2 100; await b; seq 101 20000; echo done >burst; await c';
    const whole = await launch(script, ['log-driver=json-file']);
    const rotated = await launch(script, SMALL_LOG);
    const unlogged = await launch('until [ -e c ]; do cat a 2>/dev/null && echo again; sleep 0.2; done', [
      'log-driver=none',
    ]);
    const all = [whole, rotated, unlogged];
    await docker.engine.end();
    for (const task of all) task.release('a');
    await docker.engine.boot(...daemonFlags);
    await Promise.all([whole.printed('100\n'), rotated.printed('100\n'), unlogged.printed('again')]);
    // The containers now have no copier, like those that an earlier release has started.
    await docker.cluster.agents[0]?.kill();
    for (const task of all) task.release('b');
    await rotated.printed('done', 'burst');
    await docker.cluster.agents[0]?.restart();
    await Promise.all([whole.printed('20000\n'), rotated.printed('20000\n')]);
    for (const task of all) task.release('c');
    for (const task of all) await task.ended();
    expect([whole.read() === numbers(1, 20_000), whole.read('stderr')]).toEqual([true, '']);
    for (const task of [rotated, unlogged]) expect(task.read('stderr')).toContain(NOTICE);
    const lines = rotated.read().split('\n');
    expect(new Set(lines).size).toBe(lines.length);
  });

  if (isLong)
    it('continues exactly once after an upgrade of the released agent that started it', async () => {
      const { binPath } = await checkOutRelease(RELEASE_0_2_SECRETS);
      const args = ['--containerizers', 'docker', '--docker-socket', docker.engine.socketPath];
      const { launcher } = docker.host;
      const agent = await docker.cluster.addAgent({ binPath, launcher, args, resources: 'cpus:16;mem:1024' });
      expect(agent.binPath).toBe(binPath);
      const task = await launch('seq 1 1000; await down; seq 1001 2000; await up; seq 2001 50000', [], 10);
      await task.printed('1000\n');
      await agent.stop();
      task.release('down');
      agent.binPath = mesoctlPath;
      await agent.restart();
      await task.printed('2000\n');
      task.release('up');
      await task.ended();
      expect([task.read() === numbers(1, 50_000), task.read('stderr')]).toEqual([true, '']);
    });
});
