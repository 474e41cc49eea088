// Which cluster a master's own was restored from, and what it says of itself before it knows.
import { expect, test } from 'vitest';
import { ClusterLineage } from '../../../src/daemon/master/registry/lineage.js';

test('the restored master knows its origin', () => {
  const restored = new ClusterLineage();
  expect([restored.clusterId, restored.includes('old')]).toEqual([undefined, false]);
  restored.onLeadershipView({ clusterId: 'new', predecessorId: 'old' });
  expect([restored.clusterId, restored.includes('old'), restored.includes('other')]).toEqual(['new', true, false]);
});

test('a master in no cluster says so', () => {
  const lineage = new ClusterLineage();
  lineage.onLeadershipView({ clusterId: undefined });
  expect(lineage.clusterId).toBe('');
});
