/** The keys that count toward a role's share of the store. */
import { expect, it } from 'vitest';
import { toStoredFile } from '../../../src/services/store/file-contents.js';
import { createIsOwnedKey } from '../../../src/services/store/owned-keys.js';
import {
  deploymentOriginalsPageKey,
  FILE_CONTENT_PREFIX,
  instancePageKey,
  recordStoreKey,
} from '../../../src/services/store/record-keys.js';
import { ROLE } from '../../sim/services/reserving-cluster.js';
import { REPORT, startNativePort, WEB } from './http/native-fixture.js';

it('counts each record of an app and a job toward their role, and toward no other', async () => {
  const { apply, machine } = await startNativePort();
  const { json } = await apply([
    { ...WEB, volumes: { data: '10M' }, files: { conf: { content: 'app' } } },
    { ...REPORT, files: { conf: { content: 'job' } } },
  ]);
  const [{ deployment }] = json.changes;
  const keys = [
    recordStoreKey({ kind: 'app', id: '/shop/web' }),
    recordStoreKey({ kind: 'versions', id: '/shop/web' }),
    instancePageKey('/shop/web', 3),
    recordStoreKey({ kind: 'reservation', id: machine.view.allReservations()[0]?.instanceId ?? '' }),
    recordStoreKey({ kind: 'deployment', id: deployment }),
    deploymentOriginalsPageKey(deployment, 3),
    recordStoreKey({ kind: 'job', id: 'shop.report' }),
    recordStoreKey({ kind: 'runs', id: 'shop.report' }),
    recordStoreKey({ kind: 'run', jobId: 'shop.report', id: 'first' }),
    ...['app', 'job'].map((content) => FILE_CONTENT_PREFIX + toStoredFile({ content }).sha256),
  ];
  const all = [...keys, instancePageKey('/shop/other', 3)];
  expect([ROLE, 'other'].map((role) => all.filter(createIsOwnedKey([role], machine)))).toEqual([keys, []]);
});
