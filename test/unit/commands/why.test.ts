/** Tests the request, text output, JSON schema and errors of `mesoctl why`. */

import { describe, expect, it } from 'vitest';
import { requestExplanation, type WhyRequest } from '../../../src/cli/inspect/why/run-why.js';
import { explainTask } from '../../../src/cli/inspect/why/why-task.js';
import { formatWhyExplanation, whyExplanationToJson } from '../../../src/cli/shared/output/why-output.js';
import {
  buildWhyCall,
  missingSubjectError,
  parseWhySubject,
  rejectInapplicableTaskFlags,
} from '../../../src/cli/shared/sessions/why-request.js';
import { compileConstraintGroups } from '../../../src/offers/allocator/offer-constraints.js';
import { describeFailedConstraint } from '../../../src/offers/explain/constraint-text.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { buildNoticeLabels } from '../../../src/wire/task-notices.js';
import { schemaErrors } from '../../harness/schemas.js';
import { agentOf, FakeCluster, frameworkOf, PREFIX, taskOf } from './support/fake-cluster.js';

const NOW = 1100;

const ANSWER: api.Response_Why = {
  summary: 'No offer of cpus 4: 2 agents are in use: the nearest, node-1, has cpus 1 of the 4 wanted free.',
  first_step: 'Wait for tasks to end, or free cpus 3 on node-1.',
  commands: ['mesoctl task list --filter host==node-1'],
  agents: 3,
  available: 0,
  reasons: [
    {
      code: 'IN_USE',
      message: '2 agents are in use',
      agents: 2,
      best_agent_id: { value: `${PREFIX}-S1` },
      best_hostname: 'node-1',
      best_available: [
        { name: 'cpus', type: 'SCALAR', scalar: { value: 1 } },
        { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31000, end: 31009 }] } },
      ],
      shortages: [{ name: 'cpus', wanted: 4, has: 1, lacks: 3 }],
      holders: [{ framework_id: { value: `${PREFIX}-0001` }, role: 'web', resources: [], since: 1000 }],
      behind: ['QUOTA_LIMIT'],
    },
    {
      code: 'DRF_ORDER',
      message: '1 agent is free and goes to others first',
      agents: 1,
      ahead: [{ role: 'web', framework_id: { value: 'f' }, share: 0.1, weight: 2 }],
      own: { framework_id: { value: 'g' }, share: 0.4, weight: 1 },
    },
  ],
  findings: [
    {
      agent_id: { value: `${PREFIX}-S1` },
      hostname: 'node-1',
      code: 'IN_USE',
      message: '1 agent is in use',
      behind: ['QUOTA_LIMIT'],
    },
  ],
};

class WhyCluster extends FakeCluster {
  readonly asked: api.Call_Why[] = [];
  answer = ANSWER;
  why(request: api.Call_Why): Promise<api.Response_Why> {
    this.asked.push(request);
    return Promise.resolve(this.answer);
  }
}

const cluster = () =>
  new WhyCluster({
    agents: [agentOf(17), agentOf(1)],
    frameworks: [frameworkOf(1, { name: 'shop' })],
    tasks: [taskOf('web.7f3a'), taskOf('web.11d0', { state: 'TASK_FAILED', message: 'exit 3' })],
    roles: [{ name: 'web' }],
  });

const ask = (client: WhyCluster, asked: Partial<WhyRequest>) =>
  requestExplanation(
    { client, nowMs: () => NOW * 1000 },
    {
      subject: undefined,
      query: {},
      flags: { framework: undefined, on: undefined, agents: false },
      signal: new AbortController().signal,
      ...asked,
    },
  );

