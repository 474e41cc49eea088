// Authorization for launching containers that are root-equivalent regardless of their user.
import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import {
  authorizeAttach,
  authorizeContainerAction,
  authorizeContainerLaunch,
} from '../../../src/daemon/agent/auth/container-rules.js';
import { toMesosContainerId } from '../../../src/daemon/agent/core/model/container-run.js';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import type * as link from '../../../src/wire/gen/mesoctl-link.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { csiContainer } from '../../harness/csi-messages.js';
import { CoreHarness, FRAMEWORK_ID, frameworkInfo, runTasks, taskInfo } from './core-harness.js';

const approver = createApprover({ hasAccounts: true });
const POWERS: readonly mesos.ContainerInfo[] = [
  { type: 'MESOS', linux_info: { effective_capabilities: { capabilities: ['SYS_ADMIN'] } } },
  { type: 'MESOS', linux_info: { capability_info: { capabilities: ['DAC_OVERRIDE'] } } },
  { type: 'DOCKER', docker: { image: 'busybox' } },
];

function launch(
  user: string,
  callerOf: (containerId: string) => Caller,
  container?: mesos.ContainerInfo,
  ofTask?: mesos.ContainerInfo,
) {
  const agent = new CoreHarness();
  const id = agent.start('t', { command: { value: 'sleep 9', user }, container: ofTask });
  const caller = callerOf(id);
  const asked = {
    caller,
    approves: (...what: [action: Parameters<typeof approver.approves>[1], object?: object]) =>
      approver.approves(caller, ...what),
  };
  const container_id = { value: 'inner', parent: { value: id } };
  const request = { container_id, command: { value: 'true', user }, container };
  const kinds = ['container', 'container_session'] as const;
  return kinds.map(
    (kind) => authorizeContainerLaunch(asked as never, agent.core.view, kind, request)?.message ?? 'taken',
  );
}

const operator =
  (...runAs: string[]) =>
  (): Caller => ({
    proof: 'ticket',
    principal: 'ann',
    level: 'operate',
    runAs: runAs.length === 0 ? undefined : runAs,
  });
const executor = (containerId: string): Caller => ({
  proof: 'executor',
  claims: { frameworkId: FRAMEWORK_ID, executorId: 't', containerId },
});
const TAKEN = ['taken', 'taken'];
const REFUSED = ['403 Forbidden.', '403 Forbidden.'];

it('an account restricted to non-root users cannot launch root-equivalent nested containers', () => {
  expect(launch('www', operator('www'))).toEqual(TAKEN);
  for (const container of POWERS) {
    expect(launch('www', operator('www'), container)).toEqual(REFUSED);
    expect(launch('www', operator('www', 'root'), container)).toEqual(TAKEN);
    expect(launch('www', operator(), container)).toEqual(TAKEN);
  }
});

it('an executor can launch root-equivalent containers only if it runs as root', () => {
  expect(launch('www', executor)).toEqual(TAKEN);
  for (const container of POWERS) {
    expect(launch('www', executor, container)).toEqual(REFUSED);
    expect(launch('root', executor, container)).toEqual(TAKEN);
  }
});

it('a nested container gets a CSI volume only if its caller may run as root', () => {
  const refused = Array(2).fill(expect.stringContaining('CSI volume, which needs the permission to run as root'));
  expect(launch('www', operator('www'), csiContainer())).toEqual(refused);
  expect(launch('www', executor, csiContainer())).toEqual(refused);
  expect(launch('www', operator('www', 'root'), csiContainer())).toEqual(TAKEN);
  expect(launch('root', executor, csiContainer())).toEqual(TAKEN);
});

it('a nested container gets only the driver volumes that the masters have granted, unless the account is unbound', () => {
  const withVolume = (name: string): mesos.ContainerInfo => ({
    type: 'MESOS',
    volumes: [
      { container_path: 'd', mode: 'RW', source: { type: 'DOCKER_VOLUME', docker_volume: { driver: 'ebs', name } } },
    ],
  });
  const refused = Array(2).fill(expect.stringContaining('driver volume'));
  const bound = () => ({ ...operator()(), roles: ['*'] });
  expect(launch('www', executor, withVolume('own'), withVolume('own'))).toEqual(TAKEN);
  expect(launch('www', executor, withVolume('other'), withVolume('own'))).toEqual(refused);
  expect(launch('www', bound, withVolume('other'))).toEqual(refused);
  expect(launch('www', operator(), withVolume('other'))).toEqual(TAKEN);
});

