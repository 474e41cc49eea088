/** Commands that fetch, and the processes that they start. */
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { openSource } from '../../../src/runtime/fetcher/fetch-source.js';
import { isAlive, sweep, until } from '../../harness/process.mjs';

async function run(command: string, signal = new AbortController().signal): Promise<string> {
  const source = { kind: 'command', command } as const;
  let text = '';
  for await (const data of openSource({ uri: 'x://y/z', source }, { signal, onSize: () => undefined }))
    text += data.toString();
  return text;
}

// The sleeps outlast the test timeout, so a fetch that waits for one fails the test.
test('an aborted fetch does not wait for its pipeline', async () => {
  const controller = new AbortController();
  const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-pipeline-'));
  onTestFinished(() => sweep(scratch));
  // `sweep` finds the pipeline by the path in its environment.
  const fetch = run(`export DIR=${scratch}; sleep 150 | { touch "$DIR/started"; exec cat; }`, controller.signal);
  await until('the pipeline has started', () => existsSync(join(scratch, 'started')));
  controller.abort(new Error('stalled'));
  await expect(fetch).rejects.toThrow('stalled');
});

test('a fetch does not wait for a background process of its command', async () => {
  const pid = Number(await run('sleep 150 >&2 & echo $!'));
  expect(pid).toBeGreaterThan(1);
  if (isAlive(pid)) process.kill(pid, 'SIGKILL');
});

test("a team's download reaches a loopback server only with the host network", async () => {
  let requests = 0;
  const server = createServer((_, response) => response.end(String(++requests)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/file`;
  const options = { signal: new AbortController().signal, onSize: () => undefined };
  const fetchOn = (network: string) =>
    text(openSource({ source: { kind: 'http', url }, uri: url, teamPolicy: { networks: [network] } }, options));
  await expect(fetchOn('bridge')).rejects.toThrow('"networks"');
  expect(await fetchOn('host')).toBe('1');
});
