/** Tests which status updates result from checks and health checks (docs/reference/protocol.md#checks-of-tasks). */
import { describe, expect, test } from 'vitest';
import type { TaskCheckResult } from '../../../src/daemon/agent/core/protocol.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { UNLIMITED_GRACE_SECONDS } from '../../../src/wire/health-grace.js';
import { CoreHarness, frameworkInfo, statesOf } from './core-harness.js';

const HTTP: mesos.HealthCheck = { type: 'HTTP', http: { port: 31_000 } };
const EAGER: mesos.HealthCheck = { ...HTTP, delay_seconds: 0, grace_period_seconds: 0 };
const COMMAND: mesos.CheckInfo = { type: 'COMMAND', command: { command: { value: 'ready' } }, delay_seconds: 0 };

const answered = (statusCode: number): TaskCheckResult => ({ kind: 'answered', statusCode });
const exited = (exitCode: number): TaskCheckResult => ({ kind: 'exited', exitCode });
const FAILED: TaskCheckResult = { kind: 'failed', message: 'Command timed out after 20secs' };
const UNAVAILABLE: TaskCheckResult = { kind: 'unavailable', message: 'no' };

class CheckedTaskFixture {
  agent = new CoreHarness();
  readonly #asked = new Set<string>();
  readonly containerId: string;
  readonly started: readonly mesos.TaskStatus[];

  constructor(task: Partial<mesos.TaskInfo>) {
    const framework_info = frameworkInfo(['PARTITION_AWARE', 'TASK_KILLING_STATE']);
    this.containerId = this.agent.start('t1', task, { framework_info });
    this.started = this.agent.drain();
  }

  /** Advances time until the check is due, completes it with `result`, and returns the resulting updates. */
  find(result: TaskCheckResult, check: 'check' | 'health' = 'health'): mesos.TaskStatus[] {
    for (let waitedMs = 0; !this.isAsked(check); waitedMs += 100) {
      if (waitedMs > 60_000) throw new Error('no check is due');
      this.agent.advance(100);
    }
    this.answer(result, check);
    return this.agent.drain();
  }

  isAsked(check: 'check' | 'health' = 'health'): boolean {
    for (const effect of this.agent.take('check')) this.#asked.add(effect.check.kind);
    return this.#asked.delete(check);
  }

  answer(result: TaskCheckResult, check: 'check' | 'health' = 'health'): void {
    this.agent.post({ kind: 'check-ended', containerId: this.containerId, taskId: 't1', check, result });
  }
}

describe('a check', () => {
  test('sends an update only when its result changes', () => {
    const task = new CheckedTaskFixture({ check: COMMAND });
    const told = [exited(1), exited(1), exited(0), exited(0), FAILED, FAILED, exited(0)].map((result) =>
      task.find(result, 'check').map(({ check_status }) => check_status?.command),
    );
    expect(told).toEqual([[{ exit_code: 1 }], [], [{ exit_code: 0 }], [], [{}], [], [{ exit_code: 0 }]]);
  });

  test('sends no update if it fails before its first result, or cannot be run', () => {
    const task = new CheckedTaskFixture({ check: COMMAND });
    expect([FAILED, FAILED, UNAVAILABLE].flatMap((result) => task.find(result, 'check'))).toEqual([]);
    task.find(exited(0), 'check');
    expect(task.find(UNAVAILABLE, 'check')).toEqual([]);
  });

  test('repeats the last task status with the check result and a new UUID', () => {
    const task = new CheckedTaskFixture({ check: { type: 'HTTP', http: { port: 80 }, delay_seconds: 0 } });
    const [update] = task.find(answered(404), 'check');
    const running = task.started.at(-1);
    expect(update).toMatchObject({
      state: 'TASK_RUNNING',
      source: 'SOURCE_EXECUTOR',
      reason: 'REASON_TASK_CHECK_STATUS_UPDATED',
      check_status: { type: 'HTTP', http: { status_code: 404 } },
      container_status: running?.container_status,
      executor_id: running?.executor_id,
    });
    expect(update?.uuid).not.toEqual(running?.uuid);
  });

  test('has an empty check_status in each update that changes the task state', () => {
    const task = new CheckedTaskFixture({ check: { type: 'TCP', tcp: { port: 80 }, delay_seconds: 0 } });
    expect(task.find({ kind: 'connected', succeeded: false }, 'check')[0]?.check_status?.tcp).toEqual({
      succeeded: false,
    });
    task.agent.kill('t1');
    task.agent.terminate(task.containerId, { waitStatus: 15 });
    const statuses = [...task.started, ...task.agent.drain()];
    expect(statesOf(statuses)).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING', 'TASK_KILLED']);
    for (const status of statuses) expect(status.check_status).toEqual({ type: 'TCP', tcp: {} });
  });

  test('never kills the task, regardless of its result', () => {
    const task = new CheckedTaskFixture({ check: COMMAND });
    for (let i = 0; i < 20; i++) task.find(i % 2 === 0 ? exited(1) : FAILED, 'check');
    expect(task.agent.take('terminate-container')).toEqual([]);
  });
});

