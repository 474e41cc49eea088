/** How often the page of a waiting app queries the cluster, and what it shows while the master is slow. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { pause } from '../../../../src/base/system/pause.js';
import { ServiceDetailLoader } from '../../../../src/views/control/service-loader.js';
import { reportOf } from '../../apps/fixtures.js';

const WAITING = reportOf(
  {},
  {
    state: 'waiting',
    ready: 0,
    wait: { count: 1, since: 0, delayLeftMs: 0, offers: { processed: 0, unused: 0, rejects: [] } },
  },
);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function openPage(respond: () => Promise<{ summary: string }>) {
  const why = vi.fn(respond);
  const history = vi.fn().mockResolvedValue({ versions: [WAITING] });
  const loader = new ServiceDetailLoader({
    client: { accessToAgent: vi.fn(), callExtension: vi.fn(async () => ({})), find: vi.fn(), why },
    clock: { unixMs: () => Date.now(), pause },
  });
  const poll = async (report = WAITING) => {
    const loaded = loader.app({ history }, report, new AbortController().signal);
    await vi.advanceTimersByTimeAsync(5_000);
    return (await loaded).explanation?.summary;
  };
  return { history, poll, why };
}

test('repeats neither a denied query nor the request for an unchanged history', async () => {
  const { history, poll, why } = openPage(() => Promise.reject(new MesoError('NOT_ALLOWED', 'refused')));
  await poll();
  expect(await poll()).toContain('withholds its figures');
  expect([why.mock.calls.length, history.mock.calls.length]).toEqual([1, 1]);
});

test('shows the page before a slow explanation arrives, and drops the explanation when the app recovers', async () => {
  const { poll, why } = openPage(() => pause(8_000).then(() => ({ summary: 'Too large.' })));
  expect([await poll(), await poll()]).toEqual([undefined, undefined]);
  expect(await poll()).toContain('Too large.');
  expect(await poll(reportOf({}))).toBeUndefined();
  expect(why).toHaveBeenCalledOnce();
});
