// Starts the services HTTP server with a fake scheduler and master, and provides a test client.
import { afterEach } from 'vitest';
import type { Address } from '../../../../src/net/address.js';
import {
  type ServicesHttpHandle,
  type ServicesHttpOptions,
  startHttp,
} from '../../../../src/services/http/server/server.js';
import { assertDescribed } from '../../../harness/openapi.js';
import { silentLogger } from '../../http/fixture.js';
import { FakeMaster } from './fake-master.js';
import { FakeServices } from './fake-services.js';

export interface TestResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests look into it
  readonly json: any;
}

export interface TestPort extends ServicesHttpHandle {
  readonly url: string;
  readonly address: Address;
  readonly services: FakeServices;
  readonly master: FakeMaster;
  ask(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<TestResponse>;
}

const open = new Set<() => Promise<void>>();

afterEach(async () => {
  for (const close of open) await close();
  open.clear();
});

export async function startPort(
  more: Partial<ServicesHttpOptions> & { readonly master?: FakeMaster } = {},
): Promise<TestPort> {
  const services = new FakeServices();
  const master = more.master ?? (await FakeMaster.start());
  const port = await startHttp({
    services: () => services,
    holder: () => undefined,
    ip: '127.0.0.1',
    port: 0,
    hostname: '127.0.0.1',
    masters: [master.address],
    defaultUser: 'nobody',
    logger: silentLogger,
    ...more,
  });
  const url = `http://127.0.0.1:${port.port}`;
  open.add(async () => {
    services.term.abort();
    await port.close();
    await master.close();
  });
  return {
    ...port,
    url,
    address: { host: '127.0.0.1', port: port.port },
    services,
    master,
    ask: (method, path, body, headers) => ask(`${url}${path}`, method, body, headers),
  };
}

export async function ask(
  url: string,
  method: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<TestResponse> {
  const answer = await fetch(url, {
    method,
    headers: { 'content-type': 'application/json', ...headers },
    redirect: 'manual',
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  });
  const text = await answer.text();
  assertDescribed(method, url, { status: answer.status, headers: answer.headers, text });
  const isJson = answer.headers.get('content-type') === 'application/json';
  return {
    status: answer.status,
    headers: answer.headers,
    text,
    json: isJson && text !== '' ? JSON.parse(text) : undefined,
  };
}
