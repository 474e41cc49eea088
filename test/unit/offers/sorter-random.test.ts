import { describe, expect, it } from 'vitest';
import { SorterRandom } from '../../../src/offers/allocator/weighted-draw.js';

function visit(random: SorterRandom, draws: number): number[] {
  random.beginVisit();
  return Array.from({ length: draws }, () => random.next());
}

describe('the random numbers of the sorters', () => {
  it('do not depend on how many numbers earlier visits drew', () => {
    const [afterNone, afterMany] = [0, 7].map((draws) => {
      const random = new SorterRandom(1);
      visit(random, draws);
      return visit(random, 3);
    });
    expect(afterNone).toEqual(afterMany);
  });

  it('differ between seeds, visits and draws', () => {
    const numbers = [1, 2].flatMap((seed) => {
      const random = new SorterRandom(seed);
      return [...visit(random, 5), ...visit(random, 5)];
    });
    expect(new Set(numbers).size).toBe(20);
  });

  it('are uniform and independent in consecutive visits', () => {
    const random = new SorterRandom(3);
    const expectedCount = 200;
    const counts = new Array<number>(100).fill(0);
    const firstDigit = () => Math.floor(Number(visit(random, 1)[0]) * 10);
    for (let i = 0; i < counts.length * expectedCount; i++) {
      const cell = firstDigit() * 10 + firstDigit();
      counts[cell] = Number(counts[cell]) + 1;
    }
    const chiSquared = counts.reduce((sum, count) => sum + (count - expectedCount) ** 2 / expectedCount, 0);
    // This is the 99.9th percentile for 99 degrees of freedom.
    expect(chiSquared).toBeLessThan(148.2);
  });
});
