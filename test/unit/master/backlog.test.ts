/** Tests that a master which is behind catches up, and does not blame its agents for the delay. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { EventLoop, MAX_STEP_EVENTS } from '../../../src/daemon/master/term/event-loop.js';
import { offeredPair } from './support/scenarios.js';

const PING_MS = 15_000;

/** Returns an agent whose answer to its first ping is the last that the core has processed. */
function pingedAgent() {
  const { harness, agent } = offeredPair();
  while (agent.received('ping').length === 0) harness.advance(50);
  agent.pong();
  const { agents, unreachableAgents } = harness.core.view;
  const stateOf = () => {
    if (unreachableAgents.has(agent.id)) return 'unreachable';
    return agents.get(agent.id)?.silentSinceUnixMs === undefined ? 'alive' : 'silent';
  };
  return { harness, agent, stateOf };
}

it('keeps an agent whose answers may be waiting in the master', () => {
  const { harness, agent, stateOf } = pingedAgent();
  for (let second = 0; second < 300; second++) {
    harness.inputDelayMs += 1_000;
    harness.advance(1_000);
  }
  expect([stateOf(), agent.received('ping').length]).toEqual(['alive', 21]);
  agent.pong();
  harness.inputDelayMs = 0;
  harness.advance(PING_MS);
  expect(stateOf()).toBe('alive');
});

it.for([
  { delayMs: 0, silentAfter: 2, unreachableAfter: 6 },
  { delayMs: 1_000, silentAfter: 2, unreachableAfter: 6 },
  { delayMs: 5_000, silentAfter: 3, unreachableAfter: 7 },
  { delayMs: 40_000, silentAfter: 5, unreachableAfter: 9 },
])(
  'with a delay of $delayMs ms, marks a dead agent unreachable after $unreachableAfter intervals',
  ({ delayMs, silentAfter, unreachableAfter }) => {
    const { harness, stateOf } = pingedAgent();
    harness.inputDelayMs = delayMs;
    const states = Array.from({ length: 10 }, () => {
      harness.advance(PING_MS);
      return stateOf();
    });
    expect([states.indexOf('silent') + 1, states.indexOf('unreachable') + 1]).toEqual([silentAfter, unreachableAfter]);
  },
);

it('keeps up with input whose steps take longer than reading it', async () => {
  const [stepMs, readMs, stepsPerRead] = [10, 40, 6];
  let monotonicMs = 0;
  const loop = new EventLoop({
    core: {
      view: offeredPair().harness.core.view,
      nextDeadlineMs: () => undefined,
      step() {
        monotonicMs += stepMs;
        return [];
      },
    },
    clock: { now: () => ({ monotonicMs, unixMs: 0 }) },
    registry: { propose: () => expect.fail('nothing is proposed') },
    perform: () => expect.fail('there are no effects'),
    onFatal: (error) => expect.fail(String(error)),
  });
  onTestFinished(() => loop.stop());
  const eventsPerRead = stepsPerRead * MAX_STEP_EVENTS;
  for (let tick = 0; tick < 100; tick++) {
    monotonicMs += readMs;
    for (let event = 0; event < eventsPerRead; event++) loop.post({ kind: 'tick' });
    await nextTurn();
  }
  expect(loop.queueLength).toBeLessThanOrEqual(2 * eventsPerRead);
});
