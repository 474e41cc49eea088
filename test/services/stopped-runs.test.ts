/** What the owner of a run learns about an end that the command did not choose. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const WAIT = { deadlineMs: 120_000, pollMs: 500 };
const commands = new CommandHost();
const envs = new Map<string, Record<string, string>>();
let cluster: SecuredCluster;

const run = (account: string, line: string, ...more: string[]) =>
  commands.run([...line.split(' '), ...more], envs.get(account) ?? {});
const lastRunOf = async (label: string) => JSON.parse((await run('ann', `job show ${label} --json`)).stdout).last_run;

async function start(label: string, flags = '--sandbox'): Promise<{ id: string; task: string }> {
  const started = await run('ann', `job run -d --name ${label} --mem 32M ${flags} -- sleep 1000`);
  expect(started.status, started.stderr).toBe(0);
  await until(`${label} runs`, async () => (await lastRunOf(label)).state === 'running', WAIT);
  return lastRunOf(label);
}

/** Waits for the end of the run, and returns what its owner sees. */
async function inspect(label: string) {
  await until(`${label} ends`, async () => (await lastRunOf(label)).ended_at !== null, WAIT);
  const [why, show, logs] = await Promise.all(
    ['why job', 'job show', 'job logs'].map((command) => run('ann', `${command} ${label}`)),
  );
  return { why: why?.stdout, show: show?.stdout, log: logs?.stderr };
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ agents: 1, masterArgs: ['--services', '--services-port', '0'] });
  const write = (name: string, text: string) => {
    const path = join(cluster.daemons.scratchDir, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  };
  for (const account of [
    { name: 'ann', level: 'OPERATE', roles: { names: ['lab'] } },
    { name: 'ops', level: 'ADMIN' },
  ] satisfies Parameters<SecuredCluster['accessOf']>[0][]) {
    const access = await cluster.accessOf(account);
    envs.set(account.name, {
      MESOCTL_MASTER: `https://${cluster.addresses}`,
      MESOCTL_CA_FILE: write('ca.pem', cluster.authorities.join('')),
      MESOCTL_TOKEN_FILE: write(account.name, String(access.authorization?.()).replace('Bearer ', '')),
    });
  }
  await until('the scheduler responds', async () => (await run('ann', 'job list')).status === 0, WAIT);
});
afterAll(() => Promise.all([commands.stop(), cluster?.stop()]));

test("names the administrator who stopped a run, and leaves the run's output file alone", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-output-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o777);
  const { id } = await start('train', `--sandbox -o ${directory}/train.out`);
  await until('the task has opened its file', async () =>
    (await run('ann', 'job logs train')).stderr.includes('goes to'),
  );
  await run('ops', `job stop ${id}`);
  expect(await inspect('train')).toEqual({
    why: expect.stringMatching(/was stopped by ops.*Ask ops for the reason/s),
    show: expect.stringContaining('stopped by ops'),
    log: expect.stringContaining('mesoctl: the task was stopped by ops\n'),
  });
  expect(readFileSync(join(directory, 'train.out'), 'utf8')).toBe('');
  await expect.poll(async () => (await run('ann', 'why --at now')).stdout).toContain(`run ${id} stopped by ops`);
});

test('logs a time limit and a signal, but not an exit', async () => {
  const stderrOf = async (flags: string, command: string) =>
    (await run('ann', `job run --sandbox --mem 32M ${flags}--`, command)).stderr;
  const [limited, crashed, exited] = await Promise.all([
    stderrOf('--kill-after 1s ', 'sleep 1000'),
    stderrOf('', 'printf partial >&2; sh -c "kill -SEGV $$"; sleep 1000'),
    stderrOf('', 'exit 3'),
  ]);
  expect(limited).toContain('mesoctl: the task reached its time limit of 1s\n');
  expect(crashed).toMatch(/partial\nmesoctl: the task (terminated with signal Segmentation fault)/);
  expect(exited).not.toContain('mesoctl: the task');
});

test('names the administrator who killed a task, or drained its agent', async () => {
  const [{ task }] = await Promise.all([start('killed'), start('drained')]);
  await run('ops', `task kill --yes ${task}`);
  expect(await inspect('killed')).toEqual({
    why: expect.stringMatching(/failed because a task was stopped by ops.*Ask ops for the reason/s),
    show: expect.stringContaining('stopped by ops'),
    log: expect.stringContaining('mesoctl: the task was stopped by ops\n'),
  });
  const [agent] = JSON.parse((await run('ops', 'agent list --json')).stdout);
  await run('ops', `agent drain --now --yes ${agent.id}`);
  expect(await inspect('drained')).toEqual({
    why: expect.stringContaining('stopped by ops: its agent was drained'),
    show: expect.stringContaining('stopped by ops'),
    log: expect.stringContaining('mesoctl: the task was stopped by ops, who drained its agent\n'),
  });
});

test('names the administrator who marked the agent of a run as gone', async () => {
  const [agent] = JSON.parse((await run('ops', 'agent list --json')).stdout);
  await run('ops', `agent reactivate ${agent.id}`);
  await start('gone');
  expect(await run('ops', `agent gone ${agent.id} --confirm ${agent.hostname}`)).toMatchObject({ status: 0 });
  await until('the run ends', async () => (await lastRunOf('gone')).ended_at !== null, WAIT);
  expect(await lastRunOf('gone')).toMatchObject({ state: 'failed', stopped_by: 'ops' });
  expect((await run('ann', 'why job gone')).stdout).toContain('stopped by ops: an operator marked the agent gone');
});
