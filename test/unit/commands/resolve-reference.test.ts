/** Tests how a reference that the user typed resolves to one task, agent or framework. */
import { describe, expect, it } from 'vitest';
import {
  AGENT_REFERENCE_KIND,
  closestName,
  FRAMEWORK_REFERENCE_KIND,
  type ReferenceKind,
  resolveReference,
  TASK_REFERENCE_KIND,
} from '../../../src/cli/shared/sessions/resolve-reference.js';
import { FRAMEWORK_ID_DIGITS, FRAMEWORK_ID_PREFIX } from '../../../src/wire/app-reservations.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { agentOf, FakeCluster, frameworkOf, PREFIX, taskOf } from './support/fake-cluster.js';

const cluster = new FakeCluster({
  agents: [agentOf(17), agentOf(1)],
  frameworks: [frameworkOf(1, { name: 'shop' }), frameworkOf(2)],
  tasks: [
    taskOf('web.7f3a'),
    taskOf('web.11d0', { state: 'TASK_STAGING' }),
    taskOf('etl.44'),
    taskOf('etl.44', { framework_id: { value: `${PREFIX}-0002` } }),
  ],
});
const BUILT_IN = `${FRAMEWORK_ID_PREFIX}${'0'.repeat(FRAMEWORK_ID_DIGITS)}`;
const { signal } = new AbortController();
const unreachable = { state: 'TASK_UNREACHABLE', place: 'UNREACHABLE' } as const;
const ended = (id: string, launched_at: number) =>
  taskOf(id, { state: 'TASK_KILLED', place: 'COMPLETED', launched_at });
const find = (of: ReferenceKind, reference: string, frameworkId?: string) =>
  resolveReference(cluster, of, reference, { signal, frameworkId, isDestructive: false });

