/**
 * Starts 10,000 jobs that are due in the same minute on 1,000 agents. Goal: each starts exactly once, within 30 s. Runs
 * the services core in this process, without store or network, and reports its CPU time and longest step.
 * Run: node --import tsx test/bench/due-jobs.ts [JOBS] [AGENTS]
 */
import { seededRandom } from '../../src/base/random.js';
import type { ServicesEffect, ServicesEvent } from '../../src/services/core/protocol/protocol.js';
import { ServicesCore } from '../../src/services/core/services-core.js';
import { JobScheduler } from '../../src/services/jobs/job-scheduler.js';
import { matchOffersInTimeSlices } from '../../src/services/placement/matching/match-offers.js';
import { nextDue } from '../../src/services/spec/schedule/next-due.js';
import { jobSpec, schedule } from '../sim/services/job-simulation.js';
import { offerOf } from '../unit/services/placement/small-cluster.js';
import { bareStartMs, printHeader, quantile } from './report.js';

const jobs = Number(process.argv[2] ?? 10_000);
const agents = Number(process.argv[3] ?? 1_000);
const START = Date.UTC(2026, 0, 1, 0, 30);
const DUE = Date.UTC(2026, 0, 1, 1);

const random = seededRandom(1);
const core = new ServicesCore({
  random,
  uuid: () => '',
  match: matchOffersInTimeSlices,
  assignServicePorts: (spec) => spec,
  jobs: new JobScheduler({ random, nextDue }),
});
const started = new Map<string, number>();
const steps: number[] = [];
let unixMs = START;
let events: ServicesEvent[] = [];

function step(): readonly ServicesEffect[] {
  const taken = events;
  events = [];
  const startedMs = performance.now();
  const effects = core.step(taken, { monotonicMs: unixMs - START, unixMs });
  steps.push(performance.now() - startedMs);
  return effects;
}

/** Simulates the master: accepted tasks run and finish immediately, and a new offer replaces the accepted one. */
function follow(effects: readonly ServicesEffect[]): void {
  for (const effect of effects) {
    if (effect.type !== 'afterPersist' || effect.kind !== 'accept') continue;
    for (const taskId of effect.taskIds) {
      started.set(taskId, (started.get(taskId) ?? 0) + 1);
      for (const state of ['TASK_RUNNING', 'TASK_FINISHED'] as const)
        events.push({ kind: 'status', status: { task_id: { value: taskId }, state, uuid: new Uint8Array(16) } });
    }
    const name = effect.offerIds[0]?.replace('offer-', '') ?? '';
    events.push({ kind: 'offers', offers: [offerOf(`${name}+`, { cpus: 32, mem: 65_536 })] });
  }
}

printHeader(`${jobs} jobs due in the same minute, ${agents} agents (goal: started within 30 s, each once)`);
events = [
  { kind: 'loaded', records: [] },
  { kind: 'connected', frameworkId: 'services' },
];
for (let i = 0; i < jobs; i++) {
  const spec = {
    ...jobSpec([schedule('0 * * * *', { timezone: 'Europe/Berlin' })], { cpus: 0.1, mem: 32 }),
    id: `j${i}`,
  };
  events.push({ kind: 'job-request', id: i, change: { type: 'put-job', spec } });
}
step();
while ((core.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) <= unixMs - START) step();
steps.length = 0;

unixMs = DUE;
events = [
  { kind: 'offers', offers: Array.from({ length: agents }, (_, i) => offerOf(`a${i}`, { cpus: 32, mem: 65_536 })) },
];
const before = process.cpuUsage();
const startedMs = performance.now();
while (started.size < jobs && steps.length < 1_000_000) follow(step());
const elapsedMs = performance.now() - startedMs;
const { system, user } = process.cpuUsage(before);
const bare = quantile(
  Array.from({ length: 9 }, () => bareStartMs()),
  0.5,
);
const twice = [...started.values()].filter((count) => count > 1).length;
console.log('jobs,started,twice,ms,cpu_ms,steps,median_step_ms,p99_step_ms,longest_step_ms,bare_start_ms');
const figures = [0.5, 0.99, 1].map((q) => quantile(steps, q).toFixed(1));
const spent = [elapsedMs, (system + user) / 1000].map((ms) => ms.toFixed(0));
console.log([jobs, started.size, twice, ...spent, steps.length, ...figures, bare.toFixed(0)].join());
