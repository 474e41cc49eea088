/**
 * Translation of a task's container into a Docker create request. `docker run` flags are compared with recordings of
 * the Docker CLI.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import {
  AGENT_LABEL,
  buildContainerConfig,
  containerName,
  parseContainerIdFromName,
} from '../../../src/runtime/docker/container-config.js';
import {
  buildInitialResources,
  buildLowerMemoryLimitUpdate,
  buildResourceUpdate,
} from '../../../src/runtime/docker/container-resources.js';
import { directoriesToCreate } from '../../../src/runtime/docker/container-volumes.js';
import { applyDockerParameters } from '../../../src/runtime/docker/parameters.js';
import { parseUnreclaimableMemoryBytes } from '../../../src/runtime/docker/statistics.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const MB = 1024 * 1024;
const OPTIONS = { runtimeDir: '/run/agent', enableCfs: false, pidsLimit: 4096, logDriver: 'json-file' };

type Docker = Partial<mesos.ContainerInfo_DockerInfo>;

/**
 * Pairs of command-line flags and the fields that they add to a `docker create` request, recorded from Docker 28.2.2.
 */
const RECORDED: readonly (readonly [flags: readonly string[], members: object])[] = JSON.parse(
  readFileSync(new URL('../../fixtures/docker-run-flags.json', import.meta.url), 'utf8'),
);

const parametersOf = (flags: readonly string[]): mesos.Parameter[] =>
  flags.map((flag) => {
    const at = flag.indexOf('=');
    return { key: flag.slice(0, at), value: flag.slice(at + 1) };
  });

function specOf(docker: Docker = {}, more: Partial<mesos.ContainerInfo> = {}, spec: Partial<ContainerSpec> = {}) {
  return {
    containerId: 'c-1',
    argv: [],
    environment: { MESOS_TASK_ID: 'web.1' },
    sandboxDir: '/mesos/a:b/sandbox',
    requests: { cpus: 0.5, memMb: 64, diskMb: 0 },
    limits: {},
    containerInfo: { type: 'DOCKER', docker: { image: 'nginx', ...docker }, ...more },
    ...spec,
  } satisfies ContainerSpec;
}

const configOf = (...parts: Parameters<typeof specOf>) => buildContainerConfig(specOf(...parts), OPTIONS);

describe('Docker container configuration', () => {
  test("defaults to the image's command, host networking and the task's resource limits", () => {
    expect(configOf()).toEqual({
      Image: 'nginx',
      Env: ['MESOS_TASK_ID=web.1', 'MESOS_CONTAINER_NAME=mesos-c-1'],
      Tty: false,
      OpenStdin: false,
      StdinOnce: false,
      Labels: { [AGENT_LABEL]: '/run/agent', 'mesoctl.task': 'web.1' },
      HostConfig: {
        NetworkMode: 'host',
        Binds: [],
        Mounts: [{ Type: 'bind', Source: '/mesos/a:b/sandbox', Target: '/mnt/mesos/sandbox' }],
        CpuShares: 512,
        Memory: 64 * MB,
        MemorySwap: 128 * MB,
        MemoryReservation: 64 * MB,
        PidsLimit: 4096,
        LogConfig: { Type: 'json-file', Config: { 'max-size': '64m', 'max-file': '2' } },
      },
    });
  });

  test('overrides the entrypoint with a program, or passes arguments to it', () => {
    const shell = configOf({}, {}, { program: '/bin/sh', argv: ['-c', 'exec x'] });
    expect(shell).toMatchObject({ Entrypoint: ['/bin/sh'], Cmd: ['-c', 'exec x'] });
    const given = configOf({}, {}, { argv: ['-v'] });
    expect([given.Entrypoint, given.Cmd]).toEqual([undefined, ['-v']]);
  });

  test('sets Tty for a terminal, and StdinOnce for plain input', () => {
    const terminal = { rows: 0, columns: 0 };
    expect(configOf({}, {}, { streams: { isDetachable: true, terminal } })).toMatchObject({
      Tty: true,
      OpenStdin: true,
      StdinOnce: false,
    });
    expect(configOf({}, {}, { streams: { isDetachable: true } })).toMatchObject({ Tty: false, StdinOnce: true });
  });

  test('uses a container name that maps back to the container id', () => {
    expect(parseContainerIdFromName(`/${containerName('c-1')}`)).toBe('c-1');
    expect(parseContainerIdFromName('/web')).toBeUndefined();
  });

  test('translates rlimits into Ulimits', () => {
    const rlimits: mesos.RLimitInfo_RLimit[] = [{ type: 'RLMT_NOFILE', soft: 10, hard: 20 }, { type: 'RLMT_CORE' }];
    expect(configOf({}, { rlimit_info: { rlimits } }).HostConfig.Ulimits).toEqual([
      { Name: 'nofile', Soft: 10, Hard: 20 },
      { Name: 'core', Soft: -1, Hard: -1 },
    ]);
    expect(() => configOf({}, { rlimit_info: { rlimits: [{ type: 'RLMT_CORE', soft: 1 }] } })).toThrow('RLMT_CORE');
  });
});

