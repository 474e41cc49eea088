/** The master applies a team's policy to every launch in its roles, and offers it only agents that can confine it. */
import { expect, it } from 'vitest';
import { createExplainMasterState } from '../../../src/daemon/master/core/read/explain-context.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { dockerSemanticsLabels } from '../../../src/wire/docker-semantics.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import {
  allowedProgram,
  TEAM_GRANTS,
  VIOLATIONS,
  withDriverVolume,
  withUri,
  withVolume,
} from '../../harness/team-violations.js';
import { res } from '../offers/fixtures.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const USER = '2001020000';
const SHOP = { name: 'shop', policy: { ...TEAM_GRANTS, host_user: USER } };
const TEAMS = new Map([['shop', { ...SHOP, members: { operate: ['ann'] } }]]);
const EXECUTOR = { executor_id: { value: 'e' }, resources: res('cpus:0.1;mem:32;disk:1').toWire() };

function setUp({ role = 'shop/web', supports_teams = true, teams = TEAMS, user = USER } = {}) {
  const allocator = realAllocator();
  const harness = new Harness({ allocator });
  harness.send({ kind: 'teams', teams });
  const agent = harness.agent({ resources: res('cpus:4;mem:4096;disk:100').toWire() }).register();
  harness.settle();
  agent.reregister({ supports_teams });
  const scheduler = harness.scheduler({ role, user });
  scheduler.subscribe();
  harness.settle();
  /** Returns the refusal, or else the team that the agent received. */
  const launch = (fields: Partial<mesos.TaskInfo>, executor?: mesos.ExecutorInfo) => {
    const offer = scheduler.takeOffer();
    const tasks = [taskInfo(offer, 't', fields)];
    if (executor === undefined) scheduler.launch(offer, ...tasks);
    else scheduler.accept([offer], [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }]);
    const [sent] = agent.received('run_tasks');
    return sent === undefined ? scheduler.lastUpdate?.message : sent.team;
  };
  const why = () =>
    JSON.stringify(
      allocator.explain({ wanted: Resources.empty, role }, harness.now(), createExplainMasterState(harness.core.view)),
    );
  return { agent, harness, launch, scheduler, why };
}

it.each(VIOLATIONS)('refuses a task, a group member and a custom executor, naming %s (%#)', (key, program) => {
  expect(setUp().launch(program)).toContain(key);
  expect(setUp().launch(program, { ...EXECUTOR, type: 'DEFAULT' })).toContain(key);
  expect(setUp().launch({ command: undefined, executor: { ...EXECUTOR, ...program } })).toContain(key);
});

it.each([
  ['shop/web', 1],
  ['other', 0],
])('after role %s has held an offer for 30 s, gives a waiting framework %d offers', (role, count) => {
  const { harness } = setUp({ role });
  const waiting = harness.scheduler({ role: 'blog' });
  waiting.subscribe();
  harness.advance(25_000);
  expect(waiting.offers).toHaveLength(0);
  harness.advance(7_000);
  expect(waiting.offers).toHaveLength(count);
});

const withParameter = (key: string, value: string) => ({
  labels: { labels: dockerSemanticsLabels({ parameters: [{ key, value }], usesImageHealthCheck: false }) },
});

it.each<[string, Partial<mesos.TaskInfo>]>([
  ['"networks"', allowedProgram({ network_infos: [{}] })],
  ['"networks"', { command: undefined, executor: { ...EXECUTOR, ...allowedProgram({ network_infos: [] }) } }],
  ['"host_user"', { health_check: { type: 'COMMAND', command: { value: 'true', user: 'root' } } }],
  ['"host_user"', { check: { type: 'COMMAND', command: { command: { value: 'true', user: 'root' } } } }],
  ['write to', withVolume({ source: { type: 'HOST_PATH', host_path: { path: '/absent/docs' } } })],
  ['CNI network labels', allowedProgram({ network_infos: [{ labels: { labels: [{ key: 'policy' }] } }] })],
  ['"privileged"', withParameter('privileged', 'true')],
  ['rtprio', withParameter('ulimit', 'rtprio=99')],
  ['the field later', allowedProgram({ later: true } as object)],
])('refuses a task, naming %s (%#)', (key, fields) => {
  expect(setUp().launch({ ...allowedProgram(), ...fields })).toContain(key);
});

