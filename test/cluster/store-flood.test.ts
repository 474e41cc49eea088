/** A flood of store writes does not block the registry. */
import { expect, onTestFinished, test } from 'vitest';
import { Emulator, scalar } from '../bench/emulator.js';
import { StoreFlood } from '../e2e/store-flood.js';
import { startCluster } from '../harness/cluster.mjs';

test('1,000 agents are admitted while a client exceeds the rate limit of the store', { timeout: 240_000 }, async () => {
  const cluster = await startCluster({ agents: 0 });
  onTestFinished(() => cluster.stop());
  const agents = 1_000;
  const master = cluster.master.address;
  const emulator = new Emulator({ master, agents, agentsPerConnection: 50, resources: [scalar('cpus', 1)] });
  const flood = new StoreFlood(master);
  try {
    await flood.until('a write is rejected', () => flood.responses.has('429 1'));
    emulator.start();
    await flood.until('all agents are admitted', () => emulator.registered === agents);
  } finally {
    emulator.close();
  }
  expect([...flood.responses].sort()).toEqual(['200 null', '429 1']);
});
