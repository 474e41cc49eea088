/** Tests that traffic replaces pings without changing when an agent becomes unreachable. */
import { expect, it } from 'vitest';
import { ANONYMOUS_CALLER } from '../../../src/security/caller.js';
import { offeredPair } from './support/scenarios.js';

/** Returns an agent that has just answered its first ping. */
function pingedAgent() {
  const { harness, agent, scheduler } = offeredPair();
  const pings = () => agent.received('ping').length;
  while (pings() === 0) harness.advance(50);
  agent.pong();
  const message = { executor_id: { value: 'executor' }, data: new Uint8Array() };

  /** Sends a message in each direction every second. */
  function exchange(seconds: number, { isCaughtUp = true, answersPings = true } = {}): void {
    for (let second = 0; second < seconds; second++) {
      const before = pings();
      harness.advance(1_000);
      if (answersPings && pings() > before) agent.pong();
      scheduler.call({ type: 'MESSAGE', message: { ...message, agent_id: { value: agent.id } } });
      const { channel, connectionId = 0 } = agent;
      const executor_message = { ...message, framework_id: { value: scheduler.id } };
      const frame = { channel, sequence: 1, term: 1, executor_message };
      harness.send({
        kind: 'agent-frame',
        connectionId,
        channel,
        remoteIp: '',
        caller: ANONYMOUS_CALLER,
        frame,
        isCaughtUp,
      });
    }
  }
  return { harness, agent, pings, exchange, isUnreachable: () => harness.core.view.unreachableAgents.has(agent.id) };
}

it('sends no ping while the agent confirms messages, and pings one interval after the last', () => {
  const { harness, exchange, pings } = pingedAgent();
  exchange(100);
  harness.advance(14_900);
  expect(pings()).toBe(1);
  harness.advance(100);
  expect(pings()).toBe(2);
});

it('sends every ping to an older agent, which confirms nothing', () => {
  const { exchange, pings } = pingedAgent();
  exchange(60, { isCaughtUp: false });
  expect(pings()).toBe(5);
});

it.each([0, 1, 14, 22])(
  'marks an agent unreachable 90 s after its last round trip, after %i s of traffic',
  (seconds) => {
    const { harness, exchange, isUnreachable } = pingedAgent();
    exchange(seconds);
    // From here on, the agent still sends but receives nothing.
    exchange(89, { isCaughtUp: false, answersPings: false });
    expect(isUnreachable()).toBe(false);
    harness.advance(1_000);
    expect(isUnreachable()).toBe(true);
  },
);

it('does not skip the first ping after a re-registration', () => {
  const { agent, exchange, pings } = pingedAgent();
  agent.reregister();
  exchange(60);
  expect(pings()).toBe(2);
});
