/** Random claims, plans, launches and failures, also between the slices of a run. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import type { OfferDecision } from '../../../src/offers/allocator/allocator.js';
import type { HierarchicalAllocator } from '../../../src/offers/allocator/hierarchical-allocator.js';
import type { ClaimKey, ClaimRequest } from '../../../src/offers/claims/types.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { Keep } from '../../../src/offers/sharing/keeps.js';
import { KEEP_MS, OFFER_ANSWER_MS } from '../../../src/offers/timing.js';
import { ClaimCluster, isOf, sumOf } from './claim-cluster.js';
import { agent, framework, NO_USE, res } from './fixtures.js';

const SHAPES = ['cpus:4;mem:512;ports:[1-4]', 'cpus:2;cpus(eng):2;mem:256', 'cpus:8;mem:1024;ports:[1-9]'];
const ANY_TWO_PORTS = Resources.of([{ name: 'ports', type: 'SCALAR', scalar: { value: 2 } }]);
const PIECES = [
  res('cpus:1').add(ANY_TWO_PORTS),
  ...['cpus:4;mem:256', 'cpus:2;mem:64', 'cpus:3;ports:[1-1]'].map(res),
];
const TASKS = ['cpus:1;mem:64', 'cpus:2;ports:[1-2]', 'cpus:3;cpus(eng):2;mem:256'].map(res);
const ROLES: Readonly<Record<string, string[]>> = { f0: ['eng/a', 'ops'], f1: ['eng/b'], f2: ['ops', 'eng'] };
const KEYS = Object.entries(ROLES).flatMap(([frameworkId, roles]) => roles.map((role) => ({ frameworkId, role })));
const AGENTS = ['a0', 'a1', 'a2', 'a3'];
/** No hold is paused before this time, unless it waits for a long-running task. */
const FIRST_ATTEMPT_MS = 600_000;
const QUOTA_ROLES = ['eng', 'ops'];

const pick = <Item>(items: readonly Item[], n: number) => items[n % items.length] as Item;
const isUnder = (role: string, top: string) => role === top || role.startsWith(`${top}/`);

class Model extends ClaimCluster {
  readonly requests = new Map<ClaimKey, Pick<ClaimRequest, 'piece' | 'count' | 'together' | 'onePerAgent'>>();
  readonly limits = new Map<string, number>();
  /** The agents on which a long-running task has run since the last complete run. */
  readonly hadServices = new Set<string>();

  constructor(seed: number) {
    super({ seed, ...pick([{}, { roleSorter: 'random' as const }, { maxOffersPerFramework: 2 }], seed) });
    for (const [id, roles] of Object.entries(ROLES)) this.allocator.addFramework(framework(id, roles), NO_USE);
    for (const [i, id] of AGENTS.entries()) this.allocator.addAgent(agent(id, pick(SHAPES, i)));
  }

  repeat(): void {
    for (const [key, { piece, ...more }] of this.requests) this.claim(key, piece, more);
  }

  clear(matches: (item: OfferDecision) => boolean): void {
    this.declineAll(matches);
    for (const task of this.tasks) if (matches(task)) this.finish(task);
  }

  get keeps() {
    return [...(this.allocator as HierarchicalAllocator).sharing.keeps.byAgent.values()].flat();
  }

  statuses() {
    return KEYS.flatMap((key) => this.allocator.claims.status(key) ?? []);
  }

  /** Returns the cpus that count against a role's limit. */
  consumed(top: string): number {
    const agents = [...this.allocator.snapshot().agents.values()];
    const charged = Resources.sum(agents.map(({ offeredOrAllocated }) => offeredOrAllocated.unreserved()));
    const reserved = Resources.sum(agents.map(({ total }) => total.reservedTo(top)));
    return charged
      .filter(({ allocationRole = '' }) => isUnder(allocationRole, top))
      .add(reserved)
      .scalar('cpus');
  }

