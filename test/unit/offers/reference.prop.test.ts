/**
 * Checks the allocator against the slow reference (test/reference) and against invariants of any allocator. A failure
 * is shrunk and printed as a golden script: paste it into test/golden/allocator as a regression test.
 * reference-planted.slow.test.ts verifies that these tests detect bugs.
 *
 * The sequences derive from the run's seed (test/harness/seed.ts). To run all of them with another seed:
 *   MESOCTL_SEED=$RANDOM npm run test:long -- reference.prop
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  clusters,
  EVERYTHING,
  INTERRUPTED,
  OPERATIONS,
  optionsOf,
  PLAIN,
  QUOTA,
  RESERVED,
  SHARED,
  sequences,
  TURNOVER,
} from '../../reference/events.js';
import { findViolation, play, type Search } from '../../reference/trial.js';

/** A timeout far above what a slow machine needs. */
const DEADLINE_MS = 900_000;

const SEED = Number(process.env.MESOCTL_SEED);

/** Throws the first violation. It does not use `expect`, so that the long message stays readable. */
async function expectNoViolation(search: Omit<Search, 'seed' | 'shrinks'>): Promise<void> {
  const violation = await findViolation({ ...search, seed: SEED, shrinks: true, hasBudget: true });
  if (violation !== undefined) throw new Error(violation);
}

describe('the allocator', () => {
  it(
    'decides as the reference does on random clusters',
    async () => {
      await expectNoViolation({
        sequences: clusters(),
        runs: 5_000,
        terms: (_, seed) => ({ compares: 'offers', checksInvariants: false, options: optionsOf(seed) }),
      });
    },
    DEADLINE_MS,
  );

  it.each([
    ['of everything', EVERYTHING, 3_000],
    ['of operations', OPERATIONS, 1_500],
    ['of plain sharing', PLAIN, 1_500],
    ['about quota', QUOTA, 1_000],
    ['about shared volumes', SHARED, 500],
    ['about reservations', RESERVED, 500],
    ['about roles that come and go', TURNOVER, 500],
  ] as const)(
    'preserves every invariant through random sequences %s',
    async (_, family, runs) => {
      await expectNoViolation({
        sequences: sequences(family),
        runs,
        terms: (budget, seed) => ({ budget, compares: 'offers', checksInvariants: true, options: optionsOf(seed) }),
      });
    },
    DEADLINE_MS,
  );

  it.each([
    ['of everything', EVERYTHING],
    ['about quota', QUOTA],
  ] as const)(
    'preserves all invariants with an offer limit, in sequences %s',
    async (_, family) => {
      await expectNoViolation({
        sequences: sequences(family),
        runs: 500,
        terms: (budget, seed) => ({
          budget,
          compares: 'offers',
          checksInvariants: true,
          options: optionsOf(seed, `bound=${1 + (seed % 3)}`),
        }),
      });
    },
    DEADLINE_MS,
  );

  it.each([
    ['with random sorters', EVERYTHING, 700, 'sorter=random'],
    ['with random sorters and quota', QUOTA, 500, 'sorter=random'],
    ['when events come between the slices of a run', INTERRUPTED, 1_000, ''],
    ['when events come between slices, with random sorters', INTERRUPTED, 300, 'sorter=random'],
    ['when events come between slices, with a limit on outstanding offers', INTERRUPTED, 200, 'bound=2'],
  ] as const)(
    'preserves all invariants %s',
    async (_, family, runs, more) => {
      const isInterrupted = family === INTERRUPTED;
      await expectNoViolation({
        sequences: sequences(family),
        runs,
        terms: (budget, seed) => ({
          budget: isInterrupted ? undefined : budget,
          compares: 'roles',
          checksInvariants: true,
          options: optionsOf(seed, more),
        }),
      });
    },
    DEADLINE_MS,
  );
});

const SAMPLES = 100;

/** The minimum fraction of sequences that must contain each kind of event. */
const FLOORS = [
  [
    'operations',
    OPERATIONS,
    {
      ...{ weight: 0.3, agentActivity: 0.3, whitelist: 0.3, returnAgent: 0.3, reregister: 0.3, moveRegion: 0.3 },
      ...{ agentCapabilities: 0.3, changeCapabilities: 0.4, maintain: 0.4, answerInverse: 0.15 },
    },
  ],
  ['reservations', RESERVED, { refine: 0.1, operatorRefine: 0.4 }],
  ['interrupted runs', INTERRUPTED, { slice: 0.8, quota: 0.5, suppress: 0.2, whitelist: 0.1, agentActivity: 0.2 }],
] as const;

describe('the random sequences', () => {
  it('use every command and lead to every kind of offer', async () => {
    const draws = [EVERYTHING, QUOTA, SHARED].map((family) => fc.sample(sequences(family), { numRuns: 150, seed: 1 }));
    const samples = (await Promise.all(draws)).flat();
    const steps = samples.flatMap((moves) =>
      play(moves, { compares: 'offers', checksInvariants: false, options: 'region=east' }),
    );
    const words = new Set(steps.map(({ line }) => line.split(' ')[0]));
    for (const word of COMMANDS) expect(words, `${word} is drawn`).toContain(word);
    const offers = steps.filter(({ line }) => line.startsWith('allocate')).flatMap(({ answer }) => answer);
    for (const kind of KINDS) expect(offers.filter((offer) => offer.includes(kind)).length, kind).toBeGreaterThan(5);
    expect(offers.filter((offer) => offer === 'no offers').length / offers.length).toBeLessThan(0.5);
  });

  it.each(FLOORS)('contain each kind of event often enough: %s', async (_, family, floors) => {
    const counts = new Map<string, number>();
    for (const moves of await fc.sample(sequences(family), { numRuns: SAMPLES, seed: 2 })) {
      const steps = play(moves, { compares: 'nothing', checksInvariants: false, options: 'region=east' });
      for (const kind of new Set(steps.map((step) => step.kind ?? 'options')))
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
    }
    for (const [kind, share] of Object.entries(floors))
      expect((counts.get(kind) ?? 0) / SAMPLES, `${kind} of ${family.kinds.length}`).toBeGreaterThan(share);
  });
});

const COMMANDS = [
  ...['agent', 'framework', 'update-framework', 'remove-framework', 'activate', 'deactivate', 'back-pressure'],
  ...['update-agent', 'remove-agent', 'activate-agent', 'deactivate-agent', 'whitelist', 'pause', 'resume', 'now'],
  ...['allocate', 'decline', 'decline-all', 'launch', 'finish', 'reserve', 'create-shared', 'operator-reserve'],
  ...['suppress', 'revive', 'weight', 'quota'],
];

/** Substrings that identify each kind of offer in the script output. */
const KINDS = [
  'cpus{REV}',
  'gpus',
  'ports',
  'STATIC',
  'DYNAMIC',
  'SHARED',

  'no offers',
];
