import { describe, expect, it } from 'vitest';
import { taskOutcomeFromStatus } from '../../../src/cli/shared/tasks/task-outcome.js';
import {
  describeClosestAgent,
  explainUnavailablePorts,
  summarizeWhyResponse,
} from '../../../src/cli/workloads/launch/no-fit.js';
import { combineTaskExitStatuses, describePlacements } from '../../../src/cli/workloads/launch/report-result.js';
import { buildTaskContainerInfo } from '../../../src/cli/workloads/launch/request/container-request.js';
import {
  parseTaskRequest,
  type TaskRequestInput,
  toSafeTaskIdPrefix,
} from '../../../src/cli/workloads/launch/request/task-request.js';
import type { TaskRunResult } from '../../../src/cli/workloads/launch/task-run.js';
import { formatAgentResourceShare } from '../../../src/daemon/dev/divide-machine.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const DEFAULTS = { words: ['echo', 'hi'], cpus: '0.1', mem: '256', disk: '0', env: [], role: '*' };
const ME = { userName: 'me', env: { HOME: '/home/me' } };

function request(input: Partial<TaskRequestInput> = {}) {
  return parseTaskRequest({ ...DEFAULTS, ...input }, ME);
}

describe('parseTaskRequest', () => {
  it('parses a program and its arguments', () => {
    expect(request()).toEqual({
      name: 'echo',
      command: { shell: false, value: 'echo', arguments: ['echo', 'hi'], user: undefined, environment: undefined },
      network: { names: [], ports: [] },
      amounts: { cpus: 0.1, mem: 256, disk: 0 },
      role: '*',
      user: 'me',
    });
  });

  it('treats a single argument with spaces as a shell command', () => {
    expect(request({ words: ['echo hi | wc'] }).command).toMatchObject({ shell: true, value: 'echo hi | wc' });
    expect(request({ words: ['/bin/true'] })).toMatchObject({ name: 'true', command: { shell: false } });
  });

  it('accepts an image without a command', () => {
    const image = 'registry.lan:5000/shop/web:1.9';
    expect(request({ words: [], image })).toMatchObject({
      name: 'web',
      command: { shell: false },
      image: { type: 'DOCKER', docker: { name: image } },
    });
    const secret = request({ image, imageSecret: '{}' }).image?.docker?.config;
    expect(secret).toEqual({ type: 'VALUE', value: { data: Buffer.from('{}') } });
    expect(() => request({ words: [] })).toThrow('nothing to run');
    expect(() => request({ image: 'a b' })).toThrow('--image: "a b" is not a valid image reference');
    expect(() => request({ imageSecret: '{}' })).toThrow('requires --image');
  });

  it('accepts container networks and published ports', () => {
    const published = { publish: ['8080:80', '53/UDP'] };
    const asked = request({ ...published, networks: ['web', 'db'], hostname: 'shop-1' });
    expect(buildTaskContainerInfo(asked, [8080, 31000], undefined)).toEqual({
      type: 'MESOS',
      hostname: 'shop-1',
      network_infos: [
        {
          name: 'web',
          port_mappings: [
            { host_port: 8080, container_port: 80, protocol: 'tcp' },
            { host_port: 31000, container_port: 53, protocol: 'udp' },
          ],
        },
        { name: 'db' },
      ],
    });
    expect(request(published).network.names).toEqual(['bridge']);
    expect(buildTaskContainerInfo(request({ networks: ['host'] }), [], undefined)).toBeUndefined();
    expect(request({ publish: ['53:53', '53:53/udp'] }).network.ports).toHaveLength(2);
  });

  it.each([
    [{ publish: ['80:'] }, /--publish: invalid port mapping "80:"/],
    [{ publish: ['127.0.0.1:80:80'] }, /--publish/],
    [{ publish: ['70000'] }, /--publish/],
    [{ publish: ['0:80'] }, /--publish/],
    [{ publish: ['80:80', '80:81'] }, /port 80 is published twice/],
    [{ publish: ['80'], networks: ['host'] }, /all ports are already exposed/],
    [{ networks: ['host', 'web'] }, /cannot be combined with other networks/],
    [{ networks: ['web', 'web'] }, /specified twice/],
    [{ networks: [''] }, /must not be empty/],
    [{ hostname: 'a b' }, /--hostname: invalid hostname "a b"/],
    [{ hostname: '-a' }, /--hostname/],
    [{ hostname: 'a'.repeat(64) }, /--hostname/],
  ])('refuses the network %j', (input, message) => {
    expect(() => request(input)).toThrow(message);
  });

  it.each([
    [{ http: '8080/ready?x' }, { type: 'HTTP', http: { port: 8080, path: '/ready?x' } }],
    [{ http: ':8080' }, { type: 'HTTP', http: { port: 8080 } }],
    [{ http: 'https://localhost:8443/' }, { type: 'HTTP', http: { port: 8443, path: '/', scheme: 'https' } }],
    [{ tcp: '5432' }, { type: 'TCP', tcp: { port: 5432 } }],
    [{ cmd: 'pg_isready -q' }, { type: 'COMMAND', command: { shell: true, value: 'pg_isready -q' } }],
    [
      { tcp: '1', interval: '500ms', timeout: '2s', startPeriod: '1m', retries: 5 },
      { interval_seconds: 0.5, timeout_seconds: 2, grace_period_seconds: 60, consecutive_failures: 5 },
    ],
  ])('parses the health check %j', (health, check) => {
    expect(request({ health }).healthCheck).toMatchObject(check);
  });

  it.each([
    [{ http: '/ready' }, /--health-http: "\/ready" is not PORT\/PATH/],
    [{ http: 'http://example.org:80/' }, /--health-http/],
    [{ http: '99999/' }, /"99999" is not a port/],
    [{ tcp: '0' }, /--health-tcp/],
    [{ cmd: ' ' }, /--health-cmd/],
    [{ tcp: '1', interval: 'soon' }, /--health-interval/],
    [{ tcp: '1', cmd: 'true' }, /only one of --health-http/],
    [{ retries: 3 }, /no health check to configure/],
  ])('refuses the health check %j', (health, message) => {
    expect(() => request({ health })).toThrow(message);
  });

  it('parses sizes, environment variables and the user', () => {
    const asked = request({
      mem: '1.5G',
      disk: '2T',
      cpus: '2',
      env: ['A=b=c', 'HOME', 'E='],
      user: 'you',
      name: 'x.y',
    });
    expect(asked.amounts).toEqual({ cpus: 2, mem: 1536, disk: 2 * 1024 ** 2 });
    expect(asked).toMatchObject({ name: 'x.y', user: 'you', command: { user: 'you' } });
    expect(asked.command.environment?.variables).toEqual([
      { name: 'A', type: 'VALUE', value: 'b=c' },
      { name: 'HOME', type: 'VALUE', value: '/home/me' },
      { name: 'E', type: 'VALUE', value: '' },
    ]);
  });

  it.each([
    [{ words: [] }, 'nothing to run'],
    [{ cpus: '0' }, '--cpus'],
    [{ cpus: 'many' }, '--cpus'],
    [{ mem: '-1' }, '--mem'],
    [{ mem: '1X' }, '--mem'],
    [{ disk: 'x' }, '--disk'],
    [{ env: ['=x'] }, '--env'],
    [{ env: ['NOT_SET_ANYWHERE'] }, '--env'],
    [{ role: 'a b' }, '--role'],
    [{ name: 'a\nb' }, '--name'],
    [{ name: ' ' }, '--name'],
    [{ mem: '512B' }, '--mem'],
  ])('refuses %j', (input, text) => {
    expect(() => request(input as Partial<TaskRequestInput>)).toThrow(text);
  });

  it('parses URIs with comma-separated fetch options', () => {
    const uris = ['http://h/a,b.tgz', 'http://h/tool?x=1,executable,as=bin/tool', '/data/x.zip,cache,no-extract'];
    expect(request({ uris }).command.uris).toEqual([
      { value: 'http://h/a,b.tgz' },
      { value: 'http://h/tool?x=1', executable: true, output_file: 'bin/tool' },
      { value: '/data/x.zip', cache: true, extract: false },
    ]);
    expect(() => request({ uris: [',cache'] })).toThrow('--uri: ",cache" contains no URI');
  });

  it('accepts millicores and the size units of other tools', () => {
    const asked = request({ cpus: '500m', mem: '8Gi', disk: '1073741824B' });
    expect(asked.amounts).toEqual({ cpus: 0.5, mem: 8192, disk: 1024 });
  });

  it.each([
    ['Job with spaces', 'Job-with-spaces'],
    ['/q/logs', 'q-logs'],
    ['../x', 'x'],
    ['été', 'ete'],
    ['仕事', 'task'],
    ['web.7', 'web.7'],
  ])('keeps the name and derives an id that is a valid directory name: %s', (name, word) => {
    expect(request({ name }).name).toBe(name);
    expect(toSafeTaskIdPrefix(name)).toBe(word);
  });

  it.each([
    ['/opt/my app/run', 'run'],
    ['...', 'task'],
    ['-x', 'x'],
    ['é', 'task'],
  ])('derives a task name from the program %s', (word, name) => {
    expect(request({ words: [word, 'x'] }).name).toMatch(name);
  });
});