describe('Docker networking', () => {
  const mapping = { host_port: 31000, container_port: 80 };

  test('selects bridge, none or a named network', () => {
    const modeOf = (...parts: Parameters<typeof specOf>) => configOf(...parts).HostConfig.NetworkMode;
    expect([modeOf({ network: 'BRIDGE' }), modeOf({ network: 'NONE' })]).toEqual(['bridge', 'none']);
    expect(modeOf({ network: 'USER' }, { network_infos: [{ name: 'web' }] })).toBe('web');
    expect(modeOf({ network: 'BRIDGE', parameters: [{ key: 'net', value: 'web' }] })).toBe('web');
  });

  test('sets aliases only on user-defined networks', () => {
    const config = configOf({ network: 'USER' }, { network_infos: [{ name: 'web' }] }, { names: ['db', 'a b'] });
    expect(config.NetworkingConfig).toEqual({ EndpointsConfig: { web: { Aliases: ['db'] } } });
    expect(configOf({ network: 'BRIDGE' }, {}, { names: ['db'] }).NetworkingConfig).toBeUndefined();
  });

  test('publishes port mappings and the ports of publish parameters', () => {
    const parameters = parametersOf(['publish=127.0.0.1:31001-31002:81-82/udp', 'publish=[::1]:31003:80']);
    const config = configOf({ network: 'BRIDGE', port_mappings: [mapping], parameters });
    expect(config.HostConfig.PortBindings).toEqual({
      '80/tcp': [{ HostPort: '31000' }, { HostIp: '::1', HostPort: '31003' }],
      '81/udp': [{ HostIp: '127.0.0.1', HostPort: '31001' }],
      '82/udp': [{ HostIp: '127.0.0.1', HostPort: '31002' }],
    });
    expect(config.ExposedPorts).toEqual({ '80/tcp': {}, '81/udp': {}, '82/udp': {} });
  });

  test.each<[why: string, docker: Docker, more: Partial<mesos.ContainerInfo>]>([
    ['host', {}, { hostname: 'web' }],
    ['port_mappings', { port_mappings: [mapping] }, {}],
    ['port_mappings', { network: 'NONE', port_mappings: [mapping] }, {}],
    ['network_infos', { network: 'USER' }, {}],
    ['network_infos', { network: 'USER' }, { network_infos: [{ name: 'a' }, { name: 'b' }] }],
    ['one network', { parameters: parametersOf(['net=a', 'network=b']) }, {}],
    ['HOST_PORT', { network: 'BRIDGE', parameters: parametersOf(['publish=80']) }, {}],
    ['differ in length', { network: 'BRIDGE', parameters: parametersOf(['publish=31000-31002:80-81']) }, {}],
  ])('rejects invalid settings with an error mentioning %s', (why, docker, more) => {
    expect(() => configOf(docker, more)).toThrow(why);
  });
});

