/** A framework and a Marathon app use CSI volumes on two real agents. The plugin of a1 stages volumes, and that of a2 does not. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { callAgent, Framework, Task } from '../e2e/agent-fixture.js';
import { requestApi, running, setSecret, waitForScheduler } from '../e2e/services-fixture.js';
import { get, type Json, offered, postJson, scalars, TERMINAL_STATES } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { CAPABILITY, mountsBelow, PLUGIN_NAME, type Plugin, Provider } from './provider.js';

interface Machine {
  readonly agent: Daemon;
  readonly plugin: Plugin;
}

interface VolumeOptions {
  readonly mode?: 'RO' | 'RW';
  /** Additional fields of `static_provisioning`. */
  readonly fields?: Json;
}

const FILE_SECRET = 'value-from-the-file';
/** Appends the task's ID to a file on the volume, until the task is killed or a write fails. */
const WRITE = 'while echo "$MESOS_TASK_ID" >>data/rows; do sleep 0.1; done; exit 1';

const provider = new Provider();
let cluster: Cluster;
let a1: Machine;
let a2: Machine;

const explain = () => [cluster.logs(), a1.plugin.log(), a2.plugin.log()].join('\n');
const mountsOf = ({ agent }: Machine) => mountsBelow(join(agent.workDir, 'csi'));

/** Returns the methods that have succeeded for a volume, in order. */
function successesOf({ plugin }: Machine, volumeId: string): string[] {
  return plugin.nodeLog(volumeId).flatMap(({ method, status }) => (status === 'OK' ? [method] : []));
}

/** Resolves once `writer` has added a row to the only volume that is mounted on the machine. */
async function untilWrites(machine: Machine, writer: string): Promise<void> {
  const file = join(assertPresent(mountsOf(machine)[0], 'a mount'), 'rows');
  const count = () => readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split(`${writer}\n`).length;
  const before = count();
  await until(`${writer} writes`, () => count() > before, { explain });
}

async function untilNothingIsMounted(): Promise<void> {
  const isClean = () => [...mountsOf(a1), ...mountsOf(a2), ...provider.connectedDisks()].length === 0;
  await until('no volume is mounted in any mount namespace', isClean, { explain });
}

async function startMachine(name: string, hasStaging: boolean): Promise<Machine> {
  const plugin = await provider.startPlugin(name, { hasStaging });
  const secretsFile = join(provider.dir, `${name}-secrets.json`);
  writeFileSync(secretsFile, JSON.stringify({ account: FILE_SECRET }), { mode: 0o600 });
  plugin.writeConfig({ secrets_file: secretsFile });
  const args = ['--hostname', name, '--csi-plugin-config-dir', plugin.configDir];
  return { plugin, agent: await cluster.addAgent({ args, resources: 'cpus:8;mem:4096;disk:1024' }) };
}

beforeAll(async () => {
  // This file's mount namespace has private mounts, so no unmount propagates to a copy that a container has inherited.
  const args = ['--services', '--services-port', '0', '--allocation-interval', '100ms'];
  cluster = await startCluster({ agents: 0, master: { args } });
  a1 = await startMachine('a1', true);
  a2 = await startMachine('a2', false);
});

afterAll(async () => {
  try {
    for (const agent of cluster?.agents ?? []) await agent.unregister();
  } finally {
    await provider.stop(...(cluster?.agents ?? []).map(({ workDir }) => join(workDir, 'csi')));
    await cluster?.stop();
  }
});

