/** The class and size of a definition's volume are compared with the volume that exists. */
import { expect, it } from 'vitest';
import type { AppChange } from '../../../src/services/core/protocol/protocol.js';
import { protectionOf } from '../../../src/services/core/state/protection.js';
import type { ServicesState } from '../../../src/services/core/state/services-state.js';
import { validateResidentAppChange } from '../../../src/services/core/validation/resident-changes.js';
import { validateProjectVolumes } from '../../../src/services/core/volumes/shared-volumes.js';
import type { Reservation } from '../../../src/services/records/reservations.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { ProjectCluster } from './plan/project-cluster.js';
import { read } from './spec/native/documents.js';

const LOCAL = { size: '1G' };
const CLOUD = { ...LOCAL, class: 'cloud' };
const appWith = (volumes: object) => read({ kind: 'app', name: 'shop/db', cmd: 'serve', volumes }) as AppSpec;

/** Returns the record of a volume `data` of 1G. */
function reservationOf(className: string | undefined, more: Partial<Reservation> = {}): Reservation {
  return {
    ...{ appId: '/shop/db', role: 'marathon', state: 'created', place: { volumes: [{ containerPath: 'data' }] } },
    networkVolumes: className && [{ name: 'data', className, size: 1024 }],
    ...more,
  } as Reservation;
}

function stateOf(reservation: Reservation, spec?: AppSpec): ServicesState {
  const listIf = (matches: boolean) => (matches ? [reservation] : []);
  // The agent lists no network volume while it is unmounted.
  const volumes = new Map(reservation.networkVolumes ? [] : [['data', { scalar: { value: 1024 } }]]);
  return {
    projects: new Map(),
    apps: new Map(spec && [[spec.id, { spec, isDeleting: false }]]),
    reservations: {
      of: () => listIf(!reservation.isKept),
      keptFor: () => listIf(reservation.isKept === true),
      ofProject: () => [reservation],
      currentCopyOf: (volume: string) => listIf(reservation.appId === `/${volume}`)[0],
    },
    inventory: { of: () => ({ contents: { volumes } }) },
    restoreRecord: { holds: new Map() },
  } as unknown as ServicesState;
}

function refusalOf(state: ServicesState, volumes: object, change: Partial<AppChange> = {}): string | undefined {
  const result = validateResidentAppChange(state, { id: '/shop/db', spec: appWith(volumes), basedOn: null, ...change });
  return result?.type === 'refused' ? result.message : undefined;
}

function releaseRefusalOf(className: string | undefined, volumes: object, action: 'deploy' | 'rollback' = 'deploy') {
  const services = { db: { cmd: 'serve', network: 'host' } };
  const { spec } = new ProjectCluster().plan({ kind: 'project', name: 'shop', volumes, services });
  const copy = reservationOf(className, { appId: '/shop:data', size: className ? 1 : 1024 });
  return validateProjectVolumes(stateOf(copy), spec, action)?.message;
}

const CHANGES: [before: typeof LOCAL & { class?: string }, after: object, message: string][] = [
  [LOCAL, CLOUD, 'cannot give the existing volume'],
  [CLOUD, LOCAL, 'cannot remove the class'],
  [CLOUD, { ...CLOUD, class: 'other' }, 'cannot change the class'],
];

it.each(CHANGES)('refuses to turn the volume %j of an app into %j', (before, after, message) => {
  const state = stateOf(reservationOf(before.class), appWith({ data: before }));
  expect(refusalOf(state, { data: after })).toContain(message);
  expect(refusalOf(state, { data: after }, { isRollback: true })).toContain(message);
  const kept = stateOf(reservationOf(before.class, { isKept: true }));
  expect(refusalOf(kept, { data: after })).toContain(message);
  expect(refusalOf(kept, { data: before })).toBeUndefined();
});

it.each(CHANGES)('lets a volume that was %j become %j under a new name, or once it is released', (before, after) => {
  const spec = appWith({ data: before });
  expect(
    refusalOf(stateOf(reservationOf(before.class), spec), { next: after }, { keepsVolumes: true }),
  ).toBeUndefined();
  expect(refusalOf(stateOf(reservationOf(before.class, { state: 'released' }), spec), { data: after })).toBeUndefined();
});

it.each(CHANGES)('refuses to turn the shared volume %j into %j, except under a new name', (before, after, message) => {
  expect(releaseRefusalOf(before.class, { data: after })).toContain(message);
  expect(releaseRefusalOf(before.class, { data: after }, 'rollback')).toContain(message);
  expect(releaseRefusalOf(before.class, { data: before })).toBeUndefined();
  expect(releaseRefusalOf(before.class, { next: after })).toBeUndefined();
});

it('refuses to shrink or remove a network volume, whatever the agent reports', () => {
  const state = stateOf(reservationOf('cloud'), appWith({ data: CLOUD }));
  const smaller = { data: { ...CLOUD, size: '500M' } };
  expect(refusalOf(state, smaller)).toContain('from 1024 MB to 500 MB');
  expect(refusalOf(state, { next: CLOUD })).toContain('cannot remove or rename');
  expect(releaseRefusalOf('cloud', smaller)).toContain('cannot shrink');
});

it('protects a network volume that has outlived its definition, but not one with "protect: false"', () => {
  const reservation = reservationOf('cloud');
  expect(protectionOf(stateOf(reservation), reservation, 'data')).toBe(true);
  const cache = appWith({ data: { ...CLOUD, protect: false } });
  expect(protectionOf(stateOf(reservation, cache), reservation, 'data')).toBe(false);
});
