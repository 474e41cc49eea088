/** The scheduler's calls for driver volumes, with the master's real handler and records. */

import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { ownDriverVolumes } from '../../../src/daemon/master/http/extension/driver-volumes.js';
import { DriverVolumeRecords } from '../../../src/daemon/master/registry/driver-volume-records.js';
import { SERVICES_CALLER } from '../../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import type { App } from '../../../src/services/records/apps.js';
import { DriverVolumeGate } from '../../../src/services/shell/driver-volume-gate.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { appSpec } from '../../sim/services/specs.js';

function withVolume(id: string, role: string, name: string): AppSpec {
  const volume = { containerPath: 'd', mode: 'RW', external: { name, provider: 'dvdi', options: {} } } as const;
  return { ...appSpec(id), role, container: { type: 'MESOS', volumes: [volume] } };
}

function start(...stored: AppSpec[]) {
  const leader = { records: new MemoryRecordStore(), status: 200 };
  const apps = new AppTable(stored.map((spec) => [spec.id, { spec } as App]));
  const gate = new DriverVolumeGate(
    { apps },
    {
      async callExtension(call) {
        const fail = (status: number, message: string) => new MesoError('REFUSED', message, { details: { status } });
        if (leader.status !== 200) throw fail(leader.status, 'refused');
        // Each call reaches a new leader, which has only what is stored.
        const context = { approver: ALLOW_ALL_APPROVER, driverVolumes: new DriverVolumeRecords(leader.records) };
        const response = await ownDriverVolumes(context, call, SERVICES_CALLER, new Map());
        if (isRejection(response)) throw fail(409, response.message);
        return response;
      },
    },
  );
  const use = async (role: string, name: string, { id = '/new', isDryRun = false } = {}) => {
    const apps = [{ id, spec: withVolume(id, role, name), basedOn: null }];
    return (await gate.checkChange({ type: 'apps', apps, force: false, isDryRun, boundRoles: [role] })) ?? 'ok';
  };
  return { leader, use };
}

const TAKEN = expect.stringContaining('belongs to another role');

test('the apps of an earlier release keep their volumes, even one that two roles share', async () => {
  const { leader, use } = start(withVolume('/a', 'a', 'v'), withVolume('/b', 'b', 'v'));
  leader.status = 501;
  expect(await use('c', 'other')).toBe('ok');
  leader.status = 200;
  expect([await use('c', 'v'), await use('a', 'v'), await use('b', 'v')]).toEqual([TAKEN, 'ok', 'ok']);
});

test.each(['./v', 'v/', 'x/../v', 'v/sub', '.', '..', 'name=v,size=1', 'v@1024', ' v'])(
  'a bound account cannot introduce the name "%s", which a driver may resolve to the volume of another role',
  async (name) => {
    const { use } = start(withVolume('/b', 'b', 'v'));
    expect(await use('a', name)).toContain('ask an administrator to use it in role a once');
    expect(await use('a', 'My_v-1.0')).toBe('ok');
  },
);

test('a role keeps using a name with a path that it already owns', async () => {
  const { use } = start(withVolume('/a', 'a', 'nas/share'));
  expect([await use('a', 'nas/share'), await use('b', 'nas/share')]).toEqual(['ok', TAKEN]);
});

test('a dry run takes no volume', async () => {
  const { use } = start();
  const dryRun = () => use('a', 'v', { isDryRun: true });
  expect([await dryRun(), await use('b', 'v'), await dryRun()]).toEqual(['ok', 'ok', TAKEN]);
});

test('without a leader, only a new use fails', async () => {
  const { leader, use } = start(withVolume('/a', 'a', 'v'));
  leader.status = 503;
  expect(await use('a', 'v', { id: '/a' })).toBe('ok');
  await expect(use('a', 'w', { id: '/a' })).rejects.toThrow('cannot check the owners');
});

test('a role leaves a quarter of the names to others', async () => {
  const { leader, use } = start();
  const value = Buffer.from('a');
  leader.records.put(Array.from({ length: 74_999 }, (_, i) => ({ kind: 'driver-volume', id: `v${i}`, value })));
  const results = [await use('a', 'last'), await use('a', 'more'), await use('a', 'v1'), await use('b', 'more')];
  expect(results).toEqual(['ok', expect.stringContaining('75,000 driver volumes'), 'ok', 'ok']);
});

test.each([
  ['shop', 'shop-db', false],
  ['shop', 'orders', true],
  ['other', 'shop-db', true],
  ['other', 'orders', false],
])('an account of role %s that asks the master for %s is refused: %s', async (role, name, isRefused) => {
  const shop = { name: 'shop', policy: { driver_volumes: [{ driver: 'nfs', names: ['shop-*'] }] } };
  const response = await ownDriverVolumes(
    { approver: ALLOW_ALL_APPROVER, driverVolumes: new DriverVolumeRecords(new MemoryRecordStore()) },
    { type: 'OWN_DRIVER_VOLUMES', own_driver_volumes: { volumes: [{ name, role }] } },
    { proof: 'token', principal: 'ann', level: 'operate', roles: [role] },
    new Map([['shop', shop]]),
  );
  expect(isRejection(response)).toBe(isRefused);
});
