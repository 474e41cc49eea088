/** The boundaries of the rules in src/services/placement/backfill/DESIGN.md. The current time is 0. */
import { describe, expect, it } from 'vitest';
import { planWork } from '../../../../src/services/placement/backfill/planner.js';
import { RoleLimits } from '../../../../src/services/placement/backfill/role-limits.js';
import { SlotGuard, slotDurationOf } from '../../../../src/services/placement/backfill/slot-guard.js';
import { Timeline } from '../../../../src/services/placement/backfill/timeline.js';
import { UNLIMITED_MS } from '../../../../src/services/placement/scheduling-policy.js';
import { appSpec } from '../../../sim/services/specs.js';

const size = (given: object) => ({ cpus: 0, mem: 0, disk: 0, gpus: 0, ...given });
const use = (given: object, endsAt = 10, sparesGpus = false) => ({ amounts: size(given), endsAt, sparesGpus });
const cpuLimit = (cpus: number, ...uses: ReturnType<typeof use>[]) => ({
  total: { cpus, mem: Infinity, disk: Infinity, gpus: Infinity },
  uses,
});

describe('the timeline of an agent', () => {
  const total = { cpus: 8, mem: 8, disk: 8, gpus: 8 };

  it.each(Object.keys(total))('has %s for a task now, after another task, or never', (name) => {
    const timeline = new Timeline(total, [use({ [name]: 5 })], 0);
    expect([3, 4, 9].map((n) => timeline.earliest(use({ [name]: n }), 1, 0, 10))).toEqual([0, 10, Infinity]);
  });

  it('frees resources in the order in which tasks end, and fills a gap before a slot', () => {
    const timeline = new Timeline(
      total,
      [20, 10, 30].map((end) => use({ cpus: 2 }, end)),
      0,
    );
    timeline.reserve(use({ cpus: 8 }), 40, 50);
    expect([4, 6, 8].map((cpus) => timeline.earliest(use({ cpus }), 10, 0, 29))).toEqual([10, 20, Infinity]);
    expect([40, 41].map((end) => timeline.fits(use({ cpus: 8 }), 30, end))).toEqual([true, false]);
  });

  it.each([true, false])('keeps a GPU task from the cpus that a slot needs outside the reserve (%s)', (sparesGpus) => {
    const timeline = new Timeline(total, [], 0);
    timeline.reserve(use({ cpus: 3 }, 10, sparesGpus), 5, 10);
    expect(timeline.fits(use({ cpus: 3, gpus: 1 }), 0, 10)).toBe(!sparesGpus);
  });

  it.each(['disk', 'gpus'])('ignores overcommitted %s for a task that needs none', (name) => {
    expect(new Timeline(total, [use({ [name]: 9 })], 0).fits(use({ cpus: 1 }), 0, 1)).toBe(true);
  });

  it.each(['cpus', 'mem'])('keeps half of its %s for its GPUs', (name) => {
    const run = (n: number) => use({ [name]: n }, 10, true);
    const largestBeside = (uses: ReturnType<typeof use>[], gpus = 2) =>
      [8, 7, 6, 5, 4, 3, 2, 1].find((n) => new Timeline({ ...total, gpus }, uses, 0).fits(run(n), 0, 1));
    expect(largestBeside([])).toBe(8);
    expect(largestBeside([run(1)])).toBe(3);
    expect(largestBeside([run(1)], 0)).toBe(7);
    expect(largestBeside([run(1), use({ [name]: 2 })])).toBe(3);
    expect(largestBeside([run(1), use({ [name]: 3, gpus: 1 })])).toBe(2);
  });

  it.each([
    [10, 0, true],
    [11, 0, false],
    [20, 20, true],
    [21, 20, false],
  ])('backfills until %i before a slot with an unknown start of at least %i: %s', (end, notBefore, expected) => {
    const timeline = new Timeline(total, [use({ cpus: 1 }, UNLIMITED_MS), use({ cpus: 1 }, 10)], 0);
    timeline.reserve(use({ cpus: 8 }), UNLIMITED_MS, UNLIMITED_MS + 5, 1, notBefore);
    expect(timeline.fits(use({ cpus: 1 }), 0, end)).toBe(expected);
  });
});

describe('the limits of a role', () => {
  const need = (cpus: number, nodes = 1) => ({ amounts: size({ cpus }), nodes });

  it.each([
    [2, 0],
    [3, 10],
    [4, 20],
    [5, Infinity],
  ])('let a gang of %i start at %d', (nodes, start) => {
    const limits = new RoleLimits([cpuLimit(4, use({ cpus: 2 })), cpuLimit(9, use({ cpus: 6 }, 20))], 0);
    const gang = need(1, nodes);
    expect(limits.earliest(gang, 1, 0, 99)).toBe(start);
    expect([limits.hasRoom(gang), limits.isExceededBy(gang)]).toEqual([start === 0, start === Infinity]);
    expect([limits.appliesTo(gang), limits.appliesTo(use({ mem: 1 }))]).toEqual([true, false]);
  });

  it.each([
    ['an app', Infinity, false],
    ['an older task without a limit', UNLIMITED_MS + 4, false],
    ['a newer task without a limit', UNLIMITED_MS + 5, true],
    ['a task with a limit', 10, true],
  ])('decide whether a run can wait for %s', (_, endsAt, expected) => {
    expect(new RoleLimits([cpuLimit(4, use({ cpus: 1 }, endsAt))], 0).fitsBesideOlder(need(4), 5)).toBe(expected);
  });
});

