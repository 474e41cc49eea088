/** A project's plan names the writable mounts that `backup` cannot cover, and checks `backup.exclude`. */
import { expect, it } from 'vitest';
import { ProjectCluster } from './project-cluster.js';

const web = { image: 'web' };
const mounting = (volume: object) => ({ ...web, volumes: { '/data': volume } });
const db = mounting({ host: '/srv/pg' });
const shop = (services: object, exclude?: string[]) => ({
  kind: 'project',
  name: 'shop',
  services,
  backup: { secret: 'shop/backup', exclude },
});
const warningsOf = (document: object, options = {}, cluster = new ProjectCluster()) =>
  cluster.plan(document, options).warnings.flatMap(({ at, why }) => (at[0] === 'backup' ? why : []));

it.each([
  ['host path', '/srv/pg', db],
  ['host path', '/srv/pg', { ...db, kind: 'job' }],
  ['host path', '/srv/pg', { kind: 'pod', containers: { db } }],
  ['driver volume', 'pg', mounting({ driver: 'nfs', name: 'pg' })],
])('warns of the %s %s until it is excluded (%#)', (kind, name, db) => {
  expect(warningsOf(shop({ db }))).toEqual([expect.stringMatching(`^the ${kind} ${name} is not .*"db:/data"`)]);
  for (const entry of [name, 'db:/data']) expect(warningsOf(shop({ db }, [entry]))).toEqual([]);
  expect(warningsOf({ ...shop({ db }), backup: undefined })).toEqual([]);
});

it.each([{ host: '/srv/pg', read_only: true }, { host: '/srv/pg.sock' }, { host: '/dev/fuse' }, { size: '1G' }])(
  'does not warn of %j',
  (volume) => {
    expect(warningsOf(shop({ db: mounting(volume) }))).toEqual([]);
  },
);

it('refuses an exclusion that matches nothing, unless an inactive profile may have the mount', () => {
  const mistyped = shop({ db }, ['/srv/pg', 'pg']);
  expect(() => warningsOf(mistyped)).toThrow(/"pg" matches no volume.* one of .srv.pg, db:.data/);
  expect(warningsOf(mistyped, { keep: ['wiki'] })).toEqual([expect.stringContaining('"pg" matches no volume')]);
});

it('includes the services that stay without being in the file', () => {
  const cluster = new ProjectCluster();
  cluster.deploy(shop({ db, web }));
  expect(warningsOf(shop({ web }), {}, cluster)).toHaveLength(1);
  expect(warningsOf(shop({ web }, ['db:/data']), {}, cluster)).toEqual([]);
  expect(warningsOf(shop({ web }), { prune: true }, cluster)).toEqual([]);
});