describe('the WHY request', () => {
  it("carries the task's resources, role and constraints", () => {
    const flags = { cpus: '4', mem: '8G', ports: '3', role: 'eng', where: ['rack=b2', 'hostname~node-.*', 'ssd'] };
    expect(buildWhyCall(flags)).toEqual({
      role: 'eng',
      resources: [
        { name: 'cpus', type: 'SCALAR', scalar: { value: 4 } },
        { name: 'mem', type: 'SCALAR', scalar: { value: 8192 } },
        { name: 'ports', type: 'SCALAR', scalar: { value: 3 } },
      ],
      constraints: {
        groups: [
          {
            attribute_constraints: [
              { selector: { attribute_name: 'rack' }, predicate: { text_equals: { value: 'b2' } } },
              { selector: { pseudoattribute_type: 'HOSTNAME' }, predicate: { text_matches: { regex: 'node-.*' } } },
              { selector: { attribute_name: 'ssd' }, predicate: { exists: {} } },
            ],
          },
        ],
      },
    });
  });

  it.each(['rack==b2,ssd=1', 'rack = "b2" ,ssd=1', "rack='b2',ssd=1,"])(
    'accepts the constraint syntax of other tools: %s',
    (where) => {
      expect(buildWhyCall({ where: [where] })).toEqual(buildWhyCall({ where: ['rack=b2', 'ssd=1'] }));
    },
  );

  it.each([
    ['zone=eu-1', [true, false, true, false, false]],
    ['zone!=eu-1', [false, true, false, true, true]],
    ['zone', [true, true, true, true, false]],
  ])('takes the zone from the attribute, or else from the fault domain: %s', (where, expected) => {
    const agent = (attribute?: string, zone?: string): mesos.AgentInfo => ({
      hostname: 'node',
      ...(attribute === undefined
        ? {}
        : { attributes: [{ name: 'zone', type: 'TEXT' as const, text: { value: attribute } }] }),
      ...(zone === undefined ? {} : { domain: { fault_domain: { region: { name: 'eu' }, zone: { name: zone } } } }),
    });
    const agents = [agent('eu-1', 'eu-2'), agent('eu-2', 'eu-1'), agent(undefined, 'eu-1'), agent('eu-2'), agent()];
    const { constraints } = buildWhyCall({ where: [where, 'hostname=node'] });
    expect(agents.map((one) => compileConstraintGroups(constraints ?? {}).matches(one))).toEqual(expected);
    expect(describeFailedConstraint(constraints ?? {}, agent('eu-2', 'eu-3'))).toBe(
      where === 'zone=eu-1' ? 'zone = eu-1 (it has eu-2) or zone = eu-1 (it has eu-3)' : undefined,
    );
  });

  it.each([
    [{ cpus: 'four' }, '--cpus: "four" is not a number of at least 0.001'],
    [{ mem: '4X' }, '--mem: "4X" is not a size: write 512, 512M or 2G'],
    [{ gpus: '0.5' }, '--gpus: "0.5" is not a whole number'],
    [{ role: 'a//b' }, '--role: Role "a//b" must not contain two slashes in a row'],
    [{ where: ['=x'] }, '--where: invalid constraint "=x": use a form such as rack=b2, rack!=b2, rack~b.* or rack'],
  ])('rejects the invalid flags %j', (flags, message) => {
    expect(() => buildWhyCall(flags)).toThrow(message);
  });

  it('requires a complete subject and rejects flags that do not apply to it', () => {
    expect(parseWhySubject({ kind: 'agent', id: 'S1' })).toEqual({ kind: 'agent', reference: 'S1' });
    expect(parseWhySubject({})).toBeUndefined();
    expect(() => parseWhySubject({ kind: 'role' })).toThrow('missing role ID or name');
    expect(() => rejectInapplicableTaskFlags('task', { cpus: '4' })).toThrow('--cpus does not apply to "why task"');
    expect(() => rejectInapplicableTaskFlags('role', { role: 'eng' })).toThrow('--role does not apply to "why role"');
    rejectInapplicableTaskFlags('framework', { cpus: '4', role: 'eng', on: 'node-1' });
    expect(missingSubjectError().code).toBe('BAD_INPUT');
  });

  it.each([
    ['framework', 'shop', { framework_id: { value: `${PREFIX}-0001` } }],
    ['agent', 'node-17', { agent_id: { value: `${PREFIX}-S17` } }],
    ['role', 'web', { role: 'web' }],
    ['role', 'nobody/yet', { role: 'nobody/yet' }],
  ] as const)('names a %s by its full id', async (kind, reference, ids) => {
    const client = cluster();
    await ask(client, { subject: { kind, reference } });
    expect(client.asked).toHaveLength(1);
    expect(client.asked[0]).toMatchObject({ ...ids, max_findings: 20 });
  });

  it('may be narrowed to a framework and an agent', async () => {
    const client = cluster();
    await ask(client, { flags: { framework: 'shop', on: 'S17', agents: true } });
    expect(client.asked[0]).toMatchObject({
      framework_id: { value: `${PREFIX}-0001` },
      agent_id: { value: `${PREFIX}-S17` },
      max_findings: 1000,
    });
  });

  it('fails if an older master ignores that the resources are revocable', async () => {
    const client = cluster();
    const query = buildWhyCall({ cpus: '1', revocable: true });
    const answered = async (best_available: mesos.Resource[] | undefined) => {
      client.answer = { ...ANSWER, reasons: [{ code: 'AVAILABLE', message: 'free', agents: 1, best_available }] };
      return ask(client, { query });
    };
    await expect(answered(buildWhyCall({ cpus: '4' }).resources)).rejects.toMatchObject({ code: 'PROTOCOL' });
    await answered(query.resources);
  });

  it('is not sent for an unknown or ambiguous subject', async () => {
    const client = cluster();
    await expect(ask(client, { subject: { kind: 'task', reference: 'nope' } })).rejects.toMatchObject({
      code: 'NOT_FOUND',
    });
    await expect(ask(client, { subject: { kind: 'task', reference: 'web.' } })).rejects.toMatchObject({
      code: 'AMBIGUOUS',
    });
    await expect(ask(client, { subject: { kind: 'role', reference: 'wab' } })).rejects.toMatchObject({
      message: 'role "wab" not found. Did you mean web?',
    });
    expect(client.asked).toEqual([]);
  });
});