describe('the outcome of a task', () => {
  const status = (state: mesos.TaskState, message?: string, reason?: mesos.TaskStatus_Reason): mesos.TaskStatus => ({
    task_id: { value: 't' },
    state,
    message,
    reason,
  });

  it.each([
    [status('TASK_FINISHED', 'Command exited with status 0'), 0, undefined],
    [status('TASK_FAILED', 'Command exited with status 3'), 3, undefined],
    [status('TASK_FAILED', 'Command terminated with signal Segmentation fault (core dumped)'), 139, undefined],
    [
      status('TASK_FAILED', 'Failed to launch container', 'REASON_CONTAINER_LAUNCH_FAILED'),
      125,
      'task t FAILED: Failed to launch container',
    ],
    [
      status('TASK_FAILED', 'Memory limit exceeded', 'REASON_CONTAINER_LIMITATION_MEMORY'),
      137,
      'task t FAILED: Memory limit exceeded',
    ],
    [
      status('TASK_KILLED', 'Command terminated with signal Terminated'),
      143,
      'task t KILLED: Command terminated with signal Terminated',
    ],
    [status('TASK_KILLED', 'Command exited with status 0'), 137, 'task t KILLED: Command exited with status 0'],
    [status('TASK_ERROR', 'no', 'REASON_TASK_INVALID'), 125, 'task t ERROR: no'],
    [status('TASK_LOST', undefined, 'REASON_AGENT_REMOVED'), 125, 'task t LOST: agent removed'],
    [status('TASK_GONE'), 125, 'task t GONE'],
    [
      { ...status('TASK_KILLED', 'Command terminated with signal Terminated'), healthy: false },
      143,
      'task t KILLED because its health check failed: Command terminated with signal Terminated',
    ],
  ])('is derived from the status %j', (ended, exitStatus, problem) => {
    expect(taskOutcomeFromStatus(ended)).toEqual(problem === undefined ? { exitStatus } : { exitStatus, problem });
  });

  const placement = { taskId: 't', frameworkId: 'f', agentId: 'S', hostname: 'h', agent: undefined, sandbox: '/s' };

  it('becomes the exit status, or 128 plus the signal number after an interrupt', () => {
    const exitStatusOf = (result: TaskRunResult, signal: number | undefined) =>
      combineTaskExitStatuses([result], signal, () => undefined);
    expect(exitStatusOf({ kind: 'ended', outcome: { exitStatus: 3 }, placement, isKilled: false }, undefined)).toBe(3);
    expect(exitStatusOf({ kind: 'ended', outcome: { exitStatus: 0 }, placement, isKilled: false }, 2)).toBe(130);
    expect(exitStatusOf({ kind: 'detached', placement }, undefined)).toBe(0);
    const lossy = (exitStatus: number) =>
      ({ kind: 'ended', outcome: { exitStatus, isOutputLost: true }, placement, isKilled: false }) as const;
    expect(() => exitStatusOf(lossy(0), undefined)).toThrow(expect.objectContaining({ code: 'OUTPUT_LOST' }));
    expect(exitStatusOf(lossy(3), undefined)).toBe(3);
    expect(() =>
      exitStatusOf(
        { kind: 'ended', outcome: { exitStatus: 125, problem: 'why' }, placement, isKilled: false },
        undefined,
      ),
    ).toThrow('why');
  });
});

