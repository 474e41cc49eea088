/** An app's symptom describes its task failure, so that the master can attribute it to an agent or a deployment. */
import { expect, it } from 'vitest';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { failureCauseLabel } from '../../../src/wire/failure-cause.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { MasterSimulation } from './master-simulation.js';

function symptomOf({ world }: MasterSimulation, laterMs = 0) {
  const [symptom] = generateSymptoms(world.core.view, world.core.jobs, world.unixMs + laterMs);
  return symptom ?? expect.unreachable();
}

/** Fails the task of an established app. A quota prevents its replacement. */
function crashOnce(): MasterSimulation {
  const sim = new MasterSimulation([1]);
  sim.deploy('/web', { cpus: 1, instances: 1 });
  sim.advance(120_000);
  sim.limit('cpus', 0);
  sim.finish(sim.tasksOf('web')[0] ?? '', 'TASK_FAILED');
  sim.advance(2_000);
  return sim;
}

it.each<[string, Partial<mesos.TaskStatus>, boolean]>([
  ['its command', {}, false],
  ['its launch', { reason: 'REASON_CONTAINER_LAUNCH_FAILED' }, true],
  ['the Docker engine', { labels: { labels: [failureCauseLabel('docker-engine')] } }, true],
])('names the agent and the deployment of a new app after failures of %s', (_, status, failed_at_launch) => {
  const sim = new MasterSimulation([1]);
  sim.launchFailureOf = () => status;
  sim.deploy('/web', { cpus: 1, instances: 1 });
  sim.advance(70_000);
  expect(symptomOf(sim)).toMatchObject({
    failed_agent_id: sim.master.harness.agents[0]?.id,
    failed_at_launch,
    deployment: expect.any(String),
  });
});

it('blames no deployment for the failure of an established app, and no agent for an old failure', () => {
  const sim = crashOnce();
  expect(symptomOf(sim)).toMatchObject({
    task_id: sim.started[0],
    failed_agent_id: sim.master.harness.agents[0]?.id,
    deployment: undefined,
  });
  // The instance recovers, and the quota then blocks a second one.
  sim.limit('cpus', 1);
  sim.advance(30_000);
  sim.deploy('/web', { cpus: 1, instances: 2 });
  expect(symptomOf(sim, 3_600_000).failed_agent_id).toBeUndefined();
});

it('omits the failure while the app waits for a secret', () => {
  const sim = crashOnce();
  sim.deploy('/web', {
    cpus: 1,
    instances: 1,
    env: { KEY: { secret: 'key' } },
    secrets: { key: { source: 'missing' } },
  });
  const { failed_agent_id, task_id } = symptomOf(sim);
  expect([failed_agent_id, task_id]).toEqual([undefined, undefined]);
});
