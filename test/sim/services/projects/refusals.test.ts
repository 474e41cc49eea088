/** Requests that a project refuses, each with the closest request that it accepts. */
import { expect, test } from 'vitest';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';

const version = (cmd: string, given = {}) => shop([app('web', cmd)], given);
const deploy = (spec: object) => ({ action: 'deploy', spec, prune: [] });
const V1 = version('serve 1');
const V2 = version('serve 2');

const STATES = {
  absent() {},
  deployed: (world) => world.release(V1),
  updated: (world) => [V1, V2].map((spec) => world.release(spec)),
  updating: (world) => [world.release(V1), world.deploy(V2)],
  'rolled back': (world) => [V1, V2, version('crash 1')].map((spec) => world.release(spec)),
  'left failed': (world) =>
    [V1, version('crash 1', { release: { ...V1.release, onFailure: 'none' } })].map((spec) => world.release(spec)),
  incomplete: (world) => world.release(shop([job('init', 'crash 1'), app('web', 'serve', { init: 'succeeded' })])),
} satisfies Record<string, (world: ProjectSimulation) => unknown>;

test.each<[keyof typeof STATES, RegExp, object, boolean?]>([
  ['absent', /^unknown/, { action: 'stop' }],
  ['deployed', /^stale/, { action: 'stop', basedOn: null }],
  ['deployed', /^409 cannot change the role of project shop/, deploy({ ...V1, role: 'other' }), true],
  ['deployed', /^same 1/, deploy(V1)],
  ['deployed', /^new 2/, { action: 'restart' }],
  ['deployed', /no earlier release has succeeded/, { action: 'rollback' }],
  ['deployed', /release 7 is not in its history/, { action: 'rollback', release: 7 }],
  ['deployed', /no service has canaries/, { action: 'promote' }],
  ['deployed', /cannot abort release 1 of shop: its state is succeeded/, { action: 'abort' }],
  ['updated', /^new 3/, { action: 'rollback' }],
  ['updating', /^same 2/, deploy(V2)],
  ['updating', /release 2 of shop is in progress/, deploy(version('serve 3'))],
  ['updating', /release 2 of shop is in progress/, { action: 'restart' }],
  ['updating', /^new 3/, deploy(version('serve 3')), true],
  ['updating', /^new 3/, { action: 'rollback' }],
  ['updating', /^same 2/, { action: 'abort' }],
  ['rolled back', /release 3 is already rolled back/, { action: 'rollback' }],
  ['rolled back', /release 3 has not succeeded/, { action: 'rollback', release: 3 }],
  ['rolled back', /^new 4/, { action: 'rollback', release: 1 }],
  ['rolled back', /its state is rolled-back/, { action: 'abort' }],
  ['left failed', /^same 2/, { action: 'abort' }],
  ['incomplete', /cannot start shop: .* has not created shop\/web/, { action: 'start' }],
  ['incomplete', /cannot restart shop/, { action: 'restart' }],
  ['incomplete', /its state is failed/, { action: 'abort' }],
  ['incomplete', /^new 2/, { action: 'stop' }],
])('a project that is %s responds with %s (%#)', (state, expected, request, force = false) => {
  const world = new ProjectSimulation();
  STATES[state](world);
  const result = world.request(request as never, force);
  const refusal = result?.type === 'refused' && `${result.status} ${result.message}`;
  const release = result?.type === 'release' && `${result.isNew ? 'new' : 'same'} ${result.release.number}`;
  expect(refusal || release || result?.type).toMatch(expected);
});
