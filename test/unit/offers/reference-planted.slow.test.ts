/**
 * Mutation tests for reference.prop.test.ts. Each test injects a bug into the responsible part of the allocator, and
 * checks that either the comparison with the reference or an invariant detects it.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { AllocationRun } from '../../../src/offers/allocator/allocation-run.js';
import { AgentState, FrameworkRoleClient, RoleNode } from '../../../src/offers/allocator/allocator-state.js';
import { InverseOffers } from '../../../src/offers/allocator/inverse-offers.js';
import { Ledger } from '../../../src/offers/allocator/ledger.js';
import { AllocationRunQuotaState } from '../../../src/offers/allocator/quota-run.js';
import { RefuseFilters } from '../../../src/offers/allocator/refuse-filters.js';
import { RoleTree } from '../../../src/offers/allocator/role-tree.js';
import { ShareTable } from '../../../src/offers/allocator/share-table.js';
import { DrfSiblingSorter } from '../../../src/offers/allocator/sibling-order.js';
import { Interpreter } from '../../golden/allocator/interpreter.js';
import { replay } from '../../golden/allocator/script-text.js';
import { CROWD_SEARCHES } from '../../reference/crowd-searches.js';
import {
  EVERYTHING,
  type Family,
  INTERRUPTED,
  OPERATIONS,
  PLAIN,
  QUOTA,
  RESERVED,
  SHARED,
  sequences,
} from '../../reference/events.js';
import { findViolation, SCRIPT_FOLLOWS, type TrialOptions } from '../../reference/trial.js';

const SEQUENCES = 1_500;
const SEED = 20_261_128;

/** Injects a bug and returns a function that removes it. */
type Mutation = () => () => void;

/** Returns a mutation that replaces a method with the result of `wrong(original)`. */
function mutateMethod<T extends object, K extends keyof T>(
  owner: { readonly prototype: T },
  name: K,
  wrong: (right: T[K]) => T[K],
): Mutation {
  return () => {
    const right = Object.getOwnPropertyDescriptor(owner.prototype, name);
    if (right === undefined) throw new Error(`there is no ${String(name)} to break`);
    Object.defineProperty(owner.prototype, name, { ...right, value: wrong(right.value as T[K]) });
    return () => Object.defineProperty(owner.prototype, name, right);
  };
}

/** Returns a mutation that corrupts a client with `change` after each `describe` call. */
function misdescribed(change: (client: FrameworkRoleClient) => void): Mutation {
  return mutateMethod(
    FrameworkRoleClient,
    'describe',
    (right) =>
      function (this: FrameworkRoleClient, ...args) {
        right.call(this, ...args);
        change(this);
      },
  );
}

const nothing = () => () => {};

