/** The recipes of docs/migrate for Toil, task_processing, libmesos and avmesos, which share one cluster. */
import { afterAll, beforeAll, expect } from 'vitest';
import { findProcesses } from '../harness/process.mjs';
import { createSteps, type Step } from '../harness/steps.js';
import { ZooKeeperServer } from '../harness/zookeeper.js';
import { testCommandRecipes } from './command-recipes.js';
import { FrameworkCluster } from './framework-cluster.js';
import { installHttpFrameworks, installLibmesos } from './install-python.js';
import { Recipe, readShellBlocks, readStartScript, substitute } from './recipe.js';
import { startWorkflow, toilAgentArgs } from './toil.js';

const TIMEOUT_MS = 600_000;
const TOIL_JOBS = 2;

let zooKeeper: ZooKeeperServer;
let cluster: FrameworkCluster;
let toil: Recipe;
let taskProcessing: Recipe;
let libmesos: Recipe;

export function testPythonFrameworks({ isSecured, isDisturbed }: { isSecured: boolean; isDisturbed: boolean }): void {
  const declare = createSteps();
  const step: Step = (title, body) => declare(title, body, { timeout: TIMEOUT_MS });

  beforeAll(async () => {
    zooKeeper = await ZooKeeperServer.start();
    const masterStart = substitute(readShellBlocks('libmesos.md')[0] ?? '', { 'zk1:2181': zooKeeper.address });
    const masterArgs = masterStart.split(' ').slice(3, -1);
    cluster = await FrameworkCluster.start({ isSecured, masterArgs, agentArgs: await toilAgentArgs() });
  }, TIMEOUT_MS);
  afterAll(async () => {
    await cluster?.stop();
    await zooKeeper?.stop();
  });

  step('Toil, task_processing and libmesos start their tasks', startFrameworks);

  if (!isSecured)
    step("task_processing prints its task's output", () =>
      taskProcessing.until('the output is printed', () => taskProcessing.output().includes(': output of the task')),
    );

  if (isDisturbed) testDisturbances(step);

  step('each completes its work, although its tasks finish while the agents are down', async () => {
    await untilRunning();
    for (const agent of cluster.daemons.agents) await agent.kill();
    for (const program of [toil, taskProcessing, libmesos]) program.touch('finish');
    await toil.until('its workers have exited', () => countToilWorkers() === 0);
    for (const agent of cluster.daemons.agents) await agent.restart();
    expect(await toil.succeeded()).toContain('squares: [0, 1]');
    expect(await taskProcessing.succeeded()).toContain('result: finished');
    expect(await libmesos.succeeded()).toContain('update: TASK_FINISHED');
  });

  if (!isSecured)
    step('Toil has printed the log of its lost executor', () => {
      expect(toil.output()).toMatch(/Executor: .*Disconnected from agent/);
    });

  step('avmesos runs a task', async () => {
    const prefix = await installHttpFrameworks();
    const avmesos = new Recipe(cluster, 'avmesos', readStartScript(cluster, 'avmesos.md'), { prefix });
    expect(await avmesos.succeeded()).toContain('update: TASK_FINISHED');
  });

  testCommandRecipes(() => cluster, TIMEOUT_MS);
}

async function startFrameworks(): Promise<void> {
  // PyMesos aborts Toil if a leader change interrupts a call. At its limit, Toil has no offers to decline.
  await cluster.mesoctl(`quota set toil --limit cpus=${TOIL_JOBS},mem=${TOIL_JOBS * 256}`);
  toil = await startWorkflow(cluster, { jobs: TOIL_JOBS, cpus: 1 });
  taskProcessing = new Recipe(cluster, 'taskproc', readStartScript(cluster, 'task-processing.md'), {
    prefix: await installHttpFrameworks(),
  });
  const prefix = await installLibmesos();
  const script = substitute(readStartScript(cluster, 'libmesos.md'), {
    'zk1:2181': zooKeeper.address,
    '10.0.0.9': '127.0.0.1',
    ' python ': ` LD_LIBRARY_PATH=${prefix}/lib ${prefix}/bin/python `,
  });
  libmesos = new Recipe(cluster, 'legacy', script);
  await toil.until('its jobs have started', () => toil.countFiles('started-') >= TOIL_JOBS);
  await untilRunning();
}

function testDisturbances(step: Step): void {
  const expectSameTasks = async (disturb: () => Promise<void>) => {
    const before = await untilRunning();
    await disturb();
    expect(await untilRunning()).toEqual(before);
  };

  step('an app and a gang run next to their tasks', () =>
    expectSameTasks(async () => {
      await cluster.runApp('web');
      await cluster.runGang('gang');
    }),
  );

  step('their tasks survive a planned change of leader', () => expectSameTasks(() => cluster.transferLeadership()));

  step('each finds the new leader while the killed one is down', () =>
    expectSameTasks(() => cluster.killLeader(untilRunning)),
  );

  step("a rolling restart loses only Toil's tasks, which Toil starts again", async () => {
    const [lost = [], ...others] = await untilRunning();
    await cluster.rollingRestart();
    await toil.until('it learns of the loss', () => lost.every((id) => toil.output().includes(`Job ${id} is lost`)));
    expect((await untilRunning()).slice(1)).toEqual(others);
  });

  step('a gang preempts their tasks, and each starts them again', async () => {
    const victims = (await untilRunning()).flat();
    for (const role of ['*', 'legacy']) await cluster.mesoctl(`quota set ${role} --preemptible`);
    const killed = (await cluster.preempt('toil')).filter(({ state }) => state === 'TASK_KILLED');
    expect(killed.map(({ task_id }) => task_id.value)).toEqual(expect.arrayContaining(victims));
    await untilRunning();
    // Toil's executor sends TASK_FINISHED after TASK_KILLED.
    for (const id of victims) expect(toil.output()).not.toContain(`Job ${id} returned exit code 0`);
  });
}

function countToilWorkers(): number {
  return findProcesses(`file:${toil.directory}/jobstore\0`).length;
}

/** Waits until each of the three frameworks is connected and runs all its tasks. Returns the task ids of each. */
async function untilRunning(): Promise<string[][]> {
  const ids: string[][] = [];
  for (const [index, program] of [toil, taskProcessing, libmesos].entries())
    await program.until('it is connected and its tasks run', async () => {
      const { frameworks = [] } = await cluster.operator.getFrameworks();
      const found = frameworks.find(({ framework_info }) => framework_info.name.startsWith(program.name));
      const running = (await cluster.tasks()).filter(
        ({ framework_id, state }) => framework_id.value === found?.framework_info.id?.value && state === 'TASK_RUNNING',
      );
      ids[index] = running.map(({ task_id }) => task_id.value).sort();
      return found?.connected === true && running.length === (program === toil ? TOIL_JOBS : 1);
    });
  await toil.until('its workers run', () => countToilWorkers() >= TOIL_JOBS);
  return ids;
}
