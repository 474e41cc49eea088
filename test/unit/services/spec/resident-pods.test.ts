/** Pods with persistent volumes follow the rules of apps, and errors use the pod's field paths. */
import { expect, test } from 'vitest';
import { readPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

const exec = { command: { shell: 'true' } };
const volumeMounts = [
  { name: 'tmp', mountPath: 'tmp' },
  { name: 'data', mountPath: 'data' },
];
const main = { name: 'main', exec, resources: { cpus: 1 }, volumeMounts };
const volumesOf = (persistent: object | undefined, name = 'data') => [{ name: 'tmp' }, { name, persistent }];
const DB = { id: '/db', containers: [main], volumes: volumesOf({ size: 10 }) };

function specOf(json: object, existing?: AppSpec): AppSpec {
  const spec = readPod(json, { existing });
  if (isSpecErrors(spec)) throw new Error(spec.details.map(({ errors, path }) => `${path}: ${errors}`).join('\n'));
  return spec;
}

test('a resident pod gets the role and strategies of a resident app, and round-trips', () => {
  const spec = specOf(DB);
  expect(spec).toMatchObject({
    role: 'marathon',
    upgradeStrategy: { maximumOverCapacity: 0 },
    unreachableStrategy: 'disabled',
    container: { volumes: [{ containerPath: 'data', persistent: { size: 10, type: 'root' } }] },
  });
  expect(specOf(writePod(spec), spec)).toEqual(spec);
});

test.each([
  ['/volumes(1)/persistent/size: must be more than 0', { volumes: volumesOf({ size: 0 }) }],
  ['/volumes(1)/name: must be an unused name in the task sandbox', { volumes: volumesOf({ size: 1 }, 'stdout') }],
  ['/volumes(1)/name: this name is reserved', { volumes: volumesOf({ size: 1 }, 'volumes') }],
  ['/role: cannot reserve resources', { role: '*' }],
  [
    '/scheduling/upgrade/maximumOverCapacity: must be 0 with',
    { scheduling: { upgrade: { minimumHealthCapacity: 1, maximumOverCapacity: 1 } } },
  ],
])('rejects a resident pod with the error %s', (why, given) => {
  expect(() => specOf({ ...DB, ...given })).toThrow(why);
});

test.each([
  ['/volumes: persistent volumes cannot be removed', { volumes: volumesOf(undefined) }],
  ['/role: cannot change', { role: 'other' }],
])('rejects an update of a resident pod with the error %s', (why, given) => {
  expect(() => specOf({ ...DB, ...given }, specOf(DB))).toThrow(why);
});

test('a resident pod may change its resources, ports and volume sizes', () => {
  const containers = [{ ...main, resources: { cpus: 2 }, endpoints: [{ name: 'http' }] }];
  expect(specOf({ ...DB, containers, volumes: volumesOf({ size: 11 }) }, specOf(DB)).cpus).toBeGreaterThan(2);
});

test('a pod may split its reservation among other containers, but cannot gain a persistent volume', () => {
  const containers = ['a', 'b'].map((name) => ({ ...main, name, resources: { cpus: 0.5, mem: 64 } }));
  expect(specOf({ ...DB, containers }, specOf(DB)).pod?.containers).toHaveLength(2);
  expect(() => specOf(DB, specOf({ ...DB, volumes: volumesOf(undefined) }))).toThrow('cannot be added');
});
