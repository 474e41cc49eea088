/** Tests the prompts, calls and waits of `task kill` and `framework teardown`. */
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { pause } from '../../../src/base/system/pause.js';
import { teardownFramework } from '../../../src/cli/cluster/framework/teardown-framework.js';
import { confirm } from '../../../src/cli/shared/input/confirm.js';
import { withinTimeout } from '../../../src/cli/shared/sessions/session.js';
import { TaskTerminationTracker } from '../../../src/cli/shared/tasks/termination-tracker.js';
import { killTasks } from '../../../src/cli/workloads/task/kill-tasks.js';
import { agentOf, FakeCluster, frameworkOf, INFO, PREFIX, taskOf } from './support/fake-cluster.js';
import { FakeConsole, type FakeConsoleOptions } from './support/fake-console.js';

const named = (...texts: readonly string[]) => texts.map((text) => ({ text, isWhole: false }));

const OPTIONS = {
  references: named('web.1'),
  filter: undefined,
  framework: undefined,
  yes: false,
  noInput: false,
  dryRun: false,
  wait: true,
  json: false,
};

function setUp(options: FakeConsoleOptions = {}, principal = 'ops') {
  const cluster = new FakeCluster({
    agents: [agentOf(1)],
    frameworks: [frameworkOf(1, { name: 'shop', principal, state: 'DISCONNECTED', usage: usageOf(3) })],
    tasks: [taskOf('web.1'), taskOf('web.2'), taskOf('old.1', { state: 'TASK_FAILED', place: 'COMPLETED' })],
  });
  const console = new FakeConsole(options);
  return { cluster, console, session: { client: cluster, console, timeoutMs: 300, nowMs: Date.now } };
}

function usageOf(tasks: number) {
  return { framework_id: { value: `${PREFIX}-0001` }, tasks };
}