describe('the output of why', () => {
  it('has a summary, the first step and a table of reasons', () => {
    expect(formatWhyExplanation(ANSWER, { agents: false }).split('\n')).toEqual([
      ANSWER.summary,
      'Next:  Wait for tasks to end, or free cpus 3 on node-1.',
      'Try:   mesoctl task list --filter host==node-1',
      '',
      'CODE       AGENTS  ALSO         REASON',
      'IN_USE          2  QUOTA_LIMIT  2 agents are in use',
      'DRF_ORDER       1  -            1 agent is free and goes to others first',
      '',
    ]);
  });

  it('prints each command on its own line', () => {
    const commands = ['mesoctl project stop shop', 'mesoctl project start shop'];
    expect(formatWhyExplanation({ ...ANSWER, commands }, { agents: false })).toContain(
      '\nTry:   mesoctl project stop shop\n       mesoctl project start shop\n',
    );
  });

  it('lists individual agents with --agents', () => {
    expect(formatWhyExplanation(ANSWER, { agents: true }).split('\n').slice(3)).toEqual([
      '',
      'AGENT   CODE    ALSO         REASON',
      'node-1  IN_USE  QUOTA_LIMIT  1 agent is in use',
      'and 2 more',
      '',
    ]);
  });

  it('matches the JSON schema for every kind of subject', async () => {
    const client = cluster();
    for (const kind of ['framework', 'role', 'agent', 'task'] as const) {
      const reference = { framework: 'shop', role: 'web', agent: 'S1', task: '7f3a' }[kind];
      const { subject, answer } = await ask(client, { subject: { kind, reference } });
      expect(schemaErrors('why', whyExplanationToJson(subject, answer))).toEqual([]);
    }
    const { subject, answer } = await ask(client, {});
    expect(schemaErrors('why', whyExplanationToJson(subject, answer))).toEqual([]);
    expect(whyExplanationToJson(subject, answer)).toMatchObject({
      subject: { kind: 'request', id: null },
      reasons: [{ best_available: { cpus: 1, ports: 10 }, holders: [{ since: '1970-01-01T00:16:40.000Z' }] }, {}],
    });
  });
});

