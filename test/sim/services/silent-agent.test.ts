/** Unanswered health checks do not kill a task with volumes while its agent is silent too. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { ProbeResult, ProbeTarget } from '../../../src/services/core/protocol/protocol.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import { ResidentSimulation, residentSpec } from './resident-simulation.js';
import { httpCheck } from './specs.js';

const TIMEOUT = { isGood: false, isSilent: true } as const;
const PARTITION = { ...TIMEOUT, isAgentSilent: true } as const;

/** Runs one healthy instance, which is killed at its fourth failure. */
function start(hasVolume = true) {
  const targets: ProbeTarget[] = [];
  const world = new ResidentSimulation({
    onEffect: (effect) => effect.kind === 'probe' && targets.push(effect.target),
  });
  world.addAgent('a1');
  const spec = residentSpec('/db', { healthChecks: [httpCheck()] }, hasVolume ? {} : { volumes: {} });
  world.ask({ type: 'apps', apps: [{ id: '/db', spec, basedOn: null }], force: false });
  world.advance(10_000);
  const instance = assertPresent([...world.core.view.instancesOf('/db').values()][0], 'the app has an instance');
  world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
  /** Repeats the result, and returns the state of the instance's first task. */
  const report = (times: number, result: Pick<ProbeResult, 'isGood' | 'isSilent' | 'isAgentSilent'>) => {
    for (let i = 0; i < times; i++) {
      const results = [{ instanceId: instance.id, incarnation: instance.incarnation, check: 0, ...result }];
      world.post({ kind: 'probed', results });
      world.advance(2_000);
    }
    const current = world.core.view.instancesOf('/db').get(instance.id);
    if (current?.incarnation !== instance.incarnation || current.phase !== 'running') return 'killed';
    return current.isReady ? 'ready' : 'unready';
  };
  report(10, { isGood: true });
  return { report, targets, world };
}

it('spares the task during a partition that the master has not detected, and while the network heals', () => {
  const { report } = start();
  expect(report(3, TIMEOUT)).toBe('unready');
  expect(report(20, PARTITION)).toBe('unready');
  expect(report(1, TIMEOUT)).toBe('unready');
  expect(report(1, { isGood: true })).toBe('ready');
  expect(report(4, TIMEOUT)).toBe('killed');
});

it('counts the failures from zero once the agent responds, and kills a task that still hangs', () => {
  const { report } = start();
  report(20, PARTITION);
  expect(report(3, TIMEOUT)).toBe('unready');
  expect(report(1, TIMEOUT)).toBe('killed');
});

it('does not count the timeouts during which the agent was disconnected from the master', () => {
  const { report, world } = start();
  world.tellOf('a1', { isAway: true });
  report(20, TIMEOUT);
  world.tellOf('a1');
  expect(report(1, TIMEOUT)).toBe('unready');
});

it('checks the agent only for a task with volumes, because another can restart elsewhere', () => {
  expect(start().targets.map(({ checksAgent }) => checksAgent)).toEqual([true]);
  const { report, targets, world } = start(false);
  expect(targets.map(({ checksAgent }) => checksAgent)).toEqual([undefined]);
  world.tellOf('a1', { isAway: true });
  expect(report(4, TIMEOUT)).toBe('killed');
});
