/** The image store of a single master, with real files, and the launch check of its images. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { USER_RECORD_TABLE } from '../../../src/daemon/master/accounts/account-records.js';
import { BlobStore } from '../../../src/daemon/master/images/blob-store.js';
import { ImageStore } from '../../../src/daemon/master/images/image-store.js';
import { chooseRoles, type ParsedPush } from '../../../src/daemon/master/images/push-rules.js';
import { TypedRecords } from '../../../src/daemon/master/registry/decoded-records.js';
import type { RaftMembersView, RaftMemberView } from '../../../src/raft/node/protocol.js';
import { hashFile, ThreadedHasher } from '../../../src/runtime/provision/layers/threaded-hasher.js';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { formatClusterManifest } from '../../../src/wire/cluster-images.js';
import { isImageFailure } from '../../../src/wire/failure-cause.js';
import type { PushImage } from '../../../src/wire/gen/mesoctl-images.js';
import { Team } from '../../../src/wire/gen/mesoctl-teams.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { configOf, digestOf } from '../../contract/images/saved-image.js';
import { listLimitProblems } from '../../harness/limit-problems.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { silentLogger } from '../http/fixture.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';

const ADMIN: Caller = { proof: 'token', principal: 'ops', level: 'admin' };
const SHOP: Caller = { proof: 'token', principal: 'ann', level: 'operate', roles: ['shop', 'shop/%'] };
const BLOG: Caller = { proof: 'token', principal: 'bob', level: 'operate', roles: ['blog'] };
const layerOf = (text: string, size = 100) => Buffer.alloc(size, text);
const A = layerOf('a');
const B = layerOf('b');
const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

function start(others: readonly Partial<RaftMemberView>[] = [], projectRoles = new Map<string, string>()) {
  const workDir = mkdtempSync(join(tmpdir(), 'mesoctl-image-store-'));
  const stopped = new AbortController();
  onTestFinished(() => {
    stopped.abort();
    rmSync(workDir, { recursive: true });
  });
  let nowMs = 0;
  const clock = { now: () => ({ monotonicMs: nowMs, unixMs: nowMs++ }) };
  const records = new MemoryRecordStore();
  records.put([new TypedRecords('team', Team).record('shop', { name: 'shop', policy: {} })]);
  records.put([
    USER_RECORD_TABLE.record('bob', { account: '1', user: { name: 'bob', level: 'OPERATE', roles: ['blog'] } }),
  ]);
  const members = [{ name: 'm1', isSelf: true }, ...others].map((one) => ({ role: 'voter', features: 6, ...one }));
  const store = new ImageStore({
    clock,
    logger: silentLogger,
    approver: createApprover({ hasAccounts: true }),
    config: { workDir, imageStoreLimitBytes: 100_000 },
    signal: stopped.signal,
    trust: undefined,
    registry: {
      records,
      members: async () => ({ members }) as unknown as RaftMembersView,
      queryStore: async ({ read }) => {
        const role = projectRoles.get(read?.prefix?.split('/')[1] ?? '');
        return { entries: { revision: 1, entries: role ? [{ key: '', revision: 1, value: Buffer.from(role) }] : [] } };
      },
      readBarrier: async () => undefined,
      readFormat: async () => ({ format: 5, hasStore: false }),
    },
  });
  const announce = (caller: Caller, name: string, layer: Buffer, more: Partial<PushImage> = {}) => {
    const layer_sizes = [{ digest: digestOf(layer), size: layer.length }];
    return store.push({ name, config: configOf({ layers: [layer] }), layer_sizes, ...more }, caller);
  };
  const upload = (caller: Caller, name: string, layer: Buffer, content = layer) =>
    store.upload(`${name.split(':')[0]}@${digestOf(layer)}`, caller, () => [content]);
  const push: typeof announce = async (caller, name, layer, more) => {
    await announce(caller, name, layer, more);
    await upload(caller, name, layer);
    return announce(caller, name, layer, more);
  };
  const pass = async (minutes: number) => {
    nowMs += minutes * 60_000;
    store.onLeadership(true);
    await store.maintain();
    store.onLeadership(false);
  };
  return {
    announce,
    clock,
    files: () => readdirSync(join(workDir, 'image-blobs')),
    pass,
    push,
    store,
    upload,
    workDir,
  };
}

it('formats manifests in the one way from which stored digests were computed', () => {
  expect(formatClusterManifest(['c', 'l'].map((digest, size) => ({ size, digest })))).toBe(
    '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"c","size":0},"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":"l","size":1}]}',
  );
});

it("needs neither the size nor the bytes of the caller's layers, but treats those of another role as missing", async () => {
  const { announce, push, upload } = start();
  await push(SHOP, 'web:1', A);
  expect(await announce(SHOP, 'api:1', A, { layer_sizes: [] })).toHaveProperty('image');
  await announce(SHOP, 'new', B);
  expect([await upload(BLOG, 'new', B), await upload(SHOP, 'new', B)]).toEqual([false, true]);
  for (const layer of [A, B, A])
    expect(await announce(BLOG, 'new', layer)).toEqual({ missing_layers: [digestOf(layer)] });
});

it('lets level deploy reuse the layers of its roles, although it may not reveal their secrets', async () => {
  const { announce, push } = start();
  await push(SHOP, 'web:1', A);
  expect(await announce({ ...SHOP, principal: 'ci', level: 'deploy' }, 'api:1', A)).toHaveProperty('image');
  expect(await announce({ ...BLOG, level: 'deploy' }, 'new', A)).toEqual({ missing_layers: [digestOf(A)] });
});

it("counts uncommitted uploads against a team's share, and deletes them after an hour", async () => {
  const { announce, files, pass, push, upload } = start();
  const [first, second] = [layerOf('1', 6000), layerOf('2', 6000)];
  await announce(SHOP, 'one', first);
  await upload(SHOP, 'one', first);
  await push(BLOG, 'blog:1', second);
  await pass(59);
  expect(await announce(SHOP, 'two', second)).toMatchObject(refusal('conflict', 'team shop would have'));
  expect(files()).toContain(digestOf(first));
  await pass(2);
  expect([first, second].map((layer) => files().includes(digestOf(layer)))).toEqual([false, true]);
  expect(await push(SHOP, 'two', second)).toHaveProperty('image');
});

it.each([
  [ADMIN, 10 * 2 ** 30, 'the limit is 10 GiB'],
  [ADMIN, 100_000, 'the cluster is limited'],
  [BLOG, 80_000, 'their allowance'],
])('refuses a layer beyond a limit before its upload (%#)', async (caller, size, text) => {
  const { announce, upload } = start();
  const layer_sizes = [{ digest: digestOf(A), size }];
  expect(await announce(caller, 'web', A, { layer_sizes })).toMatchObject(refusal('conflict', text));
  expect(await upload(caller, 'web', A)).toBe(false);
});

it.each([
  ['has the digest', B],
  ['is truncated', layerOf('a', 99)],
  ['exceeds its declared size', layerOf('a', 101)],
])('stores nothing of a layer whose error says "%s"', async (text, content) => {
  const { announce, files, upload } = start();
  await announce(SHOP, 'web', A);
  const before = files();
  await expect(upload(SHOP, 'web', A, content)).rejects.toThrow(text);
  expect(files()).toEqual(before);
  expect(await announce(SHOP, 'web', A)).toEqual({ missing_layers: [digestOf(A)] });
});

it.each(['pull', 'push'])('finds a corrupt layer during a %s, and takes it from the next push', async (trigger) => {
  const { announce, pass, push, store, workDir } = start();
  const path = join(workDir, 'image-blobs', digestOf(A));
  await push(SHOP, 'web:1', A);
  await pass(2);
  await store.verifyServed(digestOf(A));
  expect(await store.list({}, SHOP)).toMatchObject([{ copies: 1 }]);
  writeFileSync(path, B);
  await pass(61);
  if (trigger === 'pull') await store.verifyServed(digestOf(A));
  else expect(await announce(SHOP, 'web:1', A)).toEqual({});
  expect(await store.list({}, SHOP)).toMatchObject([{ copies: 0 }]);
  expect(await push(SHOP, 'web:1', A)).toHaveProperty('image');
  expect(readFileSync(path)).toEqual(A);
});

it('computes the same digest of a large layer from its file and from its bytes', { timeout: 120_000 }, async () => {
  const layer = layerOf('large', (9 << 20) + 1);
  const path = join(start().workDir, 'layer');
  writeFileSync(path, layer);
  const hasher = new ThreadedHasher();
  onTestFinished(() => hasher.close());
  await hasher.add(layer);
  expect([await hashFile(path, layer.length), await hasher.take()]).toEqual([digestOf(layer), digestOf(layer)]);
});

it('leaves a tenth of the disk free', async () => {
  const { clock, workDir } = start();
  const write = (free: number) =>
    new BlobStore(workDir, clock, silentLogger, async () => ({
      bytes: { free, total: 1000 },
      inodes: undefined,
      usedFraction: 0,
    })).write({ digest: digestOf(A), size: A.length }, [A]);
  await expect(write(199)).rejects.toMatchObject({ code: 'DISK' });
  await write(200);
});

it.each([
  [{ name: 'm2', features: 5 }, 'master m2 runs a version without an image store'],
  [{ name: 'm2', isConnected: false }, 'a majority of the masters must store it'],
])('commits nothing with the master %o', async (other, text) => {
  const { push, store } = start([other]);
  expect(await push(SHOP, 'web:1', A)).toMatchObject(refusal('conflict', text));
  expect(store.catalog.all()).toEqual([]);
});

it('refuses to remove the master that has the last copy', async () => {
  const { push, store } = start([{ name: 'm2', role: 'learner' }]);
  await push(SHOP, 'web:1', A);
  expect(await store.checkRemovalOf('m1')).toMatchObject(refusal('conflict', 'the last copy of image web@'));
  expect(await store.checkRemovalOf('m2')).toBeUndefined();
});

it('chooses the roles of a repository, and shares it beyond a team only on request', async () => {
  const { push } = start();
  const hasRoles = (...roles: string[]) => ({ image: { roles } });
  expect(await push(ADMIN, 'web', A)).toMatchObject(hasRoles('*', 'marathon'));
  expect(await push(ADMIN, 'web', A, { for_role: 'blog' })).toMatchObject(hasRoles('*', 'blog', 'marathon'));
  expect(await push(BLOG, 'web', A)).toMatchObject({ code: 'forbidden' });
  expect(await push(BLOG, 'shop/web', A)).toMatchObject({ code: 'forbidden' });
  expect(await push(BLOG, 'mine', A, { roles: ['shop'] })).toMatchObject({ code: 'forbidden' });
  expect(await push(ADMIN, 'shop/web', A)).toMatchObject(hasRoles('shop'));
  expect(await push(ADMIN, 'shop/web', A, { for_role: 'blog' })).toMatchObject({ code: 'invalid' });
  expect(await push(ADMIN, 'shop/web', A, { roles: ['blog', 'shop'] })).toMatchObject(hasRoles('blog', 'shop'));
});

it.each<[string, Partial<PushImage>]>([
  ['Remove it from the name', { name: `web@${digestOf(A)}` }],
  ['it has 0 layers', { config: configOf({ layers: [] }) }],
  ['it has 128 layers', { config: configOf({ layers: Array(128).fill(A) }) }],
  ['exceeds 1 MiB', { config: Buffer.alloc(2 ** 20 + 1) }],
  ['exceed 1024 bytes', { roles: ['a'.repeat(512), 'b'.repeat(512)] }],
])('refuses a push with the message "%s"', async (text, fields) => {
  expect(await start().announce(ADMIN, 'web', A, fields)).toMatchObject(refusal('invalid', text));
});

it('accepts 127 layers and 1,024 bytes of roles', async () => {
  const fields = { config: configOf({ layers: Array(127).fill(A) }), roles: ['a'.repeat(512), 'b'.repeat(511)] };
  expect(await start().push(ADMIN, 'web', A, fields)).toHaveProperty('image');
});

it.each([
  [['blog', 'shop'], 'shop', ['blog', 'shop']],
  [['shop/ci'], 'shop/web', ['shop/ci', 'shop/web']],
  [['shop/%'], 'shop/web', ['shop/%']],
])('a repository of %j that is pushed for role %s then belongs to %j', async (before, for_role, roles) => {
  const { push } = start();
  await push(ADMIN, 'web', A, { roles: before });
  expect(await push(ADMIN, 'web', A, { for_role })).toMatchObject({ image: { roles } });
});

it("does not let a pusher take over another role's repository with --role", async () => {
  const { push } = start();
  await push(SHOP, 'web', A);
  expect(await push(BLOG, 'web', A, { roles: ['blog'] })).toMatchObject(refusal('forbidden', 'other roles'));
});

it.each([
  [['a', 'b'], [], [], { code: 'invalid' }],
  [['a', 'b'], ['a', 'b'], [], ['a', 'b']],
  [['a', 'b'], [], ['a', 'b'], ['a', 'b']],
  [['a', 'other'], [], [], ['a', 'other']],
])(
  'with teams a and b, a push by %j with --role %j to a repository of %j yields %j',
  (boundRoles, roles, before, expected) => {
    const teams = new Map(['a', 'b'].map((name) => [name, { name, policy: {} }]));
    const push = { repository: 'web', roles } as ParsedPush;
    expect(chooseRoles(push, before, { teams, boundRoles, mayChange: () => true })).toMatchObject(expected);
  },
);

const SHOP_CI: Caller = { ...SHOP, roles: ['shop/ci', 'shop/test'] };

it.each<[string, Caller, string, string | undefined, string[]]>([
  ['the roles of a pusher with a part of its team', SHOP_CI, 'shop/ci/web', undefined, ['shop/ci', 'shop/test']],
  ["the workload's role, if the pusher has a part of its team", SHOP_CI, 'shop/ci/web', 'shop/ci', ['shop/ci']],
  ["only the workload's role, if the name may be a project's", SHOP, 'store/web', 'shop', ['shop']],
  ["the team of the workload's role", ADMIN, 'web', 'shop/ci', ['shop', 'shop/%']],
  ["the workload's role, if the default roles exclude it", ADMIN, 'web', 'blog', ['blog']],
  ['all roles of a pusher without a team', { ...BLOG, roles: ['blog', 'wiki'] }, 'web', 'blog', ['blog', 'wiki']],
])('gives a new repository to %s', async (_, caller, name, for_role, roles) => {
  expect(await start().push(caller, name, A, { for_role })).toMatchObject({ image: { roles } });
});

it('keeps the names below a team or project for its role', async () => {
  const projectRoles = new Map<string, string>();
  const { push } = start([], projectRoles);
  expect(await push(SHOP_CI, 'shop/web', A)).toMatchObject({ code: 'forbidden' });
  await push(BLOG, 'store/taken', A);
  projectRoles.set('store', 'shop/prod');
  expect(await push(BLOG, 'store/web', A)).toMatchObject({ code: 'forbidden' });
  expect(await push(SHOP, 'store/web', A)).toMatchObject({ image: { roles: ['shop/prod'] } });
  expect(await push(ADMIN, 'store/taken', B)).toMatchObject(refusal('forbidden', 'pushed it for blog'));
  expect(await push(ADMIN, 'store/taken', B, { roles: ['shop/prod'] })).toHaveProperty('image');
});

it('prunes neither tagged nor used images, nor one that awaits its deployment', async () => {
  const { files, pass, push, store } = start();
  await push(SHOP, 'web:1', layerOf('tagged'));
  for (const layer of [A, B, layerOf('newest')]) await push(SHOP, 'web', layer);
  const [newest, b, a] = (await store.list({}, SHOP)).map(({ digest }) => ({ digest }));
  const keep = [`web@${b?.digest}`];
  expect(await store.prune({ keep }, BLOG)).toEqual([]);
  expect(await store.prune({ keep }, SHOP)).toMatchObject([a]);
  await pass(1);
  expect([A, B].map((layer) => files().includes(digestOf(layer)))).toEqual([false, true]);
  await pass(60);
  expect(await store.prune({ keep }, SHOP)).toMatchObject([newest]);
});

it('launches an image only in its roles, on upgraded agents and outside Docker Engine, and pins its tag', async () => {
  const { push, store } = start();
  await push(BLOG, 'web:1', A);
  const name = 'cluster.internal/web:1';
  const launch = (role: string, container: mesos.ContainerInfo, resolves_images = true) => {
    const harness = new Harness({ images: store.catalog });
    const agent = harness.agent({ images: { resolves_images } }).register();
    const scheduler = harness.scheduler({ role });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 't', { container }));
    return scheduler.updates.find(isImageFailure)?.message ?? JSON.stringify(agent.received('run_tasks'));
  };
  const image = { type: 'DOCKER', docker: { name } } as const;
  const pinned = `${name}@${store.catalog.find(name)?.digest}`;
  const parameters = [{ key: 'runtime', value: 'lxc' }];
  expect(launch('blog', { type: 'MESOS', mesos: { image } })).toContain(pinned);
  expect(launch('blog', { type: 'DOCKER', docker: { image: name, parameters } })).toContain(pinned);
  expect(launch('blog', { type: 'DOCKER', docker: { image: name } })).toContain('cannot run in Docker Engine');
  expect(launch('blog', { type: 'MESOS', mesos: { image } }, false)).toContain('is too old');
  expect(launch('other', { type: 'MESOS', mesos: { image } })).toContain('not found');
  expect(launch('other', { type: 'MESOS', volumes: [{ image, container_path: 'v', mode: 'RO' }] })).toContain(
    'not found',
  );
});

it.each([
  [ADMIN, 36_000, 'the image store is filling up'],
  [SHOP, 4_100, 'team shop is near its allowance of the image store'],
])('warns when the tags of $principal fill the store, until one is deleted and pruned', async (caller, size, title) => {
  const { pass, push, store } = start();
  await push(caller, 'small:1', A);
  await push(caller, 'web:1', layerOf('1', size));
  expect(listLimitProblems(store.readLimits())).toEqual([]);
  await push(caller, 'web:2', layerOf('2', size));
  const reason = expect.stringContaining('repository web uses the most');
  expect(listLimitProblems(store.readLimits())).toMatchObject([{ title, reason }]);
  await store.prune({ name: 'web:1' }, caller);
  await pass(61);
  await store.prune({ keep: [] }, caller);
  expect(listLimitProblems(store.readLimits())).toEqual([]);
});
