import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { runFactsOf } from '../../../src/services/core/read/job-facts.js';
import { judgeRun } from '../../../src/services/diagnosis/run-verdict.js';
import { formatDownloadMessage } from '../../../src/wire/download-progress.js';
import { formatLaunchWait, launchWaitLabel } from '../../../src/wire/launch-wait.js';
import { JobSimulation, jobSpec } from '../../sim/services/job-simulation.js';
import { appSpec } from '../../sim/services/specs.js';

const MINUTE = 60_000;

function messageAt(megabytes: number): string {
  const sizes = { bytes: megabytes * 2 ** 20, total_bytes: 100 * 2 ** 20 };
  return formatDownloadMessage({ uri: 'docker://big:1', files_done: 0, files: 1, ...sizes });
}

/** Launches one task of an app or of a job, and lets its agent confirm it. */
function launch(kind: 'app' | 'job', options: { launchTimeoutMs?: number; timeoutSeconds?: number } = {}) {
  const { launchTimeoutMs, timeoutSeconds } = options;
  const world = new JobSimulation({ core: { launchTimeoutMs } });
  if (kind === 'app')
    world.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w'), basedOn: null }], force: false });
  else {
    world.answerTo({ type: 'put-job', spec: jobSpec([], { timeoutSeconds }) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
  }
  world.advance(10);
  const task = assertPresent([...world.cluster.tasks.values()][0], 'a task was launched');
  world.cluster.update(task.id, 'TASK_STARTING');
  world.settle();
  const download = (minutes: number) => {
    for (let minute = 1; minute <= minutes; minute++) {
      world.cluster.update(task.id, 'TASK_STARTING', { message: messageAt(minute) });
      world.advance(MINUTE);
    }
  };
  const failure = () => (kind === 'app' ? world.core.view.lastFailureOf('/w') : world.runs[0])?.message;
  return { download, failure, task, world };
}

describe.each(['app', 'job'] as const)('the launch timeout (%s)', (kind) => {
  it('does not expire while a download advances, and expires five minutes after it stalls', () => {
    const { download, failure, task, world } = launch(kind);
    download(20);
    world.advance(4 * MINUTE - 1_000);
    expect(task.state).toBe('TASK_STARTING');
    world.advance(2_000);
    expect(task.state).toBe('TASK_KILLED');
    expect(failure()).toMatch(/no progress for 5m.*image big:1, 20M of 100M.*--task-launch-timeout/);
  });

  it('is configurable', () => {
    const { task, world } = launch(kind, { launchTimeoutMs: 30 * MINUTE });
    world.advance(29 * MINUTE);
    expect(task.state).toBe('TASK_STARTING');
    world.advance(2 * MINUTE);
    expect(task.state).toBe('TASK_KILLED');
  });

  it('does not expire while the scheduler is disconnected from the master', () => {
    const { task, world } = launch(kind);
    world.cluster.disconnect();
    world.post({ kind: 'disconnected' });
    world.cluster.update(task.id, 'TASK_RUNNING');
    world.advance(10 * MINUTE);
    world.connect();
    world.advance(10 * MINUTE);
    expect(task.state).toBe('TASK_RUNNING');
  });
});

it("a download does not use up a job's own timeout", () => {
  const { download, task, world } = launch('job', { timeoutSeconds: 30 });
  download(10);
  expect(world.runs[0]?.message).toBe(messageAt(10));
  world.cluster.update(task.id, 'TASK_RUNNING');
  world.advance(29_000);
  expect(world.runs[0]).toMatchObject({ state: 'running', message: undefined });
  world.advance(2_000);
  expect(world.ends).toEqual(['timed-out']);
});

it('applies on_failure after three launches have timed out, also without a deadline', () => {
  const world = new JobSimulation({});
  const rollout = { canary: 0, autoPromote: false, minHealthySeconds: 0, onFailure: 'pause', drainSeconds: 0 } as const;
  world.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w', { rollout }), basedOn: null }], force: false });
  world.advance(14 * MINUTE);
  expect(world.core.view.rolloutOf('/w')?.state).toBe('rolling');
  world.advance(2 * MINUTE);
  expect(world.core.view.rolloutOf('/w')).toMatchObject({
    state: 'paused',
    reason: '3 tasks failed and none is ready',
  });
});

it('the verdict of a run reports its timeout until the agent has completed the kill', () => {
  const { task, world } = launch('job');
  const verdict = () => judgeRun(runFactsOf(world.core.jobs, assertPresent(world.runs[0], 'the run exists'))).message;
  world.cluster.dying = new Set();
  world.advance(5 * MINUTE - 1_000);
  expect(verdict()).toBe('report is starting.');
  world.advance(2_000);
  expect(verdict()).toMatch(/timed out: its launch made no progress for 5m, and its agent has not completed the kill/);
  world.cluster.update(task.id, 'TASK_KILLED');
  world.settle();
  expect(verdict()).toMatch(/^report failed/);
});

it('the failure of a run names the host path for which its launch waited', () => {
  const { failure, task, world } = launch('job');
  const wait = { hostPath: '/mnt/share' };
  const labels = { labels: [launchWaitLabel(wait)] };
  world.cluster.update(task.id, 'TASK_STARTING', { message: formatLaunchWait(wait), labels });
  world.advance(6 * MINUTE);
  expect(failure()).toMatch(/no progress for 5m.*host path '\/mnt\/share'/);
});
