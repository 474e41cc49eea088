/**
 * Sends unusual tasks through a master core and an agent core and expects the outcomes of Mesos 1.11. `migrate check`
 * must predict each outcome.
 */
import { describe, expect, test } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { FrameworkFeatureCollector } from '../../../src/cli/tools/migrate/framework-features.js';
import { formatFeatureUses } from '../../../src/cli/tools/migrate/framework-text.js';
import { findTaskRefusal } from '../../../src/cli/tools/migrate/task-support.js';
import { containerSpec } from '../../../src/daemon/agent/shell/container-spec.js';
import { commandEnvironment } from '../../../src/daemon/agent/shell/task-environment.js';
import { DEFAULT_ISOLATION } from '../../../src/runtime/isolators/names.js';
import { effectiveTask } from '../../../src/runtime/validation/effective-task.js';
import { findUnsupported } from '../../../src/runtime/validation/support.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { parseIgnoredFieldLabels } from '../../../src/wire/ignored-fields.js';
import { taskInfo as offeredTask } from '../master/support/fake-scheduler.js';
import { cpusMem, resource } from '../master/support/harness.js';
import { offeredPair } from '../master/support/scenarios.js';
import { CoreHarness, frameworkInfo, runTasks, statesOf, taskInfo } from './core-harness.js';

type Fields = Partial<mesos.TaskInfo>;

const ports = (...pairs: [number, number][]): mesos.Resource => ({
  name: 'ports',
  type: 'RANGES',
  ranges: { range: pairs.map(([begin, end]) => ({ begin, end })) },
});
const using = (...more: mesos.Resource[]): Fields => ({ resources: [...cpusMem(0.1, 32), ...more] });
const inMesos = (more: Partial<mesos.ContainerInfo>): Fields => ({ container: { type: 'MESOS', ...more } });
const inDocker = (more: Partial<mesos.ContainerInfo>): Fields => ({
  container: { type: 'DOCKER', docker: { image: 'x' }, ...more },
});
const withVariable = (variable: mesos.Environment_Variable): Fields => ({
  command: { value: 'true', environment: { variables: [variable] } },
});
const withExecutor = (more: Partial<mesos.ExecutorInfo>): Fields => ({
  command: undefined,
  executor: { executor_id: { value: 'e' }, command: { value: 'run' }, ...more },
});
const MAPPING = [{ host_port: 8080, container_port: 80 }];
const NOFILE: mesos.RLimitInfo = { rlimits: [{ type: 'RLMT_NOFILE', soft: 100, hard: 100 }] };
const SHARED_MOUNT = { path: '/mnt', mount_propagation: { mode: 'BIDIRECTIONAL' } } as const;
const LOGIN = { name: 'x', credential: { principal: 'p' } };

/** Sends the task through both cores. Its container, if it gets one, starts and exits with status 0. */
function launch(fields: Fields) {
  const resources = [...cpusMem(4, 1024), ports([31000, 31100])];
  const master = offeredPair({}, {}, { resources });
  const offer = master.scheduler.takeOffer();
  const task = offeredTask(offer, 't', fields);
  master.scheduler.launch(offer, task);
  const agent = new CoreHarness({ isolation: DEFAULT_ISOLATION });
  for (const run_tasks of master.agent.received('run_tasks')) agent.frame({ run_tasks });
  for (const { containerId } of agent.launches) {
    agent.post({ kind: 'container-launched', containerId, pid: 5 });
    agent.advance(10);
    agent.terminate(containerId, { waitStatus: 0 });
  }
  const statuses = [...master.scheduler.updates];
  for (let sent = agent.takeUpdates(); sent.length > 0; sent = agent.takeUpdates())
    for (const status of sent) {
      statuses.push(status);
      agent.acknowledge(status, master.scheduler.id);
    }
  return { agent, statuses, refusal: findTaskRefusal(task) };
}

