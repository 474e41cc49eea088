/**
 * Tests with fake timers when the feed queries the services: after events, occasionally without events, and never after
 * it stops.
 */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { pause } from '../../../../src/base/system/pause.js';
import type { ProjectSummary } from '../../../../src/services/api/projects.js';
import type { ServicesStreamEvent } from '../../../../src/services/api/services-client.js';
import { ServicesFeed } from '../../../../src/views/control/services-feed.js';
import type { ServicesTopic, ServicesUpdate } from '../../../../src/views/control/services-updates.js';
import { app, ProjectSimulation, shop } from '../../../sim/services/projects/project-simulation.js';
import { reportOf } from '../../apps/fixtures.js';

const APP = reportOf({});
let over: AbortController;

beforeEach(() => {
  vi.useFakeTimers();
  over = new AbortController();
});

afterEach(() => {
  over.abort();
  vi.useRealTimers();
});

class Scheduler {
  readonly ids = new Set(['/a', '/b']);
  readonly asked: string[] = [];
  readonly news: ServicesUpdate[] = [];
  isThere = true;
  listTakesMs = 0;
  masterTakesMs = 0;
  failure: Error | undefined;
  streamFailure: Error | undefined;
  openStreams = 0;
  readonly #waiting: (ServicesStreamEvent | 'end')[] = [];
  #wake = () => {};

  async follow(topic: ServicesTopic): Promise<this> {
    const clock = { unixMs: () => Date.now(), pause };
    const connect = async () => (this.isThere ? this : undefined);
    const find = async () => {
      if (this.masterTakesMs > 0) await pause(this.masterTakesMs);
      return {};
    };
    void new ServicesFeed({
      topic,
      connect,
      client: { accessToAgent: vi.fn(), callExtension: vi.fn(async () => ({})), find, why: vi.fn() },
      clock,
      onUpdate: (news) => this.news.push(news),
      signal: over.signal,
    }).run();
    await vi.advanceTimersByTimeAsync(0);
    return this;
  }

  /** Advances the time by `ms` and returns the requests made since the previous call. */
  async askedIn(ms: number): Promise<readonly string[]> {
    await vi.advanceTimersByTimeAsync(ms);
    return this.asked.splice(0);
  }

  publish(...bodies: readonly (ServicesStreamEvent['body'] | 'end')[]): void {
    this.#waiting.push(...bodies.map((body) => (body === 'end' ? body : { type: 'any', body })));
    this.#wake();
  }

  projects = async (): Promise<ProjectSummary[]> => [];
  frameworkId = async () => 'F';
  history = async () => ({ versions: [] });

  async apps() {
    this.#count('apps');
    if (this.listTakesMs > 0) await pause(this.listTakesMs);
    return [...this.ids].map((id) => ({ ...APP, id }));
  }

  async app(id: string) {
    this.#count(id);
    return this.ids.has(id) ? { ...APP, id } : undefined;
  }

  async jobs() {
    this.#count('jobs');
    return [];
  }

  async job(id: string) {
    this.#count(id);
    return undefined;
  }