describe('a framework', () => {
  const usedOffers = new Set<string>();
  const tasks: Task[] = [];
  let framework: Framework;

  function offersOf({ plugin }: Machine): Json[] {
    return framework.scheduler
      .offers()
      .filter(({ hostname, id }) => hostname === plugin.nodeId && !usedOffers.has(id.value));
  }

  function untilOffered(machine: Machine): Promise<Json[]> {
    return until('an offer', () => offered(offersOf(machine), 'cpus') >= 1 && offersOf(machine), { explain });
  }

  /** Starts an agent that has been killed, and resolves once the master offers it again. */
  async function restartAgent(machine: Machine): Promise<void> {
    await until('the master rescinds the offers', () => offersOf(machine).length === 0, { explain });
    await machine.agent.restart();
    await untilOffered(machine);
  }

  async function launch(machine: Machine, command: string, volumeId?: string, options: VolumeOptions = {}) {
    const { scheduler } = framework;
    const offers = await untilOffered(machine);
    for (const offer of offers) usedOffers.add(offer.id.value);
    const provisioning = { volume_id: volumeId, volume_capability: CAPABILITY, ...options.fields };
    const source = { type: 'CSI_VOLUME', csi_volume: { plugin_name: PLUGIN_NAME, static_provisioning: provisioning } };
    const volumes = volumeId === undefined ? [] : [{ container_path: 'data', mode: options.mode ?? 'RW', source }];
    const task = new Task(framework, `task-${tasks.length}`);
    tasks.push(task);
    const info = {
      name: task.id,
      task_id: { value: task.id },
      resources: scalars({ cpus: 0.1, mem: 32 }),
      command: { value: command },
      container: { type: 'MESOS', volumes },
    };
    expect(await scheduler.launch(offers, [info], { refuse_seconds: 0 })).toMatchObject({ status: 202 });
    return task;
  }

  async function start(...args: Parameters<typeof launch>): Promise<Task> {
    const task = await launch(...args);
    await task.reaches('TASK_RUNNING');
    return task;
  }

  async function expectSuccess(...args: Parameters<typeof launch>): Promise<void> {
    const { state, message } = await (await launch(...args)).ended();
    expect(state, message).toBe('TASK_FINISHED');
  }

  /** Resolves with the message of a task that fails before its command starts. */
  async function failureOf(machine: Machine, volumeId: string, options?: VolumeOptions): Promise<string> {
    const { state, message } = await (await launch(machine, 'true', volumeId, options)).ended();
    expect(state, message).toBe('TASK_FAILED');
    expect(message).toContain(`the CSI volume '${volumeId}' of the plugin '${PLUGIN_NAME}'`);
    return message;
  }

  async function kill(task: Task): Promise<void> {
    await task.kill(0);
    expect((await task.ended()).state).toBe('TASK_KILLED');
  }

  beforeAll(async () => {
    framework = await Framework.subscribe(cluster);
  });
  afterEach(async () => {
    for (const task of tasks) if (!task.states().some((state) => TERMINAL_STATES.has(state))) await task.kill(0);
    await untilNothingIsMounted();
  });
  afterAll(() => framework?.tearDown());

  test('shares a volume between two tasks across a crash of the agent, and the last task unmounts it', async () => {
    await a1.plugin.attach('shared');
    const first = await start(a1, WRITE, 'shared');
    const second = await start(a1, WRITE, 'shared');
    await a1.agent.kill();
    for (const task of [first, second]) await untilWrites(a1, task.id);
    await restartAgent(a1);
    await kill(first);
    await expectSuccess(a1, `grep -q ${first.id} data/rows`, 'shared');
    await untilWrites(a1, second.id);
    expect(successesOf(a1, 'shared')).toEqual(['NodeStageVolume', 'NodePublishVolume']);
    await kill(second);
    await untilNothingIsMounted();
    await expect
      .poll(() => successesOf(a1, 'shared'))
      .toEqual(['NodeStageVolume', 'NodePublishVolume', 'NodeUnpublishVolume', 'NodeUnstageVolume']);
  });

  test('finds its data on another agent, although a container that started meanwhile still runs on the first', async () => {
    for (const id of ['moving', 'staying']) await a1.plugin.attach(id);
    const writer = await start(a1, 'echo kept >data/file; exec sleep 1000', 'moving');
    await until('the file exists', () => readdirSync(assertPresent(mountsOf(a1)[0], 'a mount')).includes('file'));
    await start(a1, 'exec sleep 1000', 'staying');
    await kill(writer);
    const unstaged = await until('the plugin has answered NodeUnstageVolume', () =>
      a1.plugin.nodeLog('moving').find(({ method, status }) => method === 'NodeUnstageVolume' && status !== undefined),
    );
    expect(unstaged).toMatchObject({ status: 'OK' });
    expect(provider.connectedDisks()).toEqual(['staying']);
    await a2.plugin.attach('moving');
    await expectSuccess(a2, 'grep -qx kept data/file', 'moving');
    await expect.poll(() => successesOf(a2, 'moving')).toEqual(['NodePublishVolume', 'NodeUnpublishVolume']);
    expect(a2.plugin.log()).not.toContain('"staging_target_path":"/');
  });

  test('cannot write to a read-only volume, whether or not another task is writing to it', async () => {
    const read = 'test -s data/rows && touch data/new 2>&1 | grep -q "Read-only file system"';
    await a1.plugin.attach('archive');
    const writer = await start(a1, WRITE, 'archive');
    await untilWrites(a1, writer.id);
    await expectSuccess(a1, read, 'archive', { mode: 'RO' });
    await untilWrites(a1, writer.id);
    await kill(writer);
    await untilNothingIsMounted();
    await expectSuccess(a1, read, 'archive', { mode: 'RO' });
    const publishes = a1.plugin
      .nodeLog('archive')
      .filter(({ method, request }) => method === 'NodePublishVolume' && request);
    expect(publishes.map(({ request }) => request.readonly)).toEqual([false, true]);
  });

  test('sends secrets to the plugin, and to no log, checkpoint or API response', async () => {
    const [stored, inline] = ['value-from-the-store', 'value-from-the-task'];
    await setSecret(cluster, 'disk-key', stored);
    await a1.plugin.attach('locked');
    const fields = {
      node_stage_secrets: { key: { type: 'REFERENCE', reference: { name: 'disk-key' } } },
      node_publish_secrets: { token: { type: 'VALUE', value: { data: btoa(inline) } } },
    };
    const message = `login failed with ${FILE_SECRET} and ${stored}`;
    a1.plugin.setSwitches('locked', { NodeStageVolume: { failure: { status: 'PERMISSION_DENIED', message } } });
    expect(await failureOf(a1, 'locked', { fields })).toContain('login failed with');
    a1.plugin.setSwitches('locked', {
      NodeStageVolume: { secrets: { account: FILE_SECRET, key: stored } },
      NodePublishVolume: { secrets: { account: FILE_SECRET, token: inline } },
    });
    expect(await failureOf(a1, 'locked')).toMatch(/the provider rejected the credentials.*Check the volume's secrets/);
    await untilWrites(a1, (await start(a1, WRITE, 'locked', { fields })).id);

    const states = [
      await get(`${cluster.master.url}/state`),
      await postJson(`${cluster.master.url}/api/v1`, { type: 'GET_STATE' }),
      await get(`${a1.agent.url}/state`),
      await callAgent(a1.agent, { type: 'GET_STATE' }),
    ].map(({ text }) => text);
    for (const state of states) expect(state).toContain('locked');
    const published = [...states, cluster.logs(), JSON.stringify(framework.scheduler.events)].join('\n');
    const encode = (...texts: string[]) => texts.flatMap((text) => [text, btoa(text)]);
    for (const text of encode(FILE_SECRET, stored, inline)) expect(published).not.toContain(text);
    const search = async (directory: string, texts: readonly string[]) =>
      (await execa('grep', ['-rlF', '-D', 'skip', texts.join('\n'), directory], { reject: false })).stdout;
    // As for any secret, the agent checkpoints a value that is part of the task, and keeps a resolved one in its tmpfs.
    expect(await search(a1.agent.workDir, ['disk-key'])).toContain('checkpoint');
    expect(await search(a1.agent.workDir, encode(FILE_SECRET, stored))).toBe('');
    expect(await search(join(a1.agent.workDir, 'runtime/'), encode(FILE_SECRET))).toBe('');
  });

  test("gets the plugin's error for a wrong volume ID, and for a disk that is attached elsewhere", async () => {
    expect(await failureOf(a1, 'typo')).toMatch(/the provider has no disk typo.*Check the volume's ID/);
    await a1.plugin.attach('elsewhere');
    expect(await failureOf(a2, 'elsewhere')).toMatch(/the disk elsewhere is not attached to a2.*Check that/);
  });

  test('leaves no staged volume behind when the publish call fails', async () => {
    await a1.plugin.attach('half');
    const failure = { status: 'RESOURCE_EXHAUSTED', message: 'too many mounts' };
    a1.plugin.setSwitches('half', { NodePublishVolume: { failure } });
    expect(await failureOf(a1, 'half')).toMatch(/too many mounts.*Raise the quota/);
    await expect.poll(() => successesOf(a1, 'half')).toContain('NodeUnstageVolume');
  });

  test('is told of a missing socket, and launches again once the plugin is back', async () => {
    await a2.plugin.attach('waiting');
    await a2.plugin.stop();
    const message = await failureOf(a2, 'waiting').finally(() => a2.plugin.start());
    expect(message).toContain(a2.plugin.socket);
    expect(message).toMatch(/Start the plugin/);
    await expectSuccess(a2, 'touch data/file', 'waiting');
  });

  test('launches other tasks while a mount hangs, can kill the waiting task, and the late mount is undone', async () => {
    for (const id of ['hanging', 'healthy']) await a1.plugin.attach(id);
    a1.plugin.setSwitches('hanging', { NodeStageVolume: { hangs: true } });
    const waiting = await launch(a1, 'true', 'hanging');
    await until('the plugin has the call', () => a1.plugin.nodeLog('hanging').length > 0, { explain });
    await expectSuccess(a1, 'touch data/file', 'healthy');
    await expectSuccess(a1, 'true');
    await kill(waiting);
    expect(successesOf(a1, 'hanging')).toEqual([]);
    a1.plugin.setSwitches('hanging', {});
    await expect.poll(() => successesOf(a1, 'hanging').at(-1)).toBe('NodeUnstageVolume');
  });

  test('undoes a mount that finishes after the agent has crashed and restarted', async () => {
    await a1.plugin.attach('orphan');
    a1.plugin.setSwitches('orphan', { NodeStageVolume: { hangs: true } });
    const task = await launch(a1, 'true', 'orphan');
    await until('the plugin has the call', () => a1.plugin.nodeLog('orphan').length > 0, { explain });
    await a1.agent.kill();
    await restartAgent(a1);
    await until(
      'the plugin rejects the cleanup',
      () => a1.plugin.nodeLog('orphan').some(({ status }) => status === 'ABORTED'),
      { explain },
    );
    a1.plugin.setSwitches('orphan', {});
    await task.ended();
    await expect.poll(() => successesOf(a1, 'orphan').at(-1)).toBe('NodeUnstageVolume');
  });
});

test('a Marathon app with external.provider csi keeps its data when its task is replaced', async () => {
  await a1.plugin.attach('orders');
  await setSecret(cluster, 'orders-key', 'key-of-the-app');
  a1.plugin.setSwitches('orders', { NodeStageVolume: { secrets: { account: FILE_SECRET, key: 'key-of-the-app' } } });
  const options = {
    pluginName: PLUGIN_NAME,
    capability: { accessType: 'mount', accessMode: 'SINGLE_NODE_WRITER', fsType: 'xfs', mountFlags: ['noatime'] },
    nodeStageSecret: { key: 'orders-key' },
    volumeContext: { tier: 'ssd' },
  };
  const volumes = [{ containerPath: 'data', mode: 'RW', external: { provider: 'csi', name: 'orders', options } }];
  const app = { id: '/orders', cmd: WRITE, cpus: 0.1, mem: 32, constraints: [['hostname', 'IS', 'a1']] };
  const api = await waitForScheduler(cluster.master);
  const response = await requestApi(api, '/v2/apps', { ...app, container: { type: 'MESOS', volumes } });
  expect(response.status, await response.text()).toBe(201);
  const taskId = async () => assertPresent((await running(api, '/orders', 1)).tasks[0], 'a task').id;
  const first = await taskId();
  await untilWrites(a1, first);
  expect(a1.plugin.nodeLog('orders')[0]?.request).toMatchObject({
    volume_context: { tier: 'ssd' },
    volume_capability: { mount: { fs_type: 'xfs', mount_flags: ['noatime'] } },
  });

  await requestApi(api, '/v2/apps/orders/restart', {});
  const second = await taskId();
  await untilWrites(a1, second);
  const rows = readFileSync(join(assertPresent(mountsOf(a1)[0], 'a mount'), 'rows'), 'utf8')
    .split('\n')
    .slice(0, -1);
  expect(rows.filter((row, at) => row !== rows[at - 1])).toEqual([first, second]);

  await requestApi(api, '/v2/apps/orders', undefined, 'DELETE');
  await untilNothingIsMounted();
});

test('agent show lists the plugin', async () => {
  const { stdout } = await execa(mesoctlPath, ['agent', 'show', 'a1', '--master', cluster.master.address]);
  expect(/^CSI plugins +(.*)$/im.exec(stdout)?.[1]).toBe(PLUGIN_NAME);
});
