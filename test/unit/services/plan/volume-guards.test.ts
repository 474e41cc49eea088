/** The checks that protect the data in a project's volumes, each with the closest change that it accepts. */
import { expect, it } from 'vitest';
import { writableVolumesOf } from '../../../../src/services/core/projects/data-risk.js';
import {
  findMountConflict,
  findReleaseConflicts,
  findShrunkVolume,
} from '../../../../src/services/core/validation/shared-volume-changes.js';
import { type ExistingVolume, planVolumes } from '../../../../src/services/plan/project-volumes.js';
import { app, shop } from '../../../sim/services/projects/project-simulation.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';

const ACCEPTED = /^$/;
const mount = (name: string, mode = 'RW') => ({ volume: `shop:${name}`, containerPath: name, mode });
const db = (given: object = {}) => app('db', 'serve', {}, { sharedVolumes: [mount('data')], ...given } as never);
const project = (data: object = {}) => shop([db()], { volumes: { data: { size: 100, ...data } } } as never);
const copy = (name: string, { host = 'a1', role = ROLE as string, size = 100 } = {}) => ({
  appId: `/shop:${name}`,
  state: 'created',
  role,
  size,
  place: { agentId: host, host },
});
type Copy = ReturnType<typeof copy>;

/** Returns the state of a scheduler that has deployed `project()` and has these volumes. */
function stateWith(copies: readonly Copy[]) {
  return {
    projects: new Map([['shop', [{ state: 'succeeded', plan: { spec: project() } }]]]),
    restoreRecord: { holds: new Map() },
    inventory: { of: () => undefined },
    reservations: {
      ofProject: () => copies,
      currentCopyOf: (volume: string) => copies.find(({ appId }) => appId === `/${volume}`),
    },
  } as never;
}

it.each<[object, RegExp]>([
  [{}, ACCEPTED],
  [{ role: 'other' }, /role other has no shared volume shop:data/],
  [{ user: 'ann' }, /different host users/],
  [{ sharedVolumes: [mount('none')] }, /has no shared volume shop:none/],
  [{ sharedVolumes: [mount('data'), mount('near')] }, ACCEPTED],
  [{ sharedVolumes: [mount('data'), mount('far')] }, /import shop:far --agent a1$/],
  [{ container: { volumes: [{ containerPath: 'data/' }] } }, /would hide the data/],
])('outside a release, the refusal of the change %j matches %s', (given, expected) => {
  const state = stateWith([copy('data'), copy('near'), copy('far', { host: 'a2' })]);
  expect(findMountConflict(state, db(given).spec as never) ?? '').toMatch(expected);
});

it.each<[object, Copy, RegExp]>([
  [{}, copy('data'), ACCEPTED],
  [{}, copy('data', { role: 'other' }), /belongs to another role/],
  [{}, copy('old', { role: 'other' }), ACCEPTED],
  [{ perInstance: {} }, copy('data'), /has moved to the shared volume/],
  [{ perInstance: {} }, copy('data', { role: 'other' }), ACCEPTED],
  [{ size: 99 }, copy('data'), /cannot shrink/],
  [{ size: 99 }, copy('data', { size: 99 }), ACCEPTED],
  [{}, copy('data', { size: 200 }), ACCEPTED],
])('the refusal of a release with the volume %j over %j matches %s', (data, existing, expected) => {
  const [state, spec] = [stateWith([existing]), project(data)];
  expect([...findReleaseConflicts(state, spec), findShrunkVolume(state, spec)].join('')).toMatch(expected);
});

const own = (volume: object) => ({
  sharedVolumes: [],
  container: { volumes: [{ containerPath: 'data', mode: 'RW', ...volume }] },
});
it.each<[object, boolean, string[]]>([
  [{}, false, ['shop:data']],
  [{}, true, []],
  [{ sharedVolumes: [mount('data', 'RO')] }, false, []],
  [own({ persistent: {} }), false, ['data']],
  [own({ persistent: {} }), true, []],
  [own({ external: { name: 'nas' } }), false, ['nas']],
  [own({ hostPath: '/srv' }), false, ['/srv']],
  [own({ hostPath: '/srv', mode: 'RO' }), false, []],
  [own({ hostPath: 'sandbox' }), false, []],
])('a rollback of %j (allowed by the volume: %s) puts the data of %j at risk', (given, allowsRollback, expected) => {
  expect(writableVolumesOf(db(given), project({ allowsRollback }))).toEqual(expected);
});

const APP = { volumes: { '/d': 'data' } };
const JOB = { ...APP, kind: 'job' };
const OF_A = { name: 'data', size: 100, service: 'a', host: 'h1' };
const PER_INSTANCE = { per_instance: true };

function errorsOf(services: object, keys: object, volumes: readonly ExistingVolume[], sharesNone = false) {
  const document = { name: 'shop', services, volumes: { data: { size: '100M', ...keys } } };
  const { errors } = planVolumes(document as never, { current: undefined, volumes }, sharesNone);
  return errors.map(({ at, why }) => `${at[1]}: ${why}`).join();
}

it.each<[object, object, ExistingVolume[], RegExp]>([
  [{ a: APP }, {}, [], ACCEPTED],
  [{ a: JOB }, {}, [], /^a: this mount would be empty/],
  [{ b: APP }, {}, [], /": mesoctl volume export shop\/a:data \| mesoctl volume import shop:data --agent h1$/],
  [{ b: APP }, {}, [{ ...OF_A, name: 'logs', service: 'shop' }], /import \/shop:data/],
  [{ b: APP }, {}, [{ ...OF_A, service: undefined }], ACCEPTED],
  [{ b: APP }, PER_INSTANCE, [], /^b: this mount would be empty/],
  [{ a: APP, b: APP }, PER_INSTANCE, [], ACCEPTED],
])(
  'if app a has the data, the plan of %j with the volume %j beside %j reports %s',
  (services, keys, others, expected) => {
    expect(errorsOf(services, keys, [OF_A, ...others])).toMatch(expected);
  },
);

it.each<[object, object, RegExp]>([
  [{ a: APP }, {}, ACCEPTED],
  [{ a: JOB }, {}, /^a: .* upgrade the cluster/],
  [{ a: APP, b: APP }, {}, /^b: .* upgrade the cluster/],
  [{ a: APP, b: APP }, PER_INSTANCE, ACCEPTED],
])('for a scheduler before 0.3.0, the plan of %j with the volume %j reports %s', (services, keys, expected) => {
  expect(errorsOf(services, keys, [], true)).toMatch(expected);
});