describe('resolveReference', () => {
  it.each(['web.7f3a', 'web.7', '7f3a'])('finds a task by %s', async (reference) => {
    expect((await find(TASK_REFERENCE_KIND, reference)).task?.task_id.value).toBe('web.7f3a');
  });

  it.each([`${PREFIX}-S17`, 'S17', 'node-17'])('finds an agent by %s', async (reference) => {
    expect((await find(AGENT_REFERENCE_KIND, reference)).agent?.hostname).toBe('node-17');
  });

  it.each([
    ['one app', 'web', BUILT_IN, ['app logs web', 'the full id']],
    ['two apps', 'shop_web', BUILT_IN, ['the full id']],
    ['another framework', 'web', `${PREFIX}-0001`, ['the full id']],
  ])("suggests the app's command only if all matches belong to it: %s", async (_, second, value, suggestions) => {
    const ids = ['web.instance-1._app.1', `${second}.instance-2._app.1`];
    const tasks = ids.map((id) => taskOf(id, { name: 'web', framework_id: { value } }));
    const options = { signal, isDestructive: false, suggestForApp: (app: string) => `app logs ${app}` };
    await expect(
      resolveReference(new FakeCluster({ tasks }), TASK_REFERENCE_KIND, 'web', options),
    ).rejects.toMatchObject({ code: 'AMBIGUOUS', suggestions });
  });

  it('rejects an ambiguous reference and lists the candidates', async () => {
    await expect(find(TASK_REFERENCE_KIND, 'web')).rejects.toMatchObject({
      code: 'AMBIGUOUS',
      message: '"web" matches 2 tasks: web.7f3a RUNNING node-1 shop · web.11d0 STAGING node-1 shop.',
      suggestions: ['the full id'],
      details: { total: 2, candidates: [{ id: 'web.7f3a' }, { id: 'web.11d0' }] },
    });
  });

  it.each<[string, readonly api.Task[], string]>([
    [
      'the active task, not its predecessors',
      [taskOf('web.2', { launched_at: 20 }), ended('web.3', 30), ended('web.1', 10)],
      'web.2',
    ],
    [
      'the active task, although another has an unacknowledged terminal update',
      [taskOf('web.3', { state: 'TASK_KILLED', launched_at: 30 }), taskOf('web.2', { launched_at: 20 })],
      'web.2',
    ],
    ['the reachable task', [taskOf('web.1'), taskOf('web.2', unreachable)], 'web.1'],
    ['the newest when none is alive', [ended('web.1', 10), ended('web.3', 30), ended('web.2', 20)], 'web.3'],
  ])('resolves a name that several tasks share to %s', async (_what, tasks, expected) => {
    const found = await resolveReference(new FakeCluster({ tasks }), TASK_REFERENCE_KIND, 'web', {
      signal,
      isDestructive: false,
    });
    expect(found.task?.task_id.value).toBe(expected);
  });

  it.each<[string, readonly api.Task[], string]>([
    ['two running tasks', [taskOf('web.1'), taskOf('web.2')], 'web'],
    ['an unreachable task that may still be running', [taskOf('web.1'), taskOf('web.2', unreachable)], 'web'],
    ['a partial id', [taskOf('web.1'), ended('web.2', 20)], 'web.'],
  ])('fails with AMBIGUOUS for a destructive command: %s', async (_what, tasks, reference) => {
    await expect(
      resolveReference(new FakeCluster({ tasks }), TASK_REFERENCE_KIND, reference, {
        signal,
        isDestructive: true,
        isStrict: true,
      }),
    ).rejects.toMatchObject({
      code: 'AMBIGUOUS',
    });
  });

  it('resolves a shared name to the active agent or framework, except for a destructive command', async () => {
    const changed = new FakeCluster({
      agents: [agentOf(1, { hostname: 'node' }), agentOf(2, { hostname: 'node', state: 'UNREACHABLE' })],
      frameworks: [frameworkOf(1, { name: 'shop', state: 'COMPLETED' }), frameworkOf(2, { name: 'shop' })],
    });
    const agent = await resolveReference(changed, AGENT_REFERENCE_KIND, 'node', { signal, isDestructive: false });
    expect(agent.agent?.agent_id.value).toBe(`${PREFIX}-S1`);
    const framework = await resolveReference(changed, FRAMEWORK_REFERENCE_KIND, 'shop', {
      signal,
      isDestructive: false,
    });
    expect(framework.framework?.framework_id.value).toBe(`${PREFIX}-0002`);
    await expect(
      resolveReference(changed, AGENT_REFERENCE_KIND, 'node', { signal, isDestructive: true, isStrict: true }),
    ).rejects.toMatchObject({
      code: 'AMBIGUOUS',
    });
  });

  it('distinguishes tasks with the same id by their framework', async () => {
    await expect(find(TASK_REFERENCE_KIND, 'etl.44')).rejects.toMatchObject({
      code: 'AMBIGUOUS',
      suggestions: ['--framework ID with the id of its framework'],
    });
    const found = await find(TASK_REFERENCE_KIND, 'etl.44', `${PREFIX}-0002`);
    expect(found.task?.framework_id.value).toBe(`${PREFIX}-0002`);
  });

  it('suggests a similar name when nothing matches', async () => {
    await expect(find(AGENT_REFERENCE_KIND, 'nod-17')).rejects.toMatchObject({
      code: 'NOT_FOUND',
      message: 'agent "nod-17" not found. Did you mean node-17?',
      suggestions: ['mesoctl agent list'],
    });
    await expect(find(AGENT_REFERENCE_KIND, 'zebra')).rejects.toMatchObject({ message: 'agent "zebra" not found.' });
    await expect(find(AGENT_REFERENCE_KIND, ' ')).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  it('says that the task may be on an agent that has not returned to a new leader', async () => {
    const client = { find: () => Promise.resolve({ total: 0, matches: [], awaited_agents: 3 }) };
    await expect(
      resolveReference(client, TASK_REFERENCE_KIND, 'web', { signal, isDestructive: false }),
    ).rejects.toMatchObject({
      code: 'NOT_FOUND',
      message:
        'task "web" not found. 3 agents have not re-registered with the new leader yet, so the result may be incomplete.',
      details: { awaited_agents: 3 },
    });
  });

  it('tolerates one typo per three letters in suggestions, and two at most', () => {
    expect(closestName('wbe', ['web'])).toBeUndefined();
    expect(closestName('nod-17', ['node-71', 'node-17', undefined])).toBe('node-17');
    expect(closestName('ab', ['ac', 'cd'])).toBe('ac');
    expect(closestName('abcdefghijkl', ['abcdefghixyz'])).toBeUndefined();
  });
});

describe('a destructive command', () => {
  it('does not take the full ID of a removed agent for a prefix', async () => {
    const rest = new FakeCluster({ agents: [agentOf(17)] });
    const select = (reference: string, isDestructive: boolean) =>
      resolveReference(rest, AGENT_REFERENCE_KIND, reference, { signal, isDestructive });
    await expect(select(`${PREFIX}-S1`, true)).rejects.toMatchObject({ details: { did_you_mean: `${PREFIX}-S17` } });
    for (const match of [await select(`${PREFIX}-S1`, false), await select(`${PREFIX}-S`, true)])
      expect(match.agent?.hostname).toBe('node-17');
  });

  it("accepts a removed Marathon's name for the built-in scheduler only as a filter", async () => {
    const matches = [{ framework: frameworkOf(1, { framework_id: { value: BUILT_IN }, name: 'marathon' }) }];
    const client = { find: async () => ({ total: 1, matches, deleted: { id: 'old', name: 'marathon', time: 1 } }) };
    const select = (isStrict: boolean) =>
      resolveReference(client, FRAMEWORK_REFERENCE_KIND, 'marathon', { signal, isDestructive: true, isStrict });
    await expect(select(true)).rejects.toMatchObject({ code: 'NOT_FOUND', details: { candidate: BUILT_IN } });
    expect(await select(false)).toBe(matches[0]);
  });
});