describe('a health check', () => {
  const healthOf = (statuses: readonly mesos.TaskStatus[]) => statuses.map(({ healthy }) => healthy);

  test('reports the first success, every failure, and the first success after a failure', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, consecutive_failures: 3 } });
    expect(healthOf(task.started)).toEqual([undefined, undefined]);
    const told = [200, 399, 400, 503, 200, 204, 199].map((status) => healthOf(task.find(answered(status))));
    expect(told).toEqual([[true], [], [false], [false], [true], [], [false]]);
  });

  test('includes the cause in the message of a failure, and clears it on success', () => {
    const task = new CheckedTaskFixture({ health_check: EAGER });
    const [failure] = task.find(answered(503));
    expect(failure).toMatchObject({
      state: 'TASK_RUNNING',
      reason: 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED',
      message: 'Health check failed (1 of 3): received HTTP status 503',
    });
    expect(task.find(answered(200))[0]?.message).toBeUndefined();
  });

  test('omits the threshold from the message of a check that never kills', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, consecutive_failures: 2 ** 32 - 1 } });
    expect(task.find(answered(503))[0]?.message).toBe('Health check failed (1 in a row): received HTTP status 503');
  });

  test('kills the task gracefully after consecutive failures and marks TASK_KILLED unhealthy', () => {
    const task = new CheckedTaskFixture({ health_check: EAGER, kill_policy: { grace_period: { nanoseconds: 7e9 } } });
    expect([503, 503].flatMap((status) => statesOf(task.find(answered(status))))).toHaveLength(2);
    expect(task.agent.take('terminate-container')).toEqual([]);
    const end = task.find(FAILED);
    expect(end.map(({ healthy, state }) => [state, healthy])).toEqual([
      ['TASK_RUNNING', false],
      ['TASK_KILLING', undefined],
    ]);
    expect(task.agent.take('terminate-container')).toMatchObject([{ containerId: task.containerId }]);
    task.agent.advance(6_999);
    expect(task.agent.take('destroy-container')).toEqual([]);
    task.agent.terminate(task.containerId, { waitStatus: 0 });
    expect(task.agent.drain()).toMatchObject([{ state: 'TASK_KILLED', healthy: false }]);
  });

  test.each([0, 1])('kills at the first failure if consecutive_failures is %s', (consecutive_failures) => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, consecutive_failures } });
    task.find(answered(500));
    expect(task.agent.take('terminate-container')).toHaveLength(1);
  });

  test('ignores failures in the grace period until the first success', () => {
    const health_check = { ...EAGER, grace_period_seconds: 25, consecutive_failures: 1 };
    const slow = new CheckedTaskFixture({ health_check });
    expect([503, 503, 503].flatMap((status) => slow.find(answered(status)))).toEqual([]);
    expect(healthOf(slow.find(answered(503)))[0]).toBe(false);
    const quick = new CheckedTaskFixture({ health_check });
    quick.find(answered(200));
    expect(healthOf(quick.find(answered(503)))[0]).toBe(false);
  });

  test('with an unlimited grace period reports a failing start after three intervals, and kills only after a success', () => {
    const health_check = {
      ...EAGER,
      grace_period_seconds: UNLIMITED_GRACE_SECONDS,
      interval_seconds: 9.9,
      consecutive_failures: 1,
    };
    const task = new CheckedTaskFixture({ health_check });
    expect([503, 503, 503].flatMap((status) => task.find(answered(status)))).toEqual([]);
    const failures = [503, 503, 503].flatMap((status) => task.find(answered(status)));
    expect(failures.at(-1)).toMatchObject({ healthy: false, message: expect.stringMatching(/\(\d in a row\).*503/) });
    task.find(answered(200));
    expect(task.agent.take('terminate-container')).toEqual([]);
    task.find(answered(503));
    expect(task.agent.take('terminate-container')).toHaveLength(1);
  });

  test.each([-3_600_000, 3_600_000])('keeps its grace period when the wall clock jumps by %i ms', (changeMs) => {
    const task = new CheckedTaskFixture({
      health_check: { ...EAGER, grace_period_seconds: 25, consecutive_failures: 1 },
    });
    task.agent.unixMs += changeMs;
    expect([503, 503, 503].flatMap((status) => task.find(answered(status)))).toEqual([]);
    expect(healthOf(task.find(answered(503)))[0]).toBe(false);
  });

  test('leaves the failure count unchanged when it cannot be run', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, consecutive_failures: 2 } });
    task.find(answered(500));
    expect([UNAVAILABLE, UNAVAILABLE].flatMap((result) => task.find(result))).toEqual([]);
    task.find(answered(500));
    expect(task.agent.take('terminate-container')).toHaveLength(1);
  });

  test('preserves the check status in its updates, and vice versa', () => {
    const task = new CheckedTaskFixture({ check: COMMAND, health_check: EAGER });
    task.find(exited(4), 'check');
    expect(task.find(answered(200))[0]).toMatchObject({ healthy: true, check_status: { command: { exit_code: 4 } } });
    expect(task.find(exited(5), 'check')[0]).toMatchObject({ healthy: true });
  });
});

