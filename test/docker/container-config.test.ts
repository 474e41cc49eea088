/** Docker Engine accepts and applies the container configuration that the agent builds for a task. */
import { chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ContainerSpec } from '../../src/runtime/containerizer.js';
import { buildContainerConfig, containerName } from '../../src/runtime/docker/container-config.js';
import { buildResourceUpdate } from '../../src/runtime/docker/container-resources.js';
import { populateVolumes } from '../../src/runtime/docker/populate-volumes.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { startDocker } from '../contract/docker/engines.js';

const OPTIONS = { runtimeDir: '/run/agent', enableCfs: true, pidsLimit: 100 };
const SIZE = { requests: { cpus: 0.5, memMb: 64, diskMb: 0 }, limits: {} };
const never = new AbortController().signal;

describe('the container configuration on Docker Engine', () => {
  let engine: Awaited<ReturnType<typeof startDocker>>;
  let directory: string;
  let count = 0;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-config-'));
    engine = await startDocker();
  });
  afterAll(async () => {
    await engine?.close();
    rmSync(directory, { recursive: true, force: true });
  });

  function specOf(script: string, containerInfo: Omit<mesos.ContainerInfo, 'type'>, more: Partial<ContainerSpec> = {}) {
    count += 1;
    const docker = { image: engine.image, ...containerInfo.docker };
    const sandboxDir = join(directory, `task:${count}`);
    mkdirSync(sandboxDir);
    const program = { program: '/bin/sh', argv: ['-c', script] };
    const info: mesos.ContainerInfo = { ...containerInfo, type: 'DOCKER', docker };
    return {
      containerId: `c-${count}`,
      ...program,
      ...SIZE,
      environment: {},
      sandboxDir,
      containerInfo: info,
      ...more,
    };
  }

  async function start(spec: ContainerSpec): Promise<string> {
    const name = containerName(spec.containerId);
    await engine.client.create(name, buildContainerConfig(spec, OPTIONS));
    await engine.client.start(name);
    return name;
  }

  /** Runs the container to completion and returns its output lines. */
  async function run(spec: ContainerSpec): Promise<readonly string[]> {
    const name = await start(spec);
    await engine.client.waitForExit(name, never);
    const output: Buffer[] = [];
    for await (const { data } of engine.client.logs(name, { hasTerminal: false }, never)) output.push(data);
    return Buffer.concat(output).toString().trimEnd().split('\n');
  }

  test('fills an empty persistent volume from the image, and only once', async () => {
    const source = mkdtempSync(join(directory, 'volume-'));
    const volumes: mesos.Volume[] = [{ container_path: '/bin', host_path: 'data', mode: 'RW' }];
    const spec = specOf(
      'stat -c %u /bin',
      { volumes },
      { volumes: [{ source, containerPath: 'data', readOnly: false }] },
    );
    const populate = () => populateVolumes(engine.client, spec, buildContainerConfig(spec, OPTIONS));
    chownSync(source, 7, 7);
    await populate();
    expect(statSync(source).uid).toBe(0);
    chownSync(source, 7, 7);
    await populate();
    expect(await run(spec)).toEqual(['7']);
  });

  test('mounts the sandbox and volumes', async () => {
    const made = join(directory, 'made/by/engine');
    const file = join(directory, 'file');
    writeFileSync(file, 'of the machine\n');
    const volumes: mesos.Volume[] = [
      { container_path: '/made', host_path: made, mode: 'RW' },
      { container_path: 'file', host_path: file, mode: 'RO' },
      { container_path: '/kept', mode: 'RW', source: { type: 'DOCKER_VOLUME', docker_volume: { name: 'kept' } } },
    ];
    const script = 'cd $MESOS_SANDBOX; cat file; echo 1 >/made/x; echo 2 >/kept/x; echo 3 >x; echo x >file || echo 4';
    const environment = { MESOS_SANDBOX: '/mnt/mesos/sandbox' };
    const spec = specOf(script, { volumes }, { environment });
    expect(await run(spec)).toEqual(expect.arrayContaining(['of the machine', '4']));
    expect([readFileSync(join(made, 'x'), 'utf8'), readFileSync(join(spec.sandboxDir, 'x'), 'utf8')]).toEqual([
      '1\n',
      '3\n',
    ]);
    expect(await run(specOf('cat /kept/x', { volumes: volumes.slice(2) }))).toEqual(['2']);
  });

  test('applies docker run parameters', async () => {
    const flags = `add-host=db:10.0.0.9 cap-add=NET_ADMIN cap-drop=CHOWN domainname=lan env=A=1 expose=80-81 group-add=7
      health-cmd=true health-interval=1m init=true ipc=private label=a=b log-opt=max-size=1m mount=type=tmpfs,target=/t,tmpfs-size=1m
      dns=10.0.0.1 dns-search=lan dns-option=ndots:2 hostname=shop network=none oom-score-adj=5 pids-limit=50 read-only=true rm=true
      security-opt=no-new-privileges shm-size=2m stop-signal=SIGINT sysctl=net.ipv4.ip_default_ttl=9 tmpfs=/u:size=1m
      ulimit=nofile=100:200 user=1:2 volume=/anonymous volume-driver=local workdir=/t`;
    const parameters = flags.split(/\s+/).map((flag) => {
      const [, key = '', value = ''] = /^([^=]+)=(.*)$/.exec(flag) ?? [];
      return { key, value };
    });
    const script = `echo $A $(hostname) $(pwd) $(id -u) $(id -G) $(ulimit -n) $(cat /proc/sys/net/ipv4/ip_default_ttl)
      grep -h 10.0.0 /etc/hosts /etc/resolv.conf | tr '\\t' ' '; df -k /t /u /dev/shm | awk 'NR > 1 {print $2}'; cat /proc/1/comm`;
    const spec = specOf(script, { docker: { image: engine.image, parameters } });
    expect(await run(spec)).toEqual([
      '1 shop /t 1 2 7 100 9',
      '10.0.0.9 db',
      'nameserver 10.0.0.1',
      '1024',
      '1024',
      '2048',
      'docker-init',
    ]);
  });

  test('makes a task reachable by name and by published port', async () => {
    await post('/networks/create', { Name: 'web' });
    const network: mesos.ContainerInfo_DockerInfo_Network = 'USER';
    const docker = { image: engine.image, network, port_mappings: [{ host_port: 31005, container_port: 80 }] };
    const info = { docker, network_infos: [{ name: 'web' }] };
    await start(specOf('while :; do echo hello | nc -l -p 80; done', info, { names: ['db', 'db.1'] }));
    const ask = 'until nc db.1 80; do sleep 0.1; done';
    expect(
      await run(specOf(ask, { docker: { image: engine.image, network }, network_infos: [{ name: 'web' }] })),
    ).toEqual(['hello']);
    const published = engine.host.run('/bin/busybox', ['sh', '-c', 'until nc 127.0.0.1 31005; do sleep 0.1; done']);
    expect(published).toBe('hello\n');
  });

  // Docker discards the limits on a machine without cgroup v2 controllers, so test/vm/docker-cases.mjs reads them back.
  test('accepts a resource update for a running container', async () => {
    const name = await start(specOf('sleep 1000', {}));
    const larger = { requests: { cpus: 1, memMb: 256, diskMb: 0 }, limits: {} };
    const { Memory } = (await engine.client.findContainer(name))?.HostConfig ?? { Memory: 0 };
    await engine.client.update(name, buildResourceUpdate(larger, false, Memory));
    expect((await engine.client.findContainer(name))?.State.Running).toBe(true);
    await engine.client.remove(name);
  });

  async function post(path: string, body: object): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const asked = request({ socketPath: engine.docker.socketPath, method: 'POST', path, headers }, (response) => {
        response.resume().once('end', resolve);
      });
      asked.once('error', reject).end(JSON.stringify(body));
    });
  }
});
