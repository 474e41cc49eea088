/** The experiments of examples/simulate/README.md. The scenarios are seeded, so their outcome is exact. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadScenario, readScenarioFile } from '../../../src/cli/tools/simulate/read-scenario.js';
import { setFields } from '../../../src/cli/tools/simulate/set-field.js';
import { compareWithPartitions, partitionScenarios } from '../../../src/simulator/partitions.js';
import { projectRoot } from '../../harness/process.mjs';
import { simulate } from '../../harness/simulate.js';

const TIMEOUT_MS = 240_000;

async function load(file: string, ...assignments: readonly string[]) {
  const raw = await readScenarioFile(join(projectRoot, 'examples/simulate', file));
  return loadScenario({ ...raw, document: setFields(raw.document, assignments) });
}

async function localityAt(delay: string): Promise<number> {
  const { scenario } = await load('delay-scheduling.yaml', `frameworks.0.scheduler.locality.delay=${delay}`);
  return simulate(scenario).locality ?? 0;
}

describe('delay scheduling (H3)', () => {
  it('achieves less than 60 % locality without a delay', { timeout: TIMEOUT_MS }, async () => {
    expect(await localityAt('0s')).toBeLessThan(0.6);
  });

  it('achieves 95 % locality with a delay of one second', { timeout: TIMEOUT_MS }, async () => {
    expect(await localityAt('1s')).toBeGreaterThanOrEqual(0.95);
  });

  it('achieves 98 % locality with a delay of five seconds', { timeout: TIMEOUT_MS }, async () => {
    expect(await localityAt('5s')).toBeGreaterThanOrEqual(0.98);
  });
});

describe('a framework that hoards offers', () => {
  async function longestWaitMs(...policies: readonly string[]): Promise<number> {
    const { scenario } = await load('held-offers.yaml', ...policies.map((policy) => `policies.${policy}`));
    const waiting = simulate(scenario).frameworks.find(({ name }) => name === 'waiting');
    return waiting?.waits?.max ?? Number.NaN;
  }
  const SECOND = 1000;

  it('starves a waiting framework', { timeout: TIMEOUT_MS }, async () => {
    expect(await longestWaitMs()).toBeGreaterThan(2000 * SECOND);
  });

  it('is not stopped by max_offer_fraction alone', { timeout: TIMEOUT_MS }, async () => {
    expect(await longestWaitMs('max_offer_fraction=0.5')).toBeGreaterThan(2000 * SECOND);
  });

  it('delays others only until rescind_held_offers_after', { timeout: TIMEOUT_MS }, async () => {
    expect(await longestWaitMs('rescind_held_offers_after=30s')).toBeLessThan(31 * SECOND);
  });

  it('cannot starve others under max_offers_per_framework', { timeout: TIMEOUT_MS }, async () => {
    expect(await longestWaitMs('max_offers_per_framework=10')).toBeLessThan(15 * SECOND);
    expect(await longestWaitMs('max_offers_per_framework=10', 'max_offer_fraction=0.5')).toBeLessThan(SECOND);
  });
});

describe('sharing against static partitions (H4)', () => {
  it('gains as much as in the Mesos paper', { timeout: TIMEOUT_MS }, async () => {
    const { scenario, partitions } = await load('sharing.yaml');
    const shared = simulate(scenario);
    const { resources, groups } = compareWithPartitions(shared, partitionScenarios(scenario, partitions).map(simulate));
    const gains = Object.fromEntries(resources.map((own) => [own.name, own.shared - own.partitioned]));
    expect(gains.cpus).toBeGreaterThanOrEqual(0.1);
    expect(gains.mem).toBeGreaterThanOrEqual(0.17);
    const batch = groups.find(({ name }) => name === 'batch');
    expect(batch?.speedUp).toBeGreaterThanOrEqual(2);
  });

  it('offers the same work to both sides', async () => {
    const { scenario, partitions } = await load('sharing.yaml', 'duration=10m');
    const shared = simulate(scenario);
    const apart = partitionScenarios(scenario, partitions).map(simulate);
    const arrived = (name: string) =>
      [shared, ...apart].flatMap(({ frameworks }) =>
        frameworks.filter((framework) => framework.name === name).map(({ jobsArrived }) => jobsArrived),
      );
    for (const name of ['interactive', 'rigid']) {
      const [first, second] = arrived(name);
      expect({ name, first }).toEqual({ name, first: second });
      expect(first).toBeGreaterThan(5);
    }
  });

  it('is within 1 % of ideal DRF one task length after a framework joins', { timeout: TIMEOUT_MS }, async () => {
    const { scenario } = await load('fair-shares.yaml');
    const { fairness } = simulate(scenario);
    expect(fairness.settledMax).toBeLessThanOrEqual(0.01);
    // The metric must detect the temporary unfairness before that.
    expect(fairness.max).toBeGreaterThan(0.1);
  });
});

describe('gangs in a cluster that small jobs alone would fill', () => {
  async function runAt(level: string) {
    const arrivals = ['every=27s', 'every=50s', 'limit=10'].map(
      (field, i) => `frameworks.${i}.arrivals.poisson.${field}`,
    );
    const { scenario } = await load('gangs.yaml', ...arrivals, 'sample_interval=1h', `policies.claims=${level}`);
    const {
      resources,
      frameworks: [short, long, gang],
    } = simulate(scenario);
    return { used: resources[0]?.mean ?? Number.NaN, short, long, gang };
  }

  it('starve only without claims, and backfill recovers half of the utilization that holding costs', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const [none, holding, backfill] = [await runAt('none'), await runAt('holding'), await runAt('backfill')];
    expect(none.gang?.jobsDone).toBeLessThan(3);
    expect(backfill.gang).toMatchObject({ jobsArrived: 10, jobsDone: 10 });
    // The overload makes the queue grow, but a job that starved would wait for most of the 12 virtual hours.
    for (const small of [backfill.short, backfill.long]) expect(small?.longestWaitMs).toBeLessThan(6 * 3_600_000);
    expect(holding.used).toBeLessThan(none.used);
    expect(backfill.used - holding.used).toBeGreaterThanOrEqual((none.used - holding.used) / 2);
  });
});
