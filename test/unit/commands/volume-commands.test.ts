/** Tests how the volume commands name volumes, and their error for an agent of an earlier release. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { AgentVolumes } from '../../../src/cli/volume/agent-volumes.js';
import { chooseVolume, matchVolumes } from '../../../src/cli/volume/volume-reference.js';
import { toVolumeRows } from '../../../src/cli/volume/volume-rows.js';
import type { VolumeReport } from '../../../src/services/http/reports.js';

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
  ['queue', 'matches 2 volumes: queue/cccc:data (spare on h1), queue/cccc:log (spare on h1)'],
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
