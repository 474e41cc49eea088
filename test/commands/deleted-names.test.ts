/** A repeated destructive command changes no second object, also after the master has restarted. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { type ServicesCluster, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { untilAgentsActive } from '../harness/cluster.mjs';

const SMALL = ['--cpus', '0.01', '--mem', '32'];
const commands = new CommandHost();
afterAll(commands.stop);

let cluster: ServicesCluster;

const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });

async function must(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(...args);
  expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
  return stdout.trim();
}

async function expectRefusal(near: string, ...args: string[]): Promise<void> {
  const stderr = expect.stringContaining(`also matches ${near}`);
  expect(await mesoctl(...args), args.join(' ')).toMatchObject({ status: 3, stderr });
}

async function restartMaster(): Promise<void> {
  await cluster.master.restart();
  await untilAgentsActive(cluster);
  await waitForScheduler(cluster.master);
}

beforeAll(async () => {
  cluster = await startServicesCluster();
  await waitForScheduler(cluster.master);
});

afterAll(() => cluster?.stop());

test("a deleted app's name selects no other app or volume", async () => {
  const file = join(cluster.master.workDir, 'apps.yaml');
  const app = (name: string) => `{kind: app, name: ${name}, cmd: sleep 999, cpus: 0.01, mem: 32M}`;
  writeFileSync(file, [app('db'), app('site/db').replace('}', ', volumes: {data: 10M}}')].join('\n---\n'));
  await must('app', 'deploy', file);
  await must('app', 'delete', 'db', '--yes');
  await expectRefusal('site/db', 'app', 'delete', 'db', '--yes');
  await restartMaster();
  await expectRefusal('site/db', 'app', 'delete', 'db', '--yes');
  await expectRefusal('site/db', 'app', 'scale', 'db', '0');
  await expectRefusal('site/db', 'app', 'wipe', 'db/7', '--confirm', 'site/db');
  await expectRefusal('site/db', 'volume', 'delete', 'db', '--confirm', 'site/db');
  await expectRefusal('site/db', 'volume', 'import', 'db', file, '--replace');
  await expectRefusal('site/db', 'volume', 'import', 'db', file, '--replace', '--agent', 'S0');
  await expectRefusal('site/db', 'volume', 'restore', 'db', '--replace');
  await must('app', 'scale', 'db', '1');
  expect(JSON.parse(await must('app', 'show', 'db', '--json'))).toMatchObject({ id: '/site/db', ready: 1 });
}, 180_000);

test('a deleted label selects no job of that name', async () => {
  await must('job', 'schedule', 'fit', '--cron', '0 0 1 1 *', ...SMALL, '--', 'true');
  await must('job', 'run', '--name', 'fit', '-d', ...SMALL, '--', 'true');
  await must('job', 'delete', 'fit');
  await expectRefusal('/fit', 'job', 'delete', 'fit');
  await expectRefusal('/fit', 'job', 'stop', 'fit');
  await expectRefusal('/fit', 'job', 'stop', 'fit', '--requeue');
  await must('job', 'delete', '/fit');
}, 180_000);

test("a killed task's name selects no other task once the master has forgotten the task", async () => {
  const launch = (name: string) => must('task', 'launch', '--name', name, '--detach', ...SMALL, '--', 'sleep 999');
  const [killed, other] = [await launch('web'), await launch('web-2')];
  await must('task', 'kill', 'web', '--yes');
  await restartMaster();
  expect(await mesoctl('task', 'show', killed)).toMatchObject({ status: 3 });
  await expectRefusal(other, 'task', 'kill', 'web', '--yes');
  expect(JSON.parse(await must('task', 'show', 'web', '--json'))).toMatchObject({ id: other });
  await must('task', 'kill', 'web-', '--yes');
}, 180_000);
