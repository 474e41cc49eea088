/** Runs on the only agent, whose maintenance lasts from 1,200 s to 1,230 s. */
import { expect, it } from 'vitest';
import { submit } from './scenario.js';
import { Session } from './session.js';

it.for([
  { name: 'a time limit that ends before it', job: { limit: 1_100 }, startsAt: 10 },
  { name: 'a time limit that reaches into it', job: { limit: 1_300 }, startsAt: 1_230 },
  { name: 'that limit, if it is preemptible', job: { limit: 1_300, preemptible: true }, startsAt: 10 },
  { name: 'no time limit', job: { limit: undefined }, startsAt: 10 },
])('before maintenance, starts a run with $name at $startsAt s', async ({ job, startsAt }) => {
  const steps = [
    { at: 0, do: 'maintain', agent: 0, seconds: 30 } as const,
    submit(10, { ...job, cpus: 8 }),
    submit(50, { cpus: 8 }),
  ];
  const session = new Session({ policy: { agents: [{ cpus: 8, gpus: 0 }] }, steps });
  await session.run();
  const startOf = (id: string) => Number.parseInt(session.history.find((line) => line.includes(id)) ?? '', 10);
  expect([startOf('j10'), startOf('j50')]).toEqual([startsAt, 50]);
});