describe('a slot for all 4 cpus of a1 in a minute', () => {
  const short = { limitMs: 60_000 - slotDurationOf(false, 0) };
  const app = { isLongRunning: true };

  /** The slot has rank 1 and priority 50. The demand is for tasks of one cpu, with the same priority. */
  function setUp({ limit = Infinity, pins = 0, rank = 2, slot = {}, traits = {}, work = {} }) {
    const big = { id: 'big', amounts: size({ cpus: 4000 }), nodes: 1, durationMs: 10, priority: 50, ...work };
    const pinned = new Map([['a1', pins]]);
    const guard = new SlotGuard({
      now: 0,
      slots: [{ work: big, agents: [{ id: 'a1' }], start: 60_000, rank: 1, isDue: false, ...slot } as never],
      ranks: new Map([['key', rank]]),
      readLimits: () => new RoleLimits([cpuLimit(limit * 1000)], 0),
      timelineOf: (_, added) => new Timeline(size({ cpus: 4000, mem: 1e9 }), added, 0),
      gpuRuleOf: () => 'none',
      pinsOf: () => pinned,
    });
    const own = { claimKey: 'key', priority: 50, ...traits };
    return {
      guard,
      demand: { id: 'small', spec: appSpec('/small', { cpus: 1 }), waiting: [{}, {}], traits: own } as never,
    };
  }

  it.each([
    [0, 'a1', {}],
    [4, 'a1', { traits: short }],
    [0, 'a1', { traits: { limitMs: short.limitMs + 1 } }],
    [2, 'a1', { pins: 2 }],
    [9, 'a1', { rank: 0 }],
    [9, 'a1', { traits: { priority: 51 } }],
    [9, 'a1', { rank: 0, slot: { promise: 60_000 } }],
    [9, 'a1', { traits: app }],
    [0, 'a1', { traits: app, work: { priority: 51 } }],
    [9, 'a1', { traits: app, work: { priority: 51 }, slot: { waitWindow: { cutoff: 1 } } }],
    [0, 'a1', { traits: app, work: { durationMs: Infinity } }],
    [9, 'a1', { traits: app, work: { durationMs: Infinity }, rank: 0 }],
    [9, 'a1', { traits: app, work: { durationMs: Infinity }, slot: { isDue: true } }],
    [9, 'a2', {}],
    [2, 'a2', { limit: 6 }],
    [6, 'a2', { limit: 6, traits: short }],
    [0, 'a2', { limit: 5, traits: { gangId: 'g' } }],
    [9, 'a2', { limit: 6, slot: { agents: [] } }],
    [9, 'a2', { limit: 6, work: { amounts: size({ mem: 1 }) } }],
  ])('allows %i of 9 tasks on %s with %o', (expected, agentId, given) => {
    const { demand, guard } = setUp(given);
    let count = 0;
    for (; count < 9 && guard.allows(demand, agentId); count++) guard.placed(demand, agentId);
    expect([count, guard.hasRefused]).toEqual([expected, expected < 9]);
  });

  it.each([true, false])('belongs to its own work until that is placed (due: %s)', (isDue) => {
    const { demand, guard } = setUp({ slot: { isDue } });
    const big = { ...(demand as object), id: 'big' } as never;
    const state = () => [guard.isPlannedOn(big, 'a1'), guard.allows(demand, 'a1')];
    expect(state()).toEqual([isDue, false]);
    guard.placed(big, 'a1');
    expect(state()).toEqual([false, true]);
  });
});

describe.each([
  ['an agent', 4, 100],
  ['a quota limit', 100, 4],
])('a vacancy of 2 CPUs beside a run of 2, within %s of 4', (_, agentCpus, quotaCpus) => {
  const total = size({ cpus: agentCpus });
  const agents = [{ id: 'n0', host: 'n0', isDraining: false, attributes: [], total }];
  const uses = [use({ cpus: 2 }, Infinity), use({ cpus: 2 }, 10)];
  const vacancies = [{ agentId: 'n0', amounts: size({ cpus: 2 }), usesQuota: true }];
  const run = (cpus: number) => ({ id: 'run', priority: 50, nodes: 1, durationMs: 5, amounts: size({ cpus }), agents });
  const app = (cpus: number) => ({ ...run(cpus), id: '/app', durationMs: Infinity, vacancies });

  it.each([
    ['is free for a larger replacement, and kept from a run until then', [app(3), run(1)], [10, 10]],
    ['is kept from a run ahead of the app', [run(3), app(2)], [Infinity, 0]],
    ['is kept if the replacement has no slot', [app(5), run(3)], [Infinity, Infinity]],
    ['is filled only once', [app(2), app(2), run(1)], [0, 10, Infinity]],
  ])('%s', (_name, work, starts) => {
    const { slots } = planWork({
      now: 0,
      work,
      previous: [],
      offered: new Map(),
      limits: new RoleLimits([cpuLimit(quotaCpus, ...uses)], 0),
      mayPromise: true,
      timelineOf: () => new Timeline(total, uses, 0),
    });
    expect(slots.map(({ start }) => start)).toEqual(starts);
  });
});
