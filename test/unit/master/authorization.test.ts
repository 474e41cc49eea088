// Tests authorization of schedulers and operators on the master: framework principals, access levels and --acls.

import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { authorizeLaunch } from '../../../src/daemon/master/core/validation/authorization.js';
import type { AccessLevel, Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import type { Approver } from '../../../src/security/rules/approver.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { dockerSemanticsLabels } from '../../../src/wire/docker-semantics.js';
import type * as master from '../../../src/wire/gen/master.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { CLI_LAUNCH_LABEL_KEY } from '../../../src/wire/launch-label.js';
import { csiContainer } from '../../harness/csi-messages.js';
import { reserve } from '../offers/operation-messages.js';
import { type FakeScheduler, taskInfo } from './support/fake-scheduler.js';
import { Harness, resource } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const ANY = { type: 'ANY' };
const NONE = { type: 'NONE' };
const ACCOUNTS = createApprover({ hasAccounts: true });
const OLD: Caller = { proof: 'credentials', principal: 'old' };
const FW: Caller = account('fw', 'framework', { roles: ['web'], runAs: ['www'] });

function account(principal: string, level: AccessLevel, more: Partial<Caller> = {}): Caller {
  return { proof: 'token', principal, level, ...more };
}

function rules(written: unknown): Approver {
  const acls = parseAcls(written);
  if (isRejection(acls)) throw new Error(acls.message);
  return createApprover({ acls, hasAccounts: false });
}

/** A scheduler that has not subscribed yet, and one agent. */
function schedulerOf(caller: Caller, info: Partial<mesos.FrameworkInfo> = {}, approver = ACCOUNTS) {
  const harness = new Harness({ approver, allocator: realAllocator() });
  harness.agent({ resources: [resource('cpus', 4), resource('mem', 4096)] }).register();
  const scheduler = harness.scheduler({ role: 'web', user: 'www', ...info });
  scheduler.caller = caller;
  return { harness, scheduler, frameworks: harness.core.view.frameworks };
}

const errorOf = ({ events }: FakeScheduler) => events.find(({ error }) => error !== undefined)?.error?.message;

describe('an authorization error for task launch', () => {
  const labels = { labels: [{ key: CLI_LAUNCH_LABEL_KEY, value: 'attached' }] };

  it('names --role and the roles of the account', () => {
    const { scheduler } = schedulerOf(FW, { role: '*', labels });
    scheduler.subscribe();
    expect(errorOf(scheduler)).toContain('with roles { * }. Set --role to one of: web');
  });

  const IMAGE: Partial<mesos.TaskInfo> = {
    container: { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'db' } } } },
    labels: { labels: [...dockerSemanticsLabels({ parameters: [], usesImageHealthCheck: false })] },
  };
  it.each<[string, Partial<mesos.TaskInfo>]>([
    ['Set --user to one of: www', {}],
    ['Set --host-user to one of: www', IMAGE],
    ['remove --runtime docker', { container: { type: 'DOCKER', docker: { image: 'db' } } }],
  ])('includes the hint: %s', (hint, more) => {
    const task = { name: 't', task_id: { value: 't' }, agent_id: { value: 'S' }, command: {}, ...more };
    const info = { name: 'launch', user: 'ann', labels };
    expect(authorizeLaunch(ACCOUNTS, FW, { info, task, role: 'web' })).toContain(hint);
  });
});

describe('the principal of a framework', () => {
  it.each([[undefined], ['']])('defaults to the authenticated principal if it is %j', (principal) => {
    const { scheduler, frameworks } = schedulerOf(FW, { principal });
    expect(scheduler.subscribe()).toEqual({ status: 200 });
    expect(frameworks.get(scheduler.id)?.info.principal).toBe('fw');
  });

  it('must match the authenticated principal', () => {
    const message =
      "Failed to validate scheduler::Call: Authenticated principal 'fw' does not match principal 'x' set in `FrameworkInfo`";
    expect(schedulerOf(FW, { principal: 'x' }).scheduler.subscribe()).toMatchObject({
      status: 400,
      rejection: { message },
    });
  });

  it('must match the caller on every call', () => {
    const { scheduler } = schedulerOf(FW);
    scheduler.subscribe();
    scheduler.caller = OLD;
    expect(scheduler.call({ type: 'KILL', kill: { task_id: { value: 't' } } })).toMatchObject({ status: 400 });
  });

  it('can be set once by an anonymous framework that authenticates, and never changed', () => {
    const { scheduler, frameworks } = schedulerOf({ proof: 'none' });
    scheduler.subscribe();
    scheduler.caller = FW;
    scheduler.subscribe();
    expect(errorOf(scheduler)).toBeUndefined();
    expect(frameworks.get(scheduler.id)?.info.principal).toBe('fw');
    scheduler.caller = OLD;
    scheduler.subscribe();
    expect(errorOf(scheduler)).toContain('the principal of a framework cannot change');
  });
});

