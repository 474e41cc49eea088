/** The cluster and the helpers that tests of the old scheduler driver share. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll } from 'vitest';
import * as internal from '../../src/wire/gen/internal.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { get, type Json, postJson } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { commandTask, FakeDriver, type FakeDriverOptions } from '../harness/fake-driver.js';
import { sweep, until } from '../harness/process.mjs';

export const FOR_EVER = { failover_timeout: 3600 };

export const logged = (master: Daemon, text: string) =>
  until(`'${text}' in the log`, () => master.log().includes(text));

/** Launches a task and resolves with its TASK_RUNNING update. */
export async function running(driver: FakeDriver, id: string): Promise<internal.StatusUpdateMessage> {
  const offer = await driver.offer();
  driver.launch([offer], [commandTask(offer, id, 'sleep 600')]);
  return driver.update(id, 'TASK_RUNNING');
}

/** Resolves once the master has handled everything that the driver sent, and the driver has received the results. */
export async function caughtUp(driver: FakeDriver): Promise<void> {
  const value = `probe-${driver.peer.received.length}`;
  const statuses: mesos.TaskStatus[] = [{ task_id: { value }, state: 'TASK_RUNNING' }];
  driver.send(internal.ReconcileTasksMessage, { framework_id: driver.id, statuses });
  await driver.update(value, 'TASK_LOST');
}

/** Kills the masters and removes their directories. */
export async function killMasters(...masters: readonly Daemon[]): Promise<void> {
  await Promise.all(masters.map((master) => master.kill()));
  for (const { scratchDir } of masters) await sweep(scratchDir);
}

/** Starts one master and one agent for the calling file. After each test it closes all drivers and removes all frameworks. */
export function sharedDriverCluster() {
  let cluster: Cluster;
  let auditLog: string;
  const drivers: FakeDriver[] = [];

  async function start(options: FakeDriverOptions = {}, master: Daemon = cluster.master): Promise<FakeDriver> {
    const driver = await FakeDriver.start(master.address, options);
    drivers.push(driver);
    return driver;
  }

  const registered = async (options?: FakeDriverOptions) => (await start(options)).register();
  const read = async (path: string, master = cluster.master): Promise<Json> =>
    JSON.parse((await get(`${master.url}${path}`)).text);
  const metric = async (name: string): Promise<number> => (await read('/metrics/snapshot'))[`master/${name}`];
  const shown = async ({ id }: FakeDriver, list = 'frameworks'): Promise<Json> =>
    (await read('/frameworks'))[list].find((framework: Json) => framework.id === id.value);
  const untilShown = (driver: FakeDriver, what: string, holds: (framework: Json) => boolean) =>
    until(`the framework ${what}`, async () => {
      const framework = await shown(driver);
      return framework !== undefined && holds(framework);
    });
  const tearDown = (value: string) =>
    postJson(`${cluster.master.url}/api/v1`, { type: 'TEARDOWN', teardown: { framework_id: { value } } });

  beforeAll(async () => {
    auditLog = join(mkdtempSync(join(tmpdir(), 'mesoctl-drivers-')), 'audit.log');
    const master = { args: ['--allocation-interval', '50ms', '--audit-log', auditLog] };
    cluster = await startCluster({ master, agent: { resources: 'cpus:2;mem:512', args: ['--no-switch-user'] } });
  });
  afterEach(async () => {
    await Promise.all(drivers.splice(0).map((driver) => driver.close()));
    for (const { id } of (await read('/frameworks')).frameworks) await tearDown(id);
    await until('no framework', async () => (await read('/frameworks')).frameworks.length === 0);
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(dirname(auditLog), { recursive: true, force: true });
  });

  return {
    cluster: () => cluster,
    auditLog: () => auditLog,
    start,
    registered,
    read,
    metric,
    shown,
    untilShown,
    tearDown,
  };
}
