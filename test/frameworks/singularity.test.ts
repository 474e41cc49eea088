/**
 * Singularity 1.5.0, configured by docs/migrate/singularity.md, on two agents that share a real Docker Engine. The disturbances
 * run in the secured cluster, and in the long form also in the open one.
 */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { get, postJson } from '../harness/api.mjs';
import { DockerEngine } from '../harness/docker-engine.js';
import { isLong } from '../harness/long.js';
import { createSteps, type StepBody } from '../harness/steps.js';
import { AGENT_CPUS, type FrameworkCluster } from './framework-cluster.js';
import { Replacements } from './replacements.js';
import { resourcesOf, Singularity } from './singularity.js';
import { readToken, startClusterForSingularity } from './singularity-recipe.js';

const TIMEOUT_MS = 600_000;
const ON_DEMAND = { requestType: 'ON_DEMAND' };

let engine: DockerEngine;
let cluster: FrameworkCluster;
let singularity: Singularity;
let runs = 0;

beforeAll(async () => {
  engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(program, args, options) },
    ...['--bridge=none', '--iptables=false', '--ip-forward=false'],
  );
}, TIMEOUT_MS);
afterAll(() => engine?.close());

/** Deploys `web`, with an instance on each agent, and `boxed`, with one instance in Docker. Both serve `text`. */
async function deployServices(text: string): Promise<void> {
  const deploy = {
    command: `echo ${text} | tee index.html; trap exit TERM; busybox httpd -f -p $PORT0 & wait`,
    shell: true,
    resources: resourcesOf(0.3, 1),
    healthcheck: { uri: '/index.html', startupIntervalSeconds: 1, intervalSeconds: 1 },
  };
  const containerInfo = { type: 'DOCKER', docker: { image: engine.image, network: 'HOST' } };
  await Promise.all([
    singularity.deploy('web', { requestType: 'SERVICE', instances: 2, agentPlacement: 'SEPARATE_BY_DEPLOY' }, deploy),
    singularity.deploy('boxed', { requestType: 'SERVICE' }, { ...deploy, containerInfo }),
  ]);
}

/** Checks that every instance of both services responds with `text`, and returns their task IDs. */
async function expectServing(text: string, except: readonly string[] = []): Promise<string[]> {
  const web = await singularity.untilRunning('web', 2, except);
  const ids = [...web, ...(await singularity.untilRunning('boxed', 1, except))];
  for (const id of ids) {
    const response = await singularity.waitFor(`${id} responds`, async () => {
      const task = (await cluster.tasks()).find(({ task_id }) => task_id.value === id);
      const port = task?.resources?.find(({ name }) => name === 'ports')?.ranges?.range?.[0]?.begin;
      return get(`http://127.0.0.1:${port}/index.html`);
    });
    expect(response.text).toBe(`${text}\n`);
  }
  return ids;
}

/** Deploys a request whose runs wait for the file that their argument names, and exit with its content. */
function deployOnDemand(id: string, request: object = {}): Promise<void> {
  const script = 'until [ -s "$0" ]; do sleep 0.5; done; exit $(cat "$0")';
  const deploy = { command: '/bin/sh', shell: false, arguments: ['sh', '-c', script] };
  return singularity.deploy(id, { ...ON_DEMAND, ...request }, deploy);
}

async function startRun(requestId = 'once') {
  const file = join(cluster.daemons.scratchDir, `run-${++runs}`);
  await singularity.run(requestId, file);
  const [id = ''] = await singularity.untilRunning(requestId, 1);
  return { id, exit: (status: number) => writeFileSync(file, String(status)) };
}

async function expectFinished(taskId: string): Promise<void> {
  expect(await singularity.untilEnded(taskId)).toMatchObject({ taskState: 'TASK_FINISHED' });
}

/** Checks that the services keep their tasks, and that a run finishes. `disturb` decides when that run exits. */
async function expectSurvival(disturb: (endRun: () => void) => Promise<unknown>): Promise<void> {
  const before = await expectServing('one');
  const run = await startRun();
  await disturb(() => run.exit(0));
  await expectFinished(run.id);
  expect(await expectServing('one')).toEqual(before);
}

type DeclareStep = (title: string, body: StepBody) => void;

