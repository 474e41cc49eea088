/** The modes of the files that an agent creates do not depend on the umask that it was started with. */
import { spawnSync } from 'node:child_process';
import { chmodSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { Framework } from '../e2e/agent-fixture.js';
import { type Cluster, cleanEnvironment, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';

const under = (umask: string) => ['sh', '-c', `umask ${umask} && exec "$@"`, 'sh'];
/** Accesses the sandbox by its absolute path, which needs permission on every parent directory. */
const USE_SANDBOX = 'umask > "$MESOS_SANDBOX/own" && cat "$MESOS_SANDBOX/own"';

function dev(...args: readonly string[]) {
  const [shell = '', ...words] = [...under('077'), process.execPath, mesoctlPath, 'dev', ...args];
  return spawnSync(shell, words, { env: cleanEnvironment(), encoding: 'utf8', timeout: 100_000 });
}

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.stop();
  cluster = undefined;
});

describe('tasks of other users', () => {
  it.each(['077', '000'])('reach their sandboxes, and not the checkpoint, under umask %s', async (umask) => {
    cluster = await startCluster({ agents: 0 });
    chmodSync(cluster.scratchDir, 0o755);
    const workDir = join(cluster.scratchDir, 'above/agent');
    await cluster.addAgent({ workDir, launcher: under(umask), resources: 'cpus:1;mem:256' });
    const framework = await Framework.subscribe(cluster, { user: 'nobody' });
    const { task, end } = await framework.run(USE_SANDBOX);
    expect([end.state, task.stdout]).toEqual(['TASK_FINISHED', '0022\n']);
    const modeOf = (path: string) => (statSync(join(workDir, path)).mode & 0o777).toString(8);
    expect(['..', '.', 'slaves', 'checkpoint', 'runtime'].map(modeOf)).toEqual(['755', '755', '755', '700', '700']);
    expect(statSync(join(workDir, 'checkpoint/owner.pid')).mode & 0o022).toBe(0);
  });

  it('reach their sandboxes in mesoctl dev', () => {
    expect(dev('--user', 'nobody', '--', 'sh', '-c', USE_SANDBOX)).toMatchObject({ status: 0, stdout: '0022\n' });
  });
});
