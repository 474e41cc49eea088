import { describe, expect, test } from 'vitest';
import { containerSpec, requireReachableAgent } from '../../../src/daemon/agent/shell/container-spec.js';
import { type TaskEnvironmentOptions, taskEnvironment } from '../../../src/daemon/agent/shell/task-environment.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { frameworkInfo, taskInfo } from './core-harness.js';

const CONFIG = {
  executorEnvironmentVariables: {},
  executorShutdownGracePeriodMs: 5_000,
  executorReregistrationTimeoutMs: 2_000,
  recoveryTimeoutMs: 900_000,
};

function environment(more: Partial<TaskEnvironmentOptions> = {}): Record<string, string> {
  return taskEnvironment({
    config: CONFIG,
    agentId: 'S0',
    endpoint: '10.0.0.7:5051',
    framework: { ...frameworkInfo(), checkpoint: false },
    task: taskInfo('t1'),
    sandboxDir: '/srv/sandbox',
    ...more,
  });
}

function withVariables(variables: mesos.Environment_Variable[]): mesos.TaskInfo {
  return taskInfo('t1', { command: { value: 'true', environment: { variables } } });
}

describe('the environment of a task', () => {
  test('has the standard Mesos variables', () => {
    expect(environment()).toEqual({
      PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      HOME: '/srv/sandbox',
      MESOS_SANDBOX: '/srv/sandbox',
      MESOS_DIRECTORY: '/srv/sandbox',
      MESOS_FRAMEWORK_ID: 'fw1',
      MESOS_EXECUTOR_ID: 't1',
      MESOS_TASK_ID: 't1',
      MESOS_SLAVE_ID: 'S0',
      MESOS_SLAVE_PID: 'slave(1)@10.0.0.7:5051',
      MESOS_AGENT_ENDPOINT: '10.0.0.7:5051',
      MESOS_CHECKPOINT: '0',
      MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '5secs',
      MESOS_HTTP_COMMAND_EXECUTOR: '0',
      LIBPROCESS_PORT: '0',
      MESOS_ALLOCATION_ROLE: '*',
    });
  });

  test.each<[string, mesos.ContainerInfo | undefined, string]>([
    ['the host network', undefined, '10.0.0.7'],
    ['the Docker host network', { type: 'DOCKER', docker: { image: 'i' } }, '10.0.0.7'],
    ['a private network', { type: 'MESOS', network_infos: [{ name: 'bridge' }] }, '0.0.0.0'],
    ['a Docker bridge network', { type: 'DOCKER', docker: { image: 'i', network: 'BRIDGE' } }, '0.0.0.0'],
  ])('gives an executor with %s the right LIBPROCESS_IP', (_what, container, ip) => {
    const executor = { executor_id: { value: 'e' }, command: { value: 'p' }, container };
    expect(environment({ executor, machineIp: '10.0.0.7', processName: 'secret' })).toMatchObject({
      LIBPROCESS_IP: ip,
      LIBPROCESS_PORT: '0',
      MESOS_SLAVE_PID: 'secret@10.0.0.7:5051',
      MESOS_CHECKPOINT: '1',
      MESOS_RECOVERY_TIMEOUT: '15mins',
    });
    const config = { ...CONFIG, executorEnvironmentVariables: { LIBPROCESS_IP: '10.9.9.9' } };
    expect(environment({ executor, machineIp: '10.0.0.7', config }).LIBPROCESS_IP).toBe('10.9.9.9');
  });

  test('includes the libmesos path, except in a Docker container', () => {
    const config = { ...CONFIG, nativeJavaLibrary: '/opt/libmesos.so' };
    const both = { MESOS_NATIVE_JAVA_LIBRARY: '/opt/libmesos.so', MESOS_NATIVE_LIBRARY: '/opt/libmesos.so' };
    const executor = { executor_id: { value: 'e' }, command: { value: 'p' } };
    expect(environment({ config })).toMatchObject(both);
    expect(environment({ config, executor })).toMatchObject(both);
    const inDocker = { ...executor, container: { type: 'DOCKER', docker: { image: 'i' } } } as const;
    expect(environment({ config, executor: inDocker })).not.toHaveProperty('MESOS_NATIVE_JAVA_LIBRARY');
  });

  test('in a group has MESOS_CONTAINER_IP and no executor variables', () => {
    const variables = [{ name: 'MESOS_CONTAINER_IP', value: 'a lie' }];
    expect(environment({ task: withVariables(variables), within: {} })).toEqual({
      PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      HOME: '/srv/sandbox',
      MESOS_SANDBOX: '/srv/sandbox',
      MESOS_TASK_ID: 't1',
      MESOS_CONTAINER_IP: '10.0.0.7',
      MESOS_ALLOCATION_ROLE: '*',
    });
  });

  test('includes the recovery timeouts if the framework checkpoints', () => {
    expect(environment({ framework: { ...frameworkInfo(), checkpoint: true } })).toMatchObject({
      MESOS_CHECKPOINT: '1',
      MESOS_RECOVERY_TIMEOUT: '15mins',
      MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs',
    });
  });

  test('names the role that the resources are allocated to', () => {
    const resources: mesos.Resource[] = [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, allocation_info: { role: 'eng/web' } },
    ];
    const task = taskInfo('t1', { resources });
    const lying = {
      ...task,
      command: { value: 'true', environment: { variables: [{ name: 'MESOS_ALLOCATION_ROLE', value: 'x' }] } },
    };
    expect(environment({ task })).toMatchObject({ MESOS_ALLOCATION_ROLE: 'eng/web' });
    expect(environment({ task: lying })).toMatchObject({ MESOS_ALLOCATION_ROLE: 'eng/web' });
    expect(environment({ framework: { ...frameworkInfo(), roles: ['ops'] } })).toMatchObject({
      MESOS_ALLOCATION_ROLE: 'ops',
    });
  });

  test("derives the shutdown grace period from the task's kill policy", () => {
    const task = taskInfo('t1', { kill_policy: { grace_period: { nanoseconds: 30e9 } } });
    expect(environment({ task })).toMatchObject({ MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '32secs' });
  });

  test('prefers task variables to Mesos variables, and those to the agent flag', () => {
    const config = {
      ...CONFIG,
      executorEnvironmentVariables: { PATH: '/opt/bin', MESOS_SANDBOX: '/flag', A: 'flag', B: 'flag' },
    };
    const task = withVariables([
      { name: 'B', value: 'task' },
      { name: 'MESOS_DIRECTORY', value: '/task' },
      { name: 'E' },
    ]);
    expect(environment({ config, task })).toMatchObject({
      PATH: '/opt/bin',
      MESOS_SANDBOX: '/srv/sandbox',
      MESOS_DIRECTORY: '/task',
      A: 'flag',
      B: 'task',
      E: '',
    });
  });
});

