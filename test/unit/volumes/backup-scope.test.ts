/** Which volumes the argument of a backup command selects. A restore overwrites exactly these. */
import { expect, it } from 'vitest';
import { resolveBackupScope } from '../../../src/views/operations/volumes/backup-scope.js';

function appOf(id: string, names: readonly string[], more = {}) {
  const volumes = names.flatMap((name) => [
    { containerPath: name, persistent: {} },
    { containerPath: `/var/${name}`, hostPath: name },
  ]);
  return { id, spec: { id, role: 'shop', container: { volumes }, ...more } };
}

const volumeOf = (appId: string, agentId: string, state = 'in-use') => ({
  appId,
  agentId,
  state,
  instanceId: `x.instance-${agentId}0000000-0000-0000-0000-000000000000`,
});
const definition = {
  role: 'shop',
  backup: { secret: 'of-project' },
  volumes: { files: {}, unused: {} },
  services: { db: { instances: 2 }, web: {} },
};
const members = ['shop/db', 'shop/web'].map((id) => ({ id, kind: 'app' }));
const sharedVolumes = [{ volume: 'shop:files', containerPath: '/srv' }];
const services = {
  apps: async () => [
    appOf('/shop/db', ['data', 'wal']),
    appOf('/shop/web', ['cache'], { sharedVolumes }),
    appOf('/shop/foreign', ['data']),
    appOf('/blog/db', ['data'], { role: 'blog', backup: { secret: 'of-app' } }),
    appOf('/stateless', []),
  ],
  volumes: async () => ({
    volumes: [
      volumeOf('/shop/db', 'a'),
      volumeOf('/shop/db', 'b'),
      volumeOf('/shop:files', 'c', 'lost'),
      volumeOf('/shop:files', 'd'),
    ],
  }),
  projects: async () => [{ name: 'shop' }],
  native: { project: async () => ({ definition, services: members }) },
};
const resolve = (reference: string, more = {}) =>
  resolveBackupScope(
    reference,
    {
      callServices: (call) => call({ ...services, ...more } as never, new AbortController().signal),
    },
    { isDestructive: false },
  );

const FILES = { app: 'shop:files', volumeNames: ['files'], instances: 1, hasOneVolume: true };
const DB = { app: 'shop/db', volumeNames: ['data', 'wal'], instances: 2, hasOneVolume: false, allRows: [{}, {}] };
const WEB = { app: 'shop/web', volumeNames: ['cache'], instances: 1, hasOneVolume: true, agentId: 'd' };

it.each([
  ['shop', 'shop', [FILES, DB, WEB]],
  ['/shop', 'shop', [FILES, DB, WEB]],
  ['shop:files', 'shop:files', [FILES]],
  ['web', 'shop/web', [FILES, WEB]],
  ['web:/srv', 'shop:files', [FILES]],
  ['shop/db', 'shop/db', [DB]],
  ['shop/db:wal', 'shop/db', [{ ...DB, volumeNames: ['wal'] }]],
  ['shop/db:/var/wal', 'shop/db', [{ ...DB, volumeNames: ['wal'] }]],
  ['shop/db/b', 'shop/db', [{ ...DB, instances: 0, rows: [{ agentId: 'b' }] }]],
])('%s selects volumes of %s', async (reference, name, owners) => {
  expect(await resolve(reference)).toMatchObject({ name, owners, role: 'shop', secret: 'of-project' });
});

it('an app outside a project has its own role and secret, and gets one instance', async () => {
  expect(await resolve('blog/db')).toMatchObject({ role: 'blog', secret: 'of-app', owners: [{ instances: 1 }] });
});

it.each(['stateless', 'shop:unused', 'shop/db:other', 'shop/db/f'])('%s matches no volume', async (reference) => {
  await expect(resolve(reference)).rejects.toThrow(`no persistent volume matches "${reference}"`);
});

const defining = (keys: object, services = members) => ({
  native: { project: async () => ({ definition: { ...definition, ...keys }, services }) },
});

it('selects a volume that an app or job mounts, although the latest release does not declare it', async () => {
  expect((await resolve('shop', defining({ volumes: {}, services: { db: { instances: 2 } } }))).owners).toMatchObject([
    FILES,
    DB,
    WEB,
  ]);
  const jobs = async () => [{ spec: { id: 'shop.seed', run: { sharedVolumes } } }];
  const ofJob = defining({ volumes: {}, services: {} }, [{ id: 'shop.seed', kind: 'job' }]);
  expect((await resolve('shop', { ...ofJob, jobs })).owners).toMatchObject([FILES]);
});

it('selects an excluded volume only by its name', async () => {
  const excluding = defining({ backup: { exclude: ['files', 'db:/var/wal'] } });
  expect((await resolve('shop', excluding)).owners).toMatchObject([{ ...DB, volumeNames: ['data'] }, WEB]);
  expect((await resolve('shop:files', excluding)).owners).toMatchObject([FILES]);
});
