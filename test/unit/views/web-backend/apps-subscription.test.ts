/**
 * Tests the app data that a browser client receives while the services are absent, running or lost, and how its changes
 * reach them.
 */

import { afterEach, expect, test, vi } from 'vitest';
import { pause } from '../../../../src/base/system/pause.js';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { handleBrowserRequest } from '../../../../src/views/web-backend/requests.js';
import { createSubscription } from '../../../../src/views/web-backend/subscriptions/create-subscription.js';
import type { BrowserClientContext } from '../../../../src/views/web-backend/subscriptions/subscription.js';
import { FakeServices, fillServices, LOCKED } from '../../../harness/fake-services.js';

const SOON = { timeout: 60_000 };
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of cleanups.splice(0)) await end();
});

async function startContext() {
  const services = await FakeServices.start();
  cleanups.push(() => services.close());
  fillServices(services);
  const cluster = { value: undefined as string | undefined, asked: 0 };
  const client = {
    async callExtension() {
      cluster.asked += 1;
      return { lease: cluster.value === undefined ? undefined : { value: cluster.value } };
    },
  };
  // Shorten every pause to 10 ms, so that polls repeat almost immediately.
  const clock = { unixMs: () => 0, pause: (_: number, signal: AbortSignal) => pause(10, signal) };
  return {
    services,
    cluster,
    context: {
      client,
      clock,
      access: undefined,
      model: createClusterModel(undefined, 'display'),
    } as unknown as BrowserClientContext,
  };
}

test('apps appear once the services start and stay listed when the services are lost', async () => {
  const { cluster, services, context } = await startContext();
  const part = createSubscription(context, { part: 'apps', text: '', count: 2 });
  cleanups.push(() => part.close());
  await vi.waitFor(() => expect(part.value()).toMatchObject({ services: 'none', error: '', rows: [] }), SOON);
  cluster.value = services.address;
  await vi.waitFor(
    () => expect(part.value()).toMatchObject({ services: 'here', total: 5, complete: 2, fitting: 5 }),
    SOON,
  );
  expect(part.value()?.rows).toMatchObject([{ key: '/mail' }, { key: '/shop/search' }]);
  const before = part.value();
  await pause(50);
  expect(part.value()).toBe(before);
  await services.close();
  await vi.waitFor(() => expect(part.value()?.error).toMatch(/cannot reach the built-in scheduler/), SOON);
  expect(part.value()).toMatchObject({ total: 5, rows: [{ key: '/mail' }, { key: '/shop/search' }] });
});

test('polling stops when the last app subscription is closed', async () => {
  const { cluster, context } = await startContext();
  const part = createSubscription(context, { part: 'apps', text: '', count: 2 });
  await vi.waitFor(() => expect(part.value()).toBeDefined(), SOON);
  part.close();
  const { asked } = cluster;
  await pause(100);
  expect(cluster.asked).toBe(asked);
});

test('an app subscription lists the instances with their task keys', async () => {
  const { cluster, services, context } = await startContext();
  cluster.value = services.address;
  const part = createSubscription(context, { part: 'app', app: '/shop/web' });
  cleanups.push(() => part.close());
  await vi.waitFor(() => expect(part.value()).toMatchObject({ instanceCount: 12, isLocked: true }), SOON);
  const [first] = (part.value()?.rows ?? []) as readonly unknown[];
  expect(first).toMatchObject({ state: 'Starting', task: 'F-services/shop_web.instance-00000007._app.1' });
});

test('a change that a deployment blocks fails with an error that names the app', async () => {
  const { cluster, services, context } = await startContext();
  const restart = { ask: 'changeApp', app: '/shop/web', change: { action: 'restart', force: false } } as const;
  const { signal } = new AbortController();
  await expect(handleBrowserRequest(context, restart, signal)).rejects.toMatchObject({ code: 'NO_LEADER' });
  cluster.value = services.address;
  services.refusal = LOCKED;
  await expect(handleBrowserRequest(context, restart, signal)).rejects.toMatchObject({
    message: expect.stringContaining('A deployment of shop/web is in progress'),
    suggestions: [],
  });
  await handleBrowserRequest(context, { ask: 'changeJob', job: 'report', change: { action: 'delete' } }, signal);
  expect(services.changes.at(-1)).toBe('DELETE /mesoctl/v2/jobs/report');
});

test("the response to an app's change has the scheduler's warnings", async () => {
  const { cluster, services, context } = await startContext();
  cluster.value = services.address;
  services.refusal = { status: 200, body: { warnings: [{ message: 'the rollback risks its data.' }] } };
  const abort = { ask: 'changeApp', app: '/shop/web', change: { action: 'abort' } } as const;
  expect(await handleBrowserRequest(context, abort, new AbortController().signal)).toEqual({
    warnings: ['Warning: the rollback risks its data.'],
  });
});
