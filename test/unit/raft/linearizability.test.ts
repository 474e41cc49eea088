/** The linearizability checker rejects invalid histories and accepts valid ones. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findViolation, isLinearizable, type Operation } from '../../sim/linearizability.js';

function write(value: string, calledAt: number, returnedAt: number | undefined): Operation {
  return { key: 'k', kind: 'write', value, calledAt, returnedAt };
}
function read(value: string | undefined, calledAt: number, returnedAt: number): Operation {
  return { key: 'k', kind: 'read', value, calledAt, returnedAt };
}

describe('linearizable histories', () => {
  it.each([
    ['an empty register', [read(undefined, 0, 1)]],
    ['a read during a write, either way', [write('a', 0, 10), read(undefined, 1, 2), read('a', 3, 4)]],
    ['an indeterminate write that is observed', [write('a', 0, undefined), read('a', 50, 51)]],
    ['an indeterminate write that is not observed', [write('a', 0, undefined), read(undefined, 50, 51)]],
    [
      'a write that takes effect long after its caller gave up',
      [write('a', 0, undefined), write('b', 5, 6), read('b', 7, 8), read('a', 9, 10)],
    ],
  ] as const)('accepts %s', (_name, history) => {
    expect(isLinearizable(history)).toBe(true);
  });
});

describe('non-linearizable histories', () => {
  it.each([
    ['a stale read', [write('a', 0, 1), write('b', 2, 3), read('a', 4, 5)]],
    ['a lost write', [write('a', 0, 1), read(undefined, 2, 3)]],
    ['a value that appears and then reverts', [write('a', 0, 10), read('a', 1, 2), read(undefined, 3, 4)]],
    [
      'two readers that disagree on the order',
      [write('a', 0, 10), write('b', 0, 10), read('a', 11, 12), read('b', 13, 14), read('a', 15, 16)],
    ],
    ['a value that was never written', [read('x', 0, 1)]],
  ] as const)('rejects %s', (_name, history) => {
    expect(isLinearizable(history)).toBe(false);
  });

  it('names the key of the violation', () => {
    const other = { ...write('z', 0, 1), key: 'other' };
    expect(findViolation([other, write('a', 0, 1), read(undefined, 2, 3)])?.key).toBe('k');
  });
});

it('accepts every history of an atomic register with overlapping calls', async () => {
  const call = fc.record({
    kind: fc.constantFrom('write', 'read'),
    before: fc.nat(20),
    after: fc.nat(20),
    lost: fc.nat(9),
  });
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 12 }), (calls) => {
      let value: string | undefined;
      const history = calls.map(({ kind, before, after, lost }, i): Operation => {
        const at = i * 10;
        if (kind === 'write') value = String(i);
        const returnedAt = kind === 'write' && lost === 0 ? undefined : at + after;
        return { key: 'k', kind: kind === 'write' ? 'write' : 'read', value, calledAt: at - before, returnedAt };
      });
      expect(isLinearizable(history)).toBe(true);
    }),
  );
});
