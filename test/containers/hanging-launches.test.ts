/**
 * Launches that hang are listed with their cause. Only an agent that is stuck itself loses its offers, as an agent of
 * 0.4.0 is once four launches have blocked its threads.
 */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { type Json, postJson } from '../harness/api.mjs';
import { type Cluster, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { BUILD_TIMEOUT_MS, checkOutRelease, RELEASE_0_4 } from '../upgrade/released.js';
import { withHungShare } from './hung-share.js';

const TASKS_ON_SHARE = 20;
const DEADLINE_MS = 180_000;
const SMALL = ['--cpus', '0.01', '--mem', '32'];

const root = mkdtempSync(join(tmpdir(), 'mesoctl-hanging-'));
const share = join(root, 'share');
/** A link to where the old agent mounts the share when it starts. */
const mountOfOld = join(root, 'mount');
let cluster: Cluster;

async function run(...args: string[]): Promise<string> {
  const result = await mesoctl(args, { MESOCTL_MASTER: cluster.master.address });
  expect(result, args.join(' ')).toMatchObject({ status: 0 });
  return result.stdout.replaceAll(/\s+/g, ' ');
}

const submit = (name: string, host: string, ...args: string[]) =>
  run('job', 'run', name, ...SMALL, '--where', `hostname=${host}`, ...args, '--', 'true');

function untilProblems(titles: readonly string[]): Promise<Json[]> {
  let problems: Json[] = [];
  const check = async () => {
    const { text } = await postJson(`${cluster.master.url}/api/mesoctl/v1`, { type: 'LIST_PROBLEMS' });
    problems = JSON.parse(text).problems.problems ?? [];
    return String(problems.map(({ title }) => title).sort()) === String(titles.toSorted()) && problems;
  };
  const explain = () => JSON.stringify(problems);
  return until(`the problems ${titles}`, check, { deadlineMs: DEADLINE_MS, pollMs: 1_000, explain });
}

beforeAll(async () => {
  chmodSync(root, 0o755);
  mkdirSync(join(share, 'data'), { recursive: true });
  symlinkSync(share, mountOfOld);
  const { binPath } = await checkOutRelease(RELEASE_0_4);
  cluster = await startCluster({
    agents: 2,
    master: { args: ['--services'] },
    agent: { resources: 'cpus:8;mem:8192;disk:100' },
    agentOptions: [
      { args: ['--hostname', 'healthy'], launcher: withHungShare(share) },
      { args: ['--hostname', 'old'], launcher: withHungShare(mountOfOld), binPath },
    ],
  });
  await untilAgentsActive(cluster);
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  await cluster?.stop();
  rmSync(root, { recursive: true, force: true });
});

it('a share that hangs is listed, and only the agent that it blocks is paused', {
  timeout: 2 * DEADLINE_MS,
}, async ({ annotate }) => {
  const startedAt = performance.now();
  const onShare = ['-d', '--array', `1-${TASKS_ON_SHARE}`, '-v', `${share}/data:data`];
  await submit('reader', 'healthy', ...onShare);
  await submit('victim', 'old', ...onShare);
  await submit('fetcher', 'healthy', '-d', '--uri', `${share}/file`, '--uri', process.execPath);

  const ofShare = ['data', 'file'].map((name) => `the host path ${share}/${name} does not respond`);
  const [stuck] = await untilProblems(['agent old is stuck', ...ofShare]);
  await annotate(`listed after ${Math.round((performance.now() - startedAt) / 1000)} s`);
  expect(stuck).toMatchObject({ cause: 'LAUNCHES', severity: 'CRITICAL', impact: '1 job' });
  expect(await run('agent', 'list', '--columns', 'host,state')).toMatch(/^(?=.*old STUCK)(?=.*healthy ACTIVE)/);
  expect(await run('why', 'job', 'reader')).toContain(`${share}/data does not respond on healthy`);
  expect(await run('why', 'job', 'victim')).toMatch(/agent old is stuck.*Next: Check that machine/);
  expect(await run('why', 'task', stuck.symptoms[0].task_id)).toMatch(/which is STUCK.*Next: Check that machine/);
  await submit('other', 'healthy');

  // The advice: repair the share, and then restart the agent.
  rmSync(mountOfOld);
  mkdirSync(mountOfOld);
  const [, old] = cluster.agents;
  await old.kill();
  await old.restart();
  await submit('later', 'old');
  for (const name of ['reader', 'fetcher']) await run('job', 'stop', name);
  await untilProblems([]);
});