  override slice(budget?: number, agentIds?: ReadonlySet<string>) {
    const allowed = [...this.limits].map(([role, limit]) => [role, Math.max(limit, this.consumed(role))] as const);
    for (const { agentId, isLongRunning } of this.tasks) if (isLongRunning) this.hadServices.add(agentId);
    const result = super.slice(budget, agentIds);
    for (const [role, cpus] of allowed) assert(this.consumed(role) <= cpus, `${role} exceeds its limit`);
    for (const [key, { piece, count, together }] of this.requests) {
      const agents = this.allocator.claims.status(key)?.agents ?? [];
      const cpus = piece.scalar('cpus');
      const ready = result.offers.filter((offer) => offer.claim === 'ready' && isOf(key, offer));
      if (together && ready.length > 0)
        assert(sumOf(ready).scalar('cpus') >= count * cpus, 'a gang is offered in part');
      // Quota can keep a claim from holding what is free, and so can a pause.
      const mayPause = this.nowMs >= FIRST_ATTEMPT_MS || agents.some(({ agentId }) => this.hadServices.has(agentId));
      if (this.limits.size > 0 || mayPause) continue;
      const lacking = agents
        .filter(({ held, pieces }) => held.scalar('cpus') < pieces * cpus)
        .map(({ agentId }) => agentId);
      const leaked = result.offers.filter(
        (offer) =>
          !isOf(key, offer) &&
          lacking.includes(offer.agentId) &&
          this.offers.has(offer) &&
          !this.keeps.some((keep) => keep.offer?.resources === offer.resources),
      );
      assert.equal(sumOf(leaked).allocatableTo(key.role).scalar('cpus'), 0, 'claimed cpus went to another framework');
    }
    return result;
  }

  checkClaims(): void {
    const statuses = this.statuses();
    const chosen = statuses.flatMap(({ agents }) => agents.map(({ agentId }) => agentId));
    assert.equal(new Set(chosen).size, chosen.length, 'an agent serves two claims');
    const { agents } = this.allocator.snapshot();
    for (const id of chosen) assert(agents.get(id)?.active, 'an inactive agent is chosen');
  }

  /** Checks the accounting between runs. */
  checkSums(): void {
    const claimed = AGENTS.flatMap((agentId) => {
      const hold = this.allocator.claims.heldOn(agentId);
      return hold === undefined ? [] : [{ ...hold, agentId }];
    });
    const kept = this.keeps.map(({ agent, client, held }) => ({
      agentId: agent.id,
      role: client.role.path,
      resources: held,
    }));
    const holds = [...claimed, ...kept];
    for (const [id, { total, available }] of this.allocator.snapshot().agents) {
      const taken = sumOf([...this.tasks, ...this.offers, ...holds].filter(({ agentId }) => agentId === id));
      assert(taken.add(available).equals(total), `${id} lost or gained resources`);
    }
    for (const { name, held } of this.allocator.roles())
      assert.deepEqual(held, sumOf(holds.filter(({ role }) => isUnder(role, name))).scalars());
  }

  /** Finishes the run in progress and makes a full one. `explain` ignores skip bits, so it exposes stale ones. */
  settle(afterMs: number): void {
    this.run(afterMs);
    this.hadServices.clear();
    this.run();
    // What a keep has gained waits until the framework has had time to answer its earlier offer.
    const isInGrace = ({ offer }: Keep) => offer !== undefined && offer.rescindAtMs > this.nowMs;
    const hasGained = ({ agent, client }: Keep) =>
      this.keeps.some((keep) => keep.agent === agent && keep.client === client && !keep.held.isEmpty);
    for (let waits = 0; waits < 3 && this.keeps.filter(isInGrace).some(hasGained); waits++) this.run(OFFER_ANSWER_MS);
    this.checkSums();
    if (this.limits.size > 0) return;
    const now = { monotonicMs: this.nowMs, unixMs: this.nowMs };
    for (const key of KEYS)
      assert.equal(
        this.allocator.explain({ ...key, wanted: res('cpus:1') }, now).available,
        0,
        'free cpus are not offered',
      );
  }

  /** Ends all tasks, offers, filters and pauses. */
  reset(): void {
    this.run();
    this.clear(() => true);
    for (const id of AGENTS) this.allocator.activateAgent(id);
    for (const id of Object.keys(ROLES)) resume(this, id);
  }
}

function resume({ allocator }: Model, id: string): void {
  allocator.activateFramework(id);
  allocator.setBackPressure(id, false);
  allocator.reviveRoles(id, []);
}

