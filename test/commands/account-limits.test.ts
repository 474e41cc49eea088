/** A person's limits follow their work, through `task launch` and after `user delete`, with a real master and agent. */
import { writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { schemaErrors } from '../harness/schemas.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

const USER = userInfo().uid === 0 ? 'nobody' : userInfo().username;
const WAITING = { deadlineMs: 120_000, pollMs: 300 };
const commands = new CommandHost();
let cluster: SecuredCluster;

interface QueueRow {
  readonly account: string;
  readonly reason: string;
  readonly placed_tasks?: number;
}

function loginOf(account: string): Record<string, string> {
  return {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_TOKEN_FILE: join(cluster.daemons.scratchDir, `${account}.token`),
    MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
  };
}

/** Creates an account that is bound to the roles, or an administrator if there are none. */
async function addAccount(name: string, ...roles: string[]): Promise<void> {
  const bindings = { roles: { names: roles }, run_as: { names: [USER] } };
  const access = await cluster.accessOf(
    roles.length > 0 ? { name, level: 'OPERATE', ...bindings } : { name, level: 'ADMIN' },
  );
  const token = access.authorization?.()?.replace('Bearer ', '') ?? '';
  writeFileSync(join(cluster.daemons.scratchDir, `${name}.token`), token, { mode: 0o600 });
}

const run = (account: string, line: string) => commands.run(line.split(' '), loginOf(account));

async function succeed(account: string, line: string) {
  const result = await run(account, line);
  expect(result.status, `${line}: ${result.stderr}`).toBe(0);
  return result;
}

const json = async (line: string) => JSON.parse((await succeed('boss', `${line} --json`)).stdout);

/** Waits until the active runs of the role are as expected, in the form `ACCOUNT TASKS REASON`. */
async function untilQueue(role: string, ...expected: string[]): Promise<void> {
  const describe = ({ account, placed_tasks = 0, reason }: QueueRow) => `${account} ${placed_tasks} ${reason}`;
  const read = async () => {
    const { status, stdout } = await run('boss', `job queue --all --role ${role} --json`);
    return status === 0 ? JSON.parse(stdout).map(describe).sort() : undefined;
  };
  await expect.poll(read, { timeout: WAITING.deadlineMs, interval: WAITING.pollMs }).toEqual(expected);
}

beforeAll(async () => {
  const masterArgs = ['--services', '--services-port', '0', '--allocation-interval', '100ms'];
  cluster = await SecuredCluster.start({ masterArgs });
  await waitForServicesApi(cluster.master);
  await addAccount('boss');
}, 300_000);

afterAll(async () => {
  await endAllPrograms();
  await commands.stop();
  await cluster?.stop();
});

test('lists the task of task launch with its owner, and job stop --mine says that it continues', async () => {
  // The first of several roles is the default.
  await addAccount('bob', 'open', 'grant');
  await succeed('bob', 'job run -d --sandbox -- sleep 600');
  const task = (await succeed('bob', 'task launch -d --cpus 0.5 -- sleep 600')).stdout.trim();
  await untilQueue('open', 'bob 1 none');
  const launched = [{ task, account: 'bob', role: 'open', needs: { cpus: 0.5 } }];
  const rows = await json('job queue --all');
  expect(rows).toMatchObject([{ launched_tasks: launched }]);
  expect(schemaErrors('job-queue', rows)).toEqual([]);
  expect(await json('job queue --launched --account bob')).toMatchObject(launched);
  expect((await succeed('boss', 'job queue --all')).stdout).not.toContain(task);
  await addAccount('eve', 'other');
  expect((await succeed('eve', 'job queue --launched --json')).stdout.trim()).toBe('[]');
  const args = [mesoctlPath, 'job', 'queue', '--all'];
  const terminal = new PtyProgram({ command: process.execPath, args, env: loginOf('boss'), columns: 160 });
  await terminal.exited;
  expect(terminal.raw).toMatch(new RegExp(`${task} +open +bob`));

  expect((await succeed('bob', 'job stop --mine')).stderr).toContain(`This work continues:\n  task ${task}`);
  await succeed('bob', 'job stop --mine --all --yes');
  expect(await json('job queue --launched')).toEqual([]);
}, 300_000);

test('a role with --runs-only queues task launch within the limits, and refuses the frameworks of bound accounts', async () => {
  await addAccount('ann', 'lab');
  await succeed('boss', 'quota set lab --runs-only --account-limit cpus=1 --max-kill-after 2d');
  expect(await run('ann', 'task launch -- expr 3 - 3')).toMatchObject({ status: 1, stdout: '0\n' });
  for (const _ of [1, 2]) await succeed('ann', 'task launch -d --cpus 1 -- sleep 600');
  await untilQueue('lab', 'ann 0 account-limit', 'ann 1 none');
  expect(await json('job queue --launched')).toEqual([]);
  expect(await run('ann', 'task launch --instances 2 -- true')).toMatchObject({
    status: 6,
    stderr: expect.stringContaining('accepts only runs, which do not support --instances'),
  });

  // With a file, the command registers a framework, as earlier versions always do.
  const file = join(cluster.daemons.scratchDir, 'task.json');
  const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }];
  writeFileSync(file, JSON.stringify({ name: 'own', resources, command: { value: 'true' } }));
  const refused = await run('ann', `task launch --file ${file}`);
  expect(refused.status).not.toBe(0);
  expect(refused.stderr).toContain(
    'it accepts only runs from ann, so that all work waits in its queue. Use "mesoctl job run"',
  );
  await succeed('boss', `task launch --role lab --user ${USER} -- true`);
  await succeed('boss', 'quota set lab --account ann --no-runs-only');
  await succeed('ann', `task launch --file ${file}`);
  await succeed('ann', 'job stop --mine --yes');
}, 300_000);

