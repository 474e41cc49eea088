/** The recipes of docs/migrate that consist of mesoctl commands. Mesos and Chronos are stand-ins. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { clusterOf10, OldMesos } from '../harness/old-mesos.js';
import type { FrameworkCluster } from './framework-cluster.js';
import { Recipe, readSection, readShellBlocks, substitute } from './recipe.js';

const chronosJobs = (name: string) =>
  JSON.stringify([{ name, command: 'true', schedule: 'R/2020-01-01T03:00:00Z/P1D' }]);

export function testCommandRecipes(getCluster: () => FrameworkCluster, timeout: number): void {
  const run = (script: string) => new Recipe(getCluster(), 'commands', script).succeeded();

  it('migrate check reads a master, and the responses that curl has saved', { timeout }, async () => {
    const old = await OldMesos.start(clusterOf10());
    onTestFinished(() => old.close());
    const values = { 'old-master:5050': old.master, 'https:': 'http:', USER: 'ann:secret' };
    const output = await run(substitute(readShellBlocks('mesos.md').join(''), values));
    expect(output.match(/Yes: all workloads can run on mesoctl/g), output).toHaveLength(2);
  });

  it('Chronos jobs are imported, deployed and converted', { timeout }, async () => {
    const chronos = createServer(({ url }, response) =>
      url === '/scheduler/jobs' ? response.end(chronosJobs('Served_Job')) : response.writeHead(404).end(),
    );
    await once(chronos.listen(4400, '127.0.0.1'), 'listening');
    onTestFinished(() => void chronos.close());
    await getCluster().services();
    const script = substitute(readShellBlocks('chronos.md#Import without editing').join(''), {
      '//chronos:': '//127.0.0.1:',
    });
    const output = await run(`echo '${chronosJobs('Daily_Report')}' >jobs.json\n${script}cat jobs.yaml`);
    expect(output).toContain('served-job');
    expect(output).toContain('0 3 * * *');
    const jobs = await getCluster().mesoctl('job list');
    expect(jobs).toContain('daily-report');
    expect(jobs).not.toContain('served-job');
  });

  it('task launch and task exec replace mesos-execute and mesos task exec', { timeout }, async () => {
    const find = (verb: string) =>
      new RegExp(`mesoctl task ${verb} [^\`]+`).exec(readSection('mesos.md#Replace the Mesos tools'))?.[0];
    const cluster = getCluster();
    const script = substitute(find('launch') ?? '', {
      '--master ...': `--master ${cluster.addresses}`,
      '--name ...': '--name waiting',
      "'...'": "'until [ -s message ]; do sleep 1; done; cat message'",
    });
    const launch = new Recipe(cluster, 'launch', script);
    const { task_id } = await cluster.waitFor('the task runs', async () =>
      (await cluster.tasks()).find(({ name, state }) => name === 'waiting' && state === 'TASK_RUNNING'),
    );
    // `script` provides the terminal. The task may end before the shell does, so only the task's result is checked.
    const exec = substitute(find('exec') ?? '', { TASK: task_id.value });
    await run(`script -qc "${exec} -c 'echo from the shell >message'" /dev/null`);
    expect(await launch.succeeded()).toContain('from the shell');
  });
}
