/** A gang with a retry, one of whose agents fails between the ACCEPT and its first status update. */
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
