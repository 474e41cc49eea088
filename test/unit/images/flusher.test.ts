/** After a machine crash, images are pulled again unless they were flushed to disk. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Flusher } from '../../../src/runtime/provision/store/flusher.js';
import { ImageList } from '../../../src/runtime/provision/store/image-list.js';

const image = { digest: 'sha256:a', layers: [], bytes: 0, directories: [], runtime: { environment: {} } };
let storeDir: string;

beforeEach(() => {
  storeDir = mkdtempSync(join(tmpdir(), 'mesoctl-flusher-'));
});
afterEach(() => {
  vi.useRealTimers();
  rmSync(storeDir, { recursive: true, force: true });
});

async function listIn(bootId: string): Promise<ImageList> {
  const list = new ImageList(storeDir);
  await list.load(bootId);
  return list;
}

function passMinute(list: ImageList): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  new Flusher(storeDir, list).schedule();
  vi.advanceTimersByTime(60_000);
  vi.useRealTimers();
}

test("an image's last-use time survives a restart", async () => {
  const list = await listIn('first');
  list.add('app', image, { roles: [], hasCredentials: false }, 1);
  list.markFlushed(list.all());
  await list.save();
  list.touch(image.digest, 2);
  passMinute(list);
  await vi.waitFor(async () => expect((await listIn('second')).find('app')?.lastUsedAtMs).toBe(2), { timeout: 30_000 });
}, 60_000);

test('an image stays listed after a reboot only once its file system was flushed', async () => {
  const list = await listIn('first');
  list.add('app', image, { roles: [], hasCredentials: false }, 1);
  await list.save();
  expect((await listIn('first')).find('app')).toBeDefined();
  expect((await listIn('second')).find('app')).toBeUndefined();
  passMinute(list);
  await vi.waitFor(async () => expect((await listIn('second')).find('app')).toBeDefined(), { timeout: 30_000 });
}, 60_000);