describe('the explanation for an unplaced task', () => {
  const asked = { cpus: 4, mem: 100, disk: 0 };
  const cpus = (value: number): mesos.Resource[] => [
    { name: 'cpus', type: 'SCALAR', scalar: { value } },
    { name: 'mem', type: 'SCALAR', scalar: { value: 1000 } },
  ];

  it("uses the master's reasons and its suggested first step", () => {
    const reason = (message: string) => ({ code: 'X', message, agents: 1 });
    const why = {
      summary: 's.',
      reasons: ['2 agents are too small', '1 agent is draining', 'c', 'd'].map(reason),
      first_step: 'Ask for less.',
    };
    expect(summarizeWhyResponse(why)).toBe('2 agents are too small; 1 agent is draining; c. Ask for less.');
    expect(summarizeWhyResponse({ summary: 'soon' })).toBe('soon.');
  });

  it('is computed from the agent list for a master that does not support WHY', () => {
    const agent = (hostname: string, total: number, allocated: number) => ({
      agent_info: { hostname },
      active: true,
      version: '1',
      total_resources: cpus(total),
      allocated_resources: [{ name: 'cpus', type: 'SCALAR' as const, scalar: { value: allocated } }],
    });
    expect(describeClosestAgent([agent('a', 8, 7), agent('b', 4, 1)], asked)).toBe(
      'The closest match among 2 agents, b, has cpus 3, mem 1000M, insufficient cpus.',
    );
    expect(describeClosestAgent([], asked)).toBe('The cluster has no agents.');
  });

  it('names the host ports that are unavailable or in use', () => {
    const agent = (begin: number, end: number) => ({
      agent_info: { hostname: 'a', resources: [] },
      active: true,
      version: '1',
      total_resources: [{ name: 'ports', type: 'RANGES' as const, ranges: { range: [{ begin, end }] } }],
    });
    expect(explainUnavailablePorts([agent(31000, 32000), agent(31000, 32000)], [8080])).toBe(
      'No agent offers host port 8080: the offered ranges are 31000-32000. ' +
        "Use --publish PORT to get any free host port, or add the port to an agent's --resources.",
    );
    expect(explainUnavailablePorts([agent(1, 2), agent(80, 80)], [80])).toBeUndefined();
    const taken = { ...agent(80, 90), allocated_resources: agent(80, 81).total_resources };
    expect(explainUnavailablePorts([agent(1, 2), taken], [80, 85])).toBe(
      'Other tasks are using port 80 on a. Use --publish PORT to get any free host port.',
    );
    expect(explainUnavailablePorts([taken, taken], [81])).toContain('port 81 on all 2 agents that offer it');
    expect(explainUnavailablePorts([taken, agent(80, 80)], [80])).toBeUndefined();
    const gone = { ...agent(80, 80), active: false };
    expect(explainUnavailablePorts([taken, gone], [80])).toContain('port 80 on a.');
    expect(explainUnavailablePorts([gone, agent(1, 2)], [80])).toBeUndefined();
    expect(explainUnavailablePorts([], [80])).toBeUndefined();
  });
});