const STEPS = {
  claim(model, a, b) {
    model.requests.set(pick(KEYS, a), {
      piece: pick(PIECES, b),
      count: 1 + (a % 3),
      together: b % 3 > 0,
      onePerAgent: b % 5 > 1,
    });
    model.repeat();
  },
  recount(model, a, b) {
    const request = model.requests.get(pick(KEYS, a));
    if (request !== undefined) model.requests.set(pick(KEYS, a), { ...request, count: 1 + (b % 3) });
    model.repeat();
  },
  release(model, a) {
    model.requests.delete(pick(KEYS, a));
    model.allocator.claims.release(pick(KEYS, a));
  },
  pin(model, a, b) {
    const pieces = AGENTS.filter((_, i) => (b >> i) & 1).map((id) => [id, 1] as const);
    model.allocator.claims.pin(pick(KEYS, a), new Map(pieces), Resources.empty);
  },
  slice: (model, a, b) => model.slice(1 + a, b % 2 === 0 ? undefined : new Set([pick(AGENTS, a)])),
  run: (model, a) => model.settle(pick([0, 1000, 6000, 3_600_000], a)),
  launch(model, a, b) {
    if (model.offers.size === 0) return;
    const offer = pick([...model.offers], a);
    const task = pick(TASKS, b);
    model.answer(offer, task.subtract(task.subtract(offer.resources.unallocated())), pick([0, 5000], b), b % 7 === 0);
  },
  decline: (model, a, b) => model.declineAll((offer) => isOf(pick(KEYS, a), offer), pick([0, 5000, 1e9], b)),
  finish: (model, a, b) =>
    model.tasks.size > 0 && model.finish(pick([...model.tasks], a), pick(['finished', 'failed', 'killed'] as const, b)),
  agent(model, a, b) {
    const id = pick(AGENTS, a);
    if (b % 4 === 0) return model.allocator.activateAgent(id);
    if (b % 4 === 1) return model.allocator.deactivateAgent(id);
    model.clear(({ agentId }) => agentId === id);
    if (b % 4 === 2) return model.allocator.updateAgent(id, { total: res(pick(SHAPES, b)) });
    model.allocator.removeAgent(id);
    model.allocator.addAgent(agent(id, pick(SHAPES, b)));
  },
  pause({ allocator }, a, b) {
    const { frameworkId, role } = pick(KEYS, a);
    if (b % 3 === 0) allocator.deactivateFramework(frameworkId);
    else if (b % 3 === 1) allocator.suppressRoles(frameworkId, [role]);
    else allocator.setBackPressure(frameworkId, true);
  },
  resume: (model, a) => resume(model, pick(KEYS, a).frameworkId),
  resubscribe(model, a, b) {
    const { allocator } = model;
    const key = pick(KEYS, a);
    const id = key.frameworkId;
    model.clear(({ frameworkId }) => frameworkId === id);
    if (b % 2 === 0) {
      allocator.removeFramework(id);
      allocator.addFramework(framework(id, []), NO_USE);
    } else allocator.updateFramework(framework(id, []));
    allocator.updateFramework(framework(id, ROLES[id]));
    assert.equal(allocator.claims.status(key), undefined);
  },
  quota(model, a, b) {
    const role = pick(QUOTA_ROLES, a);
    const limit = b % 14;
    model.limits.set(role, limit);
    model.allocator.updateQuota(role, {
      guarantees: new Map([['cpus', Math.min(limit, a % 7)]]),
      limits: new Map([['cpus', limit]]),
    });
  },
} satisfies Record<string, (model: Model, a: number, b: number) => unknown>;

type StepName = keyof typeof STEPS;
const FREQUENT: StepName[] = ['claim', 'slice', 'slice', 'run', 'launch', 'launch', 'decline', 'finish'];

/** A sequence in which a claim holds unreserved cpus first, but fits its limit only with the reserved ones. */
const RESERVATION_FREED_LATE: [number, [StepName, number, number][]] = [
  474001409,
  [
    ['claim', 25, 262],
    ['agent', 26, 233],
    ['run', 0, 0],
    ['quota', 0, 218],
    ['claim', 0, 0],
    ['claim', 305, 218],
    ['decline', 267, 0],
    ['slice', 8, 0],
    ['slice', 0, 0],
    ['agent', 306, 127],
  ],
];

/** A sequence in which a turn takes the last cpu of a limit, which a claim in a sibling role needs. */
const TURN_AT_LIMIT: typeof RESERVATION_FREED_LATE = [
  0,
  [
    ['quota', 0, 3],
    ['slice', 0, 0],
    ['launch', 0, 0],
    ['claim', 0, 0],
    ['run', 395, 0],
  ],
];

