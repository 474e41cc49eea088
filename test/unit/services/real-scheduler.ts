/** Runs the real port, term and core on a store in memory. */

import type { ServerResponse } from 'node:http';
import { onTestFinished } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { systemClock } from '../../../src/base/system/clock.js';
import type { AccessControl } from '../../../src/services/auth/access-control.js';
import { createServicesDeps } from '../../../src/services/parts.js';
import { runSchedulingTerm } from '../../../src/services/shell/scheduling-term.js';
import type { ActiveScheduler } from '../../../src/services/shell/services.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import { type Call, Event, Response } from '../../../src/wire/gen/mesoctl-api.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { FakeMaster } from '../client/fake-master.js';
import { silentLogger, until } from '../http/fixture.js';
import { startPort } from './http/fixture.js';
import { type MemoryStore, newLease } from './memory-store.js';

const INFO = encodeProtobuf(Response, {
  type: 'GET_INFO',
  info: { cluster_id: 'c1', term: 1, api_version: 1, master_info: { id: 'm1', ip: 0, port: 0 } },
});
const MEMBERS = encodeProtobuf(Response, { type: 'MEMBERS', members: { term: 1, commit_index: 1, last_index: 1 } });
const EMPTY_SNAPSHOT = encodeRecord(encodeProtobuf(Event, { type: 'SNAPSHOT_END', time: 0 }));

interface MasterOptions {
  readonly knowsTeams?: boolean;
  /** Runs before the master's own response, which it can delay or replace. */
  readonly intercept?: (call: Partial<Call>, response: ServerResponse) => Promise<void> | undefined;
}

/** Starts a scheduler whose masters list no roles or teams and accept no framework, so it never launches a task. */
export async function startScheduler(
  store: MemoryStore,
  accessControl?: AccessControl,
  { intercept, knowsTeams = true }: MasterOptions = {},
) {
  const master = await FakeMaster.start(async ({ call, path }, response) => {
    await intercept?.(call as Partial<Call>, response);
    if (response.headersSent) return;
    if (call.type === 'MEMBERS') response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end(MEMBERS);
    else if (call.type === 'GET_INFO') response.end(INFO);
    else if (!(call as Partial<Call>).subscribe?.kinds?.includes('TEAMS'))
      response.writeHead(path === '/api/v1' ? 200 : 503).end();
    else if (knowsTeams) response.write(EMPTY_SNAPSHOT);
    else response.writeHead(400).end('subscribe.kinds has an unknown kind');
  });
  const masters = [{ host: '127.0.0.1', port: master.port }];
  const common = { access: undefined, hostname: '127.0.0.1', logger: silentLogger, masters, user: 'nobody' };
  const { createCore } = createServicesDeps({ ...common, ip: '127.0.0.1', ownNames: [] });
  const lease = newLease();
  let current: ActiveScheduler | undefined;
  const options = { ...common, store, createCore, cluster: { masters }, clock: systemClock, url: 'http://here' };
  const term = runSchedulingTerm({ ...options, signal: new AbortController().signal }, lease, (services) => {
    current = services;
  }).catch(() => undefined);
  const loseLease = () => lease.release().then(() => term);
  onTestFinished(() => loseLease().then(() => master.close()));
  await until('the term has begun', () => current !== undefined);
  const services = assertPresent(current, 'the term has begun');
  let reads = 0;
  const whenDurable = services.whenDurable.bind(services);
  services.whenDurable = () => {
    reads += 1;
    return whenDurable();
  };
  // The port keeps serving after the term ends, like requests that are already being handled.
  const port = await startPort({ services: () => services, accessControl });
  return { ...port, loseLease, services, heldReplies: () => reads };
}
