import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { ServicesWatch } from '../../../src/cli/shared/sessions/services-watch.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import type { ServicesStreamEvent } from '../../../src/services/api/services-client.js';
import { until } from '../http/fixture.js';
import { reportOf } from './fixtures.js';

/** Fake services API whose event stream the test feeds and closes. */
class FakeServices {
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

/** Opens a watch whose `untilReady` resolves when the app has three ready instances. */
async function watchApps(services: Pick<FakeServices, 'app' | 'events'>, signal: AbortSignal) {
  const watch = await ServicesWatch.open({
    services,
    signal,
    subjectOf: ({ body }) => body.runSpecId as string | undefined,
  });
  const untilReady = (id: string) =>
    watch.until(
      id,
      () => services.app(),
      (report) => report?.ready === 3 || undefined,
    );
  return { untilReady, close: () => watch.close() };
}

test('fetches the app again only after an event about that app', async () => {
  const services = new FakeServices();
  const watch = await watchApps(services, new AbortController().signal);
  const ready = watch.untilReady('/web');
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
  const watch = await watchApps(services, new AbortController().signal);
  const ready = watch.untilReady('/web');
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
  const watch = await watchApps(services, new AbortController().signal);
  const all = [1, 2, 3].map(() => watch.untilReady('/web'));
  await until('the first fetches', () => services.fetches === 3);
  services.report = reportOf({ instances: 3 });
  services.publish({ type: 'deployment_success', body: { id: 'x' } });
  expect(await Promise.all(all)).toEqual([true, true, true]);
  watch.close();
});

test('rejects a pending wait when its signal is aborted', async () => {
  const leaving = new AbortController();
  const watch = await watchApps(new FakeServices(), leaving.signal);
  const ready = watch.untilReady('/web');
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
  const watch = await watchApps({ app, events }, new AbortController().signal);
  const ready = await Promise.all(Array.from({ length: 1_000 }, (_, i) => watch.untilReady(`/app${i}`)));
  expect([ready.length, most]).toEqual([1_000, 32]);
  watch.close();
});
