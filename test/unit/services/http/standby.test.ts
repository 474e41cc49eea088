import { expect, it, onTestFinished } from 'vitest';
import type { Address } from '../../../../src/net/address.js';
import { freePorts } from '../../../harness/cluster.mjs';
import { FakeMaster } from '../../client/fake-master.js';
import { ask, startPort, type TestPort } from './fixture.js';

async function pair(): Promise<{ leader: TestPort; standby: TestPort }> {
  const leader = await startPort();
  const standby = await startPort({ services: () => undefined, holder: () => leader.address });
  return { leader, standby };
}

/** Returns an address that refuses connections. The port of a closed server could be assigned to another test. */
async function unusedAddress(): Promise<Address> {
  const [port = 0] = await freePorts(1);
  return { host: '127.0.0.1', port };
}

it('a standby proxies requests to the active scheduler', async () => {
  const { leader, standby } = await pair();
  const app = { id: '/web', cmd: 'sleep 1000' };
  const created = await standby.ask('POST', '/v2/apps?force=true', app, { 'mesoctl-message': 'by way of another' });
  expect([created.status, created.json.id, created.headers.get('location')]).toEqual([
    201,
    '/web',
    `${leader.url}/web`,
  ]);
  expect(leader.services.asked[0]).toMatchObject({ by: { message: 'by way of another' }, change: { force: true } });
  const [here, there] = [await leader.ask('GET', '/v2/apps'), await standby.ask('GET', '/v2/apps')];
  expect(there.text).toBe(here.text);
  expect(there.headers.get('x-marathon-leader')).toBe(leader.url);
  expect(there.headers.get('x-marathon-via')).toBe(`1.1 127.0.0.1:${standby.port}`);
  expect(here.headers.get('x-marathon-via')).toBeNull();
  expect((await standby.ask('GET', '/v2/apps/none')).json).toEqual({ message: "App '/none' does not exist" });
  expect((await standby.ask('GET', '/ping')).text).toBe('pong');
  expect(standby.master.calls).toBe(0);
});

it('redirects event subscribers to the active scheduler', async () => {
  const { leader, standby } = await pair();
  const { headers, status } = await standby.ask('GET', '/v2/events?event_type=a');
  expect([status, headers.get('location')]).toEqual([302, `${leader.url}/v2/events?event_type=a`]);
});

it('proxies large responses with and without compression', async () => {
  const { leader, standby } = await pair();
  for (let i = 0; i < 2_000; i++) leader.services.run({ id: `/app${i}`, cmd: 'x'.repeat(200) });
  for (const encoding of ['gzip', 'identity']) {
    const { json } = await standby.ask('GET', '/v2/apps', undefined, { 'accept-encoding': encoding });
    expect(json.apps.length).toBe(2_000);
  }
});

it('returns 502 for a proxy loop', async () => {
  const holders: (Address | undefined)[] = [undefined, undefined];
  const a = await startPort({ services: () => undefined, holder: () => holders[1] });
  const b = await startPort({ services: () => undefined, holder: () => holders[0] });
  [holders[0], holders[1]] = [a.address, b.address];
  const { json, status } = await a.ask('GET', '/v2/apps');
  expect([status, json]).toEqual([502, { message: 'Detected proxying loop.' }]);
});

it('returns 502 when the active scheduler refuses connections', async () => {
  const address = await unusedAddress();
  const standby = await startPort({ services: () => undefined, holder: () => address });
  // Retries must not leak listeners, which Node would report as a warning.
  const warnings: Error[] = [];
  const keep = (warning: Error) => void warnings.push(warning);
  process.on('warning', keep);
  const { json, status } = await standby.ask('GET', '/v2/apps');
  process.off('warning', keep);
  expect([status, json]).toEqual([502, { message: 'Connection to leader refused.' }]);
  expect(warnings).toEqual([]);
});

it('retries at the new scheduler when the previous one is gone', async () => {
  const [gone, next] = [await unusedAddress(), await startPort()];
  let asked = 0;
  const holder = () => (++asked > 2 ? next.address : gone);
  const standby = await startPort({ services: () => undefined, holder });
  const created = await standby.ask('POST', '/v2/apps', { id: '/web', cmd: 'true' });
  expect([created.status, next.services.asked.length]).toEqual([201, 1]);
});

it('authenticates and serves a waiting request itself after it becomes the scheduler', async () => {
  const port = await startPort();
  port.master.security = 'required';
  port.master.callers.set('Bearer ann', { principal: 'ann', level: 'OPERATE', security: 'required' });
  for (const [authorization, status] of [
    ['Bearer ann', 201],
    ['Bearer eve', 401],
  ] as const) {
    let looks = 0;
    const services = () => (++looks > 5 ? port.services : undefined);
    const late = await startPort({ services, master: port.master });
    const created = await late.ask('POST', '/v2/apps', { id: '/web', cmd: 'true' }, { authorization });
    expect([created.status, created.headers.get('x-marathon-via')]).toEqual([status, null]);
  }
  expect(port.services.asked.map(({ by }) => by.principal)).toEqual(['ann']);
});

it('holds a request until a scheduler is active', async () => {
  const leader = await startPort();
  let asked = 0;
  const holder = () => (++asked > 3 ? leader.address : undefined);
  const standby = await startPort({ services: () => undefined, holder });
  expect((await ask(`${standby.url}/v2/apps`, 'GET')).status).toBe(200);
});

it("is ready only while it is the scheduler or knows the scheduler's address", async () => {
  const { leader, standby } = await pair();
  const cutOff = await startPort({ services: () => undefined });
  const answers = await Promise.all([leader, standby, cutOff].map((port) => port.ask('GET', '/ready')));
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 503]);
});

it('retries a read and returns 504 for a change when an unresponsive scheduler is replaced', async () => {
  const next = await startPort();
  const silent = await FakeMaster.start(() => undefined);
  onTestFinished(() => silent.close());
  const holder = () => (silent.seen.length < 2 ? { host: '127.0.0.1', port: silent.port } : next.address);
  const standby = await startPort({ services: () => undefined, holder });
  const answers = await Promise.all([
    standby.ask('GET', '/v2/apps'),
    standby.ask('POST', '/v2/apps', { id: '/web', cmd: 'true' }),
  ]);
  expect(answers).toMatchObject([
    { status: 200 },
    { status: 504, json: { message: expect.stringContaining('may or may not take effect') } },
  ]);
  expect(next.services.asked).toEqual([]);
});

it('answers a change with 504 if the connection to the scheduler breaks', async () => {
  const breaking = await FakeMaster.start((_, response) => void response.destroy());
  onTestFinished(() => breaking.close());
  const standby = await startPort({
    services: () => undefined,
    holder: () => ({ host: '127.0.0.1', port: breaking.port }),
  });
  expect([(await standby.ask('DELETE', '/v2/apps/web')).status, breaking.seen.length]).toEqual([504, 1]);
});

it('answers a forwarded read itself if it takes over from the silent scheduler', async () => {
  const { services } = await startPort();
  const silent = await FakeMaster.start(() => undefined);
  onTestFinished(() => silent.close());
  const standby = await startPort({
    services: () => (silent.seen.length > 0 ? services : undefined),
    holder: () => (silent.seen.length > 0 ? undefined : { host: '127.0.0.1', port: silent.port }),
  });
  expect(await standby.ask('GET', '/v2/apps')).toMatchObject({ status: 200, json: { apps: [] } });
});