function declareRecipe(step: DeclareStep, isSecured: boolean): void {
  step('deploys services with health checks, also on Docker Engine', async () => {
    await Promise.all([deployServices('one'), deployOnDemand('once')]);
    await expectServing('one');
    expect(JSON.parse(await engine.ask('GET', '/containers/json'))).toMatchObject([{ State: 'running' }]);
  });

  step('records the exit status of a failed run', async () => {
    const run = await startRun();
    run.exit(3);
    expect(await singularity.untilEnded(run.id)).toMatchObject({
      taskState: 'TASK_FAILED',
      statusMessage: expect.stringContaining('status 3'),
    });
  });

  step('collects the memory usage of its tasks', async () => {
    for (const id of await singularity.untilRunning('web', 2))
      await singularity.waitFor(`the usage of ${id}`, async () => {
        return (await singularity.get(`/usage/tasks/${id}/history`)).at(-1)?.memoryTotalBytes > 0;
      });
  });

  step(`shows the output of tasks in ${isSecured ? '`task logs`' : 'its sandbox browser'}`, async () => {
    for (const id of await expectServing('one')) {
      const read = async () =>
        isSecured
          ? cluster.mesoctl(`task logs ${id}`)
          : (await singularity.get(`/sandbox/${id}/read?path=stdout&offset=0&length=1000`)).data;
      expect(await singularity.waitFor(`the output of ${id}`, async () => (await read()) || false)).toBe('one\n');
    }
  });

  if (isSecured)
    step('cannot launch a container on an agent with its token', async () => {
      const launch_container = { container_id: { value: 'own' }, command: { value: 'true' } };
      const { status, text } = await postJson(
        `http://${cluster.daemons.agents[0]?.address}/api/v1`,
        { type: 'LAUNCH_CONTAINER', launch_container },
        { authorization: `Basic ${btoa(`singularity:${readToken(cluster)}`)}` },
      );
      expect(status, text).toBe(403);
    });
}

function declareRestarts(step: DeclareStep): void {
  step('keeps its tasks through a planned change of leader', () =>
    expectSurvival((endRun) => cluster.transferLeadership().then(endRun)),
  );

  step('learns of a run that ends as the leader is killed', () =>
    expectSurvival((endRun) => {
      endRun();
      return cluster.killLeader(() => singularity.untilRunning('once', 0));
    }),
  );

  step('keeps its tasks through a rolling restart', () =>
    expectSurvival((endRun) => cluster.rollingRestart().then(endRun)),
  );

  if (isLong)
    step('keeps its tasks through its own restart', () =>
      expectSurvival((endRun) => singularity.restart().then(endRun)),
    );
}

function declareSharing(step: DeclareStep): void {
  for (const role of isLong ? ['singularity', 'research'] : ['singularity'])
    step(`starts a run and a replacement while a gang in role ${role} waits for its services`, async () => {
      const [victim = ''] = await expectServing('one');
      await cluster.mesoctl(`job run train-${role} --nodes 2 --cpus 3.8 --role ${role} --detach -- true`);
      await cluster.waitFor('the gang holds resources', async () => {
        const { claims } = await cluster.operator.callExtension({ type: 'LIST_CLAIMS' });
        return claims?.some(({ state }) => state === 'HOLDING');
      });
      await cluster.mesoctl(`task kill ${victim}`);
      const [run] = await Promise.all([startRun(), expectServing('one', [victim])]);
      run.exit(0);
      await expectFinished(run.id);
      await cluster.mesoctl(`job stop train-${role} --yes`);
    });

  step('updates its services next to an app and a gang of the built-in scheduler', async () => {
    const before = await expectServing('one');
    await Promise.all([deployServices('two'), cluster.runApp('own').then(() => cluster.runGang('small'))]);
    await expectServing('two', before);
  });

  step('replaces preempted services, and repeats a preempted run only with numRetriesOnFailure', async () => {
    await deployOnDemand('retried', { numRetriesOnFailure: 3 });
    const [services, once, retried] = await Promise.all([expectServing('two'), startRun(), startRun('retried')]);
    await cluster.preempt('singularity', 3.8);
    for (const id of [...services, once.id, retried.id])
      expect(await singularity.untilEnded(id)).toMatchObject({
        taskState: 'TASK_KILLED',
        statusReason: 'REASON_CONTAINER_PREEMPTED',
      });
    await expectServing('two', services);
    const [retry = ''] = await singularity.untilRunning('retried', 1, [retried.id]);
    retried.exit(0);
    await expectFinished(retry);
    expect(await singularity.get('/tasks/scheduled/ids')).toEqual([]);
    expect(await singularity.get('/history/request/once/tasks/active')).toEqual([]);
  });
}

/** Batch work in another role that wants more than Singularity leaves. An index is smaller than the services' tasks. */
const BATCH_WORK = {
  gang: '--nodes 2 --cpus 3.8',
  array: '--array 1-20000 --cpus 0.5 --kill-after 5m',
};

