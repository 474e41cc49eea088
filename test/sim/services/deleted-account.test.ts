/** The run limits of a deleted account, with real placement. */
import { expect, it } from 'vitest';
import type { RunLimits } from '../../../src/wire/gen/mesoctl-claims.js';
import { formatDeletedAccount } from '../../../src/wire/run-limits.js';
import { jobSpec, schedule } from './job-simulation.js';
import { QueueSimulation } from './queue-simulation.js';

const ANN = { account: 'ann' };
const limit = (account: string, value: number): RunLimits => ({
  role: '*',
  account,
  account_limit: { cpus: { value } },
});
const FIRST = limit(formatDeletedAccount('ann', 1), 1);
const SECOND = limit(formatDeletedAccount('ann', 2), 2);

function setLimits(sim: QueueSimulation, ...limits: RunLimits[]): void {
  sim.world.post({ kind: 'run-limits', limits });
  sim.advance(300);
}

it('keeps each holder of a name within its own limits', () => {
  const sim = new QueueSimulation([8, 8]);
  const sweep = { cpus: 1, array: '1-5' };
  setLimits(sim, limit('ann', 1));
  sim.submit('first', sweep, ANN);
  setLimits(sim, FIRST, limit('ann', 2));
  sim.submit('second', sweep, ANN);
  setLimits(sim, FIRST, SECOND);
  sim.submit('third', sweep, ANN);
  sim.advance(10_000);
  expect(sim.names).toEqual(['first', 'second', 'second', ...Array(5).fill('third')]);
});

it('applies the limits of the holder that scheduled a job to its later runs', () => {
  const sim = new QueueSimulation([8, 8]);
  const define = (id: string) => {
    const spec = { ...jobSpec([schedule('* * * * *')], { cpus: 1, array: '1-3' }), id };
    sim.world.submitJobChange({ type: 'put-job', spec, ...ANN });
    sim.advance(300);
  };
  define('old');
  setLimits(sim, FIRST);
  define('new');
  // A change by an administrator leaves the job with its account.
  for (const jobId of ['old', 'new'])
    sim.world.submitJobChange({ type: 'set-priority', jobId, priority: 20, account: 'boss', isAdmin: true });
  sim.advance(70_000);
  expect([...sim.names].sort()).toEqual(['new', 'new', 'new', 'old']);
});

it.each([
  ["the role's limit", [], 2],
  ['her own limit', [limit('ann', 4)], 4],
])('gives the next holder %s apart from a deleted account that had no limits of its own', (_, own, count) => {
  const sim = new QueueSimulation([8, 8]);
  const sweep = { cpus: 1, array: '1-5' };
  const common = { role: '*', account_limit: { cpus: { value: 2 } } };
  setLimits(sim, common);
  sim.submit('first', sweep, ANN);
  sim.world.post({ kind: 'run-limits', limits: [common, ...own], deletedAccounts: [formatDeletedAccount('ann', 1)] });
  sim.advance(300);
  sim.submit('second', sweep, ANN);
  sim.advance(10_000);
  expect([...sim.names].sort()).toEqual(['first', 'first', ...Array(count).fill('second')]);
});