it('refuses standalone and nested containers as root if the master has --no-root-submissions', () => {
  const agent = new CoreHarness();
  const parent = { value: agent.start('t', { command: { value: 'sleep 9', user: 'www' } }) };
  const { agentInfo, masterInfo } = agent.core.view;
  const registered = { agent_id: agentInfo.id, master_info: masterInfo, reregistered: true, forbids_root: true };
  agent.frame({ registered: registered as link.Registered });
  const asked = { caller: operator()(), approves: () => true };
  for (const container_id of [{ value: 'alone' }, { value: 'inner', parent }]) {
    const launchAs = (user: string) =>
      authorizeContainerLaunch(asked, agent.core.view, 'container', { container_id, command: { value: 'id', user } })
        ?.message;
    expect(launchAs('root')).toContain('--no-root-submissions');
    expect(launchAs('www')).toBeUndefined();
    const withVolume = { container_id, command: { value: 'id', user: 'www' }, container: csiContainer() };
    expect(authorizeContainerLaunch(asked, agent.core.view, 'container', withVolume)?.message).toContain('CSI volume');
  }
});

it("authorizes a session in a task of a group by that task's user, not by the executor's", () => {
  const agent = new CoreHarness();
  const tasks = ['www', 'db'].map((user) => taskInfo(user, { command: { value: 'sleep 9', user } }));
  const group = {
    group: true,
    launch_executor: true,
    executor: { executor_id: { value: 'e' }, type: 'DEFAULT' },
  } as const;
  agent.frame(runTasks(tasks, { ...group, framework_info: { ...frameworkInfo(), user: 'nobody' } }));
  const { view } = agent.core;
  const containerOf = (taskId: string) =>
    toMesosContainerId(
      assertPresent(view.frameworks.get(FRAMEWORK_ID)?.tasks.get(taskId), 'the task exists').container,
    );
  const exec = (runAs: string, taskId: string, value = 'shell') => {
    const caller = operator(runAs)();
    const asked = { caller, approves: approver.approves.bind(approver, caller) };
    const container_id = { value, parent: containerOf(taskId) };
    return [
      authorizeContainerLaunch(asked, view, 'container_session', { container_id, command: { value: 'id' } }),
      authorizeAttach(asked, view, 'input', container_id),
    ].map((rejection) => rejection?.message ?? 'taken');
  };
  expect(exec('www', 'www')).toEqual(TAKEN);
  expect(exec('www', 'db')).toEqual(REFUSED);
  expect(exec('www', 'db', containerOf('www').value)).toEqual(REFUSED);
  expect(exec('nobody', 'www')).toEqual(REFUSED);
});

it.each([
  ['host', 'www', 'root', ['www'], false],
  ['host', 'www', 'db', ['www', 'db'], true],
  ['image', 'www', 'postgres', ['www'], true],
  ['image', 'www', 'root', ['www'], true],
  ['image', 'root', 'www', ['www'], false],
  ['docker', 'www', 'www', ['www'], false],
  ['docker', 'www', undefined, ['www'], true],
  ['docker', 'www', 'postgres', ['www', 'root'], true],
] as const)(
  'with %s users, exec in a task of %s as %s by an account for %j is allowed: %s',
  (userScope, owner, user, runAs, isAllowed) => {
    const agent = new CoreHarness();
    const parent = { value: agent.start('t', { command: { value: 'sleep 9', user: owner } }) };
    const caller = operator(...runAs)();
    const asked = { caller, approves: approver.approves.bind(approver, caller) };
    const request = { container_id: { value: 'shell', parent }, command: { value: 'id', user }, userScope };
    expect(authorizeContainerLaunch(asked, agent.core.view, 'container_session', request) === undefined).toBe(
      isAllowed,
    );
  },
);

it.each([
  ['its own task', 'www', undefined, [], true],
  ['a task of root', 'root', undefined, [], false],
  ['a container of root in its own task', 'www', undefined, ['root'], false],
  ['its own task with added capabilities', 'www', POWERS[0], [], false],
] as const)('an account of one user and %s', (_, user, container, clientUsers, isAllowed) => {
  const agent = new CoreHarness();
  const parent = { value: agent.start('t', { command: { value: 'sleep 9', user } }) };
  const { view } = agent.core;
  assertPresent(view.frameworks.get(FRAMEWORK_ID)?.tasks.get('t'), 'the task exists').info.container = container;
  const caller = operator('www')();
  const asked = { caller, approves: approver.approves.bind(approver, caller) };
  const request = { container_id: { value: 'shell', parent }, command: { value: 'id' } };
  const rejections = [
    authorizeContainerLaunch(asked, view, 'container_session', request, clientUsers),
    ...(['input', 'output'] as const).map((stream) => authorizeAttach(asked, view, stream, parent, clientUsers)),
    ...(['kill', 'wait', 'remove'] as const).map((action) =>
      authorizeContainerAction(asked, view, action, parent, clientUsers),
    ),
  ];
  expect(rejections.map((rejection) => rejection === undefined)).toEqual(rejections.map(() => isAllowed));
  expect(authorizeContainerAction(asked, view, 'view', parent, clientUsers)).toBeUndefined();
});
