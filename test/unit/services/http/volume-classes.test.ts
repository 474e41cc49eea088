/** The key `class` in files, in plans and through the APIs. */
import { describe, expect, it } from 'vitest';
import { applyVolumeFlags } from '../../../../src/cli/workloads/app/volume-request.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { toProjectDocument } from '../../../../src/services/formats/native/print-project.js';
import { toAppRequest } from '../../../../src/services/formats/write-files.js';
import { warnOfLocalData } from '../../../../src/services/plan/network-volumes.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { toRollbackSpec, withProjectProtectionOf } from '../../../../src/services/spec/completion/rollback-spec.js';
import { listMounts } from '../../../../src/services/spec/mounts.js';
import { listLocalData, volumeDiskOf } from '../../../../src/services/spec/network-volumes.js';
import { convertFile, writeProject } from '../../compose/compose-directory.js';
import { appOf, ProjectCluster } from '../plan/project-cluster.js';
import { errorsOf, expectFaithfulDocument, read, valid } from '../spec/native/documents.js';
import { startNativePort, WEB } from './native-fixture.js';

const CLOUD = { size: '1G', class: 'cloud' };
const appWith = (keys: object, others: object = {}) => ({ ...WEB, volumes: { data: keys, ...others } });
const podWith = (keys: object, others: object = {}) => ({
  ...{ kind: 'pod', name: 'db' },
  containers: { db: { cmd: 'serve', volumes: { data: keys, ...others } } },
});
const projectWith = (keys: object, mounts: object = {}, volumes: object = {}) => ({
  ...{ kind: 'project', name: 'shop', volumes: { data: keys, ...volumes } },
  services: { db: { cmd: 'serve', network: 'host', volumes: { db: 'data', ...mounts } } },
});
const specOf = (document: object) => read(document) as AppSpec;

function warningsOf(cluster: ProjectCluster, document: object, text: string): readonly string[] {
  const { services, warnings } = cluster.plan(document);
  return [...warnings.map(({ why }) => why), ...services.flatMap((one) => one.warnings)].filter((one) =>
    one.includes(text),
  );
}

describe.each([
  ['an app', appWith],
  ['a pod', podWith],
])('the volume of %s', (_, documentOf) => {
  it('stores and prints its class, and takes 1 MB of the agent', () => {
    const spec = specOf(documentOf(CLOUD, { log: '10M' }));
    expect(spec.volumeClasses).toEqual({ data: 'cloud' });
    expect(volumeDiskOf(spec)).toBe(11);
    expectFaithfulDocument(spec);
    expect(read(documentOf({ size: '1G' }), { existing: spec })).not.toHaveProperty('volumeClasses');
  });

  it.each([
    [undefined, true],
    [false, false],
  ])('with a class and the key protect %s has the protection %s', (protect, expected) => {
    expect(listMounts(specOf(documentOf({ ...CLOUD, protect }))).map((one) => one.protect)).toEqual([expected]);
  });

  it.each([
    [{ ...CLOUD, disk: 'mount' }, 'cannot select a disk of the agent'],
    [{ ...CLOUD, size: '299M' }, 'at least 300M'],
    [{ host: '/srv', class: 'cloud' }, 'only a volume with "size" has a class'],
  ])('cannot have the keys %j', (keys, message) => {
    expect(errorsOf(documentOf(keys))).toEqual([expect.stringMatching(`volumes.data.*${message}`)]);
  });

  it.each([
    [{}, true],
    [{ log: '10M' }, false],
    [{ srv: { host: '/srv' } }, false],
    [{ srv: { host: '/srv', read_only: true } }, true],
    [{ socket: { host: '/run/db.sock' } }, true],
  ])('with the other mounts %j can move: %s', (others, canMove) => {
    const spec = specOf(documentOf(CLOUD, others));
    expect(listLocalData(spec, () => undefined).length === 0).toBe(canMove);
    expect(warnOfLocalData(spec)).toHaveLength(canMove ? 0 : 1);
  });

  it('keeps its class when a Marathon client updates or renames it', () => {
    const existing = specOf(documentOf(CLOUD));
    const classesAfter = (name: string) => {
      const json = JSON.parse(JSON.stringify(toAppRequest(existing)).replaceAll('"data"', `"${name}"`));
      return valid(readAppOrPod(json, { existing, isPartial: false })).volumeClasses;
    };
    expect(classesAfter('data')).toEqual({ data: 'cloud' });
    expect(classesAfter('other')).toEqual({ other: 'cloud' });
  });
});

it('a volume that a Marathon client drops passes its class to no other', () => {
  const existing = specOf(appWith(CLOUD, { log: '10M' }));
  const json = JSON.parse(JSON.stringify(toAppRequest(specOf({ ...WEB, volumes: { log: '10M' } }))));
  expect(valid(readAppOrPod(json, { existing, isPartial: false }))).not.toHaveProperty('volumeClasses');
});