describe('a framework of role web that runs tasks as www', () => {
  it('cannot subscribe with another role', () => {
    const { scheduler } = schedulerOf(FW, { role: 'db' });
    expect(scheduler.subscribe()).toEqual({ status: 200 });
    expect(errorOf(scheduler)).toBe('Not authorized to register framework  with roles { db }');
    expect(scheduler.isClosed).toBe(true);
  });

  it('cannot change to another role', () => {
    const { scheduler, frameworks } = schedulerOf(FW);
    scheduler.subscribe();
    const call = {
      type: 'UPDATE_FRAMEWORK' as const,
      update_framework: { framework_info: { ...scheduler.info, role: 'db' } },
    };
    const message = `Not authorized to register framework ${scheduler.id} with roles { db }`;
    expect(scheduler.call(call)).toMatchObject({ status: 403, rejection: { message } });
    expect(frameworks.get(scheduler.id)?.roles).toEqual(['web']);
  });

  const root = { value: 'true', user: 'root' };
  it.each<[string, Partial<mesos.TaskInfo>]>([
    ['a command', { command: root }],
    ['an executor', { command: undefined, executor: { executor_id: { value: 'e' }, command: root } }],
    ['a check', { check: { type: 'COMMAND', command: { command: root } } }],
    ['a health check', { health_check: { type: 'COMMAND', command: root } }],
  ])('cannot launch %s as root', (_what, part) => {
    const { harness, scheduler, frameworks } = schedulerOf(FW);
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, { ...taskInfo(offer, 't1'), ...part }, taskInfo(offer, 't2'));
    const message = "Principal 'fw' is not authorized to run tasks as user 'root'";
    expect(scheduler.events.flatMap(({ update }) => update?.status ?? [])).toMatchObject([
      { task_id: { value: 't1' }, state: 'TASK_ERROR', reason: 'REASON_TASK_UNAUTHORIZED', message },
    ]);
    expect([...(frameworks.get(scheduler.id)?.tasks.keys() ?? [])]).toEqual(['t2']);
  });

  it.each<[string, mesos.ContainerInfo]>([
    ['a Docker container', { type: 'DOCKER', docker: { image: 'busybox' } }],
    ['capabilities', { type: 'MESOS', linux_info: { effective_capabilities: { capabilities: ['SYS_ADMIN'] } } }],
  ])('cannot use %s, which may be root-equivalent', (_what, container) => {
    const { harness, scheduler } = schedulerOf(FW);
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 't1', { container }));
    expect(scheduler.lastUpdate).toMatchObject({ state: 'TASK_ERROR', reason: 'REASON_TASK_UNAUTHORIZED' });
  });

  it('has a whole group rejected if one task runs as root', () => {
    const { harness, scheduler } = schedulerOf(FW);
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    const tasks = [taskInfo(offer, 't1'), { ...taskInfo(offer, 't2'), command: root }];
    const executor = { executor_id: { value: 'e' }, type: 'DEFAULT' as const, framework_id: { value: scheduler.id } };
    scheduler.accept([offer], [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }]);
    const update = { state: 'TASK_ERROR', reason: 'REASON_TASK_GROUP_UNAUTHORIZED' };
    expect(scheduler.events.flatMap(({ update: told }) => told?.status ?? [])).toMatchObject([update, update]);
  });

  it.each([
    ['without principal', { type: 'DYNAMIC', role: 'web' }, 'no principal'],
    [
      'that ACLs forbid',
      { type: 'DYNAMIC', role: 'web', principal: 'fw' },
      "not authorized to reserve resources of 'web'",
    ],
  ] as const)('gets OPERATION_ERROR for a reservation %s', (_what, reservation, complaint) => {
    const forbidden = rules({ reserve_resources: [{ principals: ANY, roles: NONE }] });
    const { harness, scheduler } = schedulerOf({ ...FW, level: undefined }, {}, forbidden);
    scheduler.subscribe();
    harness.settle();
    const operation = reserve({ ...resource('cpus', 1), reservations: [reservation] });
    scheduler.accept(scheduler.offers, [{ ...operation, id: { value: 'o' } }]);
    const status = scheduler.events.find((event) => event.update_operation_status)?.update_operation_status?.status;
    expect(status).toMatchObject({ state: 'OPERATION_ERROR', message: expect.stringContaining(complaint) });
  });
});