/** A sequence in which a framework is at its offer limit while its turn is complete. */
const TURN_AT_OFFER_LIMIT: typeof RESERVATION_FREED_LATE = [
  507655880,
  [
    ['claim', 298, 67],
    ['run', 70, 193],
    ['launch', 361, 107],
    ['claim', 37, 30],
    ['finish', 34, 35],
    ['run', 277, 131],
    ['launch', 333, 328],
    ['launch', 56, 239],
    ['run', 389, 388],
    ['claim', 154, 375],
    ['run', 248, 85],
  ],
];

/** Checks the invariants after each step of random sequences, and calls `atEnd` on the emptied cluster. */
async function checkSequences(hasQuota: boolean, atEnd: (model: Model) => void): Promise<void> {
  const names = (Object.keys(STEPS) as StepName[]).filter((name) => hasQuota || name !== 'quota');
  const step = fc.tuple(fc.constantFrom(...FREQUENT, ...FREQUENT, ...names), fc.nat(419), fc.nat(419));
  const property = fc.property(fc.nat(), fc.array(step, { maxLength: 100, size: 'max' }), (seed, steps) => {
    const model = new Model(seed);
    for (const [name, a, b] of steps) {
      STEPS[name](model, a, b);
      model.checkClaims();
    }
    model.reset();
    atEnd(model);
  });
  const examples = hasQuota ? [RESERVATION_FREED_LATE, TURN_AT_LIMIT] : [TURN_AT_OFFER_LIMIT];
  await fc.assert(property, { numRuns: 1000, examples });
}

describe.each([false, true])('claims under random load (quota: %s)', { timeout: 900_000 }, (hasQuota) => {
  it('keep the invariants, and everything is offered again after their release', async () => {
    await checkSequences(hasQuota, (model) => {
      for (const key of KEYS) model.allocator.claims.release(key);
      for (const role of QUOTA_ROLES) model.allocator.updateQuota(role, { guarantees: new Map(), limits: new Map() });
      model.limits.clear();
      model.run();
      model.declineAll();
      for (const { total, available } of model.allocator.snapshot().agents.values()) assert(available.equals(total));
      model.settle(0);
    });
  });

  it('are all offered in turn once tasks have finished, unless they can never fit', async () => {
    await checkSequences(hasQuota, (model) => {
      for (const key of KEYS) model.allocator.claims.pin(key, new Map(), Resources.empty);
      // The places of failed tasks expire first.
      model.nowMs += KEEP_MS.failed;
      for (let round = 0; round < 12 * KEYS.length; round++) {
        model.nowMs += 5000;
        model.repeat();
        const ready = model.run().filter(({ claim }) => claim === 'ready');
        model.declineAll();
        for (const offer of ready)
          STEPS.release(
            model,
            KEYS.findIndex((key) => isOf(key, offer)),
          );
      }
      for (const { state, blocker } of model.statuses())
        assert.match(blocker ?? state, /TOO_LARGE|EXCEEDS_LIMIT|HEADROOM/);
    });
  });
});

const GANG = { frameworkId: 'gang', role: 'ops' };
const STEP_MS = 5000;

/** A gang of whole agents competes with a stream of tasks and with idle frameworks, none of which sets a label. */
const CONTEST = fc.record({
  seed: fc.nat(),
  agents: fc.integer({ min: 2, max: 4 }),
  nodes: fc.integer({ min: 1, max: 4 }),
  stream: fc.constantFrom(GANG, { frameworkId: 'other', role: 'ops' }, { frameworkId: 'other', role: 'eng/a' }),
  taskMs: fc.constantFrom(10_000, 80_000, 200_000, 900_000),
  hasLimits: fc.boolean(),
  /** The number of agents with a task that never terminates. */
  services: fc.constantFrom(0, 0, 1, 4),
  bystander: fc.constantFrom('absent', 'declines', 'hoards'),
  /** Whether the claim is replaced every 30 s. */
  isReplaced: fc.boolean(),
});
type ContestOptions = typeof CONTEST extends fc.Arbitrary<infer Value> ? Value : never;

/** A contest in which the gang refuses turns for more than two minutes. */
const LONG_TASKS: ContestOptions = {
  seed: 0,
  agents: 2,
  nodes: 2,
  stream: { frameworkId: 'other', role: 'eng/a' },
  taskMs: 200_000,
  hasLimits: false,
  services: 0,
  bystander: 'absent',
  isReplaced: false,
};

class Contest extends ClaimCluster {
  readonly #endsAtMs = new Map<OfferDecision, number>();
  #servedAtMs = 0;
  #releasedAtMs = 0;
  hasStarted = false;

