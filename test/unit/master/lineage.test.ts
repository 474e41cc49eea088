// Tests the cluster ID that a master reports, and the predecessor that its cluster was restored from.
import { expect, test } from 'vitest';
import { ClusterLineage } from '../../../src/daemon/master/registry/lineage.js';

test('a restored master knows the ID of its predecessor cluster', () => {
  const restored = new ClusterLineage();
  expect([restored.clusterId, restored.includes('old')]).toEqual([undefined, false]);
  restored.onLeadershipView({ clusterId: 'new', predecessorId: 'old' });
  expect([restored.clusterId, restored.includes('old'), restored.includes('other')]).toEqual(['new', true, false]);
});

test('a master without a cluster reports an empty cluster ID', () => {
  const lineage = new ClusterLineage();
  lineage.onLeadershipView({ clusterId: undefined });
  expect(lineage.clusterId).toBe('');
});