describe('task kill', () => {
  it('shares one timeout signal among many requests without a Node warning', async () => {
    const warnings: Error[] = [];
    const note = (warning: Error) => warnings.push(warning);
    process.on('warning', note);
    await withinTimeout(60_000, 'the tasks', (signal) =>
      Promise.all(Array.from({ length: 50 }, () => pause(1, signal))),
    );
    await pause(1);
    process.removeListener('warning', note);
    expect(warnings).toEqual([]);
  });

  it('kills a single named task without a prompt and waits until it terminates', async () => {
    const { cluster, console, session } = setUp();
    expect(await killTasks(OPTIONS, session)).toBe(0);
    expect(cluster.killed).toEqual(['web.1']);
    expect(console.stdout).toBe('web.1 terminated: KILLED\n');
    expect(console.stderr).toBe('');
  });

  it('keeps waiting while a new leader does not know the task yet', async () => {
    const { cluster, console, session } = setUp();
    cluster.endState = undefined;
    const done = killTasks(OPTIONS, { ...session, timeoutMs: 10_000 });
    await expect.poll(() => cluster.killed).toEqual(['web.1']);
    cluster.publish({ type: 'SUBSCRIBED', subscribed: { info: INFO, heartbeat_interval_seconds: 1 } });
    cluster.publish({ type: 'SNAPSHOT_END' });
    cluster.publish({
      type: 'TASKS_UPDATED',
      tasks_updated: [taskOf('web.1', { state: 'TASK_KILLED', place: 'COMPLETED' })],
    });
    expect(await done).toBe(0);
    expect(console.stdout).toBe('web.1 terminated: KILLED\n');
  });

  it('stops waiting once all agents have reregistered with a new leader and the task is unknown', async () => {
    const { cluster, console, session } = setUp();
    cluster.endState = undefined;
    let awaited_agents = 1;
    const done = killTasks(OPTIONS, { ...session, timeoutMs: 10_000 });
    await expect.poll(() => cluster.killed).toEqual(['web.1']);
    cluster.find = () => Promise.resolve({ total: 0, awaited_agents: awaited_agents-- });
    cluster.publish({ type: 'SUBSCRIBED', subscribed: { info: INFO, heartbeat_interval_seconds: 1 } });
    cluster.publish({ type: 'HEARTBEAT' });
    cluster.publish({ type: 'SNAPSHOT_END' });
    cluster.publish({ type: 'HEARTBEAT' });
    expect(await done).toBe(0);
    expect(awaited_agents).toBeLessThan(0);
    expect(console.stdout).toBe('web.1 terminated: no longer known\n');
  });

  it('prompts before killing several tasks, naming them and the cluster', async () => {
    const { cluster, console, session } = setUp({ canPrompt: true, answers: ['y'] });
    expect(await killTasks({ ...OPTIONS, references: named('web.1', 'web.2') }, session)).toBe(0);
    expect(console.stderr).toBe('  web.1 RUNNING node-1\n  web.2 RUNNING node-1\nKill 2 tasks on prod? [y/N] ');
    expect(cluster.killed).toEqual(['web.1', 'web.2']);
  });

  it.each([[['n']], [['']], [[]]])('does nothing when the answer is %j', async (answers) => {
    const { cluster, console, session } = setUp({ canPrompt: true, answers });
    expect(await killTasks({ ...OPTIONS, references: named('web.1', 'web.2') }, session)).toBe(1);
    expect(cluster.killed).toEqual([]);
    expect(console.stderr).toMatch(/Nothing was changed\.\n$/);
    expect(console.stdout).toBe('');
  });

  it('kills nothing when confirmation is needed but prompting is impossible', async () => {
    const { cluster, session } = setUp();
    const options = { ...OPTIONS, references: named(), filter: 'state=RUNNING' };
    await expect(killTasks(options, session)).rejects.toMatchObject({ code: 'BAD_INPUT' });
    const terminal = setUp({ canPrompt: true, answers: ['y'] });
    await expect(killTasks({ ...options, noInput: true }, terminal.session)).rejects.toMatchObject({
      code: 'BAD_INPUT',
    });
    expect([...cluster.killed, ...terminal.cluster.killed]).toEqual([]);
  });

  it('skips the prompt with --yes and applies a filter only to live tasks', async () => {
    const { cluster, console, session } = setUp();
    expect(await killTasks({ ...OPTIONS, references: named(), filter: 'shop', yes: true }, session)).toBe(0);
    expect([...cluster.killed].sort()).toEqual(['web.1', 'web.2']);
    expect(console.stdout.split('\n').sort()).toEqual(['', 'web.1 terminated: KILLED', 'web.2 terminated: KILLED']);
  });

  it('has the master validate the kills with --dry-run, and kills nothing', async () => {
    const { cluster, console, session } = setUp();
    expect(await killTasks({ ...OPTIONS, references: named(), filter: 'shop', dryRun: true }, session)).toBe(0);
    expect([...cluster.killed].sort()).toEqual(['web.1?', 'web.2?']);
    expect(console.stdout).toContain('would kill web.1 RUNNING node-1\n');
  });

  it('resolves all references before it kills any task', async () => {
    const { cluster, session } = setUp();
    await expect(
      killTasks({ ...OPTIONS, references: named('web.1', 'nope', 'web'), yes: true }, session),
    ).rejects.toMatchObject({ code: 'NOT_FOUND', message: expect.stringContaining('"web" matches 2 tasks') });
    expect(cluster.killed).toEqual([]);
  });

  it('reports a task that has already terminated', async () => {
    const { cluster, console, session } = setUp();
    expect(await killTasks({ ...OPTIONS, references: named('old.1') }, session)).toBe(0);
    expect(console.stdout).toBe('old.1 had already terminated: FAILED\n');
    expect(cluster.killed).toEqual([]);
  });

  it('gives up waiting at the deadline', async () => {
    const { cluster, session } = setUp();
    cluster.endState = undefined;
    await expect(killTasks(OPTIONS, session)).rejects.toMatchObject({
      code: 'TIMEOUT',
      message: 'web.1 has not terminated within 0.3s; the kill continues',
      details: { pending: ['web.1'] },
    });
  });

  it('returns at once with --no-wait and reports that the kill awaits the agent', async () => {
    const { cluster, console, session } = setUp();
    cluster.endState = undefined;
    cluster.waitsForAgent = true;
    expect(await killTasks({ ...OPTIONS, wait: false }, session)).toBe(0);
    expect(console.stdout).toBe('web.1 will be killed, once its agent reconnects\n');
  });

  it('fails with OUTCOME_UNKNOWN when the leader is lost during the call', async () => {
    const { cluster, session } = setUp();
    cluster.refusal = new MesoError('OUTCOME_UNKNOWN', 'lost');
    await expect(killTasks(OPTIONS, session)).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      suggestions: ['mesoctl task show web.1'],
    });
  });

  it('tears down the framework only for a detached task', async () => {
    const other = setUp();
    await killTasks(OPTIONS, other.session);
    expect(other.cluster.tornDown).toEqual([]);
    const framework = { framework_id: { value: `${PREFIX}-0001` } };
    const client = new FakeCluster({
      frameworks: [frameworkOf(1, { principal: 'detached', state: 'DISCONNECTED' })],
      tasks: [taskOf('old.1', { ...framework, state: 'TASK_KILLED' })],
    });
    await killTasks({ ...OPTIONS, references: named('old.1') }, { ...other.session, client });
    expect(client.tornDown).toEqual([`${PREFIX}-0001`]);
  });

  it('keeps a detached framework that still has running tasks', async () => {
    const { cluster, session } = setUp({}, 'detached');
    await killTasks({ ...OPTIONS, references: named('old.1') }, session);
    expect(cluster.tornDown).toEqual([]);
  });

  it('prints an array with --json', async () => {
    const { console, session } = setUp();
    await killTasks({ ...OPTIONS, json: true }, session);
    expect(JSON.parse(console.stdout)).toMatchObject([{ id: 'web.1', state: 'TASK_KILLED', ended: true }]);
  });
});