describe('a task that Mesos runs', () => {
  test.each<[string, Fields, string?]>([
    ['only zero resources', { resources: cpusMem(0, 0) }],
    ['only a port', { resources: [ports([31000, 31000])] }],
    ['zero disk and gpus', using(resource('disk', 0), resource('gpus', 0))],
    ['a port listed twice', using(ports([31003, 31003]), ports([31003, 31003]))],
    ['an empty list of ports', using(ports())],
    ['an empty name', { name: '' }],
    ['an id with a blank and a colon', { task_id: { value: 'a b:c' } }],
    ['an empty shell command', { command: { value: '' } }],
    ['arguments for a shell command', { command: { value: 'true', arguments: ['a'] } }, 'command.arguments'],
    ['a variable without a name', withVariable({ name: '', value: '1' }), 'command.environment.variables'],
    [
      'a secret without a type',
      withVariable({ name: 'A', type: 'SECRET', secret: { value: { data: Buffer.from('s') } } }),
    ],
    ['max_completion_time 0', { max_completion_time: { nanoseconds: 0 } }],
    ['a health check without a type', { health_check: { http: { port: 80 } } }],
    ['expected statuses', { health_check: { http: { port: 80, statuses: [404] } } }, 'health_check.http.statuses'],
    [
      'URIs in a health check',
      { health_check: { command: { value: 'true', uris: [{ value: '/x' }] } } },
      'health_check.command.uris',
    ],
    ['type MESOS with a docker member', inMesos({ docker: { image: 'x' } }), 'container.docker'],
    ['an unnamed network with empty members', inMesos({ network_infos: [{ ip_addresses: [{}], labels: {} }] })],
    [
      'port mappings on an unnamed network',
      inMesos({ network_infos: [{ port_mappings: MAPPING }] }),
      'container.network_infos.port_mappings',
    ],
    ['a host name of 65 bytes', inMesos({ hostname: 'h'.repeat(65) }), 'container.hostname'],
    ['an empty rlimit_info', inMesos({ rlimit_info: {} })],
    ['rlimits without the isolator', inMesos({ rlimit_info: NOFILE }), 'container.rlimit_info'],
    [
      'capabilities without the isolator',
      inMesos({ linux_info: { effective_capabilities: { capabilities: ['NET_RAW'] } } }),
      'container.linux_info.effective_capabilities',
    ],
    ['shm_size without ipc_mode', inMesos({ linux_info: { shm_size: 64 } }), 'container.linux_info.shm_size'],
    [
      'an image with a credential',
      inMesos({ mesos: { image: { type: 'DOCKER', docker: LOGIN } } }),
      'container.mesos.image.docker.credential',
    ],
    ['an absolute mount point', inMesos({ volumes: [{ mode: 'RO', host_path: '/srv', container_path: '/mnt' }] })],
    [
      'bidirectional mount propagation',
      inMesos({
        volumes: [{ mode: 'RW', container_path: 'm', source: { type: 'HOST_PATH', host_path: SHARED_MOUNT } }],
      }),
      'container.volumes.source.host_path.mount_propagation',
    ],
    ['type DOCKER with linux_info', inDocker({ linux_info: { ipc_mode: 'PRIVATE' } }), 'container.linux_info.ipc_mode'],
    [
      'type DOCKER with a mesos image',
      inDocker({ mesos: { image: { type: 'DOCKER', docker: LOGIN } } }),
      'container.mesos',
    ],
    [
      'type DOCKER with a named network in mode HOST',
      inDocker({ network_infos: [{ name: 'web', port_mappings: MAPPING }] }),
      'container.network_infos',
    ],
  ])('finishes with %s', (_name, fields, ignored) => {
    const { agent, refusal, statuses } = launch(fields);
    expect(statesOf(statuses)).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_FINISHED']);
    expect(refusal).toBeUndefined();
    const expected = ignored === undefined ? [] : [expect.stringContaining(`${ignored} (`)];
    for (const { labels } of statuses) expect(parseIgnoredFieldLabels(labels)).toEqual(expected);
    const warnings = agent.take('log').filter(({ level }) => level === 'warn');
    expect(warnings.map(({ fields: logged }) => logged.fields)).toEqual(expected);
    // The containerizer never sees an ignored field of the container.
    const launched = effectiveTask(agent.launches[0]?.task ?? taskInfo('none'), undefined, DEFAULT_ISOLATION);
    expect(launched.ignored.filter(({ field }) => /^container\.(?!network_infos\.)/.test(field))).toEqual([]);
  });

  test('needs no rlimits isolator for an empty rlimit_info', () => {
    const [launched] = launch(inMesos({ rlimit_info: {} })).agent.launches;
    const surroundings = { environment: {}, sandboxDir: '/s', volumes: [], switchUser: true };
    expect(
      findUnsupported(containerSpec(assertPresent(launched, 'it is launched'), surroundings), DEFAULT_ISOLATION),
    ).toBeUndefined();
  });

  test('gets its variables as C strings', () => {
    const variables = [
      { name: '', value: '1' },
      { name: 'A=B', value: '1' },
      { name: 'C', value: 'a\0b' },
    ];
    expect(commandEnvironment({ environment: { variables } })).toEqual({ A: 'B=1', C: 'a' });
  });

  test("in a group gets its own namespaces, never the agent's, when it asks for its executor's", () => {
    const executor = { executor_id: { value: 'e' }, type: 'DEFAULT', ...inMesos({ hostname: 'pod' }) } as const;
    const member = taskInfo('t', inMesos({ linux_info: { share_pid_namespace: true, ipc_mode: 'SHARE_PARENT' } }));
    const agent = new CoreHarness();
    agent.frame(runTasks([member], { executor, group: true, launch_executor: true }));
    expect(agent.launches.map(({ task }) => task.container?.linux_info)).toEqual([{}]);
  });
});

