/** Tests releases of a service with volumes while one of its machines is down. */
import { expect, it } from 'vitest';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { residentSpec } from '../resident-simulation.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';

function database(cmd: string, more: Partial<AppSpec> = {}) {
  const given = { cmd, scope: 'shop', instances: 3, constraints: [['hostname', 'UNIQUE']], ...more } as const;
  return shop([app('db', cmd, {}, residentSpec('/shop/db', given))]);
}

function start(more: Partial<AppSpec>): ProjectSimulation {
  const sim = new ProjectSimulation();
  for (const id of ['a2', 'a3']) sim.addAgent(id);
  expect(sim.release(database('serve 1', more))).toBe('succeeded');
  return sim;
}

it.each([
  ['members', { hasMembers: true }],
  ['instances', {}],
] as const)('rolls a release back although one of three %s is on a dead machine', (_, more) => {
  const sim = start(more);
  sim.cluster.loseAgent('a3', 'unreachable');
  sim.tellOf('a3', { isAway: true });
  sim.run(20);
  expect(sim.release(database('serve 2', more))).toBe('rolled-back');
  expect([sim.started, sim.core.view.lockOf('/shop/db')]).toEqual([Array(3).fill('serve 1'), undefined]);
  sim.cluster.returnAgent('a3');
  sim.tellOf('a3');
  sim.run(60);
  expect(sim.commands).toEqual(Array(3).fill('serve 1'));
});
