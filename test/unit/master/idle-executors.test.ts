/** Custom executors without tasks hold resources, so `why`, `agent show` and `framework show` must name them. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { describeAgent } from '../../../src/cli/inspect/show/show-agent.js';
import { describeFramework } from '../../../src/cli/inspect/show/show-framework.js';
import { createExplainMasterState } from '../../../src/daemon/master/core/read/explain-context.js';
import { findEntities } from '../../../src/daemon/master/core/read/find.js';
import { res } from '../offers/fixtures.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { offeredPair } from './support/scenarios.js';

/** An agent with 4 CPUs and two executors of 1.5 CPUs. The executor `busy` runs a task, and `idle` has finished one. */
function setUp() {
  const allocator = realAllocator();
  const { agent, harness, scheduler } = offeredPair({ name: 'shop' }, { allocator }, { hostname: 'h1' });
  agent.disconnect();
  agent.reregister({ tells_executor_ends: true });
  harness.settle();
  const offer = scheduler.takeOffer();
  const taskOf = (id: string) =>
    taskInfo(offer, `${id}.1`, {
      command: undefined,
      resources: cpusMem(0.5, 32),
      executor: { executor_id: { value: id }, command: { value: 'run' }, resources: cpusMem(1.5, 64) },
    });
  scheduler.launch(offer, taskOf('busy'), taskOf('idle'));
  // Without offers, the rest of the agent stays free.
  scheduler.call({ type: 'SUPPRESS' });
  agent.update('idle.1', 'TASK_FINISHED');
  const { view } = harness.core;
  const why = (wanted: string) =>
    allocator.explain({ wanted: res(wanted) }, harness.now(), createExplainMasterState(view));
  const find = (kind: 'AGENTS' | 'FRAMEWORKS', reference: string) =>
    assertPresent(findEntities(view, { kind, reference }).matches?.[0], 'the reference has a match');
  return { find, why };
}

it('advises shutting down idle executors only if that frees enough', () => {
  const { why } = setUp();
  expect(why('cpus:2')).toMatchObject({
    summary: expect.stringContaining('(cpus 1.5, mem 64M in executors without tasks)'),
    firstStep: expect.stringMatching(/^Executors without tasks hold the missing resources on h1/),
    commands: ['mesoctl agent show h1'],
  });
  expect(why('cpus:2.1').firstStep).toMatch(/^Wait for tasks to finish/);
});

it('lists the custom executors of an agent and of a framework, idle ones first', () => {
  const { find } = setUp();
  const table = /CUSTOM EXECUTORS\n.*\n +idle +shop +h1 +0 +1\.5 cpu 64M mem\n +busy +shop +h1 +1 /;
  const ofAgent = find('AGENTS', 'h1');
  const agent = assertPresent(ofAgent.agent, 'the match is an agent');
  expect(describeAgent({ ...ofAgent, agent }, 0).text()).toMatch(table);
  const ofFramework = find('FRAMEWORKS', 'shop');
  const framework = assertPresent(ofFramework.framework, 'the match is a framework');
  const related = { tasks: [], taskTotal: 0, oldestOfferAt: undefined };
  expect(describeFramework({ ...ofFramework, framework }, related, 0).text()).toMatch(table);
});
