/** Tests `task launch --file` with Mesos task files, including error messages and their positions. */
import { describe, expect, it } from 'vitest';
import { parseLaunchFile } from '../../../src/cli/workloads/launch/launch-file.js';
import { placeTaskOrGroup } from '../../../src/cli/workloads/launch/launch-part.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const parse = (text: string, role = '*') => parseLaunchFile(text, { file: 'task.yaml', role, userName: 'me' });

/** A task in the format that `mesos-execute --help` shows. */
const TASK = `{
\t"name": "Name of the task",
\t"task_id": {"value" : "sleeper"},
\t"agent_id": {"value" : ""},
\t"resources": [
\t\t{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}, "role": "*"},
\t\t{"name": "mem", "type": "SCALAR", "scalar": {"value": 32}, "role": "*"}
\t],
\t"command": {"value": "sleep 1000"}
}`;

const GROUP = `
tasks:
  - name: web
    command: {value: ./serve, environment: {variables: [{name: PORT, value: 0800}, {name: DEBUG, value: yes}]}}
    resources: &small
      - {name: cpus, type: SCALAR, scalar: {value: 0.5}}
  - name: log
    command: {value: ./ship}
    resources: *small
`;

const OFFER: mesos.Offer = {
  id: { value: 'O' },
  framework_id: { value: 'F' },
  agent_id: { value: 'S' },
  hostname: 'h',
  resources: [
    { name: 'cpus', type: 'SCALAR', scalar: { value: 2 } },
    { name: 'mem', type: 'SCALAR', scalar: { value: 1024 } },
    { name: 'disk', type: 'SCALAR', scalar: { value: 10 } },
  ],
};

const placed = (text: string) =>
  parse(text).parts.map((part) => placeTaskOrGroup(part, OFFER, Resources.of(OFFER.resources ?? [])));