describe('check scheduling', () => {
  test('waits for the delay, then for the interval after each completed run', () => {
    const task = new CheckedTaskFixture({ health_check: HTTP });
    task.agent.advance(14_999);
    expect(task.isAsked()).toBe(false);
    task.agent.advance(1);
    expect(task.agent.take('check')).toMatchObject([{ check: { containerId: task.containerId, timeoutMs: 20_000 } }]);
    task.agent.advance(60_000);
    expect(task.isAsked()).toBe(false);
    task.answer(answered(200));
    task.agent.advance(9_999);
    expect(task.isAsked()).toBe(false);
    task.agent.advance(1);
    expect(task.isAsked()).toBe(true);
  });

  test('applies a minimum interval and a maximum timeout when both are 0', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, interval_seconds: 0, timeout_seconds: 0 } });
    task.agent.advance(0);
    expect(task.agent.take('check')).toMatchObject([{ check: { timeoutMs: 3_600_000 } }]);
    task.answer(answered(200));
    task.agent.advance(99);
    expect(task.isAsked()).toBe(false);
  });

  test('stops when the task is being killed or has terminated', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, consecutive_failures: 1 } });
    task.agent.advance(0);
    expect(task.isAsked()).toBe(true);
    task.agent.kill('t1', 600_000);
    task.agent.drain();
    task.answer(answered(500));
    task.agent.advance(60_000);
    expect(task.isAsked()).toBe(false);
    task.agent.terminate(task.containerId, { waitStatus: 15 });
    task.answer(answered(500));
    expect(task.agent.drain().map(({ healthy, state }) => [state, healthy])).toEqual([['TASK_KILLED', undefined]]);
  });
});

describe('after a restart of the agent', () => {
  const restart = (task: CheckedTaskFixture) => {
    task.agent = task.agent.restart({ containerStates: new Map([[task.containerId, { state: 'running', pid: 100 }]]) });
    task.agent.drain();
  };

  test('checks resume with their failure count and without the initial delay', () => {
    const task = new CheckedTaskFixture({ health_check: { ...EAGER, delay_seconds: 12, grace_period_seconds: 5 } });
    task.find(answered(500));
    task.find(answered(500));
    restart(task);
    task.agent.advance(10_000);
    expect(task.isAsked()).toBe(true);
    task.answer(answered(500));
    expect(task.agent.drain()[0]?.message).toBe('Health check failed (3 of 3): received HTTP status 500');
    restart(task);
    task.agent.terminate(task.containerId, { waitStatus: 15 });
    expect(task.agent.drain()).toMatchObject([{ state: 'TASK_KILLED', healthy: false }]);
  });

  test('unchanged check results are not reported again', () => {
    const task = new CheckedTaskFixture({ check: COMMAND, health_check: EAGER });
    task.find(exited(1), 'check');
    task.find(answered(200));
    restart(task);
    expect([...task.find(exited(1), 'check'), ...task.find(answered(200))]).toEqual([]);
  });
});

test('check updates are capped at 100 while unacknowledged, and resume with the latest result', () => {
  const task = new CheckedTaskFixture({ check: COMMAND });
  for (let i = 0; i < 250; i++) {
    task.agent.advance(10_000);
    task.answer(exited(i), 'check');
  }
  expect(task.agent.core.view.pendingUpdates).toBe(100);
  task.agent.drain();
  expect(task.find(exited(7), 'check')[0]?.check_status?.command?.exit_code).toBe(7);
});
