/** Commands that fetch, and the processes that they start. */
import { expect, test } from 'vitest';
import { openSource } from '../../../src/runtime/fetcher/fetch-source.js';

async function run(command: string, signal = new AbortController().signal): Promise<string> {
  const source = { kind: 'command', command } as const;
  let text = '';
  for await (const data of openSource({ uri: 'x://y/z', source }, { signal, onSize: () => undefined }))
    text += data.toString();
  return text;
}

test('all of a pipeline is given up', async () => {
  const startedAt = performance.now();
  const giveUp = new AbortController();
  setTimeout(() => giveUp.abort(new Error('it stalls')), 200);
  await expect(run('sleep 30 | cat', giveUp.signal)).rejects.toThrow('it stalls');
  expect(performance.now() - startedAt).toBeLessThan(25_000);
});

test('what a command leaves running is not waited for', async () => {
  const startedAt = performance.now();
  expect(await run('sleep 30 >&2 & echo file')).toBe('file\n');
  expect(performance.now() - startedAt).toBeLessThan(25_000);
});
