/** The browser of the tests is not disturbed by the containers that their agents start. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import { visit } from './browser.js';
import { createWebTest } from './fixture.js';

const CHANGES = 40;

const test = createWebTest();

test('completes its requests while interfaces and addresses change', async ({ web }) => {
  const server = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/html', connection: 'close' }).end('<h1>Page</h1>');
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { errors, page } = await visit(web.browser, `http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  await execa`ip link add changing up type veth peer name changing-peer`;
  onTestFinished(async () => void (await execa`ip link delete changing`));

  const requests = await page.evaluateHandle(() => {
    const state = { isStopped: false, completed: 0 };
    const repeat = async () => {
      for (; !state.isStopped; state.completed++) await fetch('/', { method: 'POST' });
    };
    return { state, finished: Promise.allSettled(Array.from({ length: 20 }, repeat)) };
  });
  for (let host = 1; host <= CHANGES; host++) await execa`ip address add 192.0.2.${host}/32 dev changing`;
  const completed = await requests.evaluate(async ({ state, finished }) => {
    state.isStopped = true;
    await finished;
    return state.completed;
  });

  expect(errors).toEqual([]);
  expect(completed).toBeGreaterThan(0);
});