it("refuses a task that would run as its framework's user", () => {
  expect(setUp({ user: '' }).launch(allowedProgram())).toContain('"host_user"');
});

it.each([
  withVolume({ host_path: '/absent//shop/data/' }),
  withVolume({ host_path: '/absent/docs', mode: 'RO' }),
  withVolume({ host_path: 'in-sandbox' }),
  withDriverVolume('granted-a'),
  withUri('file:///absent/docs/a'),
  withUri('https://files.example/a'),
])('sends an allowed task to the agent with the policy, but without the members (%#)', (program) => {
  expect(setUp().launch(program)).toEqual(SHOP);
});

it("judges a group member without a network by its executor's", () => {
  const member = allowedProgram({ network_infos: [] });
  const container: mesos.ContainerInfo = { type: 'MESOS', network_infos: [{ name: 'bridge' }] };
  expect(setUp().launch(member, { ...EXECUTOR, type: 'DEFAULT', container })).toEqual(SHOP);
  expect(setUp().launch(member, { ...EXECUTOR, type: 'DEFAULT' })).toContain('"networks"');
});

it("judges the container of a group's default executor", () => {
  const container: mesos.ContainerInfo = { type: 'MESOS', network_infos: [{ name: 'other' }] };
  const member = allowedProgram({ network_infos: [] });
  expect(setUp().launch(member, { ...EXECUTOR, type: 'DEFAULT', container })).toContain('"networks"');
});

it.each(['cpus:1', 'cpus:1;mem:31'])('refuses a container with %s, but only in a team', (text) => {
  const small = { ...allowedProgram(), resources: res(text).toWire() };
  expect(setUp().launch(small)).toContain('less than 32 MB');
  expect(setUp().launch(small, { ...EXECUTOR, type: 'DEFAULT' })).toContain('less than 32 MB');
  const executor = { ...EXECUTOR, ...allowedProgram() };
  const custom = { command: undefined, resources: small.resources };
  expect(setUp().launch({ ...custom, executor: { ...executor, resources: [] } })).toContain('less than 32 MB');
  expect(setUp().launch({ ...custom, executor })).toEqual(SHOP);
  expect(setUp({ role: 'other', user: 'nobody' }).launch(small)).toBeUndefined();
});

it.each([[[]], [['blog']]])('refuses the user of a deleted team while the teams %j remain', (names) => {
  const { harness, launch } = setUp();
  harness.send({ kind: 'teams', teams: new Map(names.map((name) => [name, { name, policy: {} }])) });
  expect(launch(allowedProgram())).toContain('reserved for a team');
});

it("refuses another role only the team's user and volumes", () => {
  const other = () => setUp({ role: 'shopping', user: 'root', supports_teams: false });
  expect(other().launch(allowedProgram({}, { user: USER }))).toContain('"host_user"');
  expect(other().launch(withDriverVolume('Granted-a', 'size', 'alias'))).toContain('"driver_volumes"');
  expect(other().launch(withVolume({ host_path: '/absent' }))).toBeUndefined();
});

it('withholds an agent without support until the team is deleted, and explains why', () => {
  const { harness, scheduler, why } = setUp({ supports_teams: false });
  harness.advance(5000);
  expect(scheduler.types()).not.toContain('OFFERS');
  expect(why()).toContain('The role belongs to a team');
  harness.send({ kind: 'teams', teams: new Map() });
  harness.advance(5000);
  expect(scheduler.types()).toContain('OFFERS');
});

it('refuses an offer of such an agent that is older than the team', () => {
  const { harness, launch } = setUp({ supports_teams: false, teams: new Map() });
  harness.send({ kind: 'teams', teams: TEAMS });
  expect(launch(allowedProgram())).toContain('cannot confine');
});