  async *events(signal: AbortSignal, onOpen: () => void): AsyncGenerator<ServicesStreamEvent, void> {
    this.asked.push('events');
    if (this.streamFailure !== undefined) throw this.streamFailure;
    this.openStreams += 1;
    onOpen();
    signal.addEventListener('abort', () => this.#wake());
    while (!signal.aborted) {
      const event = this.#waiting.shift();
      if (event === 'end') break;
      if (event !== undefined) yield event;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
    this.openStreams -= 1;
  }

  #count(what: string): void {
    this.asked.push(what);
    if (this.failure !== undefined) throw this.failure;
  }
}

test('opens the event stream first, and polls an idle list every five seconds', async () => {
  const scheduler = await new Scheduler().follow({ kind: 'apps' });
  expect(await scheduler.askedIn(4_900)).toEqual(['events', 'apps']);
  expect(scheduler.news).toMatchObject([{ kind: 'apps', rows: [{ key: '/a' }, { key: '/b' }], removed: 'others' }]);
  expect(await scheduler.askedIn(10_000)).toEqual(['apps', 'apps']);
});

test.each([
  { appId: '/b' },
  { runSpecId: '/b' },
  { appDefinition: { id: '/b' } },
  { plan: { steps: [{ actions: [{ app: '/b' }] }] } },
])('fetches only the affected app after the event %j', async (body) => {
  const scheduler = await new Scheduler().follow({ kind: 'apps' });
  await scheduler.askedIn(0);
  scheduler.ids.delete('/b');
  scheduler.publish({ jobId: 'report' }, { remoteAddress: '::1' }, body);
  expect(await scheduler.askedIn(1_000)).toEqual(['/b']);
  expect(scheduler.news.at(-1)).toEqual({ kind: 'apps', rows: [], removed: ['/b'] });
});

test('the job list ignores app events', async () => {
  const scheduler = await new Scheduler().follow({ kind: 'jobs' });
  scheduler.publish({ appId: '/a' }, { jobId: 'report' });
  expect(await scheduler.askedIn(1_000)).toEqual(['events', 'jobs', 'report']);
});

test('fetches an open app at most four times a second, and ignores events of other apps', async () => {
  const scheduler = await new Scheduler().follow({ kind: 'app', id: '/a' });
  scheduler.publish({ appId: '/b' });
  expect(await scheduler.askedIn(1_000)).toEqual(['events', '/a']);
  for (let ms = 0; ms < 999; ms += 1) {
    scheduler.publish({ appId: '/a' });
    await vi.advanceTimersByTimeAsync(1);
  }
  expect(await scheduler.askedIn(0)).toHaveLength(4);
});

test('with 10,000 apps, fetches changed apps singly and the slow full list only after mass changes', async () => {
  const scheduler = new Scheduler();
  for (let index = 0; index < 10_000; index++) scheduler.ids.add(`/${index}`);
  scheduler.listTakesMs = 500;
  await scheduler.follow({ kind: 'apps' });
  expect(await scheduler.askedIn(1_000)).toEqual(['events', 'apps']);
  const changed = (count: number) => Array.from({ length: count }, (_, index) => ({ appId: `/${index}` }));
  scheduler.publish(...changed(100));
  expect(await scheduler.askedIn(1_000)).toHaveLength(100);
  scheduler.publish(...changed(5_000));
  expect(await scheduler.askedIn(3_000)).not.toContain('apps');
  expect(await scheduler.askedIn(1_000)).toEqual(['apps']);
  expect(await scheduler.askedIn(45_000)).toEqual([]);
});

test('polls every two seconds, without retrying the stream, if the account may not read events', async () => {
  const scheduler = new Scheduler();
  scheduler.streamFailure = new MesoError('NOT_ALLOWED', 'Events are of all apps', { details: { status: 403 } });
  await scheduler.follow({ kind: 'apps' });
  expect(await scheduler.askedIn(4_000)).toEqual(['events', 'apps', 'apps', 'apps']);
  expect(scheduler.news.map(({ kind }) => kind)).toEqual(['apps', 'apps', 'apps']);
});

test('reopens a closed stream and refetches the list, because events may have been missed', async () => {
  const scheduler = await new Scheduler().follow({ kind: 'apps' });
  await scheduler.askedIn(3_000);
  scheduler.publish('end');
  expect(await scheduler.askedIn(0)).toEqual(['events', 'apps']);
});

test('reports absent, forbidden and slow services, and then recovers', async () => {
  const scheduler = new Scheduler();
  scheduler.isThere = false;
  await scheduler.follow({ kind: 'apps' });
  scheduler.isThere = true;
  scheduler.failure = new MesoError('NOT_ALLOWED', 'no', { details: { status: 403 } });
  await vi.advanceTimersByTimeAsync(2_000);
  scheduler.failure = undefined;
  scheduler.listTakesMs = 3_000;
  await vi.advanceTimersByTimeAsync(5_000);
  expect(scheduler.news).toMatchObject([
    { kind: 'none' },
    { kind: 'failed', reason: expect.stringContaining('permission denied') },
    { kind: 'slow' },
    { kind: 'apps' },
  ]);
  expect(scheduler.openStreams).toBe(1);
});

test('leaves no requests, updates, streams or timers after it is aborted', async () => {
  const scheduler = new Scheduler();
  scheduler.listTakesMs = 3_000;
  await scheduler.follow({ kind: 'apps' });
  await scheduler.askedIn(0);
  over.abort();
  expect(await scheduler.askedIn(60_000)).toEqual([]);
  expect([scheduler.news, scheduler.openStreams, vi.getTimerCount()]).toEqual([[], 0, 0]);
});

test("fetches the whole list after an event of a project's service, which also changes the project's row", async () => {
  const world = new ProjectSimulation();
  world.release(shop([app('web', 'serve')]));
  const scheduler = new Scheduler();
  scheduler.projects = async () => [world.summary];
  await (await scheduler.follow({ kind: 'apps' })).askedIn(1_000);
  scheduler.publish({ appId: '/shop/web' });
  expect(await scheduler.askedIn(500)).toEqual(['apps']);
});

test('shows a late explanation within seconds, although no event announces it', async () => {
  const scheduler = new Scheduler();
  const problem = { kind: 'app', id: '/a', code: 'rolled-back', severity: 'waiting', summary: '', since: 0 } as const;
  const task = { id: 'a.instance-1', appId: '/a', incarnation: 1, taskId: 'a.1', version: APP.version, phaseSince: 0 };
  const instances = [{ ...task, phase: 'running', health: [], isReady: true } as const];
  scheduler.app = async () => ({ ...APP, instances, problem });
  scheduler.masterTakesMs = 1_000;
  await scheduler.follow({ kind: 'app', id: '/a' });
  await scheduler.askedIn(500);
  expect(scheduler.news).toMatchObject([{ found: { explanation: null } }]);
  await scheduler.askedIn(4_000);
  expect(scheduler.news.at(-1)).toMatchObject({ found: { explanation: { summary: expect.any(String) } } });
});
