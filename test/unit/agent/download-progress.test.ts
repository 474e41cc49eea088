import { afterEach, describe, expect, test, vi } from 'vitest';
import type { AgentEvent } from '../../../src/daemon/agent/core/protocol.js';
import type { ImageProgress } from '../../../src/daemon/agent/images/container-images.js';
import { DownloadProgressPoller } from '../../../src/daemon/agent/shell/downloads.js';
import { PullProgressParser } from '../../../src/runtime/docker/engine/pull-progress.js';
import { parseLaunchWait } from '../../../src/wire/launch-wait.js';
import { CoreHarness, FRAMEWORK_ID, runTasks, taskInfo } from './core-harness.js';

describe('download progress in the agent core', () => {
  function progress(agent: CoreHarness, seconds: number): void {
    for (let second = 1; second <= seconds; second++) {
      agent.advance(1_000);
      agent.post({ kind: 'download-progress', containerId: agent.lastLaunch(), message: `${second}s` });
    }
  }

  test('repeats TASK_STARTING at most every five seconds, and only when the last update was acknowledged', () => {
    const agent = new CoreHarness();
    agent.frame(runTasks([taskInfo('t1')]));
    agent.drain();
    progress(agent, 4);
    expect(agent.drain()).toEqual([]);
    progress(agent, 8);
    expect(agent.drain()).toMatchObject([{ state: 'TASK_STARTING', message: '1s' }]);
  });

  test('reports each cause of a slow launch once, so that the launch timeout can expire', () => {
    const agent = new CoreHarness();
    agent.frame(runTasks([taskInfo('t1')]));
    agent.drain();
    const waits = [{}, {}, { hostPath: '/share' }, { hostPath: '/share' }];
    const reports = waits.map((wait) => {
      agent.advance(6_000);
      agent.post({ kind: 'launch-waiting', containerId: agent.lastLaunch(), wait });
      return agent.drain().map((status) => [status.message, parseLaunchWait(status)]);
    });
    expect(reports).toEqual([
      [['Still launching', {}]],
      [],
      [["Waiting for the host path '/share', which does not respond", { hostPath: '/share' }]],
      [],
    ]);
  });

  test('restarts the registration timeout of a custom executor', () => {
    const agent = new CoreHarness();
    const executor = { executor_id: { value: 'e1' }, framework_id: { value: FRAMEWORK_ID }, command: { value: 'run' } };
    agent.frame(runTasks([taskInfo('t1', { command: undefined, executor })], { executor, launch_executor: true }));
    progress(agent, 120);
    agent.advance(59_000);
    expect(agent.take('abort-launch')).toEqual([]);
    agent.advance(2_000);
    expect(agent.take('abort-launch')).toHaveLength(1);
  });
});

describe('the download watch', () => {
  afterEach(() => vi.useRealTimers());

  function watch(...containerIds: string[]) {
    vi.useFakeTimers();
    const pulls = new Map<string, ImageProgress>();
    const events: AgentEvent[] = [];
    const sources = { images: { progressOf: (id: string) => pulls.get(id) }, fetcher: { progressOf: () => undefined } };
    const downloads = new DownloadProgressPoller(sources, (event) => events.push(event));
    for (const id of containerIds) downloads.watch(id, new Promise(() => undefined));
    const poll = () => {
      vi.advanceTimersByTime(5_000);
      return events.splice(0);
    };
    return { poll, pulls };
  }

  test('reports a download that advances and those that wait for it, but not a stalled one', () => {
    const { poll, pulls } = watch('c1', 'c2');
    pulls.set('c1', { name: 'big:1', bytes: 2 ** 20, totalBytes: 2 ** 22 });
    expect(poll()).toMatchObject([
      { containerId: 'c1', message: 'Downloading image big:1, 1M of 4M (25%)' },
      { containerId: 'c2', message: expect.stringContaining('queued') },
    ]);
    expect(poll()).toEqual([]);
  });

  test('counts the unpacking of a layer by a Docker Engine as progress', () => {
    const { poll, pulls } = watch('c1');
    const pull = new PullProgressParser('big:1');
    for (const [status, current] of [
      ['Downloading', 100],
      ['Extracting', 10],
      ['Extracting', 20],
    ]) {
      pull.push(Buffer.from(`${JSON.stringify({ id: 'l1', status, progressDetail: { current, total: 100 } })}\n`));
      pulls.set('c1', { ...pull.sum, name: 'big:1' });
      expect(poll()).toHaveLength(1);
    }
  });
});
