/** The master applies a team's policy to every launch in its roles, and offers it only agents that can confine it. */
import { expect, it } from 'vitest';
import { createExplainMasterState } from '../../../src/daemon/master/core/read/explain-context.js';
import { Resources } from '../../../src/offers/resources/resources.js';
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
  return { harness, launch, scheduler, why };
}

it.each(VIOLATIONS)('refuses a task, a group member and a custom executor, naming %s (%#)', (key, program) => {
  expect(setUp().launch(program)).toContain(key);
  expect(setUp().launch(program, { ...EXECUTOR, type: 'DEFAULT' })).toContain(key);
  expect(setUp().launch({ command: undefined, executor: { ...EXECUTOR, ...program } })).toContain(key);
});

const withParameter = (key: string, value: string) => ({
  labels: { labels: dockerSemanticsLabels({ parameters: [{ key, value }], usesImageHealthCheck: false }) },
});

it.each<[string, Partial<mesos.TaskInfo>]>([
  ['"networks"', allowedProgram({ network_infos: [{}] })],
  ['"networks"', { command: undefined, executor: { ...EXECUTOR, ...allowedProgram({ network_infos: [] }) } }],
  ['"host_user"', { health_check: { type: 'COMMAND', command: { value: 'true', user: 'root' } } }],
  ['"host_user"', { check: { type: 'COMMAND', command: { command: { value: 'true', user: 'root' } } } }],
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
