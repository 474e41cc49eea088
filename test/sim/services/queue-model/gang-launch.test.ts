/** Faults between the placement of a gang and its first status update. */
import { expect, it } from 'vitest';
import { submit } from './scenario.js';
import { Session } from './session.js';

it.for([
  { name: 'cannot create sandboxes', outage: { do: 'break', seconds: 900 }, within: 10 },
  { name: 'disconnects briefly', outage: { do: 'crash', seconds: 30 }, within: 40 },
  { name: 'becomes unreachable', outage: { do: 'crash', seconds: 900 }, within: 100 },
] as const)('launches the gang again within $within s if the agent $name', async ({ outage, within }) => {
  const steps = [submit(100, { cpus: 8, nodes: 2, seconds: 800, retries: 1 }), { at: 100.5, agent: 0, ...outage }];
  const session = new Session({ policy: { agents: [8, 8, 16].map((cpus) => ({ cpus, gpus: 0 })) }, steps });
  await session.run();
  const timesOf = (word: string) => session.history.filter((line) => line.includes(word)).map(Number.parseFloat);
  expect([timesOf('starts').length, timesOf('succeeded').length]).toEqual([4, 2]);
  expect(Math.max(...timesOf('starts'))).toBeLessThan(100 + within);
});

/** A gang of three without retries on four agents. The session fails unless it starts whole, once, and succeeds. */
function createSession(): Session {
  const agents = [8, 8, 8, 8].map((cpus) => ({ cpus, gpus: 0 }));
  return new Session({ policy: { agents }, steps: [submit(100, { cpus: 8, nodes: 3 })] });
}

it.for([
  ['reconnect', 0],
  ['reconnect', 1],
  ['takeOver', 0],
  ['takeOver', 1],
] as const)('runs a gang once with a %s after %i calls have arrived', async ([recover, arriving]) => {
  const session = createSession();
  const { lab } = session;
  const { onAccept } = lab;
  let calls = 0;
  lab.onAccept = ({ parts, taskIds }, send) => {
    if (calls++ < arriving) send();
    lab.world.post({
      kind: 'not-accepted',
      taskIds,
      outcome: 'unknown',
      reason: 'reset',
      isBatch: parts !== undefined,
    });
    if (calls === 1) lab.after(0.5, () => Object.assign(lab, { onAccept })[recover]());
  };
  await session.run();
  expect(session.counts.tasks).toBe(3);
});

it.for([0, 1, 2])('runs a gang once if the offer of agent %i is rescinded during the call', async (agent) => {
  const session = createSession();
  session.lab.onAccept = (_accept, send) => {
    session.lab.begin({ do: 'drain', agent, seconds: 60 });
    send();
  };
  await session.run();
  expect(session.counts.tasks).toBe(3);
});