it.each([
  { wanted: Infinity, expected: 2048 },
  { wanted: Infinity, quota: 1000, expected: 1000 },
  { wanted: 500, quota: 1000, expected: 500 },
  { wanted: 4000, request: 3000, expected: 3000 },
  { wanted: Infinity, role: 'other', expected: Infinity },
])('bounds the memory limit of a task and of a group member: %o', ({ expected, quota, request = 64, role, wanted }) => {
  for (const executor of [undefined, { ...EXECUTOR, type: 'DEFAULT' } as const]) {
    const { agent, harness, launch } = setUp(role === undefined ? {} : { role, user: 'nobody' });
    const quota_configs = quota === undefined ? [] : [{ role: 'shop', limits: { mem: { value: quota } } }];
    harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { quota_configs, force: true } });
    harness.advance(10_000);
    const limits = { cpus: { value: Infinity }, mem: { value: wanted } };
    const program = allowedProgram({ linux_info: { share_cgroups: executor === undefined } });
    launch({ ...program, limits, resources: res(`cpus:1;mem:${request}`).toWire() }, executor);
    expect(agent.received('run_tasks')[0]?.tasks?.[0]?.limits).toEqual({ ...limits, mem: { value: expected } });
  }
});

it.each([
  ['a former member', { role: 'shop', principal: 'ann' }, 'blog', 'ERROR'],
  ['a team, of a framework without a principal', { role: 'legacy' }, 'shop', 'ERROR'],
  ['a team, of its own framework without a principal', { role: 'shop' }, 'shop', 'SUBSCRIBED'],
  ['an account that has moved into a team', { role: 'legacy', principal: 'ann' }, 'shop', 'SUBSCRIBED'],
])('judges the resubscription of %s by the present roles, after a failover', (_who, info, role, expected) => {
  const first = new Harness();
  const original = first.scheduler({ ...info, user: USER, failover_timeout: 3600 });
  original.subscribe();
  const second = new Harness({ store: first.store, approver: createApprover({ hasAccounts: true }) });
  second.send({ kind: 'teams', teams: TEAMS });
  const successor = second.scheduler({ ...original.info, principal: 'ann', role, user: 'root' });
  successor.caller = { proof: 'token', principal: 'ann', level: 'operate', roles: [role] };
  successor.subscribe();
  expect(successor.types()[0]).toBe(expected);
  expect(second.core.view.frameworks.get(original.id)?.info.user).toBe(USER);
});

it.each([
  ['shop', USER, USER],
  ['shop', 'daemon', 'may not run as the host user "daemon"'],
  ['other', 'daemon', 'root'],
])('launches for a framework of root in role %s that resubscribes as %s: %s', (role, user, outcome) => {
  const { command, container } = allowedProgram();
  const program = { command: { ...command, user: undefined }, container };
  const launches: [Partial<mesos.TaskInfo>, mesos.ExecutorInfo?][] = [
    [program],
    [{ command: undefined, executor: { ...EXECUTOR, ...program } }],
    [
      { ...program, container: { ...container, type: 'MESOS', network_infos: undefined } },
      { ...EXECUTOR, type: 'DEFAULT', container: { type: 'MESOS', network_infos: container?.network_infos } },
    ],
  ];
  for (const args of launches) {
    const { agent, harness, launch, scheduler } = setUp({ role, user: 'root' });
    scheduler.info = { ...scheduler.info, user };
    scheduler.subscribe();
    expect(harness.effects).toContainEqual(
      expect.objectContaining({ level: 'warn', fields: expect.objectContaining({ requestedUser: user }) }),
    );
    const update_framework = { framework_info: scheduler.info };
    expect(scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework })).toEqual({ status: 200 });
    harness.settle();
    const refusal = launch(...args);
    const [sent] = agent.received('run_tasks');
    const effective = sent?.tasks?.[0]?.command?.user ?? sent?.executor?.command?.user ?? sent?.framework_info.user;
    expect(effective ?? refusal).toContain(outcome);
    expect(harness.core.view.frameworks.get(scheduler.id)?.info.user).toBe('root');
  }
});