test("a deleted account's work keeps its limits after a restart, and the next holder of its name does not get them", async () => {
  await addAccount('cat', 'ml');
  await succeed('boss', 'quota set ml --account cat --account-limit cpus=1');
  await succeed('cat', 'job run finished --sandbox -- true');
  await succeed('cat', 'job run -d sweep --cpus 1 --array 1-6 -- sleep 600');
  await commands.run(['job', 'schedule', 'nightly', '--cron', '0 0 29 2 *', '--', 'true'], loginOf('cat'));
  const task = (await succeed('cat', 'task launch -d -- sleep 600')).stdout.trim();
  await untilQueue('ml', 'cat 1 account-limit');

  const { stderr } = await succeed('boss', 'user delete cat --yes');
  expect(
    stderr
      .replace(/sweep\/\w+/, 'sweep/RUN')
      .trimEnd()
      .split('\n'),
  ).toEqual([
    'This work of cat continues:',
    '  run sweep/RUN, running',
    '  job nightly, scheduled',
    `  task ${task}, from task launch`,
    'To stop it: mesoctl job stop --account cat --all',
  ]);
  await cluster.master.restart();
  await waitForServicesApi(cluster.master);
  await untilQueue('ml', 'cat 1 account-limit');

  await addAccount('cat', 'ml');
  await until('the new account can submit', async () => (await run('cat', 'job list')).status === 0, WAITING);
  await succeed('cat', 'job run -d second --cpus 1.5 --array 1-2 -- sleep 600');
  await untilQueue('ml', 'cat 1 account-limit', 'cat 2 none');

  await succeed('boss', 'job stop --account cat --all --yes');
  await untilQueue('ml');
  expect(await json('job queue --launched')).toEqual([]);
  expect(await json('job show nightly')).toMatchObject({ schedules: [{ enabled: false }] });
  // Without work, no limits are retained.
  await succeed('boss', 'user delete cat --yes');
  expect((await succeed('boss', 'quota list')).stdout).not.toContain('cat');
}, 300_000);
