/** Tests how the volume commands name volumes, and their error for an agent of an earlier release. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { adviseToStop } from '../../../src/services/api/messages/reservation-messages.js';
import type { VolumeReport } from '../../../src/services/api/reports.js';
import { toVolumeRows } from '../../../src/views/fields/services/volume-rows.js';
import { AgentVolumes } from '../../../src/views/operations/volumes/agent-volumes.js';
import { withImportTarget, withNewReservation } from '../../../src/views/operations/volumes/import-target.js';
import type { VolumeCatalog } from '../../../src/views/operations/volumes/volume-catalog.js';
import { chooseVolume, matchVolumes } from '../../../src/views/operations/volumes/volume-reference.js';
import { volumeInUseError } from '../../../src/views/operations/volumes.js';
import { residentSpec } from '../../sim/services/resident-simulation.js';
import { specOf } from '../apps/fixtures.js';

function volume(appId: string, uuid: string, name: string, state: VolumeReport['state'] = 'spare'): VolumeReport {
  const instanceId = `app.instance-${uuid}`;
  return {
    appId,
    instanceId,
    id: `${name}#${uuid}`,
    name,
    path: `/var/${name}`,
    state,
    role: 'r',
    agentId: 'S1',
    host: 'h1',
  };
}

const ROWS = toVolumeRows([
  volume('/shop/db', 'aaaa', 'data'),
  volume('/shop/db', 'bbbb', 'data', 'orphaned'),
  volume('/queue', 'cccc', 'data'),
  volume('/queue', 'cccc', 'log'),
  volume('/deleted', 'dddd', 'data', 'orphaned'),
]);
const resolve = (reference: string) => chooseVolume(matchVolumes(ROWS, reference), reference).reference;

test.each([
  ['db', 'shop/db/aaaa'],
  ['/shop/db/bb', 'shop/db/bbbb'],
  ['queue:log', 'queue/cccc:log'],
  ['queue/c:/var/data', 'queue/cccc:data'],
  ['deleted', 'deleted/dddd'],
  ['log#cccc', 'queue/cccc:log'],
])('%s names the volume %s', (reference, name) => {
  expect([resolve(reference), resolve(name)]).toEqual([name, name]);
});

test.each([
  ['queue', 'matches 2 volumes: queue/cccc:data (spare on h1, last written at an unknown time), queue/cccc:log ('],
  ['db/ff', 'no persistent volume matches'],
  ['db:log', 'no persistent volume matches'],
  ['web', 'no persistent volume matches'],
])('%s names no single volume', (reference, message) => {
  expect(() => resolve(reference)).toThrow(message);
});

test('an agent without the volume routes is reported as too old', async () => {
  const server = createServer((_, response) => response.writeHead(404).end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const agent: AgentVolumes = Reflect.construct(AgentVolumes, [
    'S1',
    'h1',
    { address },
    { cluster: { timeoutMs: 60_000 } },
  ]);
  await expect(agent.list()).rejects.toThrow(
    'the agent on h1 is too old to export, import or measure volumes: upgrade it first',
  );
});

test('the export of an orphan presumes the host user of the app with its name', async () => {
  const row = chooseVolume(matchVolumes(ROWS, 'db/bbbb'), 'db/bbbb');
  const paths: unknown[] = [];
  const server = createServer(({ url }, response) => {
    paths.push(url);
    response.end(JSON.stringify({ volumes: [row] }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const spec = specOf({
    container: { type: 'MESOS', docker: { image: 'redis' } },
    imageSemantics: 'docker',
    hostUser: 'shop',
  });
  const catalog = {
    cluster: { timeoutMs: 60_000 },
    callServices: (call: (client: object) => unknown) => call({ app: async () => ({ spec }) }),
  };
  const agent: AgentVolumes = Reflect.construct(AgentVolumes, ['S1', 'h1', { address }, catalog]);
  await (await agent.openExport(row, new AbortController().signal)).toArray();
  expect(paths.at(-1)).toMatch(/&host_user=shop&presumed=true$/);
});

test.each([
  [[undefined], 'nobody'],
  [['daemon', 'daemon'], 'daemon'],
  [['root', 'daemon'], 'daemon'],
  [[undefined, 'daemon'], null],
])('an import into a pod whose containers run as %j gives the files to %s, or warns', async (users, owner) => {
  const row = chooseVolume(matchVolumes(ROWS, 'db'), 'db');
  let query = new URLSearchParams();
  const server = createServer((request, response) => {
    query = new URL(request.url ?? '', 'http://agent').searchParams;
    request.resume().on('end', () => response.end(JSON.stringify({ volumes: [row] })));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const mounting = users.map((user) => ({ user, volumeMounts: [{ name: 'data' }] }));
  const spec = { pod: { containers: [...mounting, { user: 'proxy', volumeMounts: [] }] } };
  const printMessage = vi.fn();
  const catalog = {
    cluster: { timeoutMs: 60_000 },
    callServices: (call: (client: object) => unknown) =>
      call({ app: async () => ({ spec }), defaultUser: async () => 'nobody' }),
  };
  const agent: AgentVolumes = Reflect.construct(AgentVolumes, ['S1', 'h1', { address }, catalog]);
  await agent.import(row, Readable.from([Buffer.from('tar')]), {
    replace: false,
    signal: new AbortController().signal,
    warn: printMessage,
  });
  expect(query.get('user')).toBe(owner);
  expect(printMessage.mock.calls).toEqual(owner ? [] : [[expect.stringContaining('run as nobody and daemon')]]);
});

test.each([
  ['/shop:data', true],
  ['/db', false],
])('the advice for a volume of %s that is in use includes runs, which outlast a stop: %s', (appId, includesRuns) => {
  const errors = toVolumeRows([volume(appId, 'aaaa', 'data', 'in-use')]).map((row) => volumeInUseError(row).message);
  const mentions = [...errors, adviseToStop({ appId })].map((text) => text.includes('mesoctl job queue --all'));
  expect(mentions).toEqual([includesRuns, includesRuns]);
});

test('an import whose archive cannot be read fails with that error, because its outcome is known', async () => {
  const row = { ...chooseVolume(matchVolumes(ROWS, 'db'), 'db'), appId: undefined };
  const server = createServer((request, response) =>
    request.resume().on('end', () => response.end(JSON.stringify({ volumes: [row] }))),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const catalog = { cluster: { timeoutMs: 60_000 } };
  const agent: AgentVolumes = Reflect.construct(AgentVolumes, ['S1', 'h1', { address }, catalog]);
  const failure = new MesoError('REFUSED', 'restic dump failed');
  async function* dump() {
    yield Buffer.from('tar');
    throw failure;
  }
  await expect(
    agent.import(row, dump(), { replace: true, signal: new AbortController().signal, warn: vi.fn() }),
  ).rejects.toBe(failure);
});

/** Plans `volume import REFERENCE --agent S2` for an app with the instance aaaa on S1 and one other volume. */
async function planImport(reference: string, other: Partial<VolumeReport>): Promise<string> {
  const rows = toVolumeRows([
    volume('/db', 'aaaa', 'data'),
    { ...volume('/db', 'bbbb', 'data'), agentId: 'S2', ...other },
  ]);
  const services = {
    apps: async () => [{ id: '/db', spec: residentSpec('/db') }],
    createReservation: () => Promise.reject(new Error('new volumes')),
  };
  const catalog = {
    find: async () => rows,
    ofApp: async () => rows,
    callServices: (call: (client: object) => unknown) => call(services),
  };
  const find = vi
    .spyOn(AgentVolumes, 'find')
    .mockResolvedValue({ agentId: 'S2', list: async () => [] } as unknown as AgentVolumes);
  onTestFinished(() => find.mockRestore());
  const request = { reference, agent: 'S2', isDestructive: false, signal: new AbortController().signal };
  return withImportTarget(
    request,
    catalog as unknown as VolumeCatalog,
    async ({ replaced, row }) => `${row.reference} replaces ${replaced?.reference}`,
  ).catch(String);
}

