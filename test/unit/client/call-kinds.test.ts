/** Which operator calls the client repeats after a connection has dropped without a response. */
import { expect, it, onTestFinished } from 'vitest';
import { OperatorClient } from '../../../src/client/operator-client.js';
import type * as extension from '../../../src/wire/gen/mesoctl-api.js';
import { FakeMaster } from './fake-master.js';

/** Sends the call to two masters, of which the first drops the connection. */
async function callWithDroppedConnection(type: extension.Call['type']) {
  const dropping = await FakeMaster.start((_, response) => void response.destroy());
  const responding = await FakeMaster.start((_, response) => void response.writeHead(202).end());
  const client = new OperatorClient({ masters: `${dropping.address},${responding.address}`, format: 'json' });
  onTestFinished(async () => {
    client.close();
    await Promise.all([dropping.close(), responding.close()]);
  });
  const outcome = await client.callExtension({ type }).then(
    () => 'succeeded',
    (error: { readonly code: string }) => error.code,
  );
  return { outcome, received: [dropping.types, responding.types] };
}

it.each([
  'LEASE_TAKE',
  'LEASE_RELEASE',
  'CLAIM',
  'RELEASE_CLAIM',
  'RESOLVE_IMAGE',
  'PUSH_IMAGE',
  'LIST_IMAGES',
] as const)('repeats the idempotent call %s at the next master', async (type) => {
  expect(await callWithDroppedConnection(type)).toEqual({ outcome: 'succeeded', received: [[type], [type]] });
});

it('does not repeat STORE_WRITE, which the first master may have applied', async () => {
  expect(await callWithDroppedConnection('STORE_WRITE')).toEqual({
    outcome: 'OUTCOME_UNKNOWN',
    received: [['STORE_WRITE'], []],
  });
});
