/** Job commands distinguish a job whose name has a slash from JOB/RUN. */
import { expect, test, vi } from 'vitest';
import { withServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { resolveRunConditions } from '../../../src/cli/workloads/job/after-flags.js';
import { showJob } from '../../../src/cli/workloads/job/show-job.js';
import { jobSpec } from '../../sim/services/job-simulation.js';

vi.mock('../../../src/cli/shared/sessions/services-session.js', () => ({ withServicesSession: vi.fn() }));

const verdict = { state: 'ok', code: 'completed', message: '' };
const specWith = (cmd: string) => ({ ...jobSpec([], { cmd }), id: 'shop.migrate' });
const RUN = {
  id: 'shop.migrate.20270102T030405Z-k3x9ab',
  state: 'succeeded',
  dueAt: 0,
  spec: specWith('old'),
  verdict,
};

function sessionWith(runs: readonly object[]) {
  const report = { spec: specWith('current'), runs, verdict };
  const services = { job: async () => report, jobs: async () => [report] };
  return { cluster: { timeoutMs: 60_000 }, console: { print: vi.fn() }, nowMs: () => 0, services };
}

test.each([
  ['shop/migrate', 'current'],
  ['shop.migrate', 'current'],
  ['shop/migrate/k3x9ab', 'old'],
])('job show %s shows the %s settings', async (name, command) => {
  const session = sessionWith([RUN]);
  vi.mocked(withServicesSession).mockImplementation((_, use) => use(session as never));
  await showJob(name, { json: false } as never);
  expect(session.console.print).toHaveBeenCalledWith(expect.stringMatching(new RegExp(`^COMMAND +${command}$`, 'm')));
});

test('a condition on JOB/RUN suggests running the job if it has no runs', async () => {
  const resolved = resolveRunConditions({ after: ['shop/migrate/k3x9ab'] }, sessionWith([]) as never);
  await expect(resolved).rejects.toMatchObject({ suggestions: ['mesoctl job run shop/migrate --detach'] });
});
