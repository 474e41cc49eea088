import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { buildTaskInfo } from '../../../../src/services/placement/task/task-info.js';
import type { AppSpec, PortMapping } from '../../../../src/services/spec/app-spec.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { httpCheck } from '../../../sim/services/specs.js';
import { appSpec, VERSION } from './small-cluster.js';

const TASK_ID = 'shop_web.instance-1._app.2';

function taskOf(
  changes: Partial<AppSpec>,
  ports: readonly (number | null)[] = [],
  { extraEnv, hasEngine = true }: { extraEnv?: Record<string, string>; hasEngine?: boolean } = {},
) {
  return buildTaskInfo({
    features: { docker: hasEngine },
    demand: { spec: appSpec({ id: '/shop/web', ...changes }), configId: VERSION },
    waiting: { taskId: TASK_ID, extraEnv },
    place: { agentId: 'S1', host: 'a1.lan', ports },
    resources: [],
    random: seededRandom(1),
  });
}

function envOf({ command, executor }: mesos.TaskInfo): Record<string, string | undefined> {
  const { environment } = executor?.command ?? command ?? {};
  const variables = environment?.variables ?? [];
  expect(new Set(variables.map(({ name }) => name)).size).toBe(variables.length);
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}

function labelsIn(labels: mesos.Labels | undefined): Record<string, string | undefined> {
  return Object.fromEntries((labels?.labels ?? []).map(({ key, value }) => [key, value]));
}

const http: PortMapping = { containerPort: 80, hostPort: 0, servicePort: 10_001, protocol: 'tcp', name: 'http' };

describe('the environment of a task', () => {
  it("has Marathon's app and port variables, which the app's env overrides", () => {
    const portDefinitions = [
      { port: 10_001, protocol: 'tcp' as const, name: 'http-api' },
      { port: 10_002, protocol: 'udp,tcp' as const },
    ];
    const labels = { 'HAPROXY_0_VHOST.x': 'w.lan', long: 'x'.repeat(512) };
    expect(envOf(taskOf({ portDefinitions, labels, env: { HOST: 'mine', MODE: 'a b' } }, [31_005, 31_009]))).toEqual({
      MESOS_TASK_ID: TASK_ID,
      MARATHON_APP_ID: '/shop/web',
      MARATHON_APP_VERSION: VERSION,
      MARATHON_APP_RESOURCE_CPUS: '0.5',
      MARATHON_APP_RESOURCE_MEM: '64.0',
      MARATHON_APP_RESOURCE_DISK: '0.0',
      MARATHON_APP_RESOURCE_GPUS: '0',
      MARATHON_APP_ENFORCE_GROUP_ROLE: 'FALSE',
      MARATHON_APP_LABELS: 'HAPROXY_0_VHOST_X',
      MARATHON_APP_LABEL_HAPROXY_0_VHOST_X: 'w.lan',
      HOST: 'mine',
      MODE: 'a b',
      PORT: '31005',
      PORT0: '31005',
      PORT1: '31009',
      PORTS: '31005,31009',
      PORT_10001: '31005',
      PORT_10002: '31009',
      'PORT_HTTP-API': '31005',
    });
  });

  it('of a job run has the variables of an app and those of the run', () => {
    expect(envOf(taskOf({ env: { A: '1' } }, [], { extraEnv: { JOB: 'x', A: '2' } }))).toEqual({
      ...envOf(taskOf({}, [])),
      A: '1',
      JOB: 'x',
      HOST: 'a1.lan',
      MESOS_TASK_ID: TASK_ID,
    });
  });
});

