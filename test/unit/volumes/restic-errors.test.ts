/** How restic's stderr reaches the user. The texts are those of restic 0.18. */
import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { QUERY_TIMEOUT_MS, Restic } from '../../../src/runtime/volumes/backup/restic.js';

const RETRY = 'Stat(<config/>) returned error, retrying after 1s: Stat: The specified bucket does not exist';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

/** Lists snapshots with a fake process, which exits when it is interrupted. */
function startListing() {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new EventEmitter()];
  const child = Object.assign(new EventEmitter(), { stdin, stdout, stderr, killed: false, kill });
  const write = (line: string) => stderr.emit('data', Buffer.from(`${line}\n`));
  const exit = () => child.emit('close', 1);
  function kill(): void {
    child.killed = true;
    write('\u001b[2Ksignal interrupt received, cleaning up');
    exit();
  }
  const lines: string[] = [];
  const options = { start: () => child as never, log: (line: string) => void lines.push(line) };
  const restic = new Restic({ AWS_SECRET_ACCESS_KEY: 'hidden' }, options);
  return { exit, failure: restic.snapshots().catch((error: Error) => error.message), lines, write };
}

it('warns once, without credentials, while restic retries an error', async () => {
  const { lines, write } = startListing();
  for (let retry = 0; retry < 2; retry++) {
    write(`${RETRY} hidden`);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(lines).toEqual([`Warning: restic snapshots is still running, but has reported: ${RETRY} ***`]);
  }
});

it('does not also warn about an error with which restic exits', async () => {
  const { exit, failure, lines, write } = startListing();
  write('Fatal: wrong password');
  exit();
  expect(await failure).toBe('restic snapshots failed: Fatal: wrong password');
  await vi.advanceTimersByTimeAsync(QUERY_TIMEOUT_MS);
  expect(lines).toEqual([]);
});

it('reports a timeout with its cause and advice, and without terminal escapes', async () => {
  const { failure, write } = startListing();
  write(RETRY);
  await vi.advanceTimersByTimeAsync(QUERY_TIMEOUT_MS);
  expect(await failure).toContain(`${RETRY}\nsignal interrupt received, cleaning up\nCheck the server`);
});