  constructor(private readonly options: ContestOptions) {
    super({ seed: options.seed });
    const { agents, bystander, hasLimits, services, stream, taskMs } = options;
    for (const key of new Set([GANG, stream]))
      this.allocator.addFramework(framework(key.frameworkId, [key.role]), NO_USE);
    if (bystander !== 'absent') this.allocator.addFramework(framework('bystander', [stream.role]), NO_USE);
    if (hasLimits && services === 0) this.limitMs = taskMs;
    for (const [i, id] of AGENTS.slice(0, agents).entries()) {
      this.allocator.addAgent(agent(id, 'cpus:4;mem:512'));
      if (i < services) this.#endsAtMs.set(this.start(stream, id, 'cpus:0.1'), Infinity);
      for (const part of [1, 2, 3]) this.#endsAtMs.set(this.start(stream, id, 'cpus:1'), (taskMs * part) / 3);
    }
  }

  step(): void {
    const { agents, isReplaced, nodes, taskMs } = this.options;
    this.nowMs += STEP_MS;
    for (const task of this.tasks)
      if (this.nowMs >= (this.#endsAtMs.get(task) ?? task.startedAtMs + taskMs)) this.finish(task);
    if (isReplaced && this.nowMs % 30_000 === 0) this.allocator.claims.release(GANG);
    this.claim(GANG, 'cpus:4', { count: Math.min(agents, nodes) });
    for (let offers = this.run(); offers.length > 0 && !this.hasStarted; offers = this.run())
      for (const offer of offers) this.#respond(offer);
    this.#check();
  }

  #respond(offer: OfferDecision): void {
    const { bystander, stream } = this.options;
    const fits = offer.resources.scalar('cpus') >= 1 && offer.resources.scalar('mem') > 0;
    if (offer.claim === 'ready') this.hasStarted = true;
    else if (isOf(stream, offer) && offer.claim === undefined && fits) {
      this.answer(offer, res('cpus:1;mem:1'));
      this.#servedAtMs = this.nowMs;
    } else if (offer.frameworkId !== 'bystander' || bystander !== 'hoards')
      this.answer(offer, Resources.empty, STEP_MS);
  }

  #check(): void {
    const { agents, bystander, isReplaced, services, stream, taskMs } = this.options;
    const held = this.allocator.claims.status(GANG)?.agents.map((one) => one.held.scalar('cpus')) ?? [];
    const rivals = bystander === 'absent' ? 1 : 2;
    const fairCpus = (4 * agents) / (stream.role === GANG.role ? rivals + 1 : rivals * 2);
    const isBelowShare = stream !== GANG && sumOf([...this.tasks]).scalar('cpus') < fairCpus;
    if (!isBelowShare || held.every((cpus) => cpus < 1)) this.#servedAtMs = this.nowMs;
    // A claim that is about to start refuses turns until the running tasks end. A service without a label counts as one
    // of them until it is twice as old as they get.
    const maxWaitMs = taskMs < 120_000 ? 120_000 : taskMs * (services === 0 ? 1 : 2);
    assert(this.nowMs - this.#servedAtMs < maxWaitMs, 'a claim keeps a framework below its fair share');
    if (services < agents || isReplaced || held.every((cpus) => cpus === 0)) this.#releasedAtMs = this.nowMs;
    assert(this.nowMs - this.#releasedAtMs <= 600_000, 'a claim keeps holding for tasks that never terminate');
  }
}

it('limits holding in favour of other work, and still starts a gang amid a stream', { timeout: 900_000 }, async () => {
  const property = fc.property(CONTEST, (options) => {
    const { agents, bystander, isReplaced, nodes, services, stream, taskMs } = options;
    const isShort = taskMs < 90_000;
    // Admission refuses a framework that is above its share, which the built-in scheduler handles with its throttle.
    const isEntitled =
      stream === GANG ? bystander === 'absent' : isShort || (2 * nodes < agents && bystander !== 'hoards');
    const mustStart = isEntitled && !isReplaced && services + Math.min(agents, nodes) <= agents;
    const contest = new Contest(options);
    const untilMs = isShort && services === 0 ? 240_000 : 900_000 + (mustStart ? 8 * taskMs : 0);
    while (!contest.hasStarted && contest.nowMs < untilMs) contest.step();
    assert(contest.hasStarted || !mustStart, 'the gang does not start');
  });
  await fc.assert(property, { numRuns: 1000, examples: [[LONG_TASKS], [{ ...LONG_TASKS, services: 1 }]] });
});