describe('the TaskInfo of an app', () => {
  it('has the command, URIs, user, kill policy and limits', () => {
    const fetch = [{ uri: 'http://x/a.tgz', extract: true, executable: false, cache: true, destPath: 'b' }];
    const task = taskOf({
      fetch,
      user: 'www',
      taskKillGracePeriodSeconds: 2.5,
      resourceLimits: { cpus: 'unlimited', mem: 256 },
    });
    expect(task).toMatchObject({
      name: 'web.shop',
      agent_id: { value: 'S1' },
      command: {
        value: 'sleep 1000',
        shell: true,
        user: 'www',
        uris: [{ value: 'http://x/a.tgz', extract: true, executable: false, cache: true, output_file: 'b' }],
      },
      kill_policy: { grace_period: { nanoseconds: 2_500_000_000 } },
      limits: { cpus: { value: Number.POSITIVE_INFINITY }, mem: { value: 256 } },
    });
    expect(task.container).toBeUndefined();
  });

  it('uses args as the program, or as the arguments for an image', () => {
    const args = ['ls', '-l'];
    expect(taskOf({ cmd: undefined, args }).command).toMatchObject({ shell: false, value: 'ls', arguments: args });
    const docker = { image: 'alpine', forcePullImage: true, privileged: false, parameters: [] };
    const inImage = taskOf({ cmd: undefined, args, container: { type: 'MESOS', docker, volumes: [] } });
    expect(inImage.command).toMatchObject({ shell: false, arguments: args });
    expect(inImage.command?.value).toBeUndefined();
    expect(inImage.container).toEqual({
      type: 'MESOS',
      mesos: { image: { type: 'DOCKER', docker: { name: 'alpine' }, cached: false } },
    });
  });

  it('has a custom executor if the app defines one', () => {
    const { command, executor } = taskOf({ executor: "/opt/it's", cmd: 'x 1' });
    expect(command).toBeUndefined();
    expect(executor?.command?.value).toBe(`chmod ug+rx '/opt/it'\\''s' && exec '/opt/it'\\''s' x 1`);
  });

  it('has the bridge network with its port mappings', () => {
    const container = { type: 'MESOS' as const, volumes: [], portMappings: [http, { ...http, containerPort: 0 }] };
    const task = taskOf({ networks: [{ mode: 'container/bridge' }], container }, [31_001, 31_002]);
    expect(task.container?.network_infos).toEqual([
      {
        name: 'bridge',
        port_mappings: [
          { host_port: 31_001, container_port: 80, protocol: 'tcp' },
          { host_port: 31_002, container_port: 31_002, protocol: 'tcp' },
        ],
      },
    ]);
  });

  it('has a Docker container with its parameters, volumes and ports', () => {
    const docker = {
      image: 'nginx',
      forcePullImage: false,
      privileged: true,
      parameters: [{ key: 'init', value: 'true' }],
    };
    const volumes = [
      { containerPath: '/data', hostPath: '/srv', mode: 'RO' as const },
      {
        containerPath: '/disk',
        mode: 'RW' as const,
        external: { name: 'v1', provider: 'dvdi', size: 5, options: { 'dvdi/driver': 'ebs', 'dvdi/iops': '9' } },
      },
    ];
    const networks = [{ mode: 'container' as const, name: 'blue' }];
    const container = { type: 'DOCKER' as const, docker, volumes, portMappings: [http] };
    expect(taskOf({ networks, container }, [31_001]).container).toEqual({
      type: 'DOCKER',
      docker: {
        image: 'nginx',
        network: 'USER',
        privileged: true,
        force_pull_image: false,
        port_mappings: [{ host_port: 31_001, container_port: 80, protocol: 'tcp' }],
        parameters: [
          { key: 'init', value: 'true' },
          { key: 'label', value: `MESOS_TASK_ID=${TASK_ID}` },
        ],
      },
      network_infos: [{ name: 'blue' }],
      volumes: [
        { container_path: '/data', host_path: '/srv', mode: 'RO' },
        {
          container_path: '/disk',
          mode: 'RW',
          source: {
            type: 'DOCKER_VOLUME',
            docker_volume: {
              driver: 'ebs',
              name: 'v1',
              driver_options: {
                parameter: [
                  { key: 'iops', value: '9' },
                  { key: 'size', value: '5' },
                ],
              },
            },
          },
        },
      ],
    });
  });

  it('uses the Mesos containerizer for type DOCKER on an agent without Docker Engine', () => {
    const docker = { image: 'nginx', forcePullImage: true, privileged: false, parameters: [] };
    const volumes = [{ containerPath: '/data', hostPath: '/srv', mode: 'RO' as const }];
    const container = { type: 'DOCKER' as const, docker, volumes, portMappings: [http] };
    const networks = [{ mode: 'container/bridge' as const }];
    expect(taskOf({ networks, container }, [31_001], { hasEngine: false }).container).toEqual({
      type: 'MESOS',
      mesos: { image: { type: 'DOCKER', docker: { name: 'nginx' }, cached: false } },
      network_infos: [{ name: 'bridge', port_mappings: [{ host_port: 31_001, container_port: 80, protocol: 'tcp' }] }],
      volumes: [{ container_path: '/data', host_path: '/srv', mode: 'RO' }],
    });
  });

  it('has the agent-run checks, which target the container port', () => {
    const check = httpCheck({ protocol: 'MESOS_HTTPS', path: '/up' });
    const own = { networks: [{ mode: 'container/bridge' as const }] };
    const container = { type: 'MESOS' as const, volumes: [], portMappings: [http] };
    const tcp = { tcp: { portIndex: 0 }, intervalSeconds: 5, timeoutSeconds: 2, delaySeconds: 1 };
    const task = taskOf(
      { ...own, container, healthChecks: [{ ...check, protocol: 'HTTP' }, check], check: tcp },
      [31_001],
    );
    expect(task.health_check).toEqual({
      type: 'HTTP',
      http: { port: 80, scheme: 'https', path: '/up' },
      delay_seconds: 15,
      interval_seconds: 60,
      timeout_seconds: 20,
      consecutive_failures: 3,
      grace_period_seconds: 300,
    });
    expect(task.check).toMatchObject({ type: 'TCP', tcp: { port: 80 } });
  });
});