describe('an agent', () => {
  const web = { ...resource('cpus', 2), reservations: [{ type: 'STATIC' as const, role: 'web' }] };
  it.each([
    ['that is not admitted', { register_agents: [{ principals: ANY, agents: NONE }] }, 'register agents'],
    [
      'with unauthorized reservations',
      {
        reserve_resources: [{ principals: ANY, roles: { values: ['db'] } }],
        permissive: false,
        register_agents: [{ principals: ANY, agents: ANY }],
      },
      "reserve resources of 'web'",
    ],
  ])('%s is rejected with the reason', (_what, written, complaint) => {
    const harness = new Harness({ approver: rules(written) });
    const agent = harness.agent({ resources: [resource('cpus', 1), web] });
    agent.register();
    expect(harness.core.view.agents.size).toBe(0);
    expect(JSON.stringify(agent.messages)).toContain(`An anonymous caller is not authorized to ${complaint}`);
  });
});

describe('operator authorization', () => {
  /** Returns a cluster with one agent and a framework with the principal `fw`. */
  function cluster(approver: Approver) {
    const { harness, scheduler } = schedulerOf(FW, {}, approver);
    scheduler.subscribe();
    const [agentId = ''] = harness.core.view.agents.keys();
    const as = (caller: Caller, call: master.Call) => {
      harness.caller = caller;
      return harness.operatorCall(call)?.status;
    };
    return { scheduler, harness, as, agent_id: { value: agentId }, teardown: teardownOf(scheduler) };
  }
  const teardownOf = ({ id }: FakeScheduler): master.Call => ({
    type: 'TEARDOWN',
    teardown: { framework_id: { value: id } },
  });

  it('denies by default when the ACLs are not permissive', () => {
    const { as, harness, teardown } = cluster(
      rules({ permissive: false, register_frameworks: [{ principals: ANY, roles: ANY }] }),
    );
    expect(as(OLD, teardown)).toBe(403);
    expect(as({ proof: 'none' }, teardown)).toBe(403);
    expect(harness.core.view.frameworks.size).toBe(1);
  });

  it('allows TEARDOWN at level operate but not at level view', () => {
    const { as, teardown } = cluster(ACCOUNTS);
    expect(as(account('vic', 'view'), teardown)).toBe(403);
    expect(as(account('ann', 'operate'), teardown)).toBe(200);
  });

  it('does not apply a rule for a named principal to anonymous callers', () => {
    const one = { principals: { values: ['old'] }, framework_principals: ANY };
    const registers = { register_frameworks: [{ principals: ANY, roles: ANY }] };
    const { as, teardown } = cluster(rules({ permissive: false, ...registers, teardown_frameworks: [one] }));
    expect(as({ proof: 'none' }, teardown)).toBe(403);
    expect(as(OLD, teardown)).toBe(200);
  });

  it('rejects a whole weight update if one role is forbidden', () => {
    const forbidden = { principals: ANY, roles: { values: ['db'] } };
    const { as, harness } = cluster(rules({ update_weights: [{ ...forbidden, principals: NONE }] }));
    const weigh = (...roles: string[]) =>
      as(OLD, { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: roles.map((role) => ({ role, weight: 2 })) } });
    expect(weigh('web', 'db')).toBe(403);
    expect(harness.core.view.weights.size).toBe(0);
    expect(weigh('web')).toBe(200);
  });

  it('requires the mark_agents_gone permission for a drain with mark_gone', () => {
    const { agent_id, as, harness } = cluster(rules({ mark_agents_gone: [{ principals: ANY, agents: NONE }] }));
    expect(as(OLD, { type: 'DRAIN_AGENT', drain_agent: { agent_id, mark_gone: true } })).toBe(403);
    expect(harness.core.view.deactivatedAgents.size).toBe(0);
    harness.caller = OLD;
    expect(harness.checkCall({ type: 'DRAIN_AGENT', drain_agent: { agent_id, mark_gone: true } })?.status).toBe(403);
    expect(as(OLD, { type: 'DRAIN_AGENT', drain_agent: { agent_id } })).toBe(200);
  });

  it('rejects a reservation that the ACLs forbid', () => {
    const { agent_id, as } = cluster(rules({ reserve_resources: [{ principals: ANY, roles: { type: 'NONE' } }] }));
    const reservations = [{ type: 'DYNAMIC' as const, role: 'db', principal: 'old' }];
    const resources = [{ ...resource('cpus', 1), reservations }];
    expect(as(OLD, { type: 'RESERVE_RESOURCES', reserve_resources: { agent_id, resources } })).toBe(403);
  });

  it('allows killing a task to callers that may tear down its framework', () => {
    const { harness, scheduler } = cluster(ACCOUNTS);
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 't'));
    const kill = (caller: Caller, framework_id?: mesos.FrameworkID) => {
      harness.caller = caller;
      return harness.killTask({ task_id: { value: 't' }, framework_id })?.status;
    };
    expect(kill(account('vic', 'view'))).toBe(403);
    expect(kill(account('vic', 'view'), { value: scheduler.id })).toBe(403);
    expect(kill(account('other', 'framework'))).toBe(403);
    expect(kill(FW)).toBe(200);
    expect(kill(account('ann', 'operate'))).toBe(200);
  });
});

