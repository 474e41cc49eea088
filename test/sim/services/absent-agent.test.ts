/** What DNS and the reports say while an agent is absent and the master has not marked it unreachable. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { chooseInstance, translateTaskNotFoundError } from '../../../src/cli/workloads/app/exec-app.js';
import { dnsChangeOfInstance } from '../../../src/services/dns/dns-task.js';
import { buildAppReport, buildInstanceReports } from '../../../src/services/http/extension/apps.js';
import { type Instance, taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { listHostsNotReregistered } from '../../../src/views/fields/services/log-tasks.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck } from './specs.js';

const AGENTS = ['a1', 'a2', 'a3'];

/** Runs /web with one instance on each agent, and /db with three on a2. */
function startWorld(healthChecks: AppSpec['healthChecks']) {
  const world = new ServicesSimulation();
  const specs: AppSpec[] = [
    { ...appSpec('/db'), instances: 3, healthChecks },
    { ...appSpec('/web'), instances: 3, healthChecks },
  ];
  for (const spec of specs) {
    for (const name of spec.id === '/db' ? ['a2'] : ['a1', 'a3']) world.cluster.addAgent(name, name === 'a2' ? 2 : 0.5);
    world.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn: null }], force: false });
    world.advance(10_000);
  }
  const instances = () => specs.flatMap(({ id }) => [...world.core.view.instancesOf(id).values()]);
  for (const instance of instances()) world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
  world.settle();
  const agentOf = ({ place }: Instance) => place?.agentId ?? '';
  const probe = (failingAgents: readonly string[]) => {
    const results = instances().map((instance) => ({
      ...{ instanceId: instance.id, incarnation: instance.incarnation, check: 0 },
      isGood: !failingAgents.includes(agentOf(instance)),
    }));
    world.post({ kind: 'probed', results });
    world.advance(1_000);
  };
  const setAway = (isAway: boolean) => {
    const changed = [{ id: 'a2', host: 'a2', isDraining: false, isAway, attributes: [] }];
    world.post({ kind: 'agents', changed, gone: [], isWhole: false });
    world.advance(1_000);
  };
  const report = (id: string) => {
    const { view } = world.core;
    const app = assertPresent(view.apps.get(id), 'the app exists');
    return { ...buildAppReport(view, app, world.unixMs), instances: buildInstanceReports(view, app, world.unixMs) };
  };
  const published = () =>
    instances()
      .filter((instance) => dnsChangeOfInstance(world.core.view, instance).task !== undefined)
      .map((instance) => `${instance.appId} ${agentOf(instance)}`)
      .sort();
  probe([]);
  return { instances, probe, published, report, setAway, world };
}

describe('while the guard against mass kills is active', () => {
  const DB = ['/db a2', '/db a2', '/db a2'];

  it.each([
    ['only ready instances if one agent explains all failures', ['a2'], ['/web a1', '/web a3']],
    ['failing instances only for an app that has no ready one', ['a2', 'a3'], [...DB, '/web a1']],
    ['all instances if the scheduler reaches none', AGENTS, [...DB, '/web a1', '/web a2', '/web a3']],
  ])('DNS publishes %s', (_, failingAgents, expected) => {
    const { instances, probe, published, world } = startWorld([httpCheck()]);
    for (let round = 0; round < 6; round++) probe(failingAgents);
    expect(published()).toEqual(expected);
    expect(world.core.view.areHealthKillsHeld).toBe(true);
    expect(instances().map(({ phase }) => phase)).toEqual(Array(6).fill('running'));
  });
});

describe('an agent that does not re-register after a takeover', () => {
  it('makes its instances without checks count as not ready until it returns', () => {
    const { report, setAway, world } = startWorld([]);
    assertPresent(world.cluster.agents.get('a2'), 'the agent exists').standing = 'silent';
    world.restart();
    setAway(true);
    expect(report('/db')).toMatchObject({ state: 'running', ready: 3, problem: undefined });

    world.advance(15_000);
    const [db, web] = [report('/db'), report('/web')];
    const cause = 'its agent a2 is not connected to the master';
    expect(db).toMatchObject({ state: 'degraded', ready: 0, problem: { code: 'down', cause } });
    expect(web).toMatchObject({ state: 'degraded', ready: 2, problem: { code: 'degraded', cause } });
    expect(explainAppState(web)).toMatchObject({
      summary: 'web has 2 of 3 instances ready: its agent a2 is not connected to the master.',
      commands: ['mesoctl agent show a2'],
    });
    expect(explainAppState(db).summary).toContain('a2 is not connected to the master. 3 instances are on agents');
    expect(chooseInstance(web, undefined).place?.agentId).not.toBe('a2');
    expect(listHostsNotReregistered(web, undefined)).toEqual(['a2']);
    const notFound = new MesoError('NOT_FOUND', 'no task');
    expect(translateTaskNotFoundError(notFound, chooseInstance(db, undefined))).toMatchObject({
      code: 'AGENT_UNREACHABLE',
    });
    expect(translateTaskNotFoundError(notFound, chooseInstance(web, undefined))).toBe(notFound);

    setAway(false);
    expect(report('/db')).toMatchObject({ state: 'running', ready: 3, problem: undefined });
  });

  it('leaves instances ready that still pass the checks of the scheduler', () => {
    const { probe, report, setAway, world } = startWorld([httpCheck()]);
    setAway(true);
    world.advance(15_000);
    expect(report('/db').ready).toBe(0);
    probe([]);
    expect(report('/db')).toMatchObject({ state: 'running', ready: 3, problem: undefined });
  });
});

it('keeps the author and time of an abort, and the age of instances, across a takeover', () => {
  const { instances, report, world } = startWorld([]);
  const { spec, version } = report('/db');
  world.ask({ type: 'apps', apps: [{ id: '/db', spec: { ...spec, cmd: 'other' }, basedOn: version }], force: false });
  world.ask({ type: 'rollout', appId: '/db', action: 'abort' }, { principal: 'ann' });
  for (const instance of instances())
    if (instance.phase === 'stopping') world.cluster.update(taskIdOf(instance), 'TASK_KILLED');
  world.advance(10_000);
  const { problem } = report('/db');
  expect(problem?.code).toBe('rolled-back');
  const times = instances().map(({ phaseSince }) => phaseSince);
  world.restart();
  world.advance(10_000);
  expect(report('/db')).toMatchObject({ by: { principal: 'ann' }, problem });
  expect(instances().map(({ phaseSince }) => phaseSince)).toEqual(times);
});
