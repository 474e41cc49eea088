import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { AgentEvent, LaunchRequest } from '../../../src/daemon/agent/core/protocol.js';
import { ContainerLaunchQueue } from '../../../src/daemon/agent/shell/launches.js';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { frameworkInfo, taskInfo } from './core-harness.js';
import { FakeContainerizer } from './fake-containerizer.js';

function request(containerId: string): LaunchRequest {
  return { containerId, agentId: 'S0', framework: frameworkInfo(), task: taskInfo('t') };
}

function spec(containerId: string): ContainerSpec {
  return {
    containerId,
    argv: ['true'],
    environment: {},
    sandboxDir: '/s',
    requests: { cpus: 1, memMb: 1, diskMb: 0 },
    limits: {},
  };
}

interface Fetch {
  readonly signal: AbortSignal;
  succeed(): void;
  fail(why: string): void;
}

async function turns(count = 5): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

function create(maxConcurrent = 2, probeDisk = (): Promise<unknown> => Promise.resolve()) {
  const events: AgentEvent[] = [];
  const containerizer = new FakeContainerizer();
  const fetches = new Map<string, Fetch>();
  const launches = new ContainerLaunchQueue({
    containerizer,
    maxConcurrent,
    probeDisk,
    fetch: ({ containerId }, signal) =>
      containerId.startsWith('files')
        ? new Promise((succeed, reject) =>
            fetches.set(containerId, { signal, succeed, fail: (why) => reject(new Error(why)) }),
          )
        : undefined,
    prepare: async ({ containerId }) => spec(containerId),
    post: (event) => events.push(event),
  });
  const kinds = () => events.map(({ kind }) => kind);
  return { containerizer, events, kinds, launches, fetches };
}

describe('container launches', () => {
  test('hold the task until it is released', async () => {
    const { containerizer, kinds, launches } = create();
    launches.begin(request('c1'));
    await turns();
    expect(kinds()).toEqual(['container-starting']);
    expect(containerizer.running).toEqual([]);
    launches.release('c1');
    await turns();
    expect(kinds()).toEqual(['container-starting', 'container-launched']);
    expect(containerizer.running).toEqual(['c1']);
    expect(launches.size).toBe(0);
  });

  test('are limited in concurrency', async () => {
    const { kinds, launches } = create(2);
    for (const id of ['c1', 'c2', 'c3']) launches.begin(request(id));
    await turns();
    expect(kinds()).toHaveLength(2);
    launches.release('c1');
    await turns();
    expect(kinds()).toHaveLength(4);
  });

  test('give up their slots only when none of them has ended for five seconds', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { kinds, launches } = create(2);
    const countStartedAfter = async (ms: number) => {
      vi.advanceTimersByTime(ms);
      await turns();
      return kinds().filter((kind) => kind === 'container-starting').length;
    };
    for (const id of ['c1', 'c2', 'c3', 'c4', 'c5', 'c6']) launches.begin(request(id));
    expect(await countStartedAfter(4_999)).toBe(2);
    launches.release('c1');
    expect(await countStartedAfter(0)).toBe(3);
    expect(await countStartedAfter(4_999)).toBe(3);
    expect(await countStartedAfter(1)).toBe(5);
    launches.release('c2');
    expect(await countStartedAfter(0)).toBe(5);
  });

  test('of a burst are spread over several ticks, in order, without waiting for a release', async () => {
    const { events, launches } = create(100);
    const ids = Array.from({ length: 20 }, (_, index) => `c${index}`);
    const firstTick = turns(1);
    for (const id of ids) launches.begin(request(id));
    const starting = () => events.map((event) => event.kind === 'container-starting' && event.checkpoint.containerId);
    await firstTick;
    expect(starting()).toEqual(ids.slice(0, 8));
    await turns();
    expect(starting()).toEqual(ids);
  });

  test('can be aborted while queued, being created or held', async () => {
    const { containerizer, events, launches } = create(2);
    for (const id of ['c1', 'c2', 'c3']) launches.begin(request(id));
    launches.abort('c3');
    launches.abort('c2');
    await turns();
    launches.abort('c1');
    await turns();
    const failed = events.flatMap((event) => (event.kind === 'container-launch-failed' ? [event.containerId] : []));
    expect(failed.sort()).toEqual(['c1', 'c2', 'c3']);
    expect(containerizer.running).toEqual([]);
    expect(launches.size).toBe(0);
  });

  test('fetch files without occupying a launch slot, and can be aborted during the fetch', async () => {
    const { containerizer, events, kinds, launches, fetches } = create(1);
    for (const id of ['files-1', 'files-2', 'files-3', 'c1']) launches.begin(request(id));
    await turns();
    expect(events).toMatchObject([{ kind: 'container-starting', checkpoint: { containerId: 'c1' } }]);
    launches.release('c1');
    launches.abort('files-1');
    expect(fetches.get('files-1')?.signal.aborted).toBe(true);
    fetches.get('files-1')?.fail('given up');
    fetches.get('files-2')?.fail('404');
    fetches.get('files-3')?.succeed();
    await turns(10);
    expect(kinds().filter((kind) => kind === 'container-launch-failed')).toHaveLength(2);
    expect(events.at(-1)).toMatchObject({ kind: 'container-starting', checkpoint: { containerId: 'files-3' } });
    expect(containerizer.running).toEqual(['c1']);
    expect(launches.size).toBe(1);
  });

  test('cannot be aborted after release', async () => {
    const { containerizer, kinds, launches } = create();
    launches.begin(request('c1'));
    await turns();
    launches.release('c1');
    launches.abort('c1');
    await turns();
    expect(kinds()).toContain('container-launched');
    expect(containerizer.running).toEqual(['c1']);
  });

  test('report the cause of a failure', async () => {
    const { containerizer, events, launches } = create();
    containerizer.failNext = 'no such user';
    launches.begin(request('c1'));
    await turns();
    expect(events).toEqual([{ kind: 'container-launch-failed', containerId: 'c1', message: 'no such user' }]);
  });

  test('post no events and start nothing after close', async () => {
    const { containerizer, kinds, launches } = create(1);
    launches.begin(request('c1'));
    launches.begin(request('c2'));
    await turns();
    launches.close();
    launches.release('c1');
    await turns();
    expect(kinds()).toEqual(['container-starting']);
    expect(containerizer.running).toEqual([]);
  });
});

describe('a slow launch', () => {
  async function waitsAfterInterval(events: AgentEvent[]) {
    await turns();
    vi.advanceTimersByTime(6_000);
    await turns();
    return events.splice(0).filter((event) => event.kind === 'launch-waiting');
  }

  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    return () => void vi.useRealTimers();
  });

  test('is reported as waiting, and a failed one is not', async () => {
    const { events, fetches, launches } = create();
    for (const id of ['files-1', 'files-2']) launches.begin(request(id));
    fetches.get('files-2')?.fail('no such file');
    expect(await waitsAfterInterval(events)).toEqual([{ kind: 'launch-waiting', containerId: 'files-1', wait: {} }]);
  });

  test("is not reported while the agent's own disk hangs, and all launches share one probe", async () => {
    const probeDisk = vi.fn(() => new Promise(() => undefined));
    const { events, launches } = create(2, probeDisk);
    for (const id of ['c1', 'c2']) launches.begin(request(id));
    expect(await waitsAfterInterval(events)).toEqual([]);
    expect(probeDisk).toHaveBeenCalledTimes(1);
  });
});