/** Rows of [description, expected violation, event family that exposes it, mutation]. */
const INVARIANT_MUTATIONS: readonly (readonly [string, RegExp, Family, Mutation])[] = [
  [
    'a limit is ignored at a grandparent',
    /and its limit is/,
    QUOTA,
    mutateMethod(
      AllocationRunQuotaState,
      'remainingLimits',
      (right) =>
        function (this: AllocationRunQuotaState, role) {
          const grandparent = role.parent?.parent;
          const quota = grandparent?.quota;
          if (grandparent !== undefined) grandparent.quota = undefined;
          const remaining = right.call(this, role);
          if (grandparent !== undefined) grandparent.quota = quota;
          return remaining;
        },
    ),
  ],
  [
    'reservations do not count against a limit',
    /and its limit is/,
    QUOTA,
    mutateMethod(
      RoleNode,
      'consumed',
      () =>
        function (this: RoleNode, index) {
          return this.chargedQuota.get(index);
        },
    ),
  ],
  [
    'a filter is dropped too early',
    /refused until/,
    EVERYTHING,
    mutateMethod(
      RefuseFilters,
      'expire',
      (right) =>
        function (this: RefuseFilters, nowMs, onExpired, limit) {
          return right.call(this, nowMs + 400, onExpired, limit);
        },
    ),
  ],
  ['filters are ignored', /refused until/, EVERYTHING, mutateMethod(RefuseFilters, 'blocks', () => () => false)],
  [
    'an offer is made twice',
    /offered twice in one run/,
    EVERYTHING,
    mutateMethod(
      AllocationRun,
      'step',
      (right) =>
        function (this: AllocationRun, budget) {
          const { offers, done } = right.call(this, budget);
          return { offers: [...offers.slice(0, 1), ...offers], done };
        },
    ),
  ],
  [
    'a slice loses an agent',
    /in slices of/,
    EVERYTHING,
    mutateMethod(
      AllocationRun,
      'step',
      (right) =>
        function (this: AllocationRun, budget) {
          const { offers, done } = right.call(this, budget);
          return { offers: done ? offers : offers.slice(1), done };
        },
    ),
  ],
  ['offered resources stay free', /is free|do not make/, EVERYTHING, mutateMethod(AgentState, 'shrink', nothing)],
  [
    'recovered resources are lost',
    /do not make/,
    EVERYTHING,
    mutateMethod(
      AgentState,
      'grow',
      () =>
        function (this: AgentState) {
          this.clearAllSkipped();
        },
    ),
  ],
  [
    'constraints are ignored',
    /constraint is against it/,
    EVERYTHING,
    mutateMethod(FrameworkRoleClient, 'accepts', () => () => true),
  ],
  [
    'a changed agent is not re-evaluated',
    /constraint is against it|was not offered/,
    EVERYTHING,
    mutateMethod(Ledger, 'forgetConstraintOutcomes', nothing),
  ],
  [
    'revocable resources are offered to all frameworks',
    /it may not have cpus/,
    EVERYTHING,
    misdescribed((client) => {
      client.acceptsRevocable = true;
    }),
  ],
  [
    'shared volumes are offered to all frameworks',
    /it may not have disk/,
    SHARED,
    misdescribed((client) => {
      client.acceptsShared = true;
    }),
  ],
  [
    'GPUs and remote regions are offered to all frameworks',
    /capability, region or constraint/,
    EVERYTHING,
    misdescribed((client) => {
      client.capabilityBits = 0xff;
    }),
  ],
  [
    'the minimum of a framework is ignored',
    /less than the minimum/,
    EVERYTHING,
    misdescribed((client) => {
      client.minAllocatable = [];
    }),
  ],
  [
    'suppressed frameworks are offered to',
    /takes no part/,
    EVERYTHING,
    mutateMethod(
      Ledger,
      'updateActivity',
      (right) =>
        function (this: Ledger, client) {
          this.frameworks.get(client.frameworkId)?.suppressedRoles.clear();
          right.call(this, client);
        },
    ),
  ],
  ['the sort order is not updated', /its largest offer is/, PLAIN, mutateMethod(DrfSiblingSorter, 'touch', nothing)],
  ['a weight is ignored', /its largest offer is/, PLAIN, mutateMethod(ShareTable, 'setWeight', nothing)],
];

/** Bugs that violate no invariant and are detected only by the reference. */
const REFERENCE_MUTATIONS: readonly (readonly [string, Family, Mutation])[] = [
  ['a filter never expires', EVERYTHING, mutateMethod(RefuseFilters, 'expire', () => () => true)],
  ['revive keeps the filters', EVERYTHING, mutateMethod(RefuseFilters, 'removeClient', nothing)],
  ['a skipped framework is never reconsidered', EVERYTHING, mutateMethod(AgentState, 'clearAllSkipped', nothing)],
  [
    'quota headroom is offered',
    QUOTA,
    mutateMethod(AllocationRunQuotaState, 'boundByHeadroom', () => (target) => target),
  ],
  [
    'guarantees are not served first',
    QUOTA,
    mutateMethod(AllocationRunQuotaState, 'findMissing', () => () => undefined),
  ],
  [
    'a subrole draws on its own guarantee only',
    QUOTA,
    mutateMethod(
      AllocationRunQuotaState,
      'findMissing',
      () =>
        function (this: AllocationRunQuotaState, role) {
          return this.findUnsatisfied(role);
        },
    ),
  ],
  ['a shared volume is missing from all shares', SHARED, mutateMethod(RoleTree, 'chargeVolumes', nothing)],
  [
    'allocations are not counted',
    PLAIN,
    mutateMethod(
      ShareTable,
      'charge',
      (right) =>
        function (this: ShareTable, slot, delta, sign) {
          right.call(this, slot, delta, sign, false);
        },
    ),
  ],
];

async function find(
  family: Family,
  mistake: Mutation,
  how: Pick<TrialOptions, 'compares'> & {
    readonly shrinks?: boolean;
    readonly options?: string;
    readonly isSliced?: boolean;
  },
): Promise<string | undefined> {
  const { compares, shrinks = false, options = '', isSliced = true } = how;
  const restore = mistake();
  try {
    return await findViolation({
      sequences: sequences(family),
      runs: SEQUENCES,
      seed: SEED,
      shrinks,
      terms: (budget, seed) => ({
        budget: isSliced ? budget : undefined,
        compares,
        checksInvariants: true,
        options: `seed=${seed} region=east ${options}`,
      }),
    });
  } finally {
    restore();
  }
}