describe('a cluster on one machine', () => {
  const machine = { onlineCpus: 2, memTotalBytes: 9 * 1024 ** 3, workDirDiskBytes: 105 * 1024 ** 3 };

  it("divides the machine's resources among the agents", () => {
    expect(formatAgentResourceShare(machine, 0, 1)).toBeUndefined();
    expect([0, 1].map((i) => formatAgentResourceShare(machine, i, 2))).toEqual([
      'cpus:1;mem:4096;disk:51200;ports:[31000-31499]',
      'cpus:1;mem:4096;disk:51200;ports:[31500-31999]',
    ]);
    expect(formatAgentResourceShare({}, 99, 100)).toMatch(/^cpus:0.01;mem:\d+;disk:\d+;ports:\[\d+-\d+\]$/);
  });
});

it('the agent URL of a detached task uses https only with TLS', () => {
  const agent = { host: '10.0.0.4', port: 5051 };
  const placement = { taskId: 'web', frameworkId: 'f', agentId: 'a', hostname: 'n1', agent, sandbox: '/' };
  expect(describePlacements([placement], true)).toContain('web is running on n1 (https://10.0.0.4:5051)');
  expect(describePlacements([placement, placement], false)).toContain('web is running on n1 (http://10.0.0.4:5051)');
});
