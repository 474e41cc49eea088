/**
 * An array runs while its scheduler and the master are killed at random moments. Each index appends its start and its
 * end to a file that outlives all processes.
 *
 * @duration 40s
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import type { Run } from '../../src/services/jobs/protocol.js';
import { killServices, requestApi, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { commitSeed } from '../harness/commit-seed.js';
import { until } from '../harness/process.mjs';

const COUNT = 1_000;
const LIMIT = 50;
const KILLS = 4;

test('runs every index once and at most 50 at a time', { tags: ['no-rerun'], timeout: 10 * 60_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-array-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const trace = join(directory, 'trace');
  writeFileSync(trace, '');
  const lines = () => readFileSync(trace, 'utf8').split('\n').filter(Boolean);
  const starts = () => lines().filter((line) => line !== 'end');
  const cluster = await startServicesCluster();
  onTestFinished(() => cluster.stop());
  const { master } = cluster;
  const api = await waitForScheduler(master);
  const waiting = { deadlineMs: 180_000, pollMs: 50, explain: () => master.log() };

  const cmd = `echo $MESOCTL_ARRAY_INDEX >> ${trace}; sleep 0.2; echo end >> ${trace}`;
  const run = { cmd, cpus: 0.01, mem: 8, user: userInfo().username, array: `0-${COUNT - 1}%${LIMIT}` };
  await requestApi(api, '/mesoctl/v1/jobs/sweep', { id: 'sweep', run }, 'PUT');
  await requestApi(api, '/v1/jobs/sweep/runs', {});
  const random = seededRandom(commitSeed());
  for (let kill = 0; kill < KILLS; kill++) {
    const count = starts().length + LIMIT + Math.ceil(random.next() * 100);
    await until(`${count} indexes have started`, () => starts().length >= Math.min(count, COUNT), waiting);
    if (kill % 2 === 0) await killServices(master);
    else {
      await master.kill();
      await master.restart();
    }
  }

  const findFinished = async () => {
    const { runs } = (await (await requestApi(api, '/mesoctl/v1/jobs/sweep')).json()) as { runs: readonly Run[] };
    return runs.find(({ endedAt }) => endedAt !== undefined);
  };
  const finished = await until('the array has ended', findFinished, waiting);
  expect(finished, finished.message).toMatchObject({ state: 'succeeded', members: { succeeded: COUNT } });
  expect(
    starts()
      .map(Number)
      .sort((a, b) => a - b),
  ).toEqual(Array.from({ length: COUNT }, (_, index) => index));
  let running = 0;
  for (const line of lines()) {
    running += line === 'end' ? -1 : 1;
    expect(running).toBeLessThanOrEqual(LIMIT);
  }
});