/** Singularity stays above its fair share without any one task of `pair`, so only the task's place can replace it. */
function declareBatchWork(step: DeclareStep): void {
  let replacements: Replacements;
  let job: string | undefined;
  let jobs = 0;
  afterAll(() => replacements?.stop());

  const crashFile = () => join(cluster.daemons.scratchDir, 'crash');
  const deployWorker = (id: string, instances: number, cpus: number) =>
    singularity.deploy(
      id,
      { requestType: 'WORKER', instances, agentPlacement: 'SEPARATE_BY_DEPLOY' },
      {
        command: `until grep -qs "$TASK_ID" ${crashFile()}; do sleep 0.5; done; exit 1`,
        shell: true,
        resources: resourcesOf(cpus),
        deployHealthTimeoutSeconds: 300,
      },
    );

  /** Stops the previous job only after the submission, so that batch work waits without a gap. */
  async function switchTo(kind: keyof typeof BATCH_WORK): Promise<void> {
    const [previous, name] = [job, `${kind}-${++jobs}`];
    job = name;
    await cluster.mesoctl(`job run ${name} ${BATCH_WORK[kind]} --mem 32 --role research --detach -- sleep 3`);
    if (previous !== undefined) await cluster.mesoctl(`job stop ${previous} --yes`);
    await cluster.waitFor(`${name} claims resources`, async () => {
      const { claims } = await cluster.operator.callExtension({ type: 'LIST_CLAIMS' });
      return claims?.some(({ claim, state }) => claim.name?.startsWith(name) && state === 'HOLDING');
    });
  }

  /** Checks the replacement of one task of `pair`. Returns how many seconds it waited once Singularity was ready. */
  async function replace(id: string, taskState: 'TASK_FAILED' | 'TASK_KILLED'): Promise<number> {
    const before = await singularity.untilRunning('pair', 2);
    if (taskState === 'TASK_FAILED') writeFileSync(crashFile(), id);
    else await singularity.kill(id);
    expect(await singularity.untilEnded(id)).toMatchObject({ taskState });
    const next = (await singularity.untilRunning('pair', 2, [id])).find((one) => !before.includes(one)) ?? '';
    return replacements.expectPrompt(id, next, await singularity.readyAt(next));
  }

  /** A deploy of Singularity always starts its new tasks first, so this has it kill and replace one at a time. */
  async function updateInPlace(): Promise<void> {
    for (const id of await singularity.untilRunning('pair', 2)) await replace(id, 'TASK_KILLED');
  }

  step('uses 70 % of the CPUs, and updates a service in place without batch work', async () => {
    replacements = new Replacements(cluster);
    await Promise.all([deployWorker('large', 2, 1.3), deployWorker('pair', 2, 0.7), deployWorker('single', 1, 0.7)]);
    const { frameworks = [] } = await cluster.operator.getFrameworks();
    const { allocated_resources = [] } = frameworks.find((one) => one.framework_info.name === 'Singularity') ?? {};
    const cpus = allocated_resources.filter(({ name }) => name === 'cpus');
    expect(cpus.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0)).toBeCloseTo(0.7 * 2 * AGENT_CPUS);
    return `update in place, alone: ${await timeOf(updateInPlace)}`;
  });

  for (const kind of ['array', 'gang'] as const)
    step(`replaces a crashed task and updates in place as promptly beside the ${kind}`, async () => {
      await switchTo(kind);
      const [victim = ''] = await singularity.untilRunning('pair', 2);
      const waited = (await replace(victim, 'TASK_FAILED')).toFixed(1);
      return `beside the ${kind}: replacement ${waited} s after ready, update in place ${await timeOf(updateInPlace)}`;
    });

  // A framework above its fair share gets an extra task only once batch work has waited for a minute.
  for (const kind of ['gang', 'array'] as const)
    step(`finishes a deploy that first starts an extra instance beside the ${kind}`, async () => {
      if (!job?.startsWith(kind)) await switchTo(kind);
      const before = await singularity.untilRunning('single', 1);
      const time = await timeOf(() => deployWorker('single', 1, 0.7));
      await singularity.untilRunning('single', 1, before);
      return `deploy with an extra instance, beside the ${kind}: ${time}`;
    });
}

async function timeOf(action: () => Promise<void>): Promise<string> {
  const startMs = performance.now();
  await action();
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
}

describe.each(['secured', 'open'])('Singularity in the %s cluster', (kind) => {
  const isSecured = kind === 'secured';
  const declare = createSteps();
  const step: DeclareStep = (title, body) => declare(title, body, { timeout: TIMEOUT_MS });

  beforeAll(async () => {
    const agentArgs = ['--containerizers', 'mesos,docker', '--docker-socket', engine.socketPath];
    cluster = await startClusterForSingularity({ isSecured, agentArgs });
    singularity = await Singularity.start(cluster);
  }, TIMEOUT_MS);

  afterAll(async () => {
    await singularity?.stop();
    await cluster?.stop();
  });

  declareRecipe(step, isSecured);
  if (isSecured || isLong) {
    declareRestarts(step);
    declareSharing(step);
    declareBatchWork(step);
  }
});
