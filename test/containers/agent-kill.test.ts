/**
 * Task termination on a real agent: kill policies, tasks that resist a kill, time limits, and framework teardown. No
 * process may outlive its task. See docs/reference/protocol.md#how-tasks-end.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Framework, findMarked, startAgentCluster, type Task } from '../e2e/agent-fixture.js';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

/** Longer than any test waits. */
const FOR_EVER_SECS = 3600;

/** Prints "ready", then answers SIGTERM with `onTerm`. */
const trap = (onTerm: string) => `trap '${onTerm}' TERM; echo ready; while :; do sleep 0.05; done`;
const secs = (statusAfter: { timestamp: number }, statusBefore: { timestamp: number }) =>
  statusAfter.timestamp - statusBefore.timestamp;

describe('task termination', () => {
  let cluster: Cluster;
  let framework: Framework;

  beforeAll(async () => {
    cluster = await startAgentCluster(['--executor-shutdown-grace-period', '3secs']);
    framework = await Framework.subscribe(cluster);
  });
  afterAll(() => cluster?.stop());

  async function startReady(command: string, info: object = {}): Promise<Task> {
    const task = await framework.start(command, { info });
    await task.reaches('TASK_RUNNING');
    await task.prints('ready');
    return task;
  }

  it('sends SIGTERM first, and reports TASK_KILLING and TASK_KILLED even for exit status 0', async () => {
    const task = await startReady(trap('echo got TERM; exit 0'));
    await task.kill();
    expect(await task.ended()).toMatchObject({ state: 'TASK_KILLED', message: 'Command exited with status 0' });
    expect(task.states()).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING', 'TASK_KILLED']);
    expect(task.stdout).toContain('got TERM');
  });

  it('does not send TASK_KILLING to a framework without that capability', async () => {
    const plain = await framework.makeRoom({ capabilities: [] });
    onTestFinished(() => framework.takeBack(plain));
    const task = await plain.start('sleep 100');
    await task.reaches('TASK_RUNNING');
    await task.kill();
    expect((await task.ended()).state).toBe('TASK_KILLED');
    expect(task.states()).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLED']);
  });

  it('sends SIGKILL after the grace period of the call, of the task, or the default of 3 s', async () => {
    const stubborn = trap('echo no');
    // A wrongly chosen grace period is either too short or never expires. test/unit/agent/tasks.test.ts checks the
    // upper bound.
    const policy = (graceSecs: number) => ({ kill_policy: { grace_period: { nanoseconds: graceSecs * 1e9 } } });
    const tasks = [
      await startReady(stubborn, policy(FOR_EVER_SECS)),
      await startReady(stubborn, policy(4)),
      await startReady(stubborn),
    ];
    await Promise.all([tasks[0]?.kill(4), tasks[1]?.kill(), tasks[2]?.kill()]);
    const took = [];
    for (const task of tasks) {
      const end = await task.ended();
      expect(end).toMatchObject({ state: 'TASK_KILLED', message: 'Command terminated with signal Killed' });
      took.push(secs(end, await task.reaches('TASK_KILLING')));
      expect(task.stdout).toContain('no');
    }
    for (const [i, graceSecs] of [4, 4, 3].entries()) expect(took[i]).toBeGreaterThanOrEqual(graceSecs - 0.02);
  });

  it('lets a second kill shorten the grace period but not extend it', async () => {
    const shortened = await startReady(trap('echo no'));
    const kept = await startReady(trap('echo no'));
    await shortened.kill(FOR_EVER_SECS);
    await kept.kill(1);
    await Promise.all([shortened.reaches('TASK_KILLING'), kept.reaches('TASK_KILLING')]);
    await shortened.kill(0.5);
    await kept.kill(FOR_EVER_SECS);
    for (const task of [shortened, kept]) {
      const end = await task.ended();
      expect(end.state).toBe('TASK_KILLED');
      expect(task.states().filter((state) => state === 'TASK_KILLING')).toHaveLength(1);
    }
  });

  it('sends SIGKILL immediately with a grace period of zero', async () => {
    const task = await startReady(trap('echo got TERM; exit 0'));
    await task.kill(0);
    expect((await task.ended()).message).toBe('Command terminated with signal Killed');
    expect(task.stdout).not.toContain('got TERM');
  });

  it.each([
    ['daemons of a task that is killed', (mark: string) => `${escapes(mark)}; echo ready; sleep 100`],
    ['daemons of a task that exits', (mark: string) => `${escapes(mark)}; echo ready; sleep 0.3; exit 3`],
    [
      'children that close all file descriptors',
      (mark: string) => `setsid sh -c 'exec <&- >&- 2>&-; ${loop(mark)}' & echo ready; sleep 100`,
    ],
    ['stopped processes', (mark: string) => `sh -c 'kill -STOP $$; # ${mark}' & echo ready; sleep 100`],
    ['a task that left its cgroup', (mark: string) => `${leaveCgroup}; echo ready; sh -c '${loop(mark)}'`],
  ])('leaves no process behind: %s', async (_what, command) => {
    const mark = `mark-${Math.random()}`;
    const task = await startReady(command(mark));
    if (!(await endsSoon(task))) {
      await until('all processes are running', () => findMarked(mark).length > 0);
      await task.kill(0.2);
    }
    const end = await task.ended();
    expect(end.state).toMatch(/^TASK_(KILLED|FAILED)$/);
    expect(findMarked(mark)).toEqual([]);
    expect(findMarked(task.containerId)).toEqual([]);
  });

  it('never runs the command of a task that is killed during its launch', async () => {
    let inTime = 0;
    // A fast agent sometimes starts all tasks before the kills arrive.
    for (let round = 0; inTime === 0 && round < 20; round++) {
      const tasks = await framework.startAll(Array.from({ length: 20 }, () => 'touch ran; sleep 100'));
      await Promise.all(tasks.map((task) => task.kill()));
      for (const task of tasks) {
        const end = await task.ended();
        expect(end.state).toBe('TASK_KILLED');
        // A task whose command was already released when the kill arrived has run, although it never reports
        // TASK_RUNNING.
        if (end.reason !== 'REASON_TASK_KILLED_DURING_LAUNCH') continue;
        inTime += 1;
        if (task.containerId !== undefined) expect(existsSync(join(task.sandbox, 'ran'))).toBe(false);
      }
    }
    expect(inTime).toBeGreaterThan(0);
  });

  it('fails a task that exceeds its max_completion_time, without TASK_KILLING', async () => {
    const runWithLimit = (seconds: number) =>
      framework.run(trap('echo no'), { info: { max_completion_time: { nanoseconds: seconds * 1e9 } } });
    // The limit counts from the launch. If it expires before the task runs on a busy machine, try a longer one.
    let { task, end } = await runWithLimit(1);
    for (let seconds = 2; !task.states().includes('TASK_RUNNING') && seconds <= 32; seconds *= 2)
      ({ task, end } = await runWithLimit(seconds));
    expect(end).toMatchObject({
      state: 'TASK_FAILED',
      reason: 'REASON_MAX_COMPLETION_TIME_REACHED',
      message: 'Command terminated with signal Killed',
    });
    expect(task.states()).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_FAILED']);
    const ample = { max_completion_time: { nanoseconds: FOR_EVER_SECS * 1e9 } };
    expect((await framework.run('true', { info: ample })).end.state).toBe('TASK_FINISHED');
  });

  it('kills the tasks of a torn-down framework, including those that ignore SIGTERM', async () => {
    const mark = `mark-${Math.random()}`;
    const other = await framework.makeRoom({});
    onTestFinished(() => framework.takeBack(other));
    const tasks = await other.startAll([`${loop(mark)}`, `trap "" TERM; setsid sh -c '${loop(mark)}' & ${loop(mark)}`]);
    await Promise.all(tasks.map((task) => task.reaches('TASK_RUNNING')));
    await until('all processes are running', () => findMarked(mark).length >= 3);
    await other.tearDown();
    await until('the processes are gone', () => findMarked(mark).length === 0);
  });
});

const loop = (mark: string) => `trap "" TERM HUP INT; while :; do sleep 0.05; done # ${mark}`;

/**
 * Returns a script that starts daemons which ignore signals: one by a double fork, one in a new session, and one
 * orphan.
 */
function escapes(mark: string): string {
  const daemon = `sh -c '${loop(mark)}'`;
  return `(${daemon} &) ; setsid ${daemon} & (setsid sh -c "nohup ${daemon} >/dev/null 2>&1 &"); sleep 0.2`;
}

/**
 * A script with which a root task moves itself and its init out of their cgroup. It uses the mount hidden under the
 * container's cgroup view.
 */
const leaveCgroup =
  "m=$(awk '/ - cgroup2 / { print $5; exit }' /proc/self/mountinfo); umount $m; for p in $$ 1; do echo $p > $m/cgroup.procs; done";

async function endsSoon(task: Task): Promise<boolean> {
  try {
    await task.ended(1_000);
    return true;
  } catch {
    return false;
  }
}
