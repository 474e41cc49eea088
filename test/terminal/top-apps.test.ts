/** Tests the apps screen of `mesoctl top` against a real cluster. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { connectToProjects, MIGRATED, serve } from '../harness/project-cluster.js';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ agents: 1, master: { args: ['--services'] } });
});

afterAll(async () => {
  await endAllPrograms();
  await cluster?.stop();
});

test('top lists a new app, scales it, shows its logs and usage, and deletes the app', async () => {
  const master = ['--master', cluster.master.address];
  const top = new PtyProgram({ command: process.execPath, args: [mesoctlPath, 'top', ...master, '--screen', 'apps'] });
  await top.waitForText('No apps yet');
  const run = await mesoctl([
    'app',
    'run',
    'hello',
    '--detach',
    ...master,
    '--',
    'echo 6 times 7 is $((6*7)); sleep 1000',
  ]);
  expect(run).toMatchObject({ status: 0 });
  await top.waitFor('the app', (screen) => /[ >]hello +RUNNING +1\/1/.test(screen) && screen.includes('a actions'));

  top.type('as2\r');
  await top.waitForText('From 1 instance to 2.');
  top.type('y');
  await top.waitFor('two instances', (screen) => /[ >]hello +RUNNING +2\/2/.test(screen));

  // The services API and the master report tasks independently, so wait for the master as well.
  top.type('5');
  await top.waitFor('their tasks', (screen) => /Tasks 2 +running 2/.test(screen));
  top.type('8\r');
  await top.waitForText('Instances 2');
  top.type('l');
  await top.waitFor('the log', (screen) => screen.includes('[Log]') && screen.includes('6 times 7 is 42'));

  top.type('a');
  await top.waitFor("the task's app and its usage", (screen) => /apps > hello.*MEM .*busiest instance/s.test(screen));
  top.type('\t\t');
  await top.waitFor('the logs of both instances', (screen) => screen.split('stdout | 6 times 7 is 42').length === 3);
  top.type('1');
  await top.waitFor('the overview', (screen) => /app +hello +2\/2 running/.test(screen));

  top.type('8');
  await top.waitFor('the list', (screen) => screen.includes('[8]Apps') && screen.includes('a actions'));
  top.type('x');
  await top.waitForText('type hello to confirm');
  top.type('hello\r');
  await top.waitForText('Apps 0');
  await top.end();
}, 120_000);

/** By default, a project would need root and create a bridge on this machine. */
function onHostNetwork(services: Readonly<Record<string, object>>) {
  const entries = Object.entries(services).map(([name, service]) => [name, { ...service, network: 'host' }]);
  return { services: Object.fromEntries(entries) };
}

test('top groups apps under their project, rolls back its release, and explains a data risk', async () => {
  const { commandOf, deploy, untilRelease } = await connectToProjects(cluster);
  await deploy('shop', onHostNetwork({ web: serve('web-1'), cache: serve('cache') }), '1 succeeded');
  await deploy('shop', onHostNetwork({ web: serve('web-2'), cache: serve('cache') }), '2 succeeded');
  const args = [mesoctlPath, 'top', '--master', cluster.master.address, '--screen', 'apps'];
  const top = new PtyProgram({ command: process.execPath, args });
  const see = (pattern: RegExp) => top.waitFor(String(pattern), (screen) => pattern.test(screen));
  await see(/Apps 2 .*>project shop +RUNNING +2\/2.*\n {4}shop\/cache .*\n {4}shop\/web .*a actions/s);
  top.type('a');
  await see(/--accept-data-risk/);
  top.type('b');
  await see(/Roll back shop to release 1 on/);
  top.type('y');
  await untilRelease('shop', '3 succeeded');
  expect(await commandOf('/shop/web')).toContain('web-1');

  await deploy('shop', onHostNetwork({ ...MIGRATED, cache: serve('cache') }), '4 succeeded');
  top.type('\r');
  await see(/projects > shop.*release 4 succeeded/s);
  top.type('\t');
  await see(/migrate stdout \| schema upgraded/);
  top.type('\t\t\tab');
  await see(/Roll back shop to release 3 on/);
  top.type('y');
  await see(/irreversible job migrate.*--accept-data-risk/s);
  top.type('\x1b');
  await see(/3: rollback to 1/);
  top.type('aB');
  await see(/type shop to confirm/);
  top.type('shop\r');
  await untilRelease('shop', '5 succeeded');
  expect(await commandOf('/shop/web')).toContain('web-1');
}, 280_000);
