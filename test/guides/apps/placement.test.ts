import { expect } from 'vitest';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/placement.md', {
  setup: cluster({
    masters: ['m1'],
    agents: ['m1', 'm2', 'm3'],
    agentFlags: {
      m1: "--attributes 'rack:a;disk:hdd'",
      m2: "--attributes 'rack:a;disk:ssd'",
      m3: "--attributes 'rack:b;disk:ssd'",
    },
  }),
  // The page lists the instances in any order, so its comparison cannot tell m2 from m3.
  verify: async (lab) => {
    const { instances } = JSON.parse(await lab.run('m1# mesoctl app show worker --json'));
    expect(instances.map(({ host }: { host: string }) => host).sort()).toEqual(['m2', 'm2', 'm3', 'm3']);
  },
});
