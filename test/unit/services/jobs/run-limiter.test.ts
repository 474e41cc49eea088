import { expect, it } from 'vitest';
import { RunLimitTable } from '../../../../src/services/core/model/run-limits.js';
import type { JobSchedulerContext } from '../../../../src/services/core/protocol/job-hooks.js';
import type { JobTable } from '../../../../src/services/jobs/job-table.js';
import { newRun } from '../../../../src/services/jobs/run.js';
import { RunLimiter } from '../../../../src/services/jobs/run-limiter.js';
import type { RunCounts } from '../../../../src/services/jobs/run-queue.js';
import type { Run } from '../../../../src/services/records/jobs.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';

/** Counts how often the limiter reads a run while the first of `length` runs leaves an account's queue and another joins. */
function countReads(length: number): number {
  const host = {
    now: { monotonicMs: 0, unixMs: 0 },
    runLimits: new RunLimitTable([{ role: '*', account_limit: { cpus: { value: 2 } } }]),
    capacity: { whyTooFewAgents: () => undefined },
    claims: { reasonOf: () => undefined },
  } as unknown as JobSchedulerContext;
  const queued = new Map<string, RunCounts>();
  const queue = {
    update: ({ id }: Run, counts: RunCounts) => queued.set(id, counts),
    delete: queued.delete.bind(queued),
  };
  const limiter = new RunLimiter({ queue } as unknown as JobTable);
  const spec = jobSpec([], { cpus: 1, role: '*' });
  let reads = 0;
  const runAt = (dueAt: number) =>
    new Proxy(newRun({ id: `r${dueAt}`, spec, dueAt, startBy: dueAt }), {
      get: (run, key: keyof Run) => {
        reads++;
        return run[key];
      },
    });
  for (let i = 0; i < length; i++) limiter.update(runAt(i), undefined, host);
  limiter.run(host);
  reads = 0;
  limiter.delete(runAt(0));
  limiter.update(runAt(length), undefined, host);
  limiter.run(host);
  const states = Array.from(queued.values(), ({ blocker, ready }) => blocker?.type ?? ready);
  expect(states).toEqual([1, 1, ...Array(length - 2).fill('account-limit')]);
  return reads;
}

it('does the same work however many runs wait at an account limit', () => {
  expect(countReads(1_000)).toBe(countReads(10));
});
