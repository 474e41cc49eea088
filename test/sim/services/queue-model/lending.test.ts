/** Ordinary runs beside another role's unused guarantee. The first scenario is the shrunk form of seed 9100400. */
import { expect, it } from 'vitest';
import { submit } from './scenario.js';
import { Session } from './session.js';

it("starts a run on a free agent whose offer is partly lent because of the role's own hold", async () => {
  const agents = [8, 8, 0, 0].map((gpus) => ({ cpus: gpus > 0 ? 32 : 8, gpus }));
  const steps = [
    submit(310, { cpus: 8, seconds: 177, limit: 708, nodes: 2, preemptible: true }),
    submit(895, { id: 'j17', cpus: 16, gpus: 8, seconds: 40, limit: 44, indexes: 6 }),
    submit(935, { cpus: 2, gpus: 2, seconds: 147, limit: 221, rack: 0 }),
    submit(939, { cpus: 16, gpus: 8, seconds: 19, limit: 16, rack: 0, preemptible: true }),
    submit(1049, { account: 'cy', cpus: 8, gpus: 4, seconds: 76, limit: 61, quirk: 'typo' }),
  ];
  const session = new Session({ policy: { agents, guarantee: 4 }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^10[56]\d\.\ds j17\[5] starts on n1$/));
});

it("starts a gang on a free agent whose offer is too small because of the role's own holds", async () => {
  const steps = [
    submit(0, { gpus: 1, rack: 0, seconds: 200 }),
    submit(1, { gpus: 1, rack: 1, seconds: 50, limit: 400 }),
    submit(5, { id: 'gang', cpus: 8, gpus: 8, nodes: 3 }),
  ];
  const session = new Session({ policy: { agents: Array(4).fill({ cpus: 32, gpus: 8 }), guarantee: 4 }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^5\d\.\ds gang\[0] starts/));
});

it('gives the first run the quota that is held for a gang behind it', async () => {
  const agents = [4, 8, 4].map((gpus) => ({ cpus: 4 * gpus, gpus }));
  const steps = [
    submit(0, { cpus: 2, gpus: 1, seconds: 225, limit: 900, nodes: 3 }),
    submit(30, { role: 'c', cpus: 16, gpus: 4, nodes: 2, preemptible: true }),
    submit(60, { id: 'first', role: 'c', priority: 90, cpus: 16, gpus: 4 }),
  ];
  const session = new Session({ policy: { agents, guarantee: 4 }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^6\d\.\ds first starts/));
});

it('moves a hold and its quota to a free agent whose maintenance is far enough away', async () => {
  const steps = [
    submit(0, { gpus: 4, rack: 0, seconds: 30 }),
    submit(1, { gpus: 1, rack: 0, seconds: 200 }),
    { at: 2, do: 'maintain', agent: 1, seconds: 30 } as const,
    submit(3, { gpus: 8 }),
  ];
  const session = new Session({ policy: { agents: Array(2).fill({ cpus: 32, gpus: 8 }), guarantee: 4 }, steps });
  await session.run();
  expect(session.history).toContainEqual(expect.stringMatching(/^3\d\.\ds j3 starts on n1/));
});

it('leaves the guarantee free when a preempted borrower releases more than the planned tasks need', async () => {
  const agents = [8, 4, 4].map((gpus) => ({ cpus: 4 * gpus, gpus }));
  const steps = [
    submit(74, { priority: 10, cpus: 8, gpus: 4, seconds: 78, limit: 86, preemptible: true }),
    submit(123, { id: 'sweep', cpus: 2, gpus: 2, seconds: 63, limit: 126, indexes: 12 }),
  ];
  const session = new Session({ policy: { agents, guarantee: 2 }, steps });
  await session.run();
  expect(session.history.filter((line) => /^1[23]\d\.\ds sweep\[\d+] starts/.test(line))).toHaveLength(7);
});
