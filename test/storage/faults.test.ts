/**
 * Plugins, daemons and machines fail, and PostgreSQL keeps every acknowledged commit. The class does not fence, so only
 * mesoctl stands between a volume and a second writer.
 */
import { afterAll, beforeAll, describe, expect, vi } from 'vitest';
import { isLong } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { CONTROLLER_SOCKET, databaseApp, type HangingCall, idleApp, StorageCluster } from './storage-cluster.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const step = createSteps();
let cluster: StorageCluster;
/** The volume of the database. */
let id: string;

const otherThan = (agent: string) => (agent === 'a1' ? 'a2' : 'a1');
const on = (hostname: string) => ({ where: { hostname } });
const deleteApps = (...names: string[]) => cluster.run(`app delete ${names.join(' ')} --yes`);

beforeAll(async () => {
  cluster = await StorageCluster.start({ a1: {}, a2: {}, a3: { zone: 'west', maxVolumes: 1 } });
  await cluster.setClass('cloud', { fences: 'false' });
  await cluster.setClass('typo', { type: 'sdd' });
  await cluster.run('agent deactivate a3');
});
afterAll(() => cluster?.stop());

describe('a volume that cannot be created', () => {
  /** Deploys an app, waits until `why` has the error, and deletes the app. */
  async function expectError(className: string, error: RegExp): Promise<void> {
    await cluster.run(`${cluster.deployment(idleApp('refused', { class: className }))} --detach`);
    await cluster.untilPrints('why app refused', error);
    expect(cluster.provider.disks.list()).toEqual([]);
    await cluster.run('app delete refused --yes --detach');
  }

  step("gives the plugin's error for a wrong parameter, and leaves nothing", async () => {
    await expectError('typo', /the provider does not offer type=sdd.*parameter/);
    await cluster.expectNothingLeft();
    await cluster.untilPrints('app list --json', /^\[ ?\] $/);
  });

  step("gives the plugin's error for an exhausted quota, and leaves nothing", async () => {
    cluster.provider.disks.setQuota(100 * 2 ** 20);
    await expectError('cloud', /the account's quota of 100 MiB is exhausted.*Raise the quota/);
    await cluster.expectNothingLeft();
    await cluster.untilPrints('app list --json', /^\[ ?\] $/);
    cluster.provider.disks.setQuota(undefined);
  });

  step('names the missing socket of the controller service, and leaves nothing', async () => {
    const error = new RegExp(`${CONTROLLER_SOCKET}.*Start the plugin`);
    await cluster.crashPlugin(cluster.controller, () => expectError('cloud', error));
    await cluster.expectNothingLeft();
  });
});

step('a team exceeds neither its classes nor its limit, and cannot adopt a volume', async () => {
  const team = { kind: 'team', name: 'shop', members: { operate: ['ann'] }, storage: { cloud: '500M' } };
  await cluster.run(`team apply ${cluster.save(team)}`);
  const ann = await cluster.logIn('ann');
  const ids = await cluster.createVolumes(cluster.deployment(idleApp('shop/first')), ann);
  expect(ids).toHaveLength(1);
  const calls = cluster.calls();
  for (const [command, error] of [
    [cluster.deployment(idleApp('shop/second', { class: 'typo' })), 'may not use storage class typo'],
    [cluster.deployment(idleApp('shop/second')), 'its limit is 500M'],
    [cluster.deployment(idleApp('shop/first', { size: '600M' })), 'its limit is 500M'],
    ['app scale shop/first 2', 'its limit is 500M'],
    ['storage set cloud --parameter type=hdd', 'NOT_ALLOWED'],
    ['storage test cloud', 'NOT_ALLOWED'],
  ] as const)
    expect((await cluster.attempt(command, ann)).stderr.replace(/\s+/g, ' '), command).toContain(error);
  await cluster.run('app scale shop/first 0', ann);
  expect(await cluster.attempt('volume adopt shop/first --id other --confirm shop/first', ann)).toMatchObject({
    status: 4,
  });
  expect(cluster.calls()).toEqual(calls);
  await cluster.run('app delete shop/first --yes', ann);
  await cluster.expectNothingLeft();
});

step('one hanging mount delays neither another volume nor a local one on the same agent', async () => {
  const whileHanging = cluster.hang('NodeStageVolume');
  await cluster.run(`${cluster.deployment(idleApp('slow', {}, on('a1')))} --detach`);
  const slowId = await whileHanging(({ volumeId }) => {
    cluster.setSwitches(volumeId, { NodeStageVolume: { hangs: true } });
    return volumeId;
  });
  // The constraint is not part of the database's definition, because later steps move it.
  await cluster.run('agent deactivate a2');
  id = await cluster.deployDatabase();
  await cluster.run(cluster.deployment(idleApp('local', { class: undefined })));
  await cluster.run('agent reactivate a2');
  expect(await cluster.holderOf(id)).toBe('a1');
  // Any further call would show that the first one had run into its deadline, and had delayed the others until then.
  expect(cluster.pluginOf('a1').nodeLog(slowId)).toMatchObject([{ method: 'NodeStageVolume' }, { isHanging: true }]);

  cluster.setSwitches(slowId, {});
  await cluster.until('the late mount is used', () => cluster.run('app exec slow -- touch /data/file'));
  await deleteApps('slow', 'local');
  await cluster.expectNoLoss();
  await cluster.expectVolumes([id]);
});

step("a volume is created in its agent's zone, and an agent at its limit gets no further one", async () => {
  await cluster.run('agent reactivate a3');
  const [first = ''] = await cluster.createVolumes(cluster.deployment(idleApp('first', {}, on('a3'))));
  expect(cluster.provider.disks.settingsOf(first)).toMatchObject({ zone: 'west' });
  await cluster.run(`${cluster.deployment(idleApp('second', {}, on('a3')))} --detach`);
  await cluster.untilPrints('why app second', /0 of 1 .*limit/);
  await cluster.expectVolumes([id, first]);
  await deleteApps('first');
  await cluster.until('the second app runs', () => cluster.run('app exec second -- touch /data/file'));
  const attaches = cluster.controller.entries().filter(({ method }) => method === 'ControllerPublishVolume');
  expect(attaches.filter(({ status }) => status === 'RESOURCE_EXHAUSTED')).toEqual([]);
  await deleteApps('second');
  await cluster.expectVolumes([id]);
});

step('a drain detaches nothing while the zone has no other agent, and `why` names the zone', async () => {
  const destination = otherThan(await cluster.holderOf(id));
  await cluster.run(`agent deactivate ${destination}`);
  const calls = cluster.calls();
  const holder = await cluster.move(id, async (source) => {
    await cluster.untilPrints('why app db', 'zone=east');
    await cluster.client.progress(source);
    expect(cluster.calls()).toEqual(calls);
    await cluster.run(`agent reactivate ${destination}`);
  });
  expect(holder).toBe(destination);
  await cluster.run('agent deactivate a3');
  await cluster.expectNoLoss();
});

step('no task starts on an empty disk that a plugin has mounted instead of the volume', async () => {
  const listTasks = async () => (await cluster.run('task list -o name')).split('\n');
  const [tasks, startedAtMs] = [await listTasks(), performance.now()];
  cluster.setSwitches(id, { NodeStageVolume: { mountsEmptyDisk: true } });
  await cluster.move(id, async (source) => {
    await cluster.untilPrints('why app db', 'identity file');
    expect(tasks).toEqual(expect.arrayContaining(await listTasks()));
    expect(cluster.client.attemptsSince(startedAtMs, otherThan(source))).toEqual([]);
    cluster.setSwitches(id, {});
  });
  await cluster.expectNoLoss();
  await cluster.expectVolumes([id]);
});

describe('kill -9 leaves one volume and one attachment', () => {
  const UNMOUNT = ['NodeUnpublishVolume', 'NodeUnstageVolume', 'ControllerUnpublishVolume'];
  const MOUNT = ['ControllerPublishVolume', 'NodeStageVolume', 'NodePublishVolume'];
  const METHODS = {
    creation: ['CreateVolume', ...MOUNT],
    move: [...UNMOUNT, ...MOUNT],
    expansion: ['ControllerExpandVolume', 'NodeExpandVolume'],
    deletion: [...UNMOUNT, 'DeleteVolume'],
  };
  const MOMENTS = { before: 'hangs', after: 'hangsAfter' } as const;
  const SAMPLE = [
    'the scheduler after CreateVolume in a creation',
    'the plugin after DeleteVolume in a deletion',
    'the scheduler before ControllerPublishVolume in a move',
    'the agent after NodeUnpublishVolume in a move',
    'the plugin after NodeStageVolume in a move',
    'the agent before NodeExpandVolume in an expansion',
  ];
  const GROWTH_MB = 64;
  let sizeMb = 300;

  /** Makes a call hang. The result waits for it, kills the victim, and only then lets the call continue. */
  type Arm = () => (agent: string) => Promise<void>;

  const VICTIMS: Record<string, (call: HangingCall, agent: string) => Promise<void>> = {
    scheduler: () => cluster.crashScheduler(),
    agent: ({ nodeId }, agent) => cluster.crashAgent(nodeId ?? agent),
    plugin: ({ plugin }) => cluster.crashPlugin(plugin),
  };

  async function untilScratchRuns(): Promise<void> {
    await cluster.until('the app writes to its volume', () => cluster.run('app exec scratch -- touch /data/file'));
    const others = cluster.provider.disks.list().filter((other: string) => other !== id);
    expect(others).toHaveLength(1);
    await cluster.expectVolumes([id, ...others]);
  }

  const deployScratch = () => cluster.run(`${cluster.deployment(idleApp('scratch', {}, on('a1')))} --detach`);
  const untilScratchIsGone = () =>
    cluster.until(
      'the app is gone',
      async () => !`${await cluster.run('app list')}${await cluster.run('volume list')}`.includes('scratch'),
    );

  const OPERATIONS: Record<keyof typeof METHODS, (arm: Arm) => Promise<void>> = {
    async creation(arm) {
      const kill = arm();
      await deployScratch();
      await kill('a1');
      await untilScratchRuns();
      await deleteApps('scratch');
      await untilScratchIsGone();
    },
    async move(arm) {
      await cluster.client.progress(await cluster.move(id, arm()));
    },
    async expansion(arm) {
      const [before, holder] = [await cluster.databaseSizeMb(), await cluster.holderOf(id)];
      const kill = arm();
      sizeMb += GROWTH_MB;
      await cluster.run(`${cluster.deployment(databaseApp(`${sizeMb}M`))} --detach --force`);
      await kill(holder);
      await cluster.until('df shows the new size', async () => (await cluster.databaseSizeMb()) > before);
      expect(cluster.provider.disks.sizeOf(id)).toBe(sizeMb * 2 ** 20);
    },
    async deletion(arm) {
      await deployScratch();
      await untilScratchRuns();
      const kill = arm();
      await cluster.run('app delete scratch --yes --detach');
      await kill('a1');
      await untilScratchIsGone();
    },
  };

  const cases = Object.entries(METHODS).flatMap(([operation, methods]) =>
    methods.flatMap((method) =>
      Object.entries(MOMENTS).flatMap(([moment, when]) =>
        Object.entries(VICTIMS).map(([victim, kill]) => ({
          title: `the ${victim} ${moment} ${method} in ${operation === 'expansion' ? 'an' : 'a'} ${operation}`,
          run: () =>
            OPERATIONS[operation as keyof typeof METHODS](() => {
              const whileHanging = cluster.hang(method, when);
              return (agent) => whileHanging((call) => kill(call, agent));
            }),
        })),
      ),
    ),
  );

  for (const { run, title } of cases.filter((one) => isLong || SAMPLE.includes(one.title)))
    step(`of ${title}`, async () => {
      await run();
      await cluster.expectNoLoss();
      await cluster.expectVolumes([id]);
    });
});

step('after a partition, nothing starts until an operator says that the machine is powered off', async () => {
  const { client } = cluster;
  const lost = await cluster.holderOf(id);
  const [calls, partitionedAtMs] = [cluster.calls(), performance.now()];
  const expectStranded = async () => {
    await cluster.untilPrints('problem list --json', new RegExp(`(?=.*volume-stranded).*${lost}.*--powered-off`));
    await client.progress(lost, 10);
    expect(cluster.calls()).toEqual(calls);
  };
  cluster.partition(lost);
  await expectStranded();
  await cluster.run(`agent gone ${lost} --confirm ${lost}`);
  await expectStranded();
  await cluster.cutPower(lost);
  expect(client.attemptsSince(partitionedAtMs, otherThan(lost))).toEqual([]);

  await cluster.run(`agent gone ${lost} --powered-off --confirm ${lost}`);
  await client.progress(otherThan(lost));
  await cluster.expectNoLoss();
  await cluster.expectVolumes([id]);
  await deleteApps('db');
  await cluster.expectVolumes([]);
});