it.each([
  [appWith({ driver: 'share', name: 'orders', class: 'cloud' }), 'only a volume with "size" has a class'],
  [{ ...appWith(CLOUD), instances: 'all' }, '"all" cannot be combined with persistent volumes'],
  [appWith(CLOUD, { '/again': { size: '1G', name: 'data' } }), 'but differs'],
  [
    { ...appWith(CLOUD), marathon: { unreachableStrategy: { inactiveAfterSeconds: 1, expungeAfterSeconds: 1 } } },
    'must be "disabled"',
  ],
])('refuses the app %j', (document, message) => {
  expect(errorsOf(document)).toContainEqual(expect.stringContaining(message));
});

it('--volume keeps the keys of a volume that it mounts at another path', () => {
  const document = { ...WEB, image: 'db', volumes: { data: { ...CLOUD, protect: false } } };
  applyVolumeFlags(document as Parameters<typeof applyVolumeFlags>[0], { volumes: ['data:/db'] });
  expect(document.volumes).toMatchObject({ '/db': { ...CLOUD, name: 'data', protect: false } });
});

it('a rollback does not restore "protect: false" to a volume that is protected by its class', () => {
  const cache = { ...CLOUD, protect: false };
  expect(toRollbackSpec(specOf(appWith(cache)), specOf(appWith(CLOUD))).volumeProtection).toBeUndefined();
  const planned = (keys: object) => new ProjectCluster().plan(projectWith(keys)).spec;
  expect(withProjectProtectionOf(planned(cache), planned(CLOUD)).volumes.data?.protect).toBeUndefined();
});

it('a Compose file gives a class to a volume, but not to that of a driver', async () => {
  const convert = (keys: string) =>
    convertFile(
      writeProject(`services: {db: {image: a, volumes: ["a:/a"]}}\nvolumes: {a: {x-mesoctl: {${keys}}}}`, {}),
    );
  expect((await convert('class: cloud')).document).toMatchObject({ volumes: { a: CLOUD } });
  const refused = await convert('class: cloud, driver: share').then(JSON.stringify, String);
  expect(refused).toContain('the class provides the storage');
});

describe.each([{}, { per_instance: true }])("a project's volume %j", (kind) => {
  const keys = { ...CLOUD, ...kind };

  it('stores and prints its class', () => {
    const plan = new ProjectCluster().plan(projectWith(keys));
    expect(plan.spec.volumes.data?.storageClass).toBe('cloud');
    expect(appOf(plan, 'db').volumeClasses).toEqual(kind.per_instance && { data: 'cloud' });
    expect(toProjectDocument(plan.spec)).toMatchObject(projectWith(keys));
  });

  it.each([
    [projectWith({ ...keys, size: '299M' }), 'at least 300M'],
    [projectWith(keys, { db: { name: 'data', class: 'other' } }), 'set it in the top-level "volumes"'],
  ])('refuses %j', (document, message) => {
    expect(new ProjectCluster().errorsOf(document)).toEqual([expect.stringContaining(message)]);
  });

  it('needs no key protect, and warns of "protect: false"', () => {
    const cluster = new ProjectCluster();
    cluster.deploy(projectWith(keys));
    expect(warningsOf(cluster, { ...projectWith(keys), backup: { secret: 'shop/backup' } }, 'protected')).toEqual([]);
    expect(warningsOf(cluster, projectWith({ ...keys, protect: false }), 'no longer protected')).toHaveLength(1);
  });

  it.each([
    [CLOUD, 0],
    [{ size: '1G' }, 1],
  ])('next to the shared volume %j warns %i times that it cannot move', (other, count) => {
    const document = projectWith(keys, { log: 'log' }, { log: other });
    expect(warningsOf(new ProjectCluster(), document, 'cannot move')).toHaveLength(count);
  });

  it('restarts its service when it grows', () => {
    const cluster = new ProjectCluster();
    cluster.deploy(projectWith(keys));
    expect(cluster.plan(projectWith(keys)).services).toMatchObject([{ restarts: false }]);
    expect(cluster.plan(projectWith({ ...keys, size: '2G' })).services).toMatchObject([
      { restarts: true, summary: expect.stringContaining('Restarts') },
    ]);
  });
});

it('a shared volume without a class grows without a restart', () => {
  const cluster = new ProjectCluster();
  cluster.deploy(projectWith({ size: '1G' }));
  expect(cluster.plan(projectWith({ size: '2G' })).services).toMatchObject([{ restarts: false }]);
});

it.each([
  ['an app', appWith(CLOUD)],
  ['a project', projectWith(CLOUD)],
])('the key in %s is refused while a master of 0.4.0 could take over', async (_, document) => {
  const { apply, machine, masters } = await startNativePort();
  (machine.view.storageClasses as Map<string, object>).set('cloud', { name: 'cloud' });
  masters.push({ name: 'm2', features: 7 });
  expect(await apply([document])).toMatchObject({
    status: 409,
    text: expect.stringContaining('uses class, but master m2'),
  });
});