describe('Docker volumes', () => {
  const volume = (container_path: string, more: Partial<mesos.Volume>): mesos.Volume => ({
    container_path,
    mode: 'RW',
    ...more,
  });

  test('mount host paths, sandbox directories, driver volumes and secrets', () => {
    const options = { parameter: [{ key: 'size', value: '1' }] };
    const secret = volume('/key', { mode: 'RO', source: { type: 'SECRET', secret: { type: 'VALUE' } } });
    const volumes = [
      volume('/data', { host_path: '/srv', mode: 'RO' }),
      volume('data', { host_path: 'mine' }),
      volume('/kept', { host_path: 'disk/part' }),
      volume('/m', {
        source: { type: 'HOST_PATH', host_path: { path: '/m', mount_propagation: { mode: 'BIDIRECTIONAL' } } },
      }),
      volume('/v', {
        source: { type: 'DOCKER_VOLUME', docker_volume: { name: 'orders', driver: 'ebs', driver_options: options } },
      }),
      secret,
    ];
    const spec = specOf({}, { volumes }, { volumes: [{ source: '/disks/1', containerPath: 'disk', readOnly: false }] });
    const { HostConfig } = buildContainerConfig(spec, { ...OPTIONS, secretFiles: new Map([[secret, '/run/secret']]) });
    expect(HostConfig.Binds).toEqual(['/srv:/data:ro', '/m:/m:rw,rshared']);
    expect(HostConfig.Mounts?.slice(1)).toEqual([
      { Type: 'bind', Source: '/disks/1', Target: '/mnt/mesos/sandbox/disk', ReadOnly: false },
      { Type: 'bind', Source: '/mesos/a:b/sandbox/mine', Target: '/mnt/mesos/sandbox/data', ReadOnly: false },
      { Type: 'bind', Source: '/disks/1/part', Target: '/kept', ReadOnly: false },
      {
        Type: 'volume',
        Source: 'orders',
        Target: '/v',
        ReadOnly: false,
        VolumeOptions: { DriverConfig: { Name: 'ebs', Options: { size: '1' } } },
      },
      { Type: 'bind', Source: '/run/secret', Target: '/key', ReadOnly: true },
    ]);
    expect(directoriesToCreate(spec).map(({ containerPath }) => containerPath)).toEqual(['disk', 'data', '/kept']);
  });

  test('treat a relative host path as a volume name if volume_driver is set', () => {
    const volumes = [volume('/v', { host_path: 'orders' })];
    const spec = specOf({ volume_driver: 'rexray' }, { volumes });
    expect(buildContainerConfig(spec, OPTIONS).HostConfig).toMatchObject({
      VolumeDriver: 'rexray',
      Binds: ['orders:/v:rw'],
    });
    expect(directoriesToCreate(spec)).toEqual([]);
  });

  test('reject a host path that is missing or contains a colon or ".."', () => {
    expect(() => configOf({}, { volumes: [volume('/v', { host_path: '/a:b' })] })).toThrow('colon');
    expect(() => configOf({}, { volumes: [volume('/v', { host_path: '../x' })] })).toThrow("'..'");
    expect(() => configOf({}, { volumes: [volume('/v', {})] })).toThrow('is not supported by the Docker containerizer');
  });
});

