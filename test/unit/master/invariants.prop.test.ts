import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import {
  CLAIM_MOVES,
  ClusterSimulation,
  type ClusterSimulationOptions,
  MOVE_KINDS,
  type Move,
  type MoveKind,
  OPERATION_MOVES,
  RESIZE_MOVES,
  VISIBILITY_MOVES,
} from './support/cluster-simulation.js';

const moveOf = (kinds: readonly MoveKind[]): fc.Arbitrary<Move> =>
  fc.record({ kind: fc.constantFrom(...kinds), who: fc.nat(5), what: fc.nat(59) });

describe('any sequence of events', () => {
  it.each<ClusterSimulationOptions & { readonly what: string; readonly kinds: readonly MoveKind[] }>([
    { what: 'all', kinds: MOVE_KINDS, allocator: 'bookkeeping', stepBudget: 2000 },
    { what: 'all', kinds: MOVE_KINDS, allocator: 'bookkeeping', stepBudget: 1 },
    { what: 'all', kinds: MOVE_KINDS, allocator: 'sliced', stepBudget: 3 },
    { what: 'all', kinds: MOVE_KINDS, allocator: 'hierarchical', stepBudget: 2000 },
    { what: 'all', kinds: MOVE_KINDS, allocator: 'hierarchical', stepBudget: 1 },
    { what: 'operations', kinds: OPERATION_MOVES, allocator: 'bookkeeping', stepBudget: 2000 },
    { what: 'operations', kinds: OPERATION_MOVES, allocator: 'hierarchical', stepBudget: 2000 },
    { what: 'what a team sees', kinds: VISIBILITY_MOVES, allocator: 'hierarchical', stepBudget: 3 },
    { what: 'claims', kinds: CLAIM_MOVES, allocator: 'hierarchical', stepBudget: 3 },
    { what: 'resizes', kinds: RESIZE_MOVES, allocator: 'hierarchical', stepBudget: 2000 },
  ])(
    'keeps the invariants: $what, $allocator allocator, $stepBudget units a step',
    async ({ kinds, allocator, stepBudget }) => {
      await fc.assert(
        fc.property(fc.array(moveOf(kinds), { minLength: 10, maxLength: 150, size: 'max' }), (moves) => {
          const world = new ClusterSimulation({ allocator, stepBudget });
          for (const one of moves) world.play(one);
          world.finish();
        }),
        { numRuns: 40 },
      );
    },
    120_000,
  );
});