describe('a launch file', () => {
  it('may hold a task in the format of mesos-execute', () => {
    const launch = parse(TASK);
    expect(launch).toMatchObject({ name: 'Name of the task', user: 'me', role: '*' });
    expect(launch.parts[0]?.need.amounts).toEqual({ cpus: 0.1, mem: 32, disk: 0 });
    const [part] = placed(TASK);
    expect(part?.tasks[0]?.placement).toMatchObject({ taskId: 'sleeper', agentId: 'S' });
    expect(part?.operation.launch?.task_infos?.[0]).toMatchObject({
      name: 'Name of the task',
      task_id: { value: 'sleeper' },
      agent_id: { value: 'S' },
      command: { value: 'sleep 1000' },
    });
  });

  it('may hold a task group with one executor, and keeps environment values as strings', () => {
    const [part] = placed(GROUP);
    const { executor, task_group } = part?.operation.launch_group ?? {};
    expect(executor).toMatchObject({
      type: 'DEFAULT',
      executor_id: { value: expect.stringMatching(/^web-log\.\w{8}$/) },
    });
    expect(task_group?.tasks?.map(({ task_id }) => task_id.value)).toEqual([
      expect.stringMatching(/^web\.\w{8}$/),
      expect.stringMatching(/^log\.\w{8}$/),
    ]);
    const variables = task_group?.tasks?.[0]?.command?.environment?.variables;
    expect(variables?.map(({ value }) => value)).toEqual(['0800', 'yes']);
    expect(part?.left.scalar('cpus')).toBe(0.99);
    expect(part?.tasks[1]?.placement.sandbox).toMatch(/executors\/web-log\.\w{8}\/runs\/latest\/tasks\/log\.\w{8}$/);
  });

  it('may hold a list of independent tasks', () => {
    const launch = parse('- {name: a, command: {value: x}}\n- {name: b, command: {value: y}}\n');
    expect(launch.name).toBe('task.yaml');
    expect(launch.parts.map(({ isGroup, label }) => [label, isGroup])).toEqual([
      ['a', false],
      ['b', false],
    ]);
    expect(launch.parts[0]?.need.amounts).toEqual({ cpus: 0.1, mem: 256, disk: 0 });
  });

  it('determines the runtime and networks that an agent must support', () => {
    const container = '{type: DOCKER, docker: {image: nginx}}';
    const [docker] = parse(`{name: a, command: {shell: false}, container: ${container}}`).parts;
    expect(docker?.need.runtime?.name).toBe('docker');
    const [named] = parse(`{name: a, command: {value: x}, container: {type: MESOS, network_infos: {name: lan}}}`).parts;
    expect(named?.need.network.names).toEqual(['lan']);
  });

  it.each([
    ['name: a\ncomand: {value: x}', 'line 2, column 1: unknown field "comand". Did you mean "command"?'],
    ['{"name": "a", "taskId": {"value": "x"}}', 'column 15: unknown field "taskId". Did you mean "task_id"?'],
    ['name: a\ncommand: {value: x}\nmemory: 5', 'line 3, column 1: unknown field "memory"'],
    ['name: a\ncommand:\n  value: [x, y]', 'line 3, column 10: "value" must be a scalar value'],
    ['name: a\ncommand: x', 'line 2, column 10: expected a mapping with the fields of CommandInfo'],
    ['command: {value: x}', 'line 1, column 1: TaskInfo is missing the required field "name"'],
    ['name: a', 'the task has no "command"'],
    ['name: a\ncommand: {value: x, shell: maybe}', '"maybe" is neither true nor false'],
    [
      'name: a\ncommand: {value: x}\nresources: [{name: cpus, type: scaler, scalar: {value: 1}}]',
      'Did you mean "SCALAR"?',
    ],
    [
      'name: a\ncommand: {value: x}\nresources: [{name: cpus, type: SCALAR, scalar: {value: 1G}}]',
      'line 3, column 56: "1G" is not a number',
    ],
    [
      'name: a\ncommand: {value: x}\nresources: [{name: cpu, type: SCALAR, scalar: {value: 1}}]',
      'line 3, column 1: unknown resource cpu: did you mean cpus?',
    ],
    [
      'name: a\ncommand: {value: x}\nresources: [{name: cpus, type: SCALAR, role: web, scalar: {value: 1}}]',
      'add --role web',
    ],
    [
      'name: a\ncommand: {value: x}\nexecutor: {executor_id: {value: e}, command: {value: x}}',
      'line 3, column 1: "executor" is not supported',
    ],
    ['name: a\ncommand: {value: x}\nagent_id: {value: S1}', 'line 3, column 1: "agent_id" must be omitted'],
    ['name: a\ntask_id: {value: a/b}\ncommand: {value: x}', 'line 1, column 1: '],
    [
      '- {name: a, task_id: {value: x}, command: {}}\n- {name: b, task_id: {value: x}, command: {}}',
      'line 2, column 13: duplicate task ID x',
    ],
    ['tasks: []', '"tasks" must be a non-empty list'],
    [
      'tasks: [{name: a, command: {}}]\nname: b',
      'line 2, column 1: unknown field "name": a task group has only "tasks"',
    ],
    ['', 'the file defines no tasks'],
    ['[]', 'the file defines no tasks'],
    ['just text', 'expected a mapping with the fields of TaskInfo'],
    ['name: a\nname: b', 'line 2, column 1: Map keys must be unique'],
    ['name: a\n---\nname: b', 'line 2, column 1: expected a single YAML document'],
    ['{"name": "a",', 'task.yaml line 1'],
    ['name: *x', 'undefined anchor &x'],
    ['name: a\ncommand: {value: x}\ncontainer: &c {type: MESOS, volumes: [*c]}', 'the alias *c is inside the node'],
    ['name: a\ncommand: {value: x}\nlimits: {cpus: {value: 1}, disk: {value: 1}}', 'only cpus and mem can be limited'],
  ])('is rejected with a specific error: %j', (text, message) => {
    expect(() => parse(text)).toThrow(message);
  });
});