describe('the discovery info of a task', () => {
  const portsOf = (task: mesos.TaskInfo) =>
    (task.discovery?.ports?.ports ?? []).map(({ labels, name, number, protocol }) => {
      return [name, number, protocol, labelsIn(labels)];
    });

  it('lists a host port once for each protocol', () => {
    const definition = { port: 10_001, protocol: 'udp,tcp' as const, name: 'dns', labels: { VIP_0: '/d:53' } };
    const task = taskOf({ portDefinitions: [definition] }, [31_005]);
    expect(task.discovery).toMatchObject({ visibility: 'FRAMEWORK', name: 'web.shop' });
    expect(portsOf(task)).toEqual([
      ['dns', 31_005, 'udp', { VIP_0: '/d:53' }],
      ['dns', 31_005, 'tcp', { VIP_0: '/d:53' }],
    ]);
  });

  it('lists the container port of a mapping without a host port', () => {
    const { hostPort: _, ...inside } = http;
    const container = { type: 'MESOS' as const, volumes: [], portMappings: [http, inside] };
    const networks = [{ mode: 'container' as const, name: 'blue' }];
    expect(portsOf(taskOf({ networks, container }, [31_001, null]))).toEqual([
      ['http', 31_001, 'tcp', { 'network-scope': 'host' }],
      ['http', 80, 'tcp', { 'network-scope': 'container', 'network-name': 'blue' }],
    ]);
  });
});

describe('the ports on which only the task may answer', () => {
  const portDefinitions = [10_001, 10_002].map((port) => ({ port, protocol: 'tcp' as const }));
  const check = { ...httpCheck(), portIndex: 1 };
  const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { type: 'root', size: 1, constraints: [] } }];

  it.each<[string, object, string | undefined]>([
    ['a dynamic port that a health check probes', {}, '31009'],
    ['no fixed port', { requirePorts: true }, undefined],
    ['no port of a check with a port number', { healthChecks: [{ ...check, port: 80 }] }, undefined],
    ['no port of a command check', { healthChecks: [{ ...check, protocol: 'COMMAND' }] }, undefined],
    ['no port of a resident app', { container: { type: 'MESOS', volumes } }, undefined],
  ])('include %s', (_, difference, ports) => {
    const { labels } = taskOf({ portDefinitions, healthChecks: [check], ...difference }, [31_005, 31_009]);
    expect(labelsIn(labels)['mesoctl.awaited-ports']).toBe(ports);
  });
});