describe('a task with an image', () => {
  const IMAGE: mesos.ContainerInfo = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'web' } } } };
  const ENGINE: mesos.ContainerInfo = { type: 'DOCKER', docker: { image: 'web' } };
  const RESTRICTIONS: [string, Launch][] = [
    ['--run-as', { caller: FW }],
    ['--no-root-submissions', { approver: createApprover({ hasAccounts: true, forbidsRoot: true }) }],
    ['--acls', { caller: OLD, approver: rules({ run_tasks: [{ principals: NONE, users: { values: ['root'] } }] }) }],
  ];

  interface Launch {
    readonly caller?: Caller;
    readonly approver?: Approver;
    readonly container?: mesos.ContainerInfo;
    readonly parameters?: readonly mesos.Parameter[];
    readonly frameworkLabel?: string;
    readonly isAgentOld?: boolean;
  }

  /** Returns the task's host user, or the message of its refusal. */
  function launch({ approver = ACCOUNTS, container = IMAGE, parameters = [], ...more }: Launch): string {
    const harness = new Harness({ approver, allocator: realAllocator() });
    const agent = harness.agent({ resources: [resource('cpus', 4), resource('mem', 4096)] });
    agent.hasDockerSemantics = more.isAgentOld !== true;
    agent.features = ['csi/disks'];
    agent.register();
    const scheduler = harness.scheduler({
      role: 'web',
      user: 'www',
      labels: { labels: [{ key: more.frameworkLabel ?? CLI_LAUNCH_LABEL_KEY }] },
    });
    scheduler.caller = more.caller ?? account('ann', 'operate', { roles: ['web'] });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    const labels = { labels: dockerSemanticsLabels({ parameters, usesImageHealthCheck: false }) };
    scheduler.launch(offer, taskInfo(offer, 't1', { container, labels }));
    const record = harness.core.view.frameworks.get(scheduler.id)?.tasks.get('t1');
    return record === undefined ? `${scheduler.lastUpdate?.message}` : (record.message.user ?? 'www');
  }

  it('gets root as its host user only from task launch, on an agent that has Docker semantics', () => {
    expect([launch({}), launch({ frameworkLabel: 'other' }), launch({ isAgentOld: true })]).toEqual([
      'root',
      'www',
      'www',
    ]);
  });

  it.each(RESTRICTIONS)('keeps its ordinary host user, and gets no Docker Engine, under %s', (_flag, restriction) => {
    expect(launch({ ...restriction, parameters: [{ key: 'user', value: 'root' }] })).toBe('www');
    expect(launch({ ...restriction, container: ENGINE })).toContain('may not run tasks as root');
  });

  it.each(RESTRICTIONS)('gets a CSI volume, except under %s', (_flag, restriction) => {
    expect(launch({ container: csiContainer(), frameworkLabel: 'other' })).toBe('www');
    expect(launch({ ...restriction, container: csiContainer() })).toContain('as root, and a CSI volume');
  });

  it("gets its account's user where the login name of task launch is not allowed", () => {
    expect(launch({ caller: { ...FW, runAs: ['team-a'] } })).toBe('team-a');
  });

  it('is refused for an old agent that would ignore one of its options', () => {
    expect(launch({ isAgentOld: true, parameters: [{ key: 'workdir', value: '/w' }] })).toContain(
      'too old for the image option "workdir"',
    );
    expect(launch({ isAgentOld: true, parameters: [{ key: 'user', value: 'www' }] })).toBe('www');
  });
});