describe('a Docker parameter', () => {
  test.each(RECORDED)('%j is translated as by docker run', (flags, members) => {
    expect(applyDockerParameters({}, parametersOf(flags))).toEqual(members);
  });

  test("extends or overrides the task's settings", () => {
    const parameters = parametersOf([
      'env=A=1',
      'label=a=b',
      `label=${AGENT_LABEL}=mine`,
      'entrypoint=/app',
      'privileged=true',
      'log-opt=tag=x',
    ]);
    const config = configOf({ parameters }, {}, { program: '/bin/sh', environment: {} });
    expect(config).toMatchObject({ Entrypoint: ['/app'], Env: ['MESOS_CONTAINER_NAME=mesos-c-1', 'A=1'] });
    expect(config.Labels).toEqual({ [AGENT_LABEL]: '/run/agent', a: 'b' });
    expect(config.HostConfig).toMatchObject({ Privileged: true, LogConfig: { Config: { tag: 'x' } } });
  });

  test('is ignored if it restates the default behaviour', () => {
    expect(applyDockerParameters({}, parametersOf(['rm=true', 'restart=no', 'detach=true', 'pull=missing']))).toEqual(
      {},
    );
  });

  test.each([
    ['restart=always', 'the framework is responsible'],
    ['rm=false', 'removes'],
    ['memory=1g', 'resources and limits'],
    ['env-file=x', 'as a separate parameter'],
    ['--privileged=true', 'omit the leading dashes'],
    ['toString=x', 'unknown docker run flag'],
    ['env=A', 'NAME=VALUE'],
    ['init=yes', 'neither true nor false'],
    ['device=sda', 'device path'],
    ['device-read-bps=/dev/sda', 'DEVICE:NUMBER'],
    ['device-read-bps=/dev/sda:x', 'not a size'],
    ['expose=9-8', 'range'],
    ['gpus=many', 'unknown option'],
    ['mount=type=bind,to=/x', '"to"'],
    ['mount=target=/x,tmpfs-mode=9', 'mode'],
    ['mount=target=/x,bind-recursive=9', 'not one of'],
    ['pids-limit=x', 'whole number'],
    ['health-interval=3', 'duration'],
    ['security-opt=seccomp=/x.json', 'JSON'],
    ['sysctl==1', 'NAME=VALUE'],
    ['ulimit=nofile', 'NAME=SOFT:HARD'],
  ])('%s is rejected with an error that names it', (flag, why) => {
    const [parameter] = parametersOf([flag]);
    const refusal = () => applyDockerParameters({}, [parameter ?? { key: '', value: '' }]);
    expect(refusal).toThrow(`container.docker.parameters.${parameter?.key}: `);
    expect(refusal).toThrow(why);
  });
});

describe('Docker resource limits', () => {
  const size = (memMb: number, limits: ContainerSpec['limits'] = {}) => ({
    requests: { cpus: 1, memMb, diskMb: 0 },
    limits,
  });

  test('derives CPU and memory settings from requests and limits', () => {
    expect(buildInitialResources(size(1), true)).toEqual({
      CpuShares: 1024,
      CpuPeriod: 100_000,
      CpuQuota: 100_000,
      Memory: 32 * MB,
      MemorySwap: 64 * MB,
      MemoryReservation: 32 * MB,
    });
    const unlimited = { cpus: Number.POSITIVE_INFINITY, memMb: Number.POSITIVE_INFINITY };
    expect(buildInitialResources(size(64, unlimited), true)).toEqual({ CpuShares: 1024, MemoryReservation: 64 * MB });
  });

  test('buildResourceUpdate raises the memory limit but never lowers it', () => {
    expect(buildResourceUpdate(size(64), false, 32 * MB)).toMatchObject({ Memory: 64 * MB, CpuQuota: -1 });
    expect(buildResourceUpdate(size(64), false, 128 * MB).Memory).toBeUndefined();
    expect(buildResourceUpdate(size(64), false, 0).Memory).toBeUndefined();
    expect(buildResourceUpdate(size(64, { memMb: Number.POSITIVE_INFINITY }), false, 128 * MB).Memory).toBe(2 ** 60);
  });

  test('buildLowerMemoryLimitUpdate only lowers the limit, and memory in use excludes the page cache', () => {
    expect(buildLowerMemoryLimitUpdate(size(64), 128 * MB)).toEqual({ Memory: 64 * MB, MemorySwap: 128 * MB });
    expect(buildLowerMemoryLimitUpdate(size(64), 64 * MB)).toBeUndefined();
    expect(buildLowerMemoryLimitUpdate(size(64), 0)).toBeUndefined();
    const stats = { anon: 40, inactive_file: 30, active_file: 20 };
    expect(parseUnreclaimableMemoryBytes({ memory_stats: { usage: 100, stats } })).toBe(50);
    const ofV1 = { inactive_file: 1, total_inactive_file: 30, total_active_file: 10 };
    expect(parseUnreclaimableMemoryBytes({ memory_stats: { usage: 100, stats: ofV1 } })).toBe(60);
    expect(parseUnreclaimableMemoryBytes({})).toBe(0);
  });
});
