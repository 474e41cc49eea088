/** An app fills its agent's disk through a volume, on a real ext4 file system. */
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, requestApi, running, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { RealDisks } from '../e2e/volume-fixture.js';
import { until } from '../harness/process.mjs';

const POLL = { ...API_POLL, deadlineMs: 120_000 };
const commands = new CommandHost();
afterAll(commands.stop);

it.skipIf(RealDisks.missing() !== undefined)(
  'keeps apps running on a full agent, and frees it when the volume is deleted (needs loop devices)',
  { timeout: 400_000 },
  async ({ onTestFinished }) => {
    const disks = new RealDisks();
    const cluster = await startServicesCluster({ agents: 0 });
    onTestFinished(() => cluster.stop().finally(() => disks.close()));
    const workDir = disks.ext4('work', 64, ['-m', '0']);
    await cluster.addAgent({ workDir, resources: 'cpus:2;mem:1024;disk:40' });
    const api = await waitForScheduler(cluster.master);
    const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });
    const untilOutput = (text: string, ...args: string[]) =>
      until(`${args.join(' ')} prints "${text}"`, async () => (await mesoctl(...args)).stdout.includes(text), POLL);
    const taskIdOfDb = async () => (await (await requestApi(api, '/v2/apps/db/tasks')).json()).tasks[0]?.id;
    const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }];
    for (const id of ['/db', '/hog']) {
      const container = { type: 'MESOS', volumes };
      await requestApi(api, '/v2/apps', { id, cmd: 'exec sleep 1000', cpus: 0.01, mem: 32, container });
      await running(api, id, 1);
    }
    const taskId = await taskIdOfDb();
    await requestApi(api, '/v2/apps/hog?force=true', { instances: 0 }, 'PUT');
    await untilOutput('spare', 'volume', 'list', 'hog');
    const { directory } = JSON.parse((await mesoctl('volume', 'show', 'hog', '--json')).stdout);
    const checkpoint = join(workDir, 'checkpoint/agent.sqlite');
    await until('the checkpoint has reserved disk space', () => statSync(checkpoint).size > 1024 * 1024, POLL);
    // Directories take the last blocks, including those that the agent frees by deleting sandboxes.
    const fill = () => {
      expect(() => writeFileSync(join(directory, 'fill'), Buffer.alloc(64 << 20), { flag: 'a' })).toThrow(/ENOSPC/);
      expect(() => {
        for (let i = readdirSync(directory).length; ; i++) mkdirSync(join(directory, String(i)));
      }).toThrow(/ENOSPC/);
    };
    fill();
    await untilOutput('FULL', 'agent', 'list');

    await requestApi(api, '/v2/apps/db/restart?force=true', {}, 'POST');
    await untilOutput('could not start again', 'why', 'app', 'db');
    expect((await mesoctl('why', 'app', 'db')).stdout).toMatch(/is\s+full\s+\(the\s+disk/);
    expect(await taskIdOfDb()).toBe(taskId);

    fill();
    expect(await mesoctl('volume', 'delete', 'hog', '--confirm', 'hog')).toMatchObject({ status: 0 });
    await until('the restart continues', async () => ![taskId, undefined].includes(await taskIdOfDb()), {
      ...POLL,
      explain: () => cluster.logs(),
    });
    await until('the volume is gone', async () => !(await mesoctl('volume', 'list')).stdout.includes('hog'), POLL);
    expect(cluster.logs()).not.toContain('cannot destroy');
  },
);
