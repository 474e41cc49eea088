import { describe, expect, it, test } from 'vitest';
import { appWithNamedPortsSchema } from '../../../../src/services/formats/marathon/file-schemas.js';
import { type ReadAppOptions, readApp } from '../../../../src/services/formats/marathon/read-app.js';
import { expandApp } from '../../../../src/services/formats/marathon/short-forms.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { changesReservation } from '../../../../src/services/spec/rules/resident-rules.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

const data = { containerPath: 'data', mode: 'RW', persistent: { size: 10 } };
const withVolumes = (...volumes: object[]) => ({ container: { type: 'MESOS', volumes } });
const db = { id: '/shop/db', cmd: 'serve', ...withVolumes(data) };

function read(json: object, options: Partial<ReadAppOptions> = {}): AppSpec {
  const spec = readApp(json, { isPartial: false, ...options });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.errors));
  return spec;
}

function validationErrors(json: object, options: Partial<ReadAppOptions> = {}): readonly string[] {
  const spec = readApp(json, { isPartial: false, ...options });
  return isSpecErrors(spec) ? spec.errors.map(({ at, why }) => `${at.join('.')}: ${why}`) : [];
}

describe('an app with persistent volumes', () => {
  it('replaces half of its instances at a time, and waits for their agents', () => {
    expect(read(db)).toMatchObject({
      upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
      unreachableStrategy: 'disabled',
    });
  });

  it('reserves for its own role, the group\'s enforced role or "marathon", and keeps that role', () => {
    expect(read(db).role).toBe('marathon');
    expect(read(db, { enforceRole: true }).role).toBe('shop');
    expect(validationErrors({ ...db, role: 'other' }, { enforceRole: true })).toEqual([
      'role: the group enforces its role: use shop',
    ]);
    const existing = read({ ...db, role: 'slave_public' });
    expect(read(db, { existing }).role).toBe('slave_public');
  });

  test.each<[object, string]>([
    [{ role: '*' }, 'role: cannot reserve resources'],
    [{ instances: 1001 }, 'instances: '],
    [{ rollout: { canary: 1 } }, 'rollout.canary: '],
    [{ upgradeStrategy: { maximumOverCapacity: 1 } }, 'upgradeStrategy.maximumOverCapacity: '],
    [{ unreachableStrategy: {} }, 'unreachableStrategy: '],
    [
      withVolumes({ ...data, containerPath: '/var/lib/db' }),
      'container.volumes.0.containerPath: must be an unused name',
    ],
    [withVolumes({ ...data, containerPath: 'stdout' }), 'container.volumes.0.containerPath: must be an unused name'],
    [withVolumes({ ...data, containerPath: 'd'.repeat(220) }), 'longer than 255 bytes'],
    [withVolumes(data, data), 'container.volumes.1.containerPath: another volume'],
  ])('is refused with %j', (change, fault) => {
    expect(validationErrors({ ...db, ...change })).toContainEqual(expect.stringContaining(fault));
  });

  test.each<[object, string]>([
    [{ role: 'shop' }, 'role: cannot change while the app has persistent volumes'],
    [withVolumes(), 'container.volumes: persistent volumes cannot be removed'],
  ])('cannot change to %j', (change, error) => {
    expect(validationErrors(change, { existing: read(db), isPartial: true })).toEqual([expect.stringContaining(error)]);
  });

  test.each<object>([
    { mem: 256 },
    { portDefinitions: [{}, {}] },
    withVolumes({ ...data, persistent: { size: 20 } }),
    withVolumes(data, { ...data, containerPath: 'log' }),
  ])('changes its reservation with %j', (change) => {
    const existing = read(db);
    expect(changesReservation(read(change, { existing, isPartial: true }), existing)).toBe(true);
    expect(changesReservation(read({ cmd: 'other' }, { existing, isPartial: true }), existing)).toBe(false);
  });

  it('can change its command, instance count and host volumes', () => {
    const change = { cmd: 'other', instances: 3, ...withVolumes({ containerPath: 'etc', hostPath: '/etc' }, data) };
    expect(validationErrors(change, { existing: read(db), isPartial: true })).toEqual([]);
  });

  it.each([true, false])('gets its defaults with its first volume (partial update: %s)', (isPartial) => {
    const stopped = { id: db.id, cmd: 'serve', instances: 0 };
    const existing = read(stopped);
    expect(read({ ...db, instances: 1 }, { existing, isPartial })).toEqual(read(db));
    expect(changesReservation(read(db), existing)).toBe(true);
    expect(read(db, { existing, isPartial, enforceRole: true }).role).toBe('shop');
    expect(read(db, { existing: read({ ...stopped, role: 'eng' }), isPartial }).role).toBe('eng');
  });

  it('cannot be created by adding volumes to an app with instances', () => {
    const existing = read({ id: db.id, cmd: 'serve' });
    expect(validationErrors(db, { existing })).toEqual([expect.stringContaining('cannot be added')]);
  });
});

describe('volumes in files', () => {
  const expand = (more: object) => expandApp(appWithNamedPortsSchema.parse({ id: 'db', ...more }));

  it('have a name and a size, and keep the app on the host network', () => {
    const spec = read(expand({ cmd: 'serve', ports: { sql: 0 }, volumes: { data: '1G' } }).json);
    expect(spec.container).toMatchObject({ type: 'MESOS', volumes: [{ ...data, persistent: { size: 1024 } }] });
    expect([spec.networks, spec.portDefinitions.length]).toEqual([[{ mode: 'host' }], 1]);
  });

  it('may be a path in an image', () => {
    const { container } = read(expand({ image: 'redis', volumes: { '/var/lib/redis': 10 } }).json);
    expect(container?.volumes).toMatchObject([
      { containerPath: 'var-lib-redis', persistent: { size: 10 } },
      { containerPath: '/var/lib/redis', hostPath: 'var-lib-redis', mode: 'RW' },
    ]);
  });

  it('cannot be combined with container.volumes', () => {
    expect(expand({ ...withVolumes(data), volumes: { log: 10 } }).errors).toMatchObject([{ at: ['volumes'] }]);
  });
});