describe('injected allocator bugs', () => {
  it.each(INVARIANT_MUTATIONS)('%s: an invariant is violated', async (_, complaint, family, mistake) => {
    expect(await find(family, mistake, { compares: 'nothing' })).toMatch(complaint);
  });

  it.each(REFERENCE_MUTATIONS)('%s: the reference disagrees', async (_, family, mistake) => {
    expect(await find(family, mistake, { compares: 'offers' })).toMatch(/the reference offers|of the reference/);
  });
});

/** Rows of [description, mutation], run with a limit of two offers per framework. */
const OFFER_LIMIT_MUTATIONS: readonly (readonly [string, Mutation])[] = [
  ['offers are not counted', mutateMethod(Ledger, 'countOffer', () => () => false)],
  [
    'an offer that ended still counts',
    mutateMethod(
      Ledger,
      'countOffer',
      (right) =>
        function (this: Ledger, frameworkId, step) {
          return step > 0 && right.call(this, frameworkId, step);
        },
    ),
  ],
];

describe('injected bugs in the limit on outstanding offers', () => {
  it.each(OFFER_LIMIT_MUTATIONS)('%s: the reference disagrees', async (_, mistake) => {
    const told = await find(EVERYTHING, mistake, { compares: 'offers', options: 'bound=2' });
    expect(told).toMatch(/the reference offers|has \d+ offers of 2/);
  });
});

/** Rows of [description, expected violation, event family that exposes it, mutation]. */
const STATE_CHANGE_MUTATIONS: readonly (readonly [string, RegExp, Family, Mutation])[] = [
  [
    'refined reservations are offered to all frameworks',
    /it may not have/,
    RESERVED,
    misdescribed((client) => {
      client.acceptsRefined = true;
    }),
  ],
  [
    'a response to an inverse offer is ignored',
    /wanted back/,
    OPERATIONS,
    mutateMethod(InverseOffers, 'resolve', nothing),
  ],
  ['maintenance is not recorded', /wanted back/, OPERATIONS, mutateMethod(InverseOffers, 'update', nothing)],
  [
    'a weight change does not update the sort order',
    /the reference offers|of the reference/,
    OPERATIONS,
    mutateMethod(ShareTable, 'setWeight', nothing),
  ],
  [
    'a quota change between slices is ignored',
    /its limit is/,
    INTERRUPTED,
    mutateMethod(AllocationRun, 'takeQuota', nothing),
  ],
  [
    'a stale decision is offered',
    /takes no part|against it|is free|its limit is|refused until|whitelist|is out, but/,
    INTERRUPTED,
    mutateMethod(AllocationRun, 'dropHeld', () => () => false),
  ],
];

describe('injected bugs in the handling of state changes', () => {
  it.each(STATE_CHANGE_MUTATIONS)('%s: the bug is detected', async (_, complaint, family, mistake) => {
    const compares = family === INTERRUPTED ? 'roles' : 'offers';
    const told = await find(family, mistake, { compares, isSliced: family !== INTERRUPTED });
    expect(told).toMatch(complaint);
  });
});

/** Rows of [description, mutation]. */
const MANY_CLIENT_MUTATIONS: readonly (readonly [string, Mutation])[] = [
  [
    'the sort order of more than 128 clients is not updated',
    mutateMethod(
      DrfSiblingSorter,
      'refresh',
      (right) =>
        function (this: DrfSiblingSorter) {
          if (this.length <= 128) right.call(this);
        },
    ),
  ],
  [
    'the 33rd client is skipped with the first',
    mutateMethod(
      AgentState,
      'isSkipped',
      (right) =>
        function (this: AgentState, slot) {
          return right.call(this, slot & 31);
        },
    ),
  ],
];

describe('injected bugs that appear only with many clients', () => {
  it.each(MANY_CLIENT_MUTATIONS)('%s: the reference disagrees', async (_, mistake) => {
    onTestFinished(mistake());
    const told = await findViolation({
      ...CROWD_SEARCHES['makes the same decisions as the reference allocator'],
      seed: SEED,
    });
    expect(told).toMatch(/the reference offers/);
  });
});

describe('a counterexample', () => {
  it('is printed as a golden script that fails with the bug and passes without it', async () => {
    const [, , family, mistake] = INVARIANT_MUTATIONS[0] ?? [];
    if (family === undefined || mistake === undefined) throw new Error('there is a first mistake');
    const told = (await find(family, mistake, { compares: 'offers', shrinks: true })) ?? '';
    const script = told.slice(told.indexOf(SCRIPT_FOLLOWS) + SCRIPT_FOLLOWS.length).trimStart();
    const commands = script.split('\n').filter((line) => /^[a-z-]+ /.test(line) && !line.includes('->'));
    expect(commands.length, script).toBeLessThan(12);
    expect(replay(script, new Interpreter())).toBe(script);
    const restore = mistake();
    const replayed = replay(script, new Interpreter());
    restore();
    expect(replayed).not.toBe(script);
  });
});