describe('framework teardown', () => {
  const options = { reference: 'shop', yes: true, noInput: false, dryRun: false, json: false };

  it('prompts with the tasks that will be killed', async () => {
    const { cluster, console, session } = setUp({ canPrompt: true, answers: ['yes'] });
    expect(await teardownFramework({ ...options, yes: false }, session)).toBe(0);
    expect(console.stderr).toContain('web.1 RUNNING');
    expect(console.stderr).not.toContain('old.1');
    expect(console.stderr).toContain('and 1 more\n');
    expect(console.stderr).toContain(`Tear down shop (${PREFIX}-0001) and kill 3 tasks on prod? [y/N] `);
    expect(cluster.tornDown).toEqual([`${PREFIX}-0001`]);
  });

  it('does nothing in a dry run or when prompting is impossible', async () => {
    const { cluster, console, session } = setUp();
    expect(await teardownFramework({ ...options, dryRun: true }, session)).toBe(0);
    expect(console.stdout).toMatch(/^would tear down shop .* and kill 3 tasks\n {2}web\.1 RUNNING/);
    await expect(teardownFramework({ ...options, yes: false }, session)).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(cluster.tornDown).toEqual([]);
  });

  it('names the built-in scheduler, and does not select it by the name of a removed Marathon', async () => {
    const { console, session } = setUp();
    const builtIn = frameworkOf(2, { name: 'marathon', framework_id: { value: 'services-0123456789ab' } });
    const tearDown = (...frameworks: (typeof builtIn)[]) =>
      teardownFramework({ ...options, reference: 'marathon' }, { ...session, client: new FakeCluster({ frameworks }) });
    await expect(tearDown(builtIn, frameworkOf(1, { name: 'marathon', state: 'COMPLETED' }))).rejects.toMatchObject({
      code: 'AMBIGUOUS',
    });
    await tearDown(builtIn);
    expect(console.stdout).toMatch(/^Tore down the built-in scheduler /);
  });

  it('rejects a completed framework', async () => {
    const { session } = setUp();
    const client = new FakeCluster({ frameworks: [frameworkOf(1, { name: 'shop', state: 'COMPLETED' })] });
    await expect(teardownFramework(options, { ...session, client })).rejects.toMatchObject({ code: 'REFUSED' });
  });
});

describe('confirm', () => {
  it('lists ten items and counts the rest', async () => {
    const console = new FakeConsole({ canPrompt: true, answers: ['Y'] });
    const items = Array.from({ length: 31 }, (_, i) => `task ${i}`);
    expect(await confirm({ text: 'Kill 31 tasks on prod?', items }, { yes: false, noInput: false }, { console })).toBe(
      true,
    );
    expect(console.stderr.split('\n')).toHaveLength(12);
    expect(console.stderr).toContain('  task 9\n  and 21 more\nKill 31 tasks on prod? [y/N] ');
  });
});

describe('TaskTerminationTracker', () => {
  const subscribed = {
    type: 'SUBSCRIBED',
    time: 1,
    subscribed: { info: INFO, heartbeat_interval_seconds: 1 },
  } as const;
  const snapshot = (...tasks: ReturnType<typeof taskOf>[]) =>
    ({ type: 'SNAPSHOT', time: 1, snapshot: { tasks } }) as const;
  const end = { type: 'SNAPSHOT_END', time: 1 } as const;

  it('reports each termination once, from an update, a snapshot or a missing task', () => {
    const ends = new TaskTerminationTracker(['a', 'b', 'c', 'd'].map((id) => taskOf(id)));
    const told = [
      subscribed,
      snapshot(taskOf('a'), taskOf('b', { state: 'TASK_FAILED' }), taskOf('d'), taskOf('other')),
      end,
      { type: 'TASKS_UPDATED' as const, time: 2, tasks_updated: [taskOf('a', { state: 'TASK_KILLED' })] },
      { type: 'TASKS_REMOVED' as const, time: 2, tasks_removed: [taskOf('a')] },
    ].map((event) => ends.take(event).map(({ key, task }) => [key.split('/')[1], task?.state]));
    expect(told).toEqual([[], [['b', 'TASK_FAILED']], [['c', undefined]], [['a', 'TASK_KILLED']], []]);
    expect([...ends.pending]).toEqual([`${PREFIX}-0001/d`]);
  });

  it("does not report a task that is still running in a new master's snapshot", () => {
    const ends = new TaskTerminationTracker([taskOf('a')]);
    for (const event of [subscribed, snapshot(taskOf('a')), end, subscribed, snapshot(taskOf('a')), end])
      expect(ends.take(event)).toEqual([]);
  });
});
