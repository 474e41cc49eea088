/** The logs of failed tasks and of removed services reach their own team, and no other account. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const WAIT = { deadlineMs: 120_000, pollMs: 1_000 };
const CRASH = String.raw`seq 30; printf '\033[31mno %s\033[0m\007\n' database >&2; exit 3`;
const LAST_LINES = /Last log lines of task \S+:\n {2}21\n.* {2}30\n {2}no database\?\n$/s;
const commands = new CommandHost();
const envs = new Map<string, Record<string, string>>();
let cluster: SecuredCluster;

function write(name: string, text: string): string {
  const path = join(cluster.daemons.scratchDir, name);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

const run = (account: string, line: string, ...more: string[]) =>
  commands.run([...line.split(' '), ...more], envs.get(account) ?? {});
/** Retries, because `why` omits the log if a busy machine delays the agent's response. */
const expectOutput = (account: string, line: string) =>
  expect.poll(async () => (await run(account, line)).stdout, { timeout: 30_000, interval: 1_000 });

function deploy(service: string, cmd: string) {
  const services = { [service]: { cpus: 0.01, mem: '32M', network: 'host', cmd } };
  const file = write('shop.json', JSON.stringify({ kind: 'project', name: 'shop', role: 'shop', services }));
  return run('ann', 'project deploy --prune --yes -f', file);
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ agents: 1, masterArgs: ['--services', '--services-port', '0'] });
  for (const [name, level, role] of [
    ['ann', 'OPERATE', 'shop'],
    ['vic', 'VIEW', 'shop'],
    ['bob', 'OPERATE', 'ads'],
  ] as const) {
    const access = await cluster.accessOf({ name, level, roles: { names: [role] } });
    envs.set(name, {
      MESOCTL_MASTER: `https://${cluster.addresses}`,
      MESOCTL_CA_FILE: write('ca.pem', cluster.authorities.join('')),
      MESOCTL_TOKEN_FILE: write(name, String(access.authorization?.()).replace('Bearer ', '')),
    });
  }
  await until('the scheduler responds', async () => (await run('ann', 'app list')).status === 0, WAIT);
  const deployed = await deploy('web', 'echo old; exec sleep 1000');
  expect(deployed.status, deployed.stderr).toBe(0);
});
afterAll(() => Promise.all([commands.stop(), cluster?.stop()]));

test('why and its first command show the failed task after an automatic rollback', async () => {
  expect(await deploy('web', CRASH)).toMatchObject({ status: 1, stderr: expect.stringContaining('  no database?') });
  const why = JSON.parse((await run('ann', 'why project shop --json')).stdout);
  expect((await run('ann', why.commands[0].replace('mesoctl ', ''))).stderr).toContain('no database');
  await expectOutput('ann', 'problem list --json').toContain('mesoctl why project shop');
  expect((await run('ann', 'problem list --json')).stdout).not.toContain('no database');
  await expectOutput('vic', 'why project shop').toMatch(/lines are unavailable: .*permission denied[^\n]*\n$/);
  for (const subject of ['project shop', `task ${why.task}`, 'app shop/web'])
    await expectOutput('ann', `why ${subject}`).toMatch(LAST_LINES);
});

test('--since finds a renamed service for its own team only', async () => {
  expect(await deploy('front', 'echo new; exec sleep 1000')).toMatchObject({ status: 0 });
  expect((await run('ann', 'project logs shop --since 1h')).stdout).toMatch(/^web \w+ +\| old\n.*front \w+ \| new\n/s);
  for (const line of ['project logs shop web --since 1h', 'app logs shop/web --since 1h']) {
    const { status, stdout } = await run('ann', line);
    expect([status, stdout.includes('| old'), stdout.includes('| new')]).toEqual([0, true, false]);
    expect(await run('bob', line)).toMatchObject({ status: 3, stdout: '' });
  }
  expect(await run('ann', 'app logs shop/we --since 1h')).toMatchObject({ status: 3, stdout: '' });
});

test("why shows a job's failure, and gives up on an agent that does not respond", async () => {
  await run('ann', 'job run report --', CRASH);
  await expectOutput('ann', 'why job report').toMatch(LAST_LINES);
  const pid = cluster.daemons.agents[0]?.pid ?? expect.unreachable();
  process.kill(pid, 'SIGSTOP');
  const why = await run('ann', 'why job report').finally(() => process.kill(pid, 'SIGCONT'));
  expect(why).toMatchObject({ status: 0, stdout: expect.stringMatching(/^report failed.*no response within 3/s) });
  await run('ann', 'job run report -- echo other');
  expect((await run('ann', 'why job report -o name')).stdout).toBe('succeeded\n');
  await run('ann', 'job delete report');
  expect((await run('ann', 'job logs report --since 1h')).stdout).toMatch(/\| 30\n.*\| other\n$/);
});