describe('the container spec of a task', () => {
  const spec = (task: mesos.TaskInfo, switchUser = true, framework = frameworkInfo()) =>
    containerSpec(
      { containerId: 'c1', agentId: 'S0', framework, task },
      { environment: { A: '1' }, sandboxDir: '/s', volumes: [], switchUser },
    );

  test('runs a shell command with /bin/sh and any other command directly', () => {
    expect(spec(taskInfo('t', { command: { value: 'echo $A | wc' } })).argv).toEqual(['/bin/sh', '-c', 'echo $A | wc']);
    const argv = { value: '/bin/ls', shell: false, arguments: ['ls', '-l', '/'] };
    expect(spec(taskInfo('t', { command: argv }))).toMatchObject({ program: '/bin/ls', argv: ['ls', '-l', '/'] });
    expect(spec(taskInfo('t', { command: { value: 'ls', shell: false } })).argv).toEqual(['ls']);
  });

  test("uses the command's user, then the framework's, unless user switching is off", () => {
    const own = taskInfo('t', { command: { value: 'x', user: 'nobody' } });
    expect(spec(own).user).toBe('nobody');
    expect(spec(taskInfo('t')).user).toBe('root');
    expect(spec(own, false).user).toBeUndefined();
    expect(spec(taskInfo('t'), true, { ...frameworkInfo(), user: '' }).user).toBeUndefined();
  });

  test('includes the ContainerInfo unchanged', () => {
    const container: mesos.ContainerInfo = {
      type: 'MESOS',
      hostname: 'web',
      network_infos: [{}],
      linux_info: { share_pid_namespace: false },
    };
    expect(spec(taskInfo('t', { container })).containerInfo).toEqual(container);
  });

  test("inherits the group's hostname on the group's network, unless the task sets one", () => {
    const within = { executorId: 'e', containerId: 'o', networks: [{ name: 'bridge' }], hostname: 'shop' };
    const hostname = (container: mesos.ContainerInfo, networks = within.networks) =>
      containerSpec(
        {
          containerId: 'c1',
          agentId: 'S0',
          framework: frameworkInfo(),
          task: taskInfo('t', { container }),
          within: { ...within, networks },
        },
        { environment: {}, sandboxDir: '/s', volumes: [], switchUser: true },
      ).hostname;
    expect(hostname({ type: 'MESOS' })).toBe('shop');
    expect(hostname({ type: 'MESOS', hostname: 'own' })).toBe('own');
    expect(hostname({ type: 'MESOS', network_infos: [{ name: 'web' }] })).toBeUndefined();
    expect(hostname({ type: 'MESOS' }, [])).toBeUndefined();
  });

  test('is refused for an executor on its own network if the agent listens only on loopback', () => {
    const executor = (network: mesos.NetworkInfo): mesos.ExecutorInfo => ({
      executor_id: { value: 'e' },
      command: { value: './executor' },
      container: { type: 'MESOS', network_infos: [network] },
    });
    const named = { executor: executor({ name: 'bridge' }) };
    expect(() => requireReachableAgent(named, '127.0.0.1')).toThrow(/listens only on 127.0.0.1,.* non-loopback --ip$/);
    expect(() => requireReachableAgent(named, '10.0.0.7')).not.toThrow();
    expect(() => requireReachableAgent({ executor: executor({}) }, '127.0.0.1')).not.toThrow();
    expect(() => requireReachableAgent({}, '127.0.0.1')).not.toThrow();
  });

  test('requests are summed over roles, limits passed on', () => {
    const task = taskInfo('t', {
      resources: [
        { name: 'cpus', type: 'SCALAR', scalar: { value: 0.5 }, allocation_info: { role: 'a' } },
        {
          name: 'cpus',
          type: 'SCALAR',
          scalar: { value: 1 },
          allocation_info: { role: 'a' },
          reservations: [{ role: 'a', type: 'STATIC' }],
        },
        { name: 'mem', type: 'SCALAR', scalar: { value: 64 }, allocation_info: { role: 'a' } },
      ],
      limits: { cpus: { value: 2 }, mem: { value: Number.POSITIVE_INFINITY } },
    });
    expect(spec(task)).toMatchObject({
      requests: { cpus: 1.5, memMb: 64, diskMb: 0 },
      limits: { cpus: 2, memMb: Number.POSITIVE_INFINITY },
    });
    expect(spec(taskInfo('t')).limits).toEqual({ cpus: undefined, memMb: undefined });
  });
});
