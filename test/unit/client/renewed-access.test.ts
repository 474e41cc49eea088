/** Tests tickets that a master rejects before they expire, for example after a clock step or a CA rotation. */
import { expect, onTestFinished, test } from 'vitest';
import { accessForRole } from '../../../src/client/access.js';
import { sendRequest } from '../../../src/client/http-request.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { AutoRenewingAccess } from '../../../src/client/renewed-access.js';
import { SchedulerClient } from '../../../src/client/scheduler-client.js';
import { FakeMaster, openStream, subscribedRecord } from './fake-master.js';

async function start() {
  const tickets = { issued: 0, oldestValid: 1 };
  const master = await FakeMaster.start(({ call, headers }, response) => {
    if (Number(headers.authorization) < tickets.oldestValid) return void response.writeHead(401).end();
    if (call.type !== 'SUBSCRIBE') return void response.writeHead(202).end();
    openStream(response);
    response.write(subscribedRecord());
  });
  onTestFinished(() => master.close());
  const access = new AutoRenewingAccess(undefined, async () => ({
    authorization: String(++tickets.issued),
    expiresAt: Date.now() / 1000 + 300,
  }));
  return { tickets, options: { masters: master.address, format: 'json', access } as const };
}

test('requests that are refused together get one new ticket and succeed', async () => {
  const { options, tickets } = await start();
  const client = new OperatorClient(options);
  onTestFinished(() => client.close());
  await client.getAgents();
  tickets.oldestValid = 2;
  await Promise.all([client.getAgents(), client.getAgents(), client.teardown({ value: 'f' })]);
  expect(tickets.issued).toBe(2);
});

test('a refused call of a subscribed scheduler gets a new ticket', async () => {
  const { options, tickets } = await start();
  const client = new SchedulerClient({ ...options, framework: { name: 'f', user: 'u' } });
  onTestFinished(() => client.close());
  await client.events().next();
  tickets.oldestValid = 2;
  await client.decline([{ value: 'o1' }]);
  expect(tickets.issued).toBe(2);
});

test('a request fails if its new ticket is refused too', async () => {
  const { options, tickets } = await start();
  const client = new OperatorClient(options);
  onTestFinished(() => client.close());
  tickets.oldestValid = Number.POSITIVE_INFINITY;
  await expect(client.getAgents()).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED' });
  expect(tickets.issued).toBe(2);
});

test('an aborted request asks for no ticket, whose failure would be an unhandled rejection', async () => {
  const { options, tickets } = await start();
  const access = accessForRole('master', options.access);
  const request = { access, address: { host: '127.0.0.1', port: 1 }, path: '/', headers: {} };
  const sent = sendRequest({ ...request, connectTimeoutMs: 1, responseTimeoutMs: 1, signal: AbortSignal.abort() });
  await expect(sent).rejects.toMatchObject({ name: 'AbortError' });
  expect(tickets.issued).toBe(0);
});
