/** Tests that no update or health check stops a task whose replacement could not start. */
import { expect, it } from 'vitest';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import type { SchedulerAgent } from '../../../src/services/placement/scheduler-agent.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { ROLE } from './reserving-cluster.js';
import { ResidentSimulation, residentSpec } from './resident-simulation.js';

const { healthChecks } = readApp(
  {
    id: '/db',
    cmd: 'true',
    healthChecks: [{ protocol: 'TCP', portIndex: 0, gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }],
  },
  { isPartial: false },
) as AppSpec;
const STATELESS: Partial<AppSpec> = {
  role: ROLE,
  container: undefined,
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
};

/** Starts one instance on a1, and adds the agent a2. */
function start(given: Partial<AppSpec>) {
  const kills: string[] = [];
  const sim = new ResidentSimulation({
    onEffect: (effect) => void (effect.kind === 'kill' && kills.push(effect.taskId)),
  });
  const deploy = (more: Partial<AppSpec>) => {
    const basedOn = sim.core.view.apps.get('/db')?.version ?? null;
    const spec = residentSpec('/db', { ...given, ...more });
    sim.ask({ type: 'apps', apps: [{ id: '/db', spec, basedOn }], force: true });
    sim.advance(6_000);
  };
  const setAgent = (state: Partial<SchedulerAgent>) => {
    sim.tellOf('a1', state);
    sim.advance(1_000);
  };
  const probe = (isGood: boolean) => {
    for (const { id, incarnation } of sim.core.view.instancesOf('/db').values())
      sim.post({ kind: 'probed', results: [{ instanceId: id, incarnation, check: 0, isGood, status: 500 }] });
    sim.advance(1_000);
  };
  sim.addAgent('a1');
  deploy({});
  for (const { id } of sim.cluster.tasks.values()) sim.cluster.update(id, 'TASK_RUNNING');
  sim.addAgent('a2');
  sim.advance(1_000);
  return { deploy, kills, probe, setAgent, sim };
}

it.each([
  ['has volumes', {}, 0],
  ['is constrained to it', { ...STATELESS, constraints: [['hostname', 'CLUSTER', 'a1']] }, 0],
  ['can move', STATELESS, 1],
] as const)('updates an app on a deactivated agent only if it can restart: it %s', (_, given, killsMeanwhile) => {
  const { deploy, kills, setAgent } = start(given);
  setAgent({ isDraining: true });
  deploy({ env: { VERSION: '2' } });
  expect(kills).toHaveLength(killsMeanwhile);
  setAgent({});
  expect(kills).toHaveLength(1);
});

it('keeps a task with volumes whose agent is disconnected until the agent is back', () => {
  const { deploy, kills, setAgent, sim } = start({});
  setAgent({ isAway: true });
  deploy({ env: { VERSION: '2' } });
  expect([...sim.core.view.instancesOf('/db').values()]).toMatchObject([{ phase: 'running' }]);
  setAgent({});
  expect(kills).toHaveLength(1);
});

it('keeps a task with volumes if its agent lacks a feature of the new definition', () => {
  const { deploy, kills, setAgent } = start({});
  setAgent({ features: { scopes: false } });
  deploy({ scope: 'shop', networks: [{ mode: 'container/bridge' }] });
  expect(kills).toEqual([]);
});

it.each([
  ['full', () => ({ isDraining: true, full: 'the disk is full' })],
  ['in a maintenance window', (now: number) => ({ unavailableAt: now - 1 })],
])('does not kill an unhealthy task with volumes while its agent is %s', (_, stateAt) => {
  const { kills, probe, setAgent, sim } = start({ healthChecks });
  probe(true);
  setAgent(stateAt(sim.unixMs));
  for (let failures = 0; failures < 3; failures++) probe(false);
  expect(kills).toEqual([]);
  setAgent({});
  probe(false);
  expect(kills).toHaveLength(1);
});

it.each([
  ['YOUNGEST_FIRST', 'a1', 'a1'],
  ['OLDEST_FIRST', 'a1', 'a2'],
  ['YOUNGEST_FIRST', 'a2', 'a1'],
  ['OLDEST_FIRST', 'a2', 'a2'],
] as const)('scales down %s while an update waits for %s, and keeps the volumes on %s', (killSelection, held, kept) => {
  const { deploy, sim } = start({ killSelection, constraints: [['hostname', 'UNIQUE']] });
  const settle = (more: Partial<AppSpec>) => {
    deploy(more);
    for (let round = 0; round < 3; round++) {
      for (const { id, state } of sim.cluster.tasks.values())
        if (state === 'TASK_STAGING') sim.cluster.update(id, 'TASK_RUNNING');
      sim.advance(6_000);
    }
    return [...sim.core.view.instancesOf('/db').values()].filter(({ phase }) => phase === 'running');
  };
  settle({ instances: 2 });
  sim.tellOf(held, { isDraining: true });
  const updating = settle({ instances: 2, env: { VERSION: '2' } });
  expect(new Set(updating.map(({ configId }) => configId)).size).toBe(2);
  expect(settle({ instances: 1, env: { VERSION: '2' } })).toMatchObject([{ place: { agentId: kept } }]);
});
