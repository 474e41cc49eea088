/** The guards of backups and restores from the web UI. test/backups/web-restore.test.ts runs them on a cluster. */
import { expect, it, vi } from 'vitest';
import { deferred } from '../../../src/base/system/deferred.js';
import { backupCommandOf, type VolumeUser } from '../../../src/views/fields/services/backup-commands.js';
import { checkRestore } from '../../../src/views/web-backend/backups/confirmed-restore.js';
import { startOperation } from '../../../src/views/web-backend/backups/operation-tracker.js';
import { requireOperatorOf } from '../../../src/views/web-backend/backups/require-operator.js';
import { withUsersStopped } from '../../../src/views/web-backend/backups/with-users-stopped.js';

const context = { clock: { unixMs: () => 0 } } as never;
const ROW = { agentId: 'S1', appId: '/db', host: 'a1', instanceId: 'db.instance-aaaaaaaa-0', state: 'in-use' };
const OWNER = { app: 'db', rows: [ROW] };
const SCOPE = { name: 'db', role: 'shop', owners: [OWNER] };

function check(agent: object, chosen?: string) {
  const snapshots = new Map([['data', { backup: 'b1', bytes: 1, instance: 'aaaaaaaa' }]]);
  const steps = [{ owner: OWNER, target: ROW, snapshots, omitted: [] }];
  const catalog = {
    findAgent: async () => ({ hostname: 'a1', state: 'ACTIVE', features: ['backup-reads'], ...agent }),
    callServices: async () => ({ spec: { instances: 2 } }),
  };
  const request = { reference: 'db', id: 'b1', agent: chosen };
  return checkRestore({ request, scope: SCOPE, all: [], steps } as never, catalog as never, 0);
}

it('offers to stop an app only if its agent can import the backup', async () => {
  expect((await check({})).mustStop).toEqual([{ kind: 'app', name: 'db', instances: 2 }]);
  expect(await check({ state: 'DRAINING' })).toMatchObject({ mustStop: [], needsAgent: true });
  await expect(check({ state: 'DRAINING' }, 'a1')).rejects.toThrow('is not active');
  await expect(check({ features: ['another'] })).rejects.toThrow('is too old');
});

it('refuses a restore from the moment that a backup is requested, until that backup is refused', async () => {
  const submitted = deferred<void>();
  const start = (kind: 'backup' | 'restore', work: Parameters<typeof startOperation>[2]) =>
    startOperation(context, { command: '', kind, scope: SCOPE as never }, work);
  const backup = start('backup', () => submitted.promise.then(() => Promise.reject(new Error('denied'))));
  expect(() => start('restore', async ({ begin }) => begin())).toThrow('a backup of db is still running');
  await expect(check({})).rejects.toThrow('a backup of db is still running');
  submitted.resolve();
  await expect(backup).rejects.toThrow('denied');
  await expect(check({})).resolves.toBeDefined();
});

it('refuses a backup to an account that operates one team and only views that of the volume', async () => {
  const whoami = { principal: 'bob', level: 'OPERATE', roles: ['blog'], view_roles: ['shop'] };
  const catalog = { cluster: { timeoutMs: 60_000, client: { callExtension: async () => ({ whoami }) } } } as never;
  await expect(requireOperatorOf(SCOPE as never, catalog)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  await requireOperatorOf({ ...SCOPE, role: 'blog' } as never, catalog);
});

it.each([
  { outcome: 'a success', start: ['db', 'old'], started: ['old', 'db'] },
  { outcome: 'a success', start: [], started: [] },
  { outcome: 'a failure without a change', start: ['db', 'old'], started: ['db'] },
  { outcome: 'a failure after a change', start: ['db', 'old'], started: [] },
])('starts $started after $outcome, if asked to start $start', async ({ outcome, start, started }) => {
  const app = (name: string): VolumeUser => ({ kind: 'app', name, instances: 1 });
  const users = {
    filterStopped: async (all: readonly VolumeUser[] = []) => all,
    start: vi.fn(async (_: VolumeUser) => undefined),
    stop: vi.fn(),
  };
  const reporter = { progress: vi.fn(), recordUsers: vi.fn(), report: vi.fn() };
  const plan = { mustStop: [app('db')], leftStopped: [app('old')] };
  const result = await withUsersStopped({ plan, reporter, start, users }, async (onChange) => {
    if (outcome !== 'a failure without a change') onChange();
    if (outcome !== 'a success') throw new Error(outcome);
  }).then(
    () => 'a success',
    (error: Error) => error.message,
  );
  expect(result).toBe(outcome);
  expect(users.stop.mock.calls).toEqual([[app('db')]]);
  expect(users.start.mock.calls.map(([{ name }]) => name)).toEqual(started);
});

it('names the shared volume in the backup command of one of its copies', () => {
  expect(backupCommandOf('shop:data/1a2b3c4d', { init: true })).toBe('mesoctl volume backup shop:data --init');
  expect(backupCommandOf('shop/db/1a2b3c4d', {})).toBe('mesoctl volume backup shop/db/1a2b3c4d');
});