describe('explainTask', () => {
  const say = (facts: Partial<api.Task>, agent: Partial<api.Agent> = {}) => {
    const { summary, first_step } = explainTask({ task: taskOf('web.1', facts), agent: agentOf(1, agent) }, NOW);
    return [summary, first_step];
  };

  it.each<[Partial<api.Task>, string, string]>([
    [{}, 'web.1 has been RUNNING for 100s on node-1.', 'No action needed: the task is running.'],
    [
      { healthy: false },
      'web.1 has been RUNNING for 100s on node-1, and its health check is failing.',
      'Check its logs to see why it is unhealthy.',
    ],
    [
      { state: 'TASK_STAGING' },
      'web.1 has been STAGING for 100s on node-1: the agent is preparing it (sandbox, image, executor).',
      'Wait; after a minute, check its agent.',
    ],
    [
      {
        state: 'TASK_FAILED',
        reason: 'REASON_CONTAINER_LAUNCH_FAILED',
        message: 'Failed to launch container: no user x',
      },
      'web.1 terminated 100s ago on node-1: FAILED, launch: Failed to launch container: no user x (REASON_CONTAINER_LAUNCH_FAILED).',
      'Fix the reported error. The task never started, so there is no log.',
    ],
    [
      { state: 'TASK_FAILED', reason: 'REASON_EXECUTOR_TERMINATED', message: 'the machine was booted' },
      'web.1 terminated 100s ago on node-1: FAILED, executor: the machine was booted (REASON_EXECUTOR_TERMINATED).',
      'Launch it again: its executor terminated.',
    ],
    [
      { state: 'TASK_FAILED', reason: 'REASON_EXECUTOR_TERMINATED', executor_id: { value: 'crawler' } },
      'web.1 terminated 100s ago on node-1: FAILED, executor (REASON_EXECUTOR_TERMINATED).',
      "Check its executor's output for an error before you launch it again.",
    ],
    [
      { state: 'TASK_FINISHED' },
      'web.1 terminated 100s ago on node-1: FINISHED.',
      'No action needed: the task finished successfully.',
    ],
    [
      {
        state: 'TASK_FAILED',
        reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
        message: 'Memory limit exceeded.',
      },
      'web.1 terminated 100s ago on node-1: FAILED, OOM: Memory limit exceeded (REASON_CONTAINER_LIMITATION_MEMORY).',
      'Launch it again with more memory (--mem).',
    ],
    [
      { place: 'UNREACHABLE', state: 'TASK_UNREACHABLE' },
      'web.1 has been UNREACHABLE for 100s: its agent node-1 is not responding; the task may still be running.',
      'Restart the agent on node-1 if it is not running (mesoctl agent join): it then reports the current state of the task.',
    ],
    [
      { state: 'TASK_KILLED' },
      'web.1 terminated 100s ago on node-1: KILLED.',
      'No action needed: the task was killed on request.',
    ],
    [
      {
        state: 'TASK_KILLED',
        message: "Command terminated with signal Terminated: task 'db.1' of its group has failed",
      },
      "web.1 terminated 100s ago on node-1: KILLED: Command terminated with signal Terminated: task 'db.1' of its group has failed.",
      'Check why db.1 failed: its failure killed the task group.',
    ],
    [
      { state: 'TASK_KILLED', reason: 'REASON_CONTAINER_PREEMPTED' },
      'web.1 terminated 100s ago on node-1: KILLED, preempted (REASON_CONTAINER_PREEMPTED).',
      'Launch it again. If it must not be preempted, use non-revocable resources and a role that is not preemptible.',
    ],
    [
      { state: 'TASK_KILLED', reason: 'REASON_AGENT_DRAINING' },
      'web.1 terminated 100s ago on node-1: KILLED, draining (REASON_AGENT_DRAINING).',
      'Launch it again, and check the agent that it ran on.',
    ],
    [
      { state: 'TASK_KILLED', reason: 'REASON_FRAMEWORK_REMOVED' },
      'web.1 terminated 100s ago on node-1: KILLED (REASON_FRAMEWORK_REMOVED).',
      'Its framework was torn down, or stayed disconnected beyond its failover timeout.',
    ],
    [
      { state: 'TASK_KILLING' },
      'web.1 has been KILLING for 100s on node-1.',
      'Wait for the task to exit within its grace period.',
    ],
  ])('explains a task with %j', (facts, summary, step) => {
    expect(say(facts)).toEqual([summary, step]);
  });

  it('points to the log files of a Thermos process', () => {
    const task = taskOf('web.1', { state: 'TASK_FAILED', executor_id: { value: 'thermos-web.1' } });
    expect(explainTask({ task }, NOW).commands).toContain('mesoctl task get web.1 sandbox/.logs/PROCESS/0/stderr -o -');
  });

  it('reports the last check result of a task that was killed as unhealthy', () => {
    const message = 'Health check failed (3 of 3): it answered 503';
    const told: mesos.TaskStatus = {
      task_id: { value: 'web.1' },
      state: 'TASK_RUNNING',
      reason: 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED',
      message,
    };
    const task = taskOf('web.1', { state: 'TASK_KILLED', healthy: false, message: 'Command exited with status 0' });
    const { framework_id, task_id } = task;
    const detail = {
      name: 'web',
      task_id,
      framework_id,
      agent_id: { value: 'S1' },
      state: task.state,
      statuses: [told],
    };
    const { summary, first_step } = explainTask({ task, agent: agentOf(1), task_detail: detail }, NOW);
    expect(summary).toBe(`web.1 terminated 100s ago on node-1: KILLED, unhealthy: ${message}.`);
    expect(first_step).toBe('Check its logs to see why it was unhealthy.');
  });

  it('reports a kill after the grace period, and the flag to change', () => {
    const task = taskOf('web.1', { state: 'TASK_KILLED' });
    const { framework_id, state, task_id } = task;
    const statuses = [{ task_id, state, labels: { labels: buildNoticeLabels({ killedAfterGraceSeconds: 10 }) } }];
    const task_detail = { name: 'web', task_id, framework_id, agent_id: { value: 'S1' }, state, statuses };
    const { summary, first_step } = explainTask({ task, task_detail }, NOW);
    expect(summary).toContain('SIGKILL after the grace period of 10s');
    expect(first_step).toContain('--grace');
  });

  it('advises waiting for a disconnected agent', () => {
    expect(say({ state: 'TASK_STARTING' }, { state: 'DISCONNECTED' })).toEqual([
      'web.1 has been STARTING for 100s on node-1, which is DISCONNECTED.',
      'Wait for its agent. Restart the agent on node-1 if it is not running (mesoctl agent join).',
    ]);
  });
});
