/**
 * Measures one placement pass, which matches pending instances to offers. Goal: 10,000 instances with 100 resource
 * profiles on 5,000 offers within 100 ms, with no slice over 10 ms. The pass starts with no launches in flight, and
 * most cases lift the production limit of 1,000 placements per pass.
 * Run: npm run bench -- placement [RUNS]
 */
import { seededRandom } from '../../src/base/random.js';
import { matchOffersInTimeSlices } from '../../src/services/placement/matching/match-offers.js';
import type { PlacementDemand, PlacementInput, PlacementResult } from '../../src/services/placement/placement.js';
import type { AppSpec } from '../../src/services/spec/app-spec.js';
import type { Constraint } from '../../src/services/spec/common-spec.js';
import { appSpec, demandOf, offerOf, passInput } from '../unit/services/placement/small-cluster.js';
import { bareStartMs, printHeader, quantile } from './report.js';

const OFFERS = 5_000;
const SLICE_MS = 4;
const runs = Number(process.argv[2] ?? 9);

interface Case {
  readonly name: string;
  readonly demands: readonly PlacementDemand[];
  readonly changes?: Partial<PlacementInput>;
}

function apps(count: number, instances: number, more: (i: number) => Partial<AppSpec> = () => ({})): PlacementDemand[] {
  return Array.from({ length: count }, (_, i) => {
    const id = `/team-${i % 20}/app-${i}`;
    const ports = [{ port: 10_000 + i, protocol: 'tcp' as const, name: 'http' }];
    return demandOf(appSpec({ id, instances, portDefinitions: ports, ...more(i) }), instances);
  });
}

const UNIQUE: Constraint = ['hostname', 'UNIQUE'];
const shapes = (i: number) => ({ cpus: 0.1 + (i % 10) / 100, mem: 32 + (Math.floor(i / 10) % 10) });
const noBound = { maxLaunching: Number.POSITIVE_INFINITY };
const cases: readonly Case[] = [
  { name: '100 apps of 100, 100 shapes', demands: apps(100, 100, shapes), changes: noBound },
  { name: 'the same, 1,000 under way', demands: apps(100, 100, shapes) },
  { name: '1,000 apps of 10, UNIQUE', demands: apps(1_000, 10, () => ({ constraints: [UNIQUE] })), changes: noBound },
  { name: '100 apps of 100 that fit nowhere', demands: apps(100, 100, (i) => ({ cpus: 64 + i })), changes: noBound },
  { name: '10,000 apps of 1, 100 shapes', demands: apps(10_000, 1, shapes), changes: noBound },
];
const offers = Array.from({ length: OFFERS }, (_, i) => offerOf(`agent-${i}`, { attributes: `rack:r${i % 50}` }));

interface Run {
  readonly ms: number;
  /** CPU time of the whole process, including concurrent garbage collection. */
  readonly cpuMs: number;
  readonly longestMs: number;
  readonly result: PlacementResult;
}

/** Runs one pass in time slices of `SLICE_MS`, like a caller that yields to other work. */
function run(input: PlacementInput): Run {
  const pass = matchOffersInTimeSlices(input);
  const before = process.cpuUsage();
  const startedAt = performance.now();
  let sliceAt = startedAt;
  let longestMs = 0;
  for (;;) {
    const { done, value } = pass.next();
    const now = performance.now();
    if (done !== true && now - sliceAt < SLICE_MS) continue;
    longestMs = Math.max(longestMs, now - sliceAt);
    sliceAt = now;
    if (done !== true) continue;
    const { system, user } = process.cpuUsage(before);
    return { ms: now - startedAt, cpuMs: (system + user) / 1000, longestMs, result: value };
  }
}

printHeader(`placement: one pass over ${OFFERS} offers, ${runs} runs after 3 to warm up`);
console.log('case,placed,ms,cpu_ms,longest_slice_ms,bare_start_ms,times_a_bare_start');
for (const { changes, demands, name } of cases) {
  const input = passInput(demands, offers, changes);
  const samples = Array.from({ length: runs + 3 }, () => run({ ...input, random: seededRandom(1) })).slice(3);
  const bare = quantile(
    Array.from({ length: 9 }, () => bareStartMs()),
    0.5,
  );
  const median = (of: 'ms' | 'cpuMs' | 'longestMs') =>
    quantile(
      samples.map((sample) => sample[of]),
      0.5,
    );
  const figures = [median('ms'), median('cpuMs'), median('longestMs'), bare].map((figure) => figure.toFixed(1));
  console.log([`"${name}"`, samples[0]?.result.placed.length, ...figures, (median('ms') / bare).toFixed(2)].join());
}
