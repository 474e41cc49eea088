/** "Reservations of apps" in src/offers/DESIGN.md. The labels and the form of the id are those of all releases. */
import { describe, expect, it } from 'vitest';
import type { Allocator, OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { resizeResources } from '../../../src/offers/resources/resize.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { ClaimCluster, sumOf } from './claim-cluster.js';
import { ExplainCluster } from './explain/plant.js';
import { agent, framework, NO_USE, newAllocator, res } from './fixtures.js';

const BUILT_IN = 'services-0123456789ab';

/** Returns 1 CPU, the volume `data` and the shared volume `files`, reserved for the role `shop`. */
function reservationOf(id: string, { key = 'marathon_framework_id', instance = 'db.instance-1' } = {}): Resources {
  const labels = [
    { key, value: id },
    { key: 'marathon_task_id', value: instance },
  ];
  const reservations = [{ type: 'DYNAMIC' as const, role: 'shop', labels: { labels } }];
  const one = { type: 'SCALAR' as const, scalar: { value: 1 }, reservations };
  return Resources.of([
    { ...one, name: 'cpus' },
    { ...one, name: 'disk', disk: { persistence: { id: 'data' } } },
    { ...one, name: 'disk', disk: { persistence: { id: 'files' } }, shared: {} },
  ]);
}

const RESERVED = reservationOf(BUILT_IN);
const FREE = res('cpus:4');
const member = (id: string, role = 'shop') => framework(id, [role], { capabilities: ['SHARED_RESOURCES'] });
const textOf = (offers: readonly OfferDecision[]) => String(sumOf(offers));

function offeredTo(client: ReturnType<typeof member>, reserved = RESERVED, prepare?: (allocator: Allocator) => void) {
  const allocator = newAllocator();
  allocator.addAgent(agent('a', FREE.add(reserved)));
  allocator.addFramework(client, NO_USE);
  prepare?.(allocator);
  return textOf(allocator.allocate(undefined, 0).offers);
}

describe('a reservation of the built-in scheduler', () => {
  it.each<[string, (allocator: Allocator) => void]>([
    ['before the scheduler has subscribed', () => undefined],
    ['while the scheduler is disconnected', (one) => one.addFramework({ ...member(BUILT_IN), active: false }, NO_USE)],
    ['with a guarantee', (one) => one.updateQuota('shop', { guarantees: new Map([['cpus', 5]]), limits: new Map() })],
    ['with an offer budget', (one) => one.setOfferBudget('batch', { role: 'shop', offers: 1 }, 1_000)],
  ])('is not offered to another framework %s', (_, prepare) => {
    expect(offeredTo(member('batch'), RESERVED, prepare)).toBe(String(FREE));
  });

  it('is not offered to a framework of a subrole', () => {
    expect(offeredTo(member('batch', 'shop/batch'))).toBe(String(FREE));
  });

  it.each([BUILT_IN, 'services-ba9876543210'])('is offered to the scheduler under the id %s', (id) => {
    expect(offeredTo(member(id))).toBe(String(FREE.add(RESERVED)));
  });

  it('gives up only the volume that a framework of its role names', () => {
    const labels = {
      labels: [
        { key: 'mesoctl.volume', value: 'data' },
        { key: 'other', value: 'files' },
      ],
    };
    const naming = (client: ReturnType<typeof member>) => offeredTo({ ...client, info: { ...client.info, labels } });
    expect(naming(member('batch'))).toBe(String(FREE.add(RESERVED.persistentVolumes().nonShared())));
    expect(naming(member('batch', 'bank'))).toBe(String(FREE));
  });

  it('is in no offer of a claimed agent', () => {
    const cluster = new ClaimCluster();
    const [big, small] = [
      { frameworkId: 'big', role: 'shop/big' },
      { frameworkId: 'small', role: 'shop/small' },
    ];
    for (const { frameworkId, role } of [big, small]) cluster.allocator.addFramework(member(frameworkId, role), NO_USE);
    cluster.allocator.addAgent(agent('a', FREE.add(RESERVED)));
    const task = cluster.start(small, 'a', 'cpus:1');
    cluster.claim(big, 'cpus:4');
    const offers = [200_000, 5_000, 0, 0].flatMap((ms) => {
      const made = cluster.run(ms);
      cluster.declineAll();
      return made;
    });
    cluster.finish(task);
    offers.push(...cluster.run(1000));
    expect(new Set(offers.map(({ claim }) => claim ?? 'shared'))).toEqual(new Set(['backfill', 'shared', 'ready']));
    expect(String(sumOf(offers).reserved())).toBe('{}');
  });

  it('is not rescinded for another framework', () => {
    const { allocator } = new ExplainCluster()
      .agent('a', RESERVED)
      .framework(BUILT_IN, ['shop'])
      .allocate()
      .framework('batch', ['shop']);
    const resources = RESERVED.nonShared().allocatedTo('shop');
    expect(allocator.isAwaited({ frameworkId: BUILT_IN, agentId: 'a', resources }, 0)).toBe(false);
  });

  it('is the reason that another framework is given', () => {
    const cluster = new ExplainCluster().agent('a', FREE.add(RESERVED)).framework('batch', ['shop']);
    const answer = cluster.ask({ frameworkId: 'batch', wanted: res('cpus:5') });
    expect(answer.reasons).toMatchObject([
      { code: 'RESERVED', message: expect.stringContaining('cpus 1 for apps of role shop') },
    ]);
    expect(answer.commands).toEqual(['mesoctl volume list']);
  });

  it('can be used to resize only the task of its own instance', () => {
    const grow = (from: Resources) => resizeResources(from.allocatedTo('shop'), new Map([['cpus', 2]]), RESERVED);
    expect(grow(res('cpus:1'))).toMatchObject({ code: 'conflict' });
    expect(grow(reservationOf(BUILT_IN, { instance: 'db.instance-2' }))).toMatchObject({ code: 'conflict' });
    expect(grow(RESERVED)).toBeInstanceOf(Resources);
  });
});

it.each([
  ['of Marathon', reservationOf('5d1c0e52-7a3b-4c1d-9e2f-0123456789ab-0000')],
  ['of a framework with a similar id', reservationOf('services-production')],
  ['of a framework with a longer id', reservationOf(`${BUILT_IN}-0000`)],
  ['with a similar label', reservationOf(BUILT_IN, { key: 'framework_id' })],
])('offers a reservation %s to its whole role', (_, reserved) => {
  expect(offeredTo(member('batch'), reserved)).toBe(String(FREE.add(reserved)));
});
