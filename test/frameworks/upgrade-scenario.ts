/** A released cluster is upgraded under a PyMesos framework, and under the apps, jobs and projects that the release supports. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { savedFiles } from '../contract/images/saved-image.js';
import type { Json } from '../harness/api.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { createSteps, type Step } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';
import { ClusterClient } from '../upgrade/cluster-client.js';
import { readTasks } from '../upgrade/cluster-content.js';
import type { Release } from '../upgrade/released.js';
import { buildBeforeAll, STEP_OPTIONS } from '../upgrade/rolling-upgrade.js';
import { FrameworkCluster } from './framework-cluster.js';
import { installHttpFrameworks } from './install-python.js';
import { Recipe, readStartScript, substitute } from './recipe.js';

const IMAGE = 'tool:1';
const SMALL = ['--cpus', '0.1', '--mem', '32'];

/** Holds the image archive and the Compose file. */
let directory: string;
let cluster: FrameworkCluster;
let client: ClusterClient;
let framework: Recipe;

export function testUpgrade(release: Release): void {
  const { hasServices, hasSecrets: hasProjects } = release;
  const released = buildBeforeAll(release);
  const runReleased = (...args: string[]) => client.run(released().binPath, args);
  const declare = createSteps();
  const step: Step = (title, body) => declare(title, body, STEP_OPTIONS);
  let before: Awaited<ReturnType<typeof readWorkload>>;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-upgrade-'));
    const agentArgs = hasProjects ? ['--docker-registry', directory] : [];
    cluster = await FrameworkCluster.start({ release: released(), agentArgs });
    client = new ClusterClient(cluster.daemons);
  }, STEP_OPTIONS.timeout);
  afterAll(async () => {
    await cluster?.stop();
    rmSync(directory, { recursive: true, force: true });
  }, STEP_OPTIONS.timeout);

  step('the release runs the workload', async () => {
    // The recipe for task_processing does not work before 142d5a1c5, so its driver connects directly to those releases.
    const script = hasProjects
      ? substitute(readStartScript(cluster, 'task-processing.md'), { 'tasks.py': 'batches.py' })
      : `python pymesos_batches.py ${cluster.daemons.master.address}`;
    framework = new Recipe(cluster, 'taskproc', script, { prefix: await installHttpFrameworks() });
    await framework.until('its tasks have started', () => framework.countFiles('started-') === 2);
    if (hasServices) {
      const mark = (name: string) => `cd ${framework.directory} && mktemp ${name}-XXXXXX`;
      const report = `${mark('report')} && until [ -e finish ]; do sleep 1; done`;
      await cluster.services();
      await runReleased('job', 'schedule', 'tick', '--cron', '* * * * *', ...SMALL, '--', mark('tick'));
      await runReleased('job', 'run', 'report', '--detach', ...SMALL, '--', report);
      await runReleased('app', 'run', 'api', ...SMALL, '--', 'exec sleep 86400');
    }
    if (hasProjects) {
      const layers = [tar([{ path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 }])];
      const config = { Cmd: ['/bin/busybox', 'sleep', '86400'] };
      writeFileSync(join(directory, `${IMAGE}.tar`), tar(savedFiles({ [IMAGE]: { layers, config } })));
      await runReleased('app', 'deploy', writeProject('1'));
    }
    if (hasServices) await cluster.waitFor('the cron job runs', () => framework.countFiles('tick-') > 0);
    before = await cluster.waitFor('all tasks run', async () => {
      const workload = await readWorkload();
      expect(Object.keys(workload.processes)).toHaveLength(2 + (hasServices ? 2 : 0) + (hasProjects ? 2 : 0));
      expect(workload.frameworks).toMatchObject([{ connected: true }]);
      return workload;
    });
  });

  step('after the upgrade of each daemon, the framework has its id and every task has its process', async () => {
    const { masters, agents } = cluster.daemons;
    const check = async () => JSON.parse(await cluster.mesoctl('upgrade check --wait --timeout 3mins --json')).verdict;
    const leader = await cluster.leader();
    for (const daemon of [...masters.filter((master) => master !== leader), leader, ...agents]) {
      expect(await check()).toBe('GO');
      if (daemon === (await cluster.leader())) await cluster.transferLeadership();
      daemon.binPath = mesoctlPath;
      await cluster.restart(daemon);
      if (hasServices) await cluster.services();
      await expect.poll(readWorkload, { interval: 500, timeout: 180_000 }).toEqual(before);
    }
    expect(await check()).toBe('DONE');
  });

  step('the framework receives the final status of its earlier tasks, and launches new ones', async () => {
    framework.touch('finish');
    const results = (await framework.succeeded()).match(/(?<=^result: ).*/gm);
    expect(results).toEqual(['first finished', 'first finished', 'second finished', 'second finished']);
    expect(framework.countFiles('started-')).toBe(4);
    const own = (await cluster.tasks()).filter(({ framework_id }) => framework_id.value === before.frameworks[0]?.id);
    expect(own.filter(({ state }) => state === 'TASK_FINISHED')).toHaveLength(4);
  });

  if (hasProjects)
    step('a release of the project replaces only the service that has changed', async () => {
      await cluster.mesoctl('project deploy --timeout 3m -f', writeProject('2'));
      expect(JSON.parse(await cluster.mesoctl('project show shop --json')).release.number).toBe(
        release.hasTeams ? 2 : 1,
      );
      const tasks = Object.entries((await readWorkload()).processes).filter(([id]) => id.startsWith('shop_'));
      const changes = tasks.map(([id, identity]) => [id.split('.')[0], identity !== before.processes[id]]);
      expect(changes.sort()).toEqual([
        ['shop_db', false],
        ['shop_web', true],
      ]);
    });

  if (hasServices)
    step('the cron job runs again, the job run has succeeded once, and the app still has its process', async () => {
      const ticks = framework.countFiles('tick-');
      await cluster.waitFor('the cron job runs', () => framework.countFiles('tick-') > ticks);
      const readJob = async () => JSON.parse(await cluster.mesoctl('job show report --json'));
      await expect.poll(readJob, { interval: 500 }).toMatchObject({ runs: [{ state: 'succeeded' }] });
      expect(framework.countFiles('report-')).toBe(1);
      const app = Object.entries(before.processes).find(([id]) => id.startsWith('api.'));
      expect(Object.entries((await readWorkload()).processes)).toContainEqual(app);
    });
}

/** Returns the registrations of the framework, and the processes of all running tasks except those of the cron job. */
async function readWorkload() {
  const { frameworks = [] } = await cluster.operator.getFrameworks();
  return {
    frameworks: frameworks
      .filter(({ framework_info }) => framework_info.name.startsWith(framework.name))
      .map(({ framework_info, connected }) => ({ id: framework_info.id?.value, connected })),
    processes: await readTasks(client, await cluster.leader(), ({ name }: Json) => !name.includes('tick')),
  };
}

/** Writes the Compose file, and returns its path. */
function writeProject(webVersion: string): string {
  const service = { image: IMAGE, deploy: { resources: { reservations: { cpus: '0.1', memory: '32m' } } } };
  const services = {
    db: { ...service, volumes: ['data:/data'] },
    web: { ...service, depends_on: ['db'], environment: { VERSION: webVersion } },
  };
  const path = join(directory, 'compose.yaml');
  writeFileSync(path, JSON.stringify({ name: 'shop', services, volumes: { data: {} } }));
  return path;
}
