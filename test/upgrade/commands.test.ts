/**
 * The commands that change apps and jobs work between releases: released commands against today's scheduler, and today's against released schedulers.
 */
import { userInfo } from 'node:os';
import { describe, expect, test } from 'vitest';
import type { Json } from '../harness/api.mjs';
import { startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { ClusterClient } from './cluster-client.js';
import { RELEASES } from './released.js';
import { buildBeforeAll, STEP_OPTIONS } from './rolling-upgrade.js';
import { SERVICES_ARGS } from './services-workload.js';

const SLEEP = 'exec sleep 100000';
const SMALL = { cpus: 0.1, mem: '32M', user: userInfo().username };
const SMALL_FLAGS = ['--cpus', '0.1', '--mem', '32', '--user', SMALL.user];

interface Site {
  readonly client: ClusterClient;
  mesoctl(...args: string[]): Promise<string>;
  /** Returns the records that `app deploy --json` prints. */
  deploy(documents: readonly object[], ...flags: string[]): Promise<Json>;
}

async function withSite(daemonPath: string, commandPath: string, use: (site: Site) => Promise<void>): Promise<void> {
  const cluster = await startCluster({
    agents: 0,
    master: { binPath: daemonPath, args: SERVICES_ARGS, deadlineMs: 180_000 },
  });
  try {
    await cluster.addAgent({ binPath: daemonPath, resources: 'cpus:4;mem:2048;disk:1024', deadlineMs: 180_000 });
    const client = new ClusterClient(cluster);
    await client.untilServicesRespond();
    const mesoctl = (...args: string[]) => client.run(commandPath, args);
    const deploy = async (documents: readonly object[], ...flags: string[]) => {
      const stdin = JSON.stringify(documents);
      return JSON.parse(await client.run(commandPath, ['app', 'deploy', '-', '--json', ...flags], { stdin }));
    };
    await use({ client, mesoctl, deploy });
  } finally {
    await cluster.stop();
  }
}

async function changeApps({ client, deploy, mesoctl }: Site): Promise<void> {
  const stored = () => client.services('GET', '/mesoctl/v1/apps/web');
  await mesoctl('app', 'run', 'web', ...SMALL_FLAGS, '--port', 'http', '-e', 'MODE=a', '--', SLEEP);
  await expect(mesoctl('app', 'run', 'web', '--', SLEEP)).rejects.toThrow('exited with 6');
  // Today's scheduler accepts a version as a rollback target only after its stability period, for which released commands do not wait.
  await client.until('the version is proven', async () => (await stored()).versions[0].isUnproven !== true);
  await mesoctl('app', 'set', 'web', '-e', 'MODE=b');
  expect(await stored()).toMatchObject({ ready: 1, spec: { env: { MODE: 'b' }, portDefinitions: [{ name: 'http' }] } });
  await mesoctl('app', 'rollback', 'web');
  await mesoctl('app', 'scale', 'web', '2');
  expect(await stored()).toMatchObject({ ready: 2, spec: { env: { MODE: 'a' } } });
  expect(await deploy([{ id: 'web', cmd: SLEEP, ...SMALL }])).toMatchObject([{ id: '/web', ready: 2 }]);
  await mesoctl('app', 'restart', 'web', '--detach');
  await mesoctl('app', 'delete', 'web');
  await expect(stored()).rejects.toMatchObject({ status: 404 });
}

/** The scheduler has already rolled back when the script asks for it. */
async function rollBackAfterFailure({ client, deploy, mesoctl }: Site): Promise<void> {
  const app = (cmd: string, RELEASE: string) => ({ kind: 'app', name: 'shop', cmd, env: { RELEASE }, ...SMALL });
  const stored = () => client.services('GET', '/mesoctl/v1/apps/shop');
  for (const release of ['older', 'good']) await deploy([app(SLEEP, release)]);
  await expect(deploy([app('exit 1', 'broken')])).rejects.toThrow('exited with 1');
  await mesoctl('app', 'rollback', 'shop');
  expect(await stored()).toMatchObject({ ready: 1, spec: { env: { RELEASE: 'good' } } });
  expect(await mesoctl('app', 'history', 'shop', '--json')).not.toContain('(rolled back)');
}

async function changeJobs({ client, mesoctl }: Site): Promise<void> {
  const stored = () => client.services('GET', '/mesoctl/v1/jobs/report');
  expect(await mesoctl('job', 'run', 'report', ...SMALL_FLAGS, '--', 'echo hello; sleep 1')).toBe('hello\n');
  await mesoctl(
    'job',
    'schedule',
    'report',
    '--cron',
    `0 2 1 ${((new Date().getMonth() + 6) % 12) + 1} *`,
    '--retries',
    '1',
  );
  await mesoctl('job', 'suspend', 'report');
  expect((await stored()).spec).toMatchObject({ run: { mem: 32, retries: 1 }, schedules: [{ enabled: false }] });
  await mesoctl('job', 'resume', 'report');
  const run = (await mesoctl('job', 'run', 'report', '--detach', '--', SLEEP)).trim();
  await mesoctl('job', 'stop', 'report');
  await mesoctl('job', 'retry', `report/${run}`, '--detach');
  expect(await stored()).toMatchObject({
    spec: { schedules: [{ enabled: true }] },
    runs: [{}, { state: 'stopped' }, {}],
  });
  await mesoctl('job', 'delete', 'report');
  await expect(stored()).rejects.toMatchObject({ status: 404 });
}

async function deployNativeDocuments({ deploy, mesoctl }: Site): Promise<void> {
  const documents = [
    {
      kind: 'app',
      name: 'shop/db',
      cmd: SLEEP,
      ...SMALL,
      volumes: { data: '16M' },
      health: { cmd: 'true', interval: '1s' },
    },
    { kind: 'pod', name: 'shop/site', containers: { main: { cmd: SLEEP, ...SMALL, ports: { http: 0 } } } },
    { kind: 'job', name: 'shop/count', cmd: 'echo 3; sleep 1', ...SMALL, timeout: '1h', retries: 2 },
    // A release before 0.3.0 refuses the native route before it has read this large request.
    { kind: 'job', name: 'large', cmd: 'true', 'x-padding': 'x'.repeat(900_000) },
  ];
  const changesOf = async () => (await deploy(documents, '--dry-run')).map(({ change }: Json) => change);
  expect(await changesOf()).toEqual(Array(4).fill('create'));
  expect(await deploy(documents)).toMatchObject([{ ready: 1 }, { ready: 1 }]);
  expect(await changesOf()).toEqual(Array(4).fill('none'));
  expect(await mesoctl('job', 'run', 'shop.count')).toBe('3\n');
}

async function all(...steps: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(steps)).find((one) => one.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

for (const release of RELEASES.filter(({ hasServices }) => hasServices))
  describe.concurrent(`release ${release.commit}`, () => {
    const released = buildBeforeAll(release);

    test("has commands that work against today's scheduler", STEP_OPTIONS, () =>
      withSite(mesoctlPath, released().binPath, (site) => all(changeApps(site), changeJobs(site))),
    );

    if (release.hasTeams)
      test('has a rollback command that stays at the version which the scheduler has restored', STEP_OPTIONS, () =>
        withSite(mesoctlPath, released().binPath, rollBackAfterFailure),
      );

    test("has a scheduler against which today's commands work", STEP_OPTIONS, () =>
      withSite(released().binPath, mesoctlPath, (site) =>
        all(
          changeApps(site),
          changeJobs(site).then(() => deployNativeDocuments(site)),
        ),
      ),
    );
  });