describe('a task that Mesos does not run', () => {
  test.each<[string, Fields]>([
    ['no resources', { resources: [] }],
    ['negative cpus', { resources: cpusMem(-1, 32) }],
    ['half a GPU', using(resource('gpus', 0.5))],
    ['overlapping ranges', using(ports([31001, 31003], [31002, 31004]))],
    ['an empty DiskInfo', using({ ...resource('disk', 1), disk: {} })],
    ['an id with a slash', { task_id: { value: 'a/b' } }],
    ['no command', { command: undefined }],
    ['a variable without a value', withVariable({ name: 'A' })],
    ['an empty health check', { health_check: {} }],
    ['a check without a type', { check: { command: { command: { value: 'true' } } } }],
    ['a negative max_completion_time', { max_completion_time: { nanoseconds: -1 } }],
    ['a limit below the request', { limits: { mem: { value: 1 } } }],
    ['a limit of disk', { limits: { disk: { value: 1 } } }],
    ['type DOCKER without a docker member', inDocker({ docker: undefined })],
    ['a volume without a source', inMesos({ volumes: [{ mode: 'RW', container_path: 'd' }] })],
    ['an executor without a command', withExecutor({ command: undefined })],
    ['an executor of type UNKNOWN', withExecutor({ type: 'UNKNOWN' })],
    [
      'a port that its executor has too',
      { ...using(ports([31003, 31003])), ...withExecutor(using(ports([31003, 31003]))) },
    ],
  ])('is invalid with %s', (_name, fields) => {
    const { refusal, statuses } = launch(fields);
    expect(statuses).toMatchObject([{ state: 'TASK_ERROR', source: 'SOURCE_MASTER', reason: 'REASON_TASK_INVALID' }]);
    expect(refusal).toBe(statuses[0]?.message);
  });

  test.each<[string, Fields]>([
    ['a command without a value', { command: {} }],
    [
      'a published port that it was not offered',
      inDocker({ docker: { image: 'x', network: 'BRIDGE', port_mappings: MAPPING } }),
    ],
  ])('fails on the agent with %s', (_name, fields) => {
    const { refusal, statuses } = launch(fields);
    const message = `Failed to launch container: ${refusal}`;
    expect(statuses).toMatchObject([{ state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED', message }]);
  });
});

describe('a failed launch', () => {
  const LAUNCH_FAILED = { state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED' };
  const reason = 'REASON_EXECUTOR_TERMINATED';

  test.each<[string, boolean, mesos.FrameworkInfo_Capability_Type[], object]>([
    ['a missing file or network', false, [], LAUNCH_FAILED],
    ['an unknown user', true, [], { state: 'TASK_LOST', reason }],
    ['an unknown user of a partition-aware framework', true, ['PARTITION_AWARE'], { state: 'TASK_DROPPED', reason }],
  ])('has a single status for %s', (_name, isUserUnknown, capabilities, expected) => {
    const agent = new CoreHarness();
    agent.frame(runTasks([taskInfo('t')], { framework_info: frameworkInfo(capabilities) }));
    agent.post({ kind: 'container-launch-failed', containerId: agent.lastLaunch(), message: 'x', isUserUnknown });
    expect(agent.drain()).toMatchObject([{ source: 'SOURCE_AGENT', ...expected }]);
  });
});

describe('a persistent volume of a task with a custom executor', () => {
  const volume = (id: string, container_path: string): mesos.Resource => ({
    ...resource('disk', 8),
    reservations: [{ type: 'STATIC', role: 'eng' }],
    disk: { persistence: { id }, volume: { container_path, mode: 'RW' } },
  });
  const mounting = (more: Partial<mesos.Volume>): Partial<mesos.ExecutorInfo> => ({
    container: { type: 'MESOS', volumes: [{ mode: 'RW', container_path: '/db', host_path: '/srv', ...more }] },
  });
  const refusalWith = (executor: Partial<mesos.ExecutorInfo>) =>
    findTaskRefusal(taskInfo('t', { ...withExecutor(executor), ...using(volume('v', 'data')) }));

  test('is accepted next to other volumes of the executor', () => {
    expect(refusalWith({ ...mounting({}), resources: [volume('own', 'database')] })).toBeUndefined();
  });

  test.each<[string, Partial<mesos.ExecutorInfo>, string]>([
    ['a Docker container', inDocker({}), 'of type DOCKER'],
    ['a persistent volume below that path', { resources: [volume('own', 'data/own')] }, 'overlaps'],
    ['a mount point at that path', mounting({ container_path: '/mnt/mesos/sandbox/data' }), 'overlaps'],
    ['a mount whose source is that path', mounting({ host_path: 'data' }), 'overlaps'],
  ])('is refused if the executor has %s', (_name, executor, message) => {
    expect(refusalWith(executor)).toContain(message);
  });
});

describe('migrate check of a task in /state', () => {
  const volumes = (...paths: string[]) =>
    paths.map((container_path) => ({ mode: 'RW', host_path: '/srv', container_path }));
  const published = { type: 'MESOS', network_infos: [{ name: 'bridge', port_mappings: MAPPING }] };
  const parent = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'x' } };
  const shared = { type: 'MESOS', volumes: [{ mode: 'RW', container_path: 'x', source: parent }] };

  function usesOf(...tasks: object[]) {
    const uses = new FrameworkFeatureCollector();
    for (const task of tasks)
      uses.addTask({ framework_id: 'f', executor_id: '', resources: { cpus: 1, mem: 32 }, ...task });
    uses.addExecutor({ framework_id: 'f', executor_id: 'pod', type: 'DEFAULT' });
    uses.addExecutor({ framework_id: 'f', executor_id: 'own', command: { value: 'run' } });
    return uses.reportOf({ id: 'f' }, () => []).uses;
  }

  function refusalsOf(...tasks: object[]): readonly (string | undefined)[] {
    return usesOf(...tasks).flatMap(({ hint, verdict }) => (verdict === 'no' ? [hint] : []));
  }

  function linesOf(...tasks: object[]): readonly string[] {
    const counted = usesOf(...tasks).filter((use) => use.tasks !== undefined);
    return formatFeatureUses(counted, { width: 200, paint: (text) => text });
  }

  test('lists an ignored field as ignored, not as working', () => {
    expect(linesOf({ container: { type: 'MESOS', docker: { image: 'x' }, linux_info: { shm_size: 64 } } })).toEqual([
      '  ignored  container.docker (1): the container type is MESOS',
      '  ignored  container.linux_info.shm_size (1): it needs ipc_mode PRIVATE and a size above 0',
      '  works    command tasks (1)',
    ]);
  });

  test('counts tasks on the network of the host in one entry, whichever fields are ignored', () => {
    const networks = [
      { port_mappings: MAPPING },
      { name: '' },
      { groups: ['g'], ip_addresses: [{ protocol: 'IPv4' }] },
    ];
    expect(linesOf(...networks.map((one) => ({ container: { type: 'MESOS', network_infos: [one] } })))).toEqual([
      '  ignored  container.network_infos.port_mappings (1): the network has no name',
      '  ignored  container.network_infos.groups (1): the network has no name',
      '  ignored  container.network_infos.ip_addresses (1): the network has no name',
      '  works    command tasks (3), host networking (3)',
    ]);
  });

  test('counts each task once in one entry, in a group or not', () => {
    const container = { type: 'MESOS', volumes: volumes('a', 'b') };
    expect(linesOf({ container }, { container, executor_id: 'pod' })).toEqual([
      '  works    host volumes (2), command tasks (1)',
    ]);
  });

  test('refuses nothing that agents run', () => {
    expect(
      refusalsOf(
        { container: { type: 'MESOS', volumes: volumes('/mnt'), docker: { image: 'x' } } },
        { container: published, resources: { cpus: 1, ports: '[80-80, 8080-8081]' } },
        { container: shared, executor_id: 'pod' },
        { container: { type: 'DOCKER', docker: { image: 'x' } }, executor_id: 'own' },
        { limits: { cpus: 'Infinity', mem: 64 } },
      ),
    ).toEqual([]);
  });

  test.each<[string, object]>([
    ['is in /proc', { container: { type: 'MESOS', volumes: volumes('/proc/sys') } }],
    ['overlap', { container: { type: 'MESOS', volumes: volumes('a', 'a/b') } }],
    ['is not among the ports', { container: published }],
    ['has no parent', { container: shared }],
    ['gpus in a task of a custom executor', { executor_id: 'own', resources: { gpus: 1 } }],
    [
      'gpus with the docker containerizer',
      { container: { type: 'DOCKER', docker: { image: 'x' } }, resources: { gpus: 1 } },
    ],
  ])('reports the refusal "%s", also after a similar task that runs', (message, task) => {
    const similar = { container: { type: 'MESOS', volumes: volumes('/mnt') } };
    expect(refusalsOf(similar, task)).toEqual([expect.stringContaining(message)]);
  });
});
