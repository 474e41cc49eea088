/** What `image prune --cluster` and the leader's handler tell the image store to keep. */
import { expect, it, vi } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { findServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { deleteClusterImages, pruneClusterImages } from '../../../src/cli/workloads/image/cluster-images.js';
import { handleImageCall } from '../../../src/daemon/master/http/extension/image-calls.js';
import type { ClusterImageUse } from '../../../src/services/api/reports.js';
import type { Call } from '../../../src/wire/gen/mesoctl-api.js';
import type { PruneImages } from '../../../src/wire/gen/mesoctl-images.js';
import { SERVICES_NAMESPACE } from '../../../src/wire/validation/store-call.js';

vi.mock('../../../src/cli/shared/sessions/services-session.js', () => ({
  findServicesSession: vi.fn(),
  send: (_: unknown, request: () => unknown) => request(),
}));
vi.mock('../../../src/cli/workloads/image/list-images.js', () => ({ printImageRows: vi.fn() }));
vi.mock('../../../src/daemon/master/http/leader-only.js', () => ({ requireLeader: () => true }));

const digestOf = (build: number) => `sha256:${String(build).repeat(64)}`;
const use = (id: string, build: number, isCurrent = false) => ({
  id,
  isCurrent,
  image: `cluster.internal/web@${digestOf(build)}`,
});

/** Returns the numbers of the kept builds. */
async function prune(uses: ClusterImageUse[] | undefined, flags = {}, namespace: string = SERVICES_NAMESPACE) {
  vi.mocked(findServicesSession).mockResolvedValue(uses && ({ services: { imageUses: () => uses } } as never));
  const images = {
    list: () => [6, 5, 4, 3, 2, 1].map((build) => ({ repository: 'web', digest: digestOf(build) })),
    prune: vi.fn((_: PruneImages) => []),
  };
  const view = () => ({ recoveredAgents: new Map(), frameworks: new Map() });
  const context = { images, view, store: { clientNamespaces: () => [{ name: namespace }] } };
  const callExtension = async (call: Call) => {
    const response = await handleImageCall(context as never, call, {} as never);
    if (isRejection(response)) throw new Error(response.message);
    return response;
  };
  const session = { client: { callExtension }, console: { printMessage: vi.fn() }, timeoutMs: 60_000 };
  await pruneClusterImages(flags as never, session as never);
  return images.prune.mock.lastCall?.[0].keep?.map((id) => Number(id.at(-1)));
}

it('keeps the current image of each app, and its newest earlier ones', async () => {
  const uses = [use('/web', 1, true), use('/api', 2), ...[2, 3, 4, 5, 6].map((build) => use('/web', build))];
  expect(await prune(uses)).toEqual([1, 2, 3, 4, 5, 6]);
  expect(await prune(uses, { 'keep-earlier': 2 })).toEqual([1, 2, 5, 6]);
});

it.each([
  [{}, [1, 2, 3]],
  [{ 'keep-earlier': 3 }, [1, 2, 3]],
  [{ deleted: true }, [1, 2]],
  [{ 'keep-earlier': 0 }, [2]],
])('with %j, keeps %j of an earlier, a needed and a deleted version', async (flags, kept) => {
  const uses: ClusterImageUse[] = [
    use('/a', 1),
    { ...use('/b', 2), isNeeded: true },
    { ...use('/c', 3), isDeleted: true },
  ];
  expect(await prune(uses, flags)).toEqual(kept);
});

it('prunes without a scheduler only if none has stored anything', async () => {
  await expect(prune(undefined)).rejects.toThrow('is not running');
  expect(await prune(undefined, {}, 'other')).toEqual([]);
});

it('names unused tags, and deletes several once all their names are valid', async () => {
  vi.mocked(findServicesSession).mockResolvedValue(undefined);
  const images = [1, 2].map((build) => ({ repository: 'web', digest: digestOf(build), tags: [`v${build}`] }));
  const deleted: string[] = [];
  const callExtension = async ({ prune_images, type }: Call) => {
    if (prune_images?.name) deleted.push(prune_images.name);
    return { images: type === 'LIST_IMAGES' ? images : [] };
  };
  const printMessage = vi.fn();
  const session = { client: { callExtension }, console: { printMessage }, timeoutMs: 60_000 } as never;
  await pruneClusterImages({} as never, session);
  expect(printMessage).toHaveBeenLastCalledWith(expect.stringContaining('Kept 2 unused images'));
  await expect(deleteClusterImages(['web:v1', 'not valid'], {} as never, session)).rejects.toThrow();
  await deleteClusterImages(['web:v1', 'web:v2'], {} as never, session);
  expect(deleted).toEqual(['web:v1', 'web:v2']);
});
