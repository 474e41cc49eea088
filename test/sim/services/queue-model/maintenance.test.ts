/** Runs on agents whose maintenance lasts from 1,200 s to 1,230 s. */
import { expect, it } from 'vitest';
import { Lab, PRODUCT } from './lab.js';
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

it('keeps no agent idle for a gang that cannot start in time', async () => {
  const steps = [
    ...[0, 1].map((agent) => ({ at: 0, do: 'maintain', agent, seconds: 30 }) as const),
    submit(1, { cpus: 8, seconds: 400 }),
    submit(2, { cpus: 8, nodes: 2, limit: 900 }),
    submit(10, { cpus: 8, limit: 700 }),
  ];
  const session = new Session({ policy: { agents: Array(2).fill({ cpus: 8, gpus: 0 }) }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^10\.\ds j10 starts/));
});

it("gives an account's limit to a short run once a waiting run has become too long", async () => {
  const steps = [
    { at: 0, do: 'maintain', agent: 0, seconds: 30 } as const,
    submit(1, { cpus: 8, seconds: 300 }),
    submit(2, { cpus: 8, limit: 1_100 }),
    submit(3, { cpus: 8 }),
  ];
  const session = new Session({ policy: { agents: [{ cpus: 8, gpus: 0 }], accountLimit: { cpus: 8 } }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^302\.\ds j3 starts/));
});

it.for([
  { limit: 1_100, reason: { type: 'behind' } },
  { limit: 1_300, reason: { message: 'its --kill-after reaches into the maintenance of n0' } },
])('explains the wait of a run with a time limit of $limit s', ({ limit, reason }) => {
  const ignore = () => {};
  const observer = { launched: ignore, preempted: ignore, ended: ignore, machineChanged: ignore };
  const lab = new Lab({ agents: [{ cpus: 8, gpus: 0 }] }, observer, PRODUCT);
  lab.begin({ do: 'maintain', agent: 0, seconds: 30 });
  for (const job of [submit(1, { cpus: 8 }), submit(2, { cpus: 8 }), submit(3, { limit })]) {
    lab.advanceTo(job.at);
    lab.submit(job);
  }
  expect(lab.world.core.jobs.queue.list().at(-1)).toMatchObject({ jobId: 'j3', reason });
});
