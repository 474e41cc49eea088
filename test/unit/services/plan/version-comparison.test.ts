import { expect, test } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { sumOutcomes } from '../../../../src/services/diagnosis/failure-rate.js';
import { VersionComparison } from '../../../../src/services/diagnosis/version-comparison.js';

interface Scenario {
  readonly minPerSecond?: number;
  /** The new version's additional failure rate. */
  readonly excess?: number;
  /** Whether all requests to the new version fail for 6 s. */
  readonly hasBurst?: boolean;
}

/** Simulates a release with up to 1,000 requests a second, of which up to 5% fail in both versions. */
function failsRelease(seed: number, { excess = 0, hasBurst = false, minPerSecond = 0 }: Scenario): boolean {
  const random = seededRandom(seed);
  const perSecond = minPerSecond + 1001 ** random.next() - 1;
  const background = 0.05 * random.next();
  const draw = (share: number, rate: number) => {
    const requests = Math.floor(2 * perSecond * share + random.next());
    const skip = () => 1 + Math.floor(Math.log(1 - random.next()) / Math.log(1 - rate));
    let failures = 0;
    for (let at = skip(); at <= requests; at += skip()) failures++;
    return { requests, failures };
  };
  const before = Array.from({ length: 30 }, () => draw(1, background));
  const comparison = new VersionComparison(sumOutcomes(before), before);
  const overlap = Math.floor(30 * random.next());
  const burst = Math.floor(5 * random.next());
  for (let report = 0; report < overlap + 5 || comparison.isSuspect(report * 2000); report++) {
    const share = Math.min(1, (report + 1) / (overlap + 1));
    const rate = hasBurst && report >= burst && report < burst + 3 ? 1 : background + excess;
    comparison.observe(draw(share, rate), draw(1 - share, background), report * 2000);
    if (comparison.failure !== undefined) return true;
  }
  return false;
}

const countFailed = (releases: number, scenario: Scenario) =>
  Array.from({ length: releases }, (_, seed) => failsRelease(seed, scenario)).filter(Boolean).length;

test.for([false, true])('at most one of 1,000 good releases fails, with bursts: %s', (hasBurst) => {
  expect(countFailed(1000, { hasBurst })).toBeLessThanOrEqual(1);
});

test.for([
  [0.95, 1],
  [0.3, 10],
] as const)('nearly all releases that fail %f more of at least %i requests a second fail', ([excess, minPerSecond]) => {
  expect(countFailed(200, { excess, minPerSecond })).toBeGreaterThanOrEqual(194);
});
