/** Tests `task launch --resources` and how those resources are taken from an offer. */
import { describe, expect, it } from 'vitest';
import {
  buildRequestedResources,
  parseTaskResources,
  type ResourceInput,
} from '../../../src/cli/shared/args/task-resources.js';
import { takeResources } from '../../../src/cli/workloads/launch/take-resources.js';
import { Resources } from '../../../src/offers/resources/resources.js';

/** Returns `value`, or throws if it is undefined. */
function present<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the offer is too small');
  return value;
}

const parse = (input: Partial<ResourceInput>) => parseTaskResources({ role: '*', ...input });
const listed = (text: string) => {
  const resources = Resources.parse(text);
  if (!(resources instanceof Resources)) throw new Error(resources.message);
  return resources;
};

describe('--resources', () => {
  it('accepts standard amounts and resources that have no flag of their own', () => {
    expect(parse({})).toEqual({ amounts: { cpus: 0.1, mem: 256, disk: 0 } });
    expect(parse({ resources: 'cpus:0.5;mem:2G' })).toEqual({ amounts: { cpus: 0.5, mem: 2048, disk: 0 } });
    const { amounts, others } = parse({ resources: 'mem:64;ports:[8080-8081];licences:2', cpus: '2', gpus: 1 });
    expect(amounts).toEqual({ cpus: 2, mem: 64, disk: 0, gpus: 1 });
    expect(String(others)).toBe('ports:[8080-8081]; licences:2');
    const json = '[{"name": "cpus", "type": "SCALAR", "scalar": {"value": 3}}]';
    expect(parse({ resources: json }).amounts.cpus).toBe(3);
  });

  it("can request resources reserved to an ancestor of the task's role", () => {
    const { amounts, others } = parse({ resources: 'cpus(eng):2;cpus:1', role: 'eng/web' });
    expect(amounts).toMatchObject({ cpus: 1, mem: 256 });
    expect(others?.scalar('cpus')).toBe(2);
  });

  it.each([
    [{ resources: 'cpus:1', cpus: '2' }, '--resources: cpus is also set by --cpus: specify it only once'],
    [{ resources: 'gpus(*):1', gpus: 1 }, 'also set by --gpus'],
    [{ resources: 'cpus(web):1' }, 'cpus is reserved to the role web: add --role web'],
    [{ resources: ' ' }, '--resources: no resources specified'],
    [{ resources: 'cpu:1' }, 'did you mean cpus?'],
    [{ resources: 'ports:8080' }, 'ports must be ranges'],
    [{ resources: 'cpus=1' }, 'invalid resource "cpus=1": expected name:value'],
    [{ resources: '[{"name": "cpus"}]' }, '--resources: '],
    [{ cpus: '0' }, '--cpus: "0" is not a number'],
  ])('%j is refused', (input, message) => {
    expect(() => parse(input)).toThrow(message);
  });
});

describe('takeResources', () => {
  const offer = listed('cpus:4;cpus(web):1;mem:1024;ports:[31000-31009];licences:3');
  const take = (text: string, from = offer) => takeResources(from, listed(text));

  it('takes reserved resources first, and exactly the requested ports', () => {
    const taken = present(take('cpus:2;mem:100;ports:[31001-31002, 31005-31005];licences:1'));
    expect(taken.resources.map(({ name, scalar, ranges }) => [name, scalar?.value ?? ranges?.range])).toEqual([
      ['cpus', 1],
      ['cpus', 1],
      ['mem', 100],
      [
        'ports',
        [
          { begin: 31001, end: 31002 },
          { begin: 31005, end: 31005 },
        ],
      ],
      ['licences', 1],
    ]);
    expect(taken.left.scalar('cpus')).toBe(3);
    expect(taken.left.ranges('ports')).toEqual([31000, 31000, 31003, 31004, 31006, 31009]);
  });

  it('returns undefined if the offer covers the request only in part', () => {
    for (const text of ['cpus:5.1', 'ports:[31009-31010]', 'cpus(web):2', 'other:1'])
      expect(take(text)).toBeUndefined();
    expect(take('cpus(web):1')?.left.reserved().isEmpty).toBe(true);
  });

  it('takes revocable cpus only for a revocable request', () => {
    const wanted = buildRequestedResources({ amounts: { cpus: 1, mem: 0, disk: 0 } }, true);
    expect(takeResources(offer, wanted)).toBeUndefined();
    const lent = Resources.of([{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, revocable: {} }]);
    expect(takeResources(lent, wanted)?.left.isEmpty).toBe(true);
    expect(take('cpus:1', lent)).toBeUndefined();
  });

  it('takes a whole persistent volume by id and mounts it at the requested path', () => {
    const volume = (id: string, path: string, value: number) => ({
      name: 'disk',
      type: 'SCALAR' as const,
      scalar: { value },
      reservations: [{ type: 'DYNAMIC' as const, role: 'db' }],
      disk: { persistence: { id }, volume: { mode: 'RW' as const, container_path: path } },
    });
    const disks = Resources.of([volume('one', 'data', 64), volume('two', 'data', 64)]);
    const taken = present(takeResources(disks, Resources.of([volume('two', 'here', 10)])));
    expect(taken.resources).toEqual([volume('two', 'here', 64)]);
    expect(taken.left.entries.map(({ kind }) => kind.disk?.persistence?.id)).toEqual(['one']);
    expect(take('disk:1', disks)).toBeUndefined();
  });
});
