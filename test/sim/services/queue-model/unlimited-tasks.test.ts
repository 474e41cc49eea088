/** Backfill ahead of a run that waits for a task without a time limit. */
import { expect, it } from 'vitest';
import { submit } from './scenario.js';
import { Session } from './session.js';

it.for([
  { name: 'also waits for a task with a limit', cpus: 8, order: ['short', 'large'] },
  { name: 'waits for nothing else', cpus: 7, order: ['large', 'short'] },
])('orders a short run and a large one that $name', async ({ cpus, order }) => {
  const steps = [
    submit(0, { cpus: 3, seconds: 100, limit: undefined }),
    submit(2, { cpus: 1, seconds: 200 }),
    submit(10, { id: 'large', cpus }),
    submit(30, { id: 'short', cpus: 4 }),
  ];
  const session = new Session({ policy: { agents: [{ cpus: 8, gpus: 0 }] }, steps });
  await session.run();
  expect(session.history.flatMap((line) => / (large|short) starts/.exec(line)?.[1] ?? [])).toEqual(order);
});

it.for([
  { name: 'with a limit', limit: 300, first: 'short' },
  { name: 'without a limit', limit: undefined, first: 'gang' },
])('starts the $first run first if a task $name blocks another agent of the gang', async ({ first, limit }) => {
  const steps = [
    submit(0, { rack: 0, seconds: 100, limit: undefined }),
    submit(2, { rack: 1, seconds: 200, limit }),
    submit(10, { id: 'gang', cpus: 8, nodes: 2 }),
    submit(30, { id: 'short', rack: 0, cpus: 4 }),
  ];
  const session = new Session({ policy: { agents: Array(2).fill({ cpus: 8, gpus: 0 }) }, steps });
  await session.run();
  expect(session.history.find((line) => /gang|short/.test(line))).toContain(first);
});
