/**
 * An array runs while its scheduler and the leader of three masters are killed at random moments. Each index appends its
 * start and its end to a file that outlives all processes.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import type { Run } from '../../src/services/records/jobs.js';
import {
  killServices,
  lastApiOf,
  requestApi,
  startServicesCluster,
  waitForScheduler,
} from '../e2e/services-fixture.js';
import { waitForLeader } from '../failover/api.js';
import type { Cluster, Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { testSeed } from '../harness/seed.js';

const COUNT = 1_000;
const LIMIT = 50;
const KILLS = 4;
const WAITING = { deadlineMs: 180_000, pollMs: 100 };

/** Returns undefined unless the request succeeds. The caller looks the URL up again, because restarts change the port. */
async function tryGet(url: string): Promise<Response | undefined> {
  const response = await fetch(url, { signal: AbortSignal.timeout(30_000) }).catch(() => undefined);
  return response?.ok ? response : undefined;
}

function findSchedulerHost({ logs, master, masters }: Cluster): Promise<Daemon> {
  const find = async () => {
    const response = await tryGet(`${lastApiOf(master)}/v2/apps`);
    return response && masters.find((one) => lastApiOf(one) === response.headers.get('x-marathon-leader'));
  };
  return until('a services process schedules', find, { ...WAITING, explain: logs });
}

test('runs every index once and at most 50 at a time', { timeout: 10 * 60_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-array-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const trace = join(directory, 'trace');
  writeFileSync(trace, '');
  const lines = () => readFileSync(trace, 'utf8').split('\n').filter(Boolean);
  const starts = () => lines().filter((line) => line !== 'end');
  const cluster = await startServicesCluster({ masters: 3 });
  onTestFinished(() => cluster.stop());
  const api = await waitForScheduler(cluster.master);
  const waiting = { ...WAITING, explain: cluster.logs };

  const cmd = `echo $MESOCTL_ARRAY_INDEX >> ${trace}; sleep 0.2; echo end >> ${trace}`;
  const run = { cmd, cpus: 0.01, mem: 8, user: userInfo().username, array: `0-${COUNT - 1}%${LIMIT}` };
  await requestApi(api, '/mesoctl/v1/jobs/sweep', { id: 'sweep', run }, 'PUT');
  await requestApi(api, '/v1/jobs/sweep/runs', {});
  const random = seededRandom(testSeed());
  for (let kill = 0; kill < KILLS; kill++) {
    const count = starts().length + LIMIT + Math.ceil(random.next() * 100);
    await until(`${count} indexes have started`, () => starts().length >= Math.min(count, COUNT), waiting);
    if (kill % 2 === 0) await killServices(await findSchedulerHost(cluster));
    else {
      const leader = await waitForLeader(cluster.masters, waiting);
      await leader.kill();
      await waitForLeader(cluster.masters, waiting);
      await leader.restart();
    }
  }

  const findFinished = async () => {
    const response = await tryGet(`${lastApiOf(cluster.master)}/mesoctl/v1/jobs/sweep`);
    if (response === undefined) return undefined;
    const { runs } = (await response.json()) as { runs: readonly Run[] };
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
