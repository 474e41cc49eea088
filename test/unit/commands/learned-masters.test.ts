/** A context learns the masters of its cluster after a command, and later commands use them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { refreshContext, resolveClusterAccess } from '../../../src/client/contexts/resolve-cluster.js';
import { formatAddress } from '../../../src/net/address.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import { Response } from '../../../src/wire/gen/mesoctl-api.js';

const OTHER = '127.0.0.1:1';

let env: { readonly XDG_CONFIG_HOME: string };
let server: Server;
let address: string;
/** The addresses that the master reports. If undefined, the master responds with 403. */
let reported: readonly string[] | undefined;
let calls: number;

beforeEach(async () => {
  env = { XDG_CONFIG_HOME: mkdtempSync(join(tmpdir(), 'mesoctl-learned-')) };
  calls = 0;
  server = createServer((request, response) => {
    calls += 1;
    request.resume();
    const members = reported?.map((api_address, index) => ({
      ...{ id: `id${index}`, name: `m${index}`, raft_address: OTHER, role: 'VOTER' as const },
      ...{ leader: index === 0, self: index === 0, connected: true, api_address },
    }));
    if (members === undefined) response.writeHead(403).end('403 Forbidden');
    else {
      const listed = { term: 1, commit_index: 1, last_index: 1, members };
      response.writeHead(200, { 'Content-Type': 'application/x-protobuf' });
      response.end(encodeProtobuf(Response, { type: 'MEMBERS', members: listed }));
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  reported = [address, OTHER];
  mkdirSync(join(env.XDG_CONFIG_HOME, 'mesoctl'));
  configure(address);
  vi.useFakeTimers({ toFake: ['Date'] });
});

afterEach(() => {
  vi.useRealTimers();
  server.closeAllConnections();
  server.close();
  rmSync(env.XDG_CONFIG_HOME, { recursive: true });
});

function configure(master: string): void {
  const text = `current: lab\ncontexts:\n  lab:\n    masters: ['${master}']\n`;
  writeFileSync(join(env.XDG_CONFIG_HOME, 'mesoctl/config.yaml'), text);
}

async function finishCommand(): Promise<void> {
  const cluster = await resolveClusterAccess({}, env);
  await refreshContext(cluster, cluster.masters[0], env);
}

async function mastersOf(flags: { readonly master?: string } = {}): Promise<readonly string[]> {
  return (await resolveClusterAccess(flags, env)).masters.map(formatAddress);
}

test('commands try the learned masters after the configured one, unless --master names one', async () => {
  await finishCommand();
  expect(await mastersOf()).toEqual([address, OTHER]);
  expect(await mastersOf({ master: address })).toEqual([address]);
});

test('the master list is refreshed at most once a minute and drops a removed master', async () => {
  await finishCommand();
  reported = [address];
  await finishCommand();
  expect([calls, await mastersOf()]).toEqual([1, [address, OTHER]]);
  vi.setSystemTime(Date.now() + 61_000);
  await finishCommand();
  expect(await mastersOf()).toEqual([address]);
});

test('a refused account does not repeat the request every minute', async () => {
  reported = undefined;
  await finishCommand();
  vi.setSystemTime(Date.now() + 3_600_000);
  await finishCommand();
  expect([calls, await mastersOf()]).toEqual([1, [address]]);
});

test('a context that is changed to other masters drops the learned ones', async () => {
  await finishCommand();
  configure('127.0.0.1:2');
  expect(await mastersOf()).toEqual(['127.0.0.1:2']);
});

test('an open cluster is learned through a host name, but not through a tunnel', async () => {
  reported = ['127.0.0.1:2', OTHER];
  await finishCommand();
  expect(await mastersOf()).toEqual([address]);
  reported = [address, OTHER];
  configure(address.replace('127.0.0.1', 'localhost'));
  vi.setSystemTime(Date.now() + 61_000);
  await finishCommand();
  expect(await mastersOf()).toContain(OTHER);
});
