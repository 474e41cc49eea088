// Knowing an agent's ID must not be enough to impersonate the agent.
import { expect, it } from 'vitest';
import { AgentIdNodeBindings } from '../../../src/daemon/master/ca/agent-owners.js';
import { encodeNodeRecord } from '../../../src/daemon/master/ca/node-records.js';
import { RecordCache, type RecordStore } from '../../../src/daemon/master/registry/record-store.js';
import { silentLogger } from '../http/fixture.js';
import { Harness } from './support/harness.js';

const [A, B] = ['node-a', 'node-b'];

it("rejects reregistration with another node's certificate without affecting the real agent", () => {
  const harness = new Harness({ ownerOf: () => A });
  const agent = harness.agent({ ip: '10.0.0.1', nodeId: A, instance: 'a' }).register();
  const thief = harness.agent({ ip: '10.0.0.2', nodeId: B, instance: 'b' });
  thief.info = agent.info;
  thief.reregister();
  expect(thief.received('registered')).toEqual([]);
  expect(thief.received('turned_away')).toEqual([
    { message: expect.stringContaining('registered with another certificate'), is_duplicate: false },
  ]);
  expect(harness.core.view.agents.get(agent.id)?.connected).toBe(true);
  agent.disconnect();
  expect(thief.reregister().received('registered')).toEqual([]);
  expect(agent.reregister().received('registered')).toHaveLength(1);
});

it("rejects another node that claims a disconnected agent's address", () => {
  const harness = new Harness({ ownerOf: () => A });
  const agent = harness.agent({ ip: '10.0.0.1', nodeId: A }).register();
  agent.disconnect();
  const thief = harness.agent({ ip: '10.0.0.1', nodeId: B }).register();
  expect(thief.received('registered')).toEqual([]);
  expect(thief.isShutDown).toBe(true);
  expect(agent.reregister().received('registered')).toHaveLength(1);
});

/** Creates a record store that applies changes only while `isOpen.value` is true. */
function recordStoreOf(shelf: RecordCache, isOpen = { value: true }): RecordStore {
  return {
    get: (kind, id) => shelf.get(kind, id),
    all: (kind) => shelf.all(kind),
    onChange: (listener) => shelf.onChange(listener),
    change: (changes) => {
      if (!isOpen.value) return Promise.reject(new Error('not the leader'));
      shelf.put(changes);
      return Promise.resolve({ ok: true });
    },
  };
}

it("keeps an agent's first owner in memory until it can be persisted", async () => {
  const shelf = new RecordCache();
  const isOpen = { value: false };
  const owners = new AgentIdNodeBindings(recordStoreOf(shelf, isOpen), silentLogger);
  owners.claim('S0', A);
  owners.claim('S0', B);
  expect(owners.ownerOf('S0')).toBe(A);
  await new Promise(setImmediate);
  expect(shelf.all('agent-owner').size).toBe(0);
  isOpen.value = true;
  owners.claim('S0', B);
  await new Promise(setImmediate);
  expect(new AgentIdNodeBindings(recordStoreOf(shelf), silentLogger).ownerOf('S0')).toBe(A);
});

it('prunes the records of removed agents after the grace period, but keeps revocations', async () => {
  const shelf = new RecordCache();
  const owners = new AgentIdNodeBindings(recordStoreOf(shelf), silentLogger);
  const agent = { role: 'AGENT', key: 'k', valid_until: 1 } as const;
  shelf.put([
    ...['stays', 'left', 'rejoined', 'returned', 'never-registered'].map((id) => encodeNodeRecord(id, agent)),
    encodeNodeRecord('revoked', { ...agent, revoked_at: 1 }),
    encodeNodeRecord('master', { ...agent, role: 'MASTER' }),
  ]);
  for (const [i, node] of ['stays', 'left', 'rejoined', 'rejoined', 'revoked', 'returned'].entries())
    owners.claim(`S${i}`, node);
  await new Promise(setImmediate);
  await owners.prune((id) => ['S0', 'S3'].includes(id), 0, 100);
  await owners.prune((id) => ['S0', 'S3', 'S5'].includes(id), 99, 100);
  expect([shelf.all('agent-owner').size, shelf.all('node').size]).toEqual([6, 7]);
  await owners.prune((id) => ['S0', 'S3'].includes(id), 100, 100);
  expect([...shelf.all('agent-owner').keys()]).toEqual(['S0', 'S3', 'S5']);
  expect([...shelf.all('node').keys()]).toEqual(['stays', 'rejoined', 'returned', 'revoked', 'master']);
});
