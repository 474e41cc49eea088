/** `storage test` finds out whether a class fences, and only a class that does fails over by itself. */
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { isLong } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { StorageCluster } from './storage-cluster.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const MAX_FAILOVER_MS = 30_000;

const step = createSteps();
let cluster: StorageCluster;
let id: string;
/** The agent that the storage has cut off. */
let fenced: string;

async function expectAutoRefused(name: string): Promise<void> {
  const refusal = { status: 6, stderr: expect.stringMatching(/storage\s+test/) };
  expect(await cluster.attempt(`storage set ${name} --failover auto`)).toMatchObject(refusal);
  expect(await cluster.json(`storage show ${name}`)).toMatchObject({ failover: 'manual' });
}

beforeAll(async () => {
  cluster = await StorageCluster.start({ a1: {}, a2: {} });
});
afterAll(() => cluster?.stop());

step('a class gets automatic failover only after its test has found that it fences', async () => {
  await cluster.setClass('cloud');
  await expectAutoRefused('cloud');
  expect(await cluster.testClass('cloud')).toMatchObject({ fences: true, expands: true });
  await cluster.run('storage set cloud --failover auto');
});

step(
  'the test of a class whose detach leaves the writer connected says so, and automatic failover is refused',
  async () => {
    await cluster.setClass('share', { fences: 'false' });
    expect(await cluster.testClass('share')).toMatchObject({ fences: false });
    await expectAutoRefused('share');
  },
);

step('the test of a class that cannot expand its volume says so, and still has a result', async () => {
  cluster.provider.disks.setQuota(1500 * 2 ** 20);
  expect(await cluster.testClass('cloud')).toMatchObject({ fences: true, expands: false });
  cluster.provider.disks.setQuota(undefined);
});

step('a second test is refused while one runs, and an interrupted test leaves nothing', async () => {
  const whileHanging = cluster.hang('NodeStageVolume');
  const script = 'mesoctl storage test share & echo $! >pid; wait $!; echo $? >status';
  await cluster.lab.run(`$ sh -c '${script}' >test.log 2>&1 &`);
  await whileHanging(async () => {
    const refusal = { status: 6, stderr: expect.stringMatching(/mesoctl-storage-test\s+exists/) };
    expect(await cluster.attempt('storage test cloud')).toMatchObject(refusal);
    await cluster.lab.run('$ kill $(cat pid)');
  });
  expect(await cluster.lab.run('$ wait $!; cat status')).toContain('143');
  expect([cluster.provider.disks.list(), await cluster.json('volume list')]).toEqual([[], []]);
});

step('a database that is partitioned from the masters gets errors, and continues on the other agent', async () => {
  const { client } = cluster;
  id = await cluster.deployDatabase();
  fenced = await cluster.holderOf(id);
  await client.progress(fenced);
  const partitionedAtMs = performance.now();
  const whileDetached = cluster.hang('ControllerUnpublishVolume', 'hangsAfter');
  cluster.partition(fenced);
  const detachedAtMs = await whileDetached(() => performance.now());

  await client.progress(await cluster.holderOf(id, fenced));
  await cluster.until('an insert on the old agent fails', () =>
    client.attemptsSince(partitionedAtMs, fenced).some(({ isAcknowledged }) => !isAcknowledged),
  );
  expect(client.attemptsSince(partitionedAtMs, fenced)[0]).toMatchObject({ isAcknowledged: true });
  expect(client.attemptsSince(detachedAtMs, fenced).filter(({ isAcknowledged }) => isAcknowledged)).toEqual([]);
  await cluster.expectNoLoss([fenced]);
});

step(
  'after the partition heals, the volume moves back without its stale mount, and its file system is clean',
  async () => {
    cluster.heal(fenced);
    const whileDetached = cluster.hang('ControllerPublishVolume');
    const check = async () => {
      expect(cluster.provider.connectedDisks()).toEqual([]);
      const args = ['-n', '-f', cluster.provider.disks.imageOf(id)];
      const { all, exitCode } = await execa('xfs_repair', args, { all: true, reject: false });
      expect(exitCode, all).toBe(0);
    };
    expect(await cluster.move(id, () => whileDetached(check))).toBe(fenced);
    await cluster.client.progress(fenced);
    await cluster.expectNoLoss([fenced]);
    await cluster.expectVolumes([id]);
  },
);

step('after a power cut, the database answers on the other agent with every commit', async () => {
  const lost = await cluster.holderOf(id);
  await cluster.cutPower(lost);
  await cluster.untilPrints('agent list', `${lost} UNREACHABLE`);
  const unreachableAtMs = performance.now();
  await cluster.client.progress(await cluster.holderOf(id, lost), 1);
  const elapsedMs = performance.now() - unreachableAtMs;
  await cluster.expectNoLoss([fenced]);
  // Only the long form runs without the load of other tiers.
  if (isLong) expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
  return `${(elapsedMs / 1000).toFixed(1)} s after the agent became unreachable`;
});

step('the volume can be deleted while the machine that had it is still off', async () => {
  await cluster.run('app delete db --yes');
  await cluster.expectVolumes([]);
  cluster.expectOneWriter([fenced]);
});
