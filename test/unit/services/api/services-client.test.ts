import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Address } from '../../../../src/net/address.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';

/** Starts a fake scheduler. It drops every connection if `frameworkId` is undefined. */
async function serve(frameworkId: string | undefined): Promise<Address> {
  const server = createServer((request, response) =>
    frameworkId === undefined ? request.socket.destroy() : response.end(JSON.stringify({ frameworkId })),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

test('switches to the new scheduler, and queries the masters only while requests fail', async () => {
  const [old, next] = [await serve(undefined), await serve('next')];
  const answers = [new Error('no leader'), undefined, old, next, old];
  const lookUpAddress = async () => {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const client = new ServicesClient({ address: old, lookUpAddress });
  const seen: unknown[] = [];
  for (let i = 0; i < 6; i++)
    seen.push(await client.frameworkId(new AbortController().signal).catch(({ code }) => code));
  expect(seen).toEqual(['NO_LEADER', 'NO_LEADER', 'NO_LEADER', 'NO_LEADER', 'next', 'next']);
});