test.each([
  ['db', { state: 'spare' }, 'matches 2 volumes'],
  ['db', { state: 'lost', agentId: 'S3' }, 'matches 2 volumes'],
  ['db', { state: 'outdated' }, 'db/bbbb replaces db/aaaa'],
  ['db/aaaa', { state: 'importing', insteadOf: 'app.instance-aaaa' }, 'db/bbbb replaces db/aaaa'],
  ['db/aaaa', { state: 'importing', insteadOf: 'app.instance-cccc' }, 'new volumes'],
] as const)('a move of %s next to %o leaves other instances alone', async (reference, other, expected) => {
  expect(await planImport(reference, other)).toContain(expected);
});

test.each([
  [
    { state: 'failed', reason: 'the agent lacks 1 cpus' },
    'the agent lacks 1 cpus',
    'mesoctl agent show n2',
    'job stop JOB --requeue',
  ],
  [{ instanceId: 'other' }, 'their reservation was deleted meanwhile', 'mesoctl volume list', 'repeat the command'],
  [{ state: 'lost' }, 'the agent has left the cluster', 'mesoctl agent list', 'another --agent'],
])('an import advises on the cause if it finds the reservation %o', async (row, cause, command, advice) => {
  const services = { createReservation: async () => 'new', wipe: async () => undefined };
  const catalog = {
    ofApp: async () => [{ instanceId: 'new', ...row }],
    callServices: (call: (client: object) => unknown) => call(services),
  } as unknown as VolumeCatalog;
  const agent = { agentId: 'S2', host: 'n2', list: async () => [] } as unknown as AgentVolumes;
  const request = { appId: '/shop:data', agent, signal: new AbortController().signal };
  await expect(withNewReservation(request, catalog, async () => undefined)).rejects.toMatchObject({
    message: `cannot create the volumes of shop:data on n2: ${cause}`,
    suggestions: [command, expect.stringContaining(advice)],
  });
});
