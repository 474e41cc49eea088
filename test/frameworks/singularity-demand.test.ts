/**
 * Singularity starts new work beside an array whose tasks always wait. It starts a new task before it kills the old one,
 * so each step leaves room for both. These are the CPUs of its tasks after each step:
 *
 * | step    | first agent (4)  | second agent (4) | small agent (2) |
 * |---------|------------------|------------------|-----------------|
 * | start   | 1.2              | 1.2              |                 |
 * | new app | 1.2 + 1.2        | 1.2 + 1.2        |                 |
 * | 70 %    | 1.2 + 1.2        | 1.2 + 1.2        | 1.2 + 0.8       |
 * | update  | 1.2 + 1.2 + 1.5  | 1.2 + 1.2        | 0.8             |
 * | drain   | 1.2 + 1.2 + 1.5  | 1.2 + 1.2 + 0.8  |                 |
 */
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { Json } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';
import { createSteps, type StepBody } from '../harness/steps.js';
import { AGENT_CPUS, FrameworkCluster } from './framework-cluster.js';
import { resourcesOf, Singularity } from './singularity.js';
import { OfferTrace } from './singularity-offers.js';

const TIMEOUT_MS = 600_000;
/** The time that a task has to start. It allows for the first minute above the fair share, and for two rests. */
const DEADLINE_SECONDS = 150;
/** It divides every agent's free CPUs, so that no unused remainder enlarges an offer to Singularity. */
const INDEX_CPUS = 0.4;
const SMALL_AGENT_CPUS = 2;
const SEPARATE = { instances: 2, agentPlacement: 'SEPARATE_BY_DEPLOY' };
const ON_SMALL_AGENT = { requiredAgentAttributes: { size: 'small' } };

let cluster: FrameworkCluster;
let singularity: Singularity;
let trace: OfferTrace;

function deployWorker(id: string, cpus: number, request: object = {}): Promise<void> {
  return singularity.deploy(
    id,
    { requestType: 'WORKER', ...request },
    {
      command: 'exec sleep 86400',
      shell: true,
      resources: resourcesOf(cpus),
      deployHealthTimeoutSeconds: DEADLINE_SECONDS,
    },
  );
}

/** Returns the CPUs of Singularity's active tasks, as Singularity reports them. */
async function usedCpus(): Promise<number> {
  const tasks: Json[] = await singularity.get('/tasks/active');
  return tasks.reduce((sum, { taskRequest }) => sum + taskRequest.deploy.resources.cpus, 0);
}

/** Waits until the array uses `cpus`, after one of its tasks has finished. Nothing is then kept for Singularity. */
async function untilArrayUses(cpus: number): Promise<void> {
  await cluster.waitFor(`the array uses ${cpus} CPUs`, async () => {
    const tasks = (await cluster.tasks()).filter(({ framework_id }) => framework_id.value !== 'Singularity');
    const count = (...states: string[]) => tasks.filter(({ state }) => states.includes(state)).length;
    const active = count('TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING');
    return count('TASK_FINISHED') > 0 && active >= Math.round(cpus / INDEX_CPUS);
  });
}

/** Returns how long `action` took. If it fails, the error includes the offers and the master's explanation. */
async function measure(name: string, action: () => Promise<unknown>): Promise<string> {
  const startMs = performance.now();
  trace.note(`${name} begins`);
  try {
    await action();
  } catch (cause) {
    const why = await cluster.mesoctl('why framework Singularity').catch(String);
    throw new Error(`${name} failed: ${String(cause).slice(0, 500)}\n${why}\n${trace}`, { cause });
  }
  trace.note(`${name} is complete`);
  return `${name}: ${((performance.now() - startMs) / 1000).toFixed(1)} s`;
}

describe('Singularity beside an array whose tasks always wait', () => {
  const declare = createSteps();
  const step = (title: string, body: StepBody) => declare(title, body, { timeout: TIMEOUT_MS });

  beforeAll(async () => {
    cluster = await FrameworkCluster.start();
    singularity = await Singularity.start(cluster);
    trace = new OfferTrace(cluster);
    await Promise.all([deployWorker('first', 1.2, SEPARATE), cluster.services()]);
    await cluster.mesoctl(
      `job run array --array 1-20000 --cpus ${INDEX_CPUS} --mem 160 --kill-after 5m --role research --detach -- sleep 6`,
    );
  }, TIMEOUT_MS);

  afterAll(async () => {
    await trace?.stop();
    await singularity?.stop();
    await cluster?.stop();
  });

  step('starts a new app while it is below its fair share', async () => {
    expect(await usedCpus()).toBeCloseTo(0.3 * 2 * AGENT_CPUS);
    await untilArrayUses(0.7 * 2 * AGENT_CPUS);
    return measure('new app', async () => {
      await deployWorker('second', 1.2, SEPARATE);
      await singularity.untilRunning('second', 2);
    });
  });

  // The array cannot use this agent's memory, so Singularity can exceed its fair share while the array keeps waiting.
  step('grows to about 70 % of the CPUs on an additional agent', async () => {
    await cluster.daemons.addAgent({
      port: 5051,
      deadlineMs: TIMEOUT_MS,
      resources: `cpus:${SMALL_AGENT_CPUS};mem:150;disk:8192;ports:[31200-31299]`,
      args: ['--ip', '127.0.0.13', '--attributes', 'size:small'],
    });
    await Promise.all([deployWorker('updated', 1.2, ON_SMALL_AGENT), deployWorker('moved', 0.8, ON_SMALL_AGENT)]);
    // Removing the required attribute lets both apps move later.
    for (const id of ['updated', 'moved']) await singularity.post('/requests', { id, requestType: 'WORKER' });
    expect(await usedCpus()).toBeCloseTo(0.68 * (2 * AGENT_CPUS + SMALL_AGENT_CPUS));
  });

  step('updates an app to a size that is larger than any of its tasks', async () => {
    const before = await singularity.untilRunning('updated', 1);
    await untilArrayUses(3.2);
    return measure('larger update', async () => {
      await deployWorker('updated', 1.5);
      await singularity.untilRunning('updated', 1, before);
    });
  });

  // Singularity cannot parse the status updates of `agent drain`, so its guide decommissions the agent instead.
  step('moves its tasks off an agent that stays out of service', async () => {
    const before = await singularity.untilRunning('moved', 1);
    const agents: Json[] = await singularity.get('/agents?state=ACTIVE');
    const { id } = agents.find(({ attributes }) => attributes.size === 'small');
    await cluster.mesoctl(`agent deactivate ${id}`);
    await untilArrayUses(1.6);
    return measure('lasting drain', async () => {
      await singularity.post(`/agents/agent/${id}/decommission`, {});
      const isDecommissioned = async () => (await singularity.get('/agents?state=DECOMMISSIONED')).length === 1;
      await until('the agent is decommissioned', isDecommissioned, {
        deadlineMs: DEADLINE_SECONDS * 1000,
        pollMs: 500,
      });
      await singularity.untilRunning('moved', 1, before);
    });
  });
});
