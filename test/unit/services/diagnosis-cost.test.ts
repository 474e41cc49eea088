/** Counts the apps that the verdict feed and the symptom reporter assess in the background. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { verdictFeedOf } from '../../../src/services/http/native/verdict-feed.js';
import { FakeServices } from './http/fake-services.js';

const APPS = 1_000;
const READER = { maySeeOwner: () => true, maySeeRole: () => true } as never;

function createApps() {
  const services = new FakeServices();
  onTestFinished(() => services.term.abort());
  const app = services.run({ id: '/app0', cmd: 'x', instances: 1 });
  for (let at = 1; at < APPS; at++) services.put({ ...app, spec: { ...app.spec, id: `/app${at}` } });
  // Collecting the facts of an app calls this once.
  const assessed = vi.spyOn(services.view, 'orphanedCopyOf');
  const startAll = () => Array.from(services.apps.keys(), (id) => services.start(id));
  return { assessed, services, startAll };
}

it('finds symptoms with one assessment of each app that is not steady', () => {
  const { assessed, services, startAll } = createApps();
  startAll();
  services.instances.delete('/app1');
  Object.assign(services.view, { backupRefusals: new Map([['app2', 'too many jobs']]) });
  const now = Date.parse(services.nextVersion()) + 3_600_000;
  const symptoms = [...generateSymptoms(services.view, services.jobs as never, now)];
  expect(symptoms.flatMap((one) => one?.code ?? [])).toEqual(['down', 'backup-stale']);
  expect(assessed.mock.calls.map(([{ id }]) => id)).toEqual(['/app1']);
});

it('limits the verdicts that no client reads, but records every version, and catches up for a reader', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { assessed, services, startAll } = createApps();
  const feed = verdictFeedOf(services);
  assessed.mockClear();
  // The fake reports all apps as changed in each pass.
  for (let pass = 0; pass < 20; pass++) {
    services.run({ id: '/app999', cmd: `version ${pass}`, instances: 1 });
    services.publish('status_update_event');
    await vi.advanceTimersByTimeAsync(100);
  }
  expect(assessed.mock.calls.length).toBeLessThan(1.5 * APPS);
  startAll();
  const { cursor, events } = await feed.readEvents(READER, { limit: APPS });
  expect(events).toHaveLength(20);
  await vi.advanceTimersByTimeAsync(20);
  const page = await feed.readEvents(READER, { after: cursor, limit: APPS });
  expect(page.events.filter(({ verdict }) => verdict?.code === 'ready')).toHaveLength(APPS);
});
