import { expect, test } from 'vitest';
import { hasScheduler, waitForSchedulerAddress } from '../../../../src/services/api/connection/find-services.js';
import type * as extension from '../../../../src/wire/gen/mesoctl-api.js';
import { FakeCluster } from '../../commands/support/fake-cluster.js';

const holding = (answer: Omit<extension.Response, 'type'>) => ({
  callExtension: () => Promise.resolve({ type: 'LEASE_GET', ...answer } as extension.Response),
});
const { signal } = new AbortController();

test('finds the services address in the value of the lease', async () => {
  const client = holding({
    lease: { holder: 'm1', value: 'node-1:8080', token: 1 } as unknown as extension.Response['lease'],
  });
  expect(await waitForSchedulerAddress(client, signal)).toEqual({ host: 'node-1', port: 8080 });
});

test('suggests how to start the services when no process holds the lease', async () => {
  await expect(waitForSchedulerAddress(holding({}), signal)).rejects.toMatchObject({
    code: 'NO_LEADER',
    suggestions: expect.arrayContaining(['mesoctl master start --services']),
  });
});

test('waits for the lease while the services are starting', async () => {
  const lease = { holder: 'm1', value: 'node-1:8080', token: 1 } as unknown as extension.Response['lease'];
  const answers = [holding({}), holding({}), holding({ lease })];
  const client = { callExtension: () => (answers.shift() ?? holding({})).callExtension() };
  expect(await waitForSchedulerAddress(client, signal, 1_000)).toEqual({ host: 'node-1', port: 8080 });
  await expect(waitForSchedulerAddress(client, signal, 200)).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test.each([
  ['m1-0000', 'RECOVERED', false],
  ['m1-0000', 'DISCONNECTED', false],
  ['services-production', 'DISCONNECTED', false],
  ['services-0123456789ab', 'RECOVERED', true],
  ['services-0123456789ab', 'COMPLETED', false],
] as const)(
  'with a free lease and the framework marathon (%s, %s), expects a scheduler: %s',
  async (value, state, expected) => {
    const cluster = new FakeCluster({ frameworks: [{ framework_id: { value }, name: 'marathon', state }] });
    expect(await hasScheduler({ ...holding({}), find: (request) => cluster.find(request) }, signal)).toBe(expected);
  },
);
