/** A share that hangs delays only the tasks that name it. A FUSE mount without a server blocks every access, as NFS does. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Framework, type Task } from '../e2e/agent-fixture.js';
import { mesoctl } from '../e2e/cli-process.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { VolumePlugin } from '../harness/volume-plugin.js';
import { withHungShare } from './hung-share.js';

/** More than the threads that Node has for file systems. */
const TASKS_PER_CASE = 5;
/** More than the agent's slots for launches and for downloads. */
const LARGE_CASES: Readonly<Record<string, number>> = { 'a host volume': 70, 'a file to fetch': 35 };

const root = mkdtempSync(join(tmpdir(), 'mesoctl-hung-share-'));
const share = join(root, 'share');
const withVolume = (volume: Json) => ({ container: { type: 'MESOS', volumes: [{ mode: 'RW', ...volume }] } });
const onShare = withVolume({ host_path: `${share}/data`, container_path: 'data' });
const DRIVER_VOLUME = { driver: 'shares', name: 'share' };
const plugin = new VolumePlugin(root);
const CASES: Readonly<Record<string, { readonly command?: Json; readonly info?: Json }>> = {
  'a host volume': { info: onShare },
  "another user's host volume": { command: { value: 'true', user: 'nobody' }, info: onShare },
  "another user's volume of a driver": {
    command: { value: 'true', user: 'nobody' },
    info: withVolume({ container_path: 'data', source: { type: 'DOCKER_VOLUME', docker_volume: DRIVER_VOLUME } }),
  },
  'a link to the share': { info: withVolume({ host_path: `${root}/link`, container_path: 'data' }) },
  'a mount point': { info: withVolume({ host_path: `${root}/healthy`, container_path: `${share}/data` }) },
  'an image directory': {
    info: {
      container: {
        type: 'DOCKER',
        docker: { image: `${share}/system`, parameters: [{ key: 'runtime', value: 'lxc' }] },
      },
    },
  },
  'a file to fetch': { command: { value: 'true', uris: [{ value: `${share}/file` }] } },
  'a program': { command: { shell: false, value: `${share}/program`, arguments: ['program'] } },
};

let cluster: Cluster;

beforeAll(async () => {
  chmodSync(root, 0o755);
  for (const name of ['share', 'healthy']) mkdirSync(join(root, name));
  writeFileSync(join(root, 'healthy/file'), 'fine\n');
  symlinkSync('share/data', join(root, 'link'));
  const launcher = withHungShare(share);
  await plugin.listen(join(root, 'plugins/shares.sock'));
  const args = ['--containerizers=mesos,lxc', `--volume-driver-dirs=${root}/plugins`];
  const agent = { resources: 'cpus:16;mem:8192;disk:1024', args, launcher };
  cluster = await startCluster({ agents: 1, agent });
  chmodSync(cluster.scratchDir, 0o755);
});

afterAll(async () => {
  await cluster?.stop();
  await plugin.close();
  rmSync(root, { recursive: true, force: true });
});

it('other tasks start, show their logs and stop, and the tasks on the share can be killed', async () => {
  const framework = await Framework.subscribe(cluster);
  const blocked = new Map<string, Task[]>();
  for (const [name, { command = 'true', info }] of Object.entries(CASES))
    blocked.set(name, await framework.startAll(Array(LARGE_CASES[name] ?? TASKS_PER_CASE).fill(command), { info }));

  const command = { value: 'cat data/file file; sleep 1000', uris: [{ value: `${root}/healthy/file` }] };
  const info = withVolume({ host_path: `${root}/healthy`, container_path: 'data' });
  const other = await framework.start(command, { info });
  await other.reaches('TASK_RUNNING');
  await other.prints('fine\nfine\n');
  const logs = await mesoctl(['task', 'logs', '--master', cluster.master.address, other.id]);
  expect(logs).toMatchObject({ status: 0, stdout: expect.stringContaining('fine\nfine\n') });
  await other.kill(0);
  expect(await other.ended()).toMatchObject({ state: 'TASK_KILLED' });

  for (const task of [...blocked.values()].flat()) await task.kill(0);
  for (const [name, tasks] of blocked)
    for (const task of tasks) {
      expect(await task.ended(), name).toMatchObject({ state: 'TASK_KILLED' });
      expect(task.states(), name).not.toContain('TASK_RUNNING');
    }
});
