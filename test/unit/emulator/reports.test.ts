/** Emulation reports, and the caveats that they add to incomplete measurements. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { planEmulation } from '../../../src/cli/tools/emulate/emulation-plan.js';
import { emulationToJson, formatEmulationReport } from '../../../src/cli/tools/emulate/emulation-report.js';
import { formatScaleSweep, sweepStepToJson } from '../../../src/cli/tools/emulate/sweep-report.js';
import type { EmulationResult } from '../../../src/daemon/emulator/emulation.js';
import { maxPauses, scrapeLeaderPauses } from '../../../src/daemon/emulator/pauses.js';
import type { WorkloadTally } from '../../../src/daemon/emulator/workload.js';
import { schemaErrors } from '../../harness/schemas.js';

const plan = planEmulation({ words: [], masterArgs: [], agents: 10 }, 20_000, seededRandom(1));
const times = { p50Ms: 10, p99Ms: 90, longestMs: 100 };
const pauses = { collectorMs: 5, eventLoopMs: 20 };
const masters = { cpuSeconds: 1, memoryBytes: [2 ** 30], peakBytes: 2 ** 31 };
const momentAt = (atMs: number) => ({
  atMs,
  agents: 10,
  started: 0,
  running: 0,
  lost: 0,
  kills: 0,
  masters,
  ownCpuSeconds: 0,
});

function report(result: Partial<EmulationResult>, tasks: Partial<WorkloadTally> = {}): string {
  const counts = { started: 200, running: 40, finished: 160, drained: 0, dropped: 0, lost: 0, twice: 0 };
  const record = emulationToJson(plan, {
    samples: [momentAt(0), momentAt(1_000), momentAt(11_000)],
    tasks: { ...counts, launchTimes: times, unanswered: { count: 3, longestMs: 50 }, ...tasks },
    startingMs: 10_000,
    failovers: [],
    elections: 0,
    pauses: { joining: pauses, work: pauses },
    probes: undefined,
    changes: undefined,
    ...result,
  });
  expect(schemaErrors('emulate', record)).toEqual([]);
  return formatEmulationReport(record);
}

describe('the emulation report', () => {
  it('has no warnings for a clean run', () => {
    expect(report({}).split('\n').slice(2, -1)).toEqual([
      'agents joined      in 1s',
      'tasks started      200 in 10s: 20 per second',
      'ACCEPT to RUNNING  p50 10ms, p99 90ms, longest 100ms',
      'tasks at the end   40 running, 160 finished, 0 lost',
      "longest pause      20ms in the leader's event loop, 5ms in its garbage collector",
      'master CPU         0% of a core, 0us per task',
      'master memory      1G after agents joined, 1G at the end, 2G peak',
      'emulator CPU       0% of a core',
    ]);
  });

  const overdue = { count: 2, longestMs: 9_000 };
  it.each<[string, Partial<EmulationResult>, Partial<WorkloadTally>?]>([
    ['launches pending   2 at the end, the oldest for 9s', {}, { unanswered: overdue }],
    [
      'probes overdue     2 at the end, the oldest for 9s',
      { probes: { count: 1, delays: times, overdue, fullness: 1 } },
    ],
    ['ran twice          4', {}, { twice: 4 }],
    ['20 per second, limited by agent capacity', {}, { running: 80 }],
    ['200 in 2s: 100 per second', { startingMs: 2_000 }],
    ['leader changed     2 times without a kill', { elections: 2 }],
    ['>7s', { failovers: [{ running: 1, frameworksBackMs: 500, cutShortMs: 7_000 }] }],
  ])('contains "%s" when that applies', (words, result, tasks) => {
    expect(report(result, tasks)).toContain(words);
  });

  it('shows the longest pause as a lower bound if a leader could not be queried', async () => {
    const work = maxPauses(maxPauses(pauses, await scrapeLeaderPauses({ addresses: [] })), pauses);
    expect(report({ pauses: { joining: pauses, work } })).toContain(">=20ms in the leader's event loop");
  });
});

it('a scale sweep prints "-" for costs that are indistinguishable from idle load', () => {
  const cost = { count: 100, ms: 1_000, cpuSeconds: 0.2, heapBytes: 1_000, trafficBytes: 2_000 };
  const rest = { ...cost, cpuSeconds: 0.1, trafficBytes: 1_000 };
  const role = { ...cost, cpuSeconds: 0.12, trafficBytes: 500 };
  const costs = { agent: cost, task: cost, rest, update: cost, framework: cost, role };
  const rungs = [sweepStepToJson(plan, { costs, memoryBytes: 1, heapBytes: 1, pauses })];
  const record = { masters: 1, secured: false, rungs, failure: null };
  expect(schemaErrors('emulate-ladder', record)).toEqual([]);
  expect(formatScaleSweep(record)).toMatch(/^framework +100 +1,000us .*\nrole +100 +- +10B +-$/m);
});
