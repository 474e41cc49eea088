// An agent whose host has exhausted a resource is not offered until it reports that it has recovered.
import { describe, expect, it } from 'vitest';
import { toApiAgent } from '../../../src/daemon/master/core/read/extension.js';
import { describeAgent } from '../../../src/daemon/master/core/read/v1.js';
import { realAllocator } from './support/real-allocator.js';
import { offeredPair, type Pair, runningPair } from './support/scenarios.js';

const FULL = 'the disk of /w has no inodes left';

const viewOf = ({ harness, agent }: Pair) => {
  const view = harness.core.view.agents.get(agent.id);
  if (view === undefined) throw new Error('the agent is gone');
  return view;
};
const reportFull = (pair: Pair, full?: string) =>
  pair.agent.frame({
    update_agent: { total_resources: viewOf(pair).total.toWire(), ...(full === undefined ? {} : { full }) },
  });

describe('a full agent', () => {
  it('has its offers rescinded, is not offered, and keeps its tasks', () => {
    const pair = runningPair(['t']);
    reportFull(pair, FULL);
    expect(viewOf(pair).offers.size).toBe(0);
    expect([...viewOf(pair).tasks]).toHaveLength(1);
    pair.harness.advance(10_000);
    expect(viewOf(pair).offers.size).toBe(0);
    expect(describeAgent(viewOf(pair))).toMatchObject({ active: false, deactivated: false });
    expect(toApiAgent(pair.harness.core.view, pair.agent.id)).toMatchObject({ state: 'DEACTIVATED', full: FULL });
  });

  it('is offered again once it is no longer full', () => {
    const pair = offeredPair({}, { allocator: realAllocator() });
    reportFull(pair, FULL);
    expect(pair.scheduler.types()).toContain('RESCIND');
    const offersBefore = pair.scheduler.types().filter((type) => type === 'OFFERS').length;
    reportFull(pair);
    pair.harness.advance(2_000);
    expect(pair.scheduler.types().filter((type) => type === 'OFFERS').length).toBeGreaterThan(offersBefore);
    expect(toApiAgent(pair.harness.core.view, pair.agent.id)).toMatchObject({ state: 'ACTIVE' });
  });
});
