import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { type AppObservation, AppWatch, type AppWatchClient } from '../../../src/cli/app/app-watch.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import type { ServicesStreamEvent } from '../../../src/services/api/services-client.js';
import { until } from '../http/fixture.js';
import { reportOf } from './fixtures.js';

/** Fake services API whose event stream the test feeds and closes. */
class FakeServices implements AppWatchClient {
  report: AppReport | undefined = reportOf({ instances: 3 }, { ready: 0 });
  fetches = 0;
  streams = 0;
  /** Error with which the next call of `app` rejects. */
  failure: MesoError | undefined;
  #queue: (ServicesStreamEvent | 'end')[] = [];
  #wake: () => void = () => undefined;

  publish(...events: (ServicesStreamEvent | 'end')[]): void {
    this.#queue.push(...events);
    this.#wake();
  }

  app(): Promise<AppReport | undefined> {
    this.fetches += 1;
    const { failure } = this;
    this.failure = undefined;
    return failure === undefined ? Promise.resolve(this.report) : Promise.reject(failure);
  }

  async *events(signal: AbortSignal, onOpen: () => void): AsyncGenerator<ServicesStreamEvent, void> {
    this.streams += 1;
    onOpen();
    signal.addEventListener('abort', () => this.#wake(), { once: true });
    while (!signal.aborted) {
      const event = this.#queue.shift();
      if (event === 'end') return;
      if (event !== undefined) yield event;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}

const changed: ServicesStreamEvent = { type: 'instance_changed_event', body: { runSpecId: '/web' } };
const status = (taskStatus: string, message = ''): ServicesStreamEvent => ({
  type: 'status_update_event',
  body: { appId: '/web', taskStatus, message },
});
const whenReady = ({ report }: AppObservation): true | undefined => (report?.ready === 3 ? true : undefined);

test('fetches the app again only after an event about that app', async () => {
  const services = new FakeServices();
  const watch = await AppWatch.open(services, new AbortController().signal);
  const ready = watch.until('/web', whenReady);
  await until('the first fetch', () => services.fetches === 1);
  services.publish({ type: 'instance_changed_event', body: { runSpecId: '/other' } });
  services.report = reportOf({ instances: 3 });
  services.publish(changed);
  expect(await ready).toBe(true);
  expect(services.fetches).toBe(2);
  watch.close();
});

test('reopens a closed event stream and picks up the changes that it missed', async () => {
  const services = new FakeServices();
  const watch = await AppWatch.open(services, new AbortController().signal);
  const ready = watch.until('/web', whenReady);
  await until('the first fetch', () => services.fetches === 1);
  services.report = reportOf({ instances: 3 });
  services.failure = new MesoError('NO_LEADER', 'another one takes over');
  services.publish('end');
  expect(await ready).toBe(true);
  expect(services.streams).toBe(2);
  watch.close();
});

test('supports several concurrent waiters', async () => {
  const services = new FakeServices();
  const watch = await AppWatch.open(services, new AbortController().signal);
  const all = [1, 2, 3].map(() => watch.until('/web', whenReady));
  await until('the first fetches', () => services.fetches === 3);
  services.report = reportOf({ instances: 3 });
  services.publish({ type: 'deployment_success', body: { id: 'x' } });
  expect(await Promise.all(all)).toEqual([true, true, true]);
  watch.close();
});

test('counts failed starts and records that a task reached TASK_RUNNING', async () => {
  const services = new FakeServices();
  const watch = await AppWatch.open(services, new AbortController().signal);
  const failed = watch.until('/web', ({ starts }) => (starts.failed === 2 ? starts : undefined));
  services.publish(status('TASK_FAILED', 'first'), status('TASK_STAGING'), status('TASK_FAILED', 'no such file'));
  expect(await failed).toEqual({ failed: 2, hasRun: false, message: 'no such file' });
  const ran = watch.until('/web', ({ starts }) => starts.hasRun || undefined);
  services.publish(status('TASK_RUNNING'));
  expect(await ran).toBe(true);
  watch.close();
});

test('counts containers of a pod that fail together as one start', async () => {
  const services = new FakeServices();
  const watch = await AppWatch.open(services, new AbortController().signal);
  const last = watch.until('/web', ({ starts }) => (starts.message === 'a.2' ? starts.failed : undefined));
  for (const end of ['a.1', 'b.1', 'a.2']) {
    const { body, type } = status('TASK_FAILED', end);
    services.publish({ type, body: { ...body, taskId: `web.instance-1.${end}` } });
  }
  expect(await last).toBe(2);
  watch.close();
});

test('rejects a pending wait when its signal is aborted', async () => {
  const leaving = new AbortController();
  const watch = await AppWatch.open(new FakeServices(), leaving.signal);
  const ready = watch.until('/web', whenReady);
  leaving.abort(new Error('enough'));
  await expect(ready).rejects.toThrow('enough');
});

test('limits concurrent requests to 32 when waiting for 1,000 apps', async () => {
  const services = new FakeServices();
  services.report = reportOf({ instances: 3 });
  let [now, most] = [0, 0];
  const app = async () => {
    now += 1;
    most = Math.max(most, now);
    await new Promise((resolve) => setImmediate(resolve));
    now -= 1;
    return services.report;
  };
  const events = services.events.bind(services);
  const watch = await AppWatch.open({ app, events }, new AbortController().signal);
  const ready = await Promise.all(Array.from({ length: 1_000 }, (_, i) => watch.until(`/app${i}`, whenReady)));
  expect([ready.length, most]).toEqual([1_000, 32]);
  watch.close();
});
