/** Silences and heartbeats in a cluster that has a master of release 0.4.0, which knows neither. */
import { expect, onTestFinished, test } from 'vitest';
import { type Daemon, startCluster } from '../harness/cluster.mjs';
import { MockReceiver } from '../harness/notifications.js';
import { mesoctlPath } from '../harness/process.mjs';
import { ClusterClient } from './cluster-client.js';
import { RELEASE_0_4 } from './released.js';
import { buildBeforeAll, STEP_OPTIONS } from './rolling-upgrade.js';
import { SERVICES_ARGS } from './services-workload.js';

const released = buildBeforeAll(RELEASE_0_4);

test(
  'refuses new silences and heartbeats while a master runs 0.4.0, and keeps the stored ones',
  STEP_OPTIONS,
  async () => {
    const mock = await new MockReceiver().listen();
    onTestFinished(() => mock.close());
    const cluster = await startCluster({ masters: 3, agents: 0, master: { args: SERVICES_ARGS, deadlineMs: 180_000 } });
    onTestFinished(() => cluster.stop());
    const client = new ClusterClient(cluster);
    const run = (command: string, stdin = '') => client.run(mesoctlPath, command.split(' '), { stdin });
    const silence = (duration: string) => run(`notify silence app web --for ${duration}`);
    const addHeartbeat = (name: string) => run(`notify add ${name} --format heartbeat --url-secret hook`);
    const readSettings = async () => {
      const { receivers, silences } = JSON.parse(await run('notify list --json'));
      return { receivers: receivers.map(({ name }: { name: string }) => name), silences };
    };
    const transferTo = async (master: Daemon) => {
      await client.until(`${master.name} leads`, async () => {
        if ((await client.leader()) !== master) await run(`master transfer ${master.name}`);
        return (await client.leader()) === master;
      });
      await client.untilServicesRespond();
    };
    /** A rejection also has the daemons' logs, which must not satisfy an assertion. */
    const errorOf = (command: Promise<string>) =>
      command.then(
        () => 'accepted',
        ({ message }: Error) => message.split('\n').slice(0, 2).join('\n'),
      );

    await client.untilServicesRespond();
    await client.services('POST', '/v2/apps', { id: '/web', cmd: 'sleep 900', instances: 0 });
    await run('secret set hook --role *', `http://${mock.address}/`);
    await run(`notify allow ${mock.address}`);
    await client.until('every master is connected', () => addHeartbeat('pulse'));
    await silence('2h');
    const stored = await readSettings();
    expect(stored).toMatchObject({ receivers: ['pulse'], silences: [{ kind: 'app', name: 'web' }] });

    const current = await client.leader();
    const older = cluster.masters.find((master) => master !== current) as Daemon;
    await older.stop();
    older.binPath = released().binPath;
    await older.restart();
    await transferTo(older);
    expect(await errorOf(silence('3h'))).toMatch(/exited with 6\n.*the masters are too old to support silences/);
    expect(await errorOf(addHeartbeat('second'))).toMatch(/exited with 2\n.*to be one of slack, ntfy, alertmanager /);
    expect((await readSettings()).receivers).toEqual(['pulse']);

    await transferTo(current);
    const refusal = (feature: string) =>
      new RegExp(`exited with 6\\n.*master ${older.name} runs a version without ${feature}. Upgrade it first`);
    await expect.poll(() => errorOf(addHeartbeat('second'))).toMatch(refusal('heartbeats'));
    expect(await errorOf(silence('3h'))).toMatch(refusal('silences'));
    expect(await readSettings()).toEqual(stored);
    const { length } = mock.requests;
    await client.until('a heartbeat arrives', () => mock.requests.slice(length).some(({ method }) => method === 'GET'));
    expect(cluster.masters.map(({ running }) => running)).toEqual([true, true, true]);
  },
);
