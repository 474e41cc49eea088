/** `job retry LABEL`, when the scheduler refuses one of the label's runs. */
import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { withServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { resolveConcurrentJobs } from '../../../src/cli/workloads/job/resolve-job.js';
import { retryJob } from '../../../src/cli/workloads/job/retry-job.js';

vi.mock('../../../src/cli/shared/sessions/services-session.js', () => ({
  send: (_: unknown, request: () => unknown) => request(),
  withServicesSession: vi.fn(),
}));
vi.mock('../../../src/cli/workloads/job/resolve-job.js');

function retryRefusing(refused: string, newestState: string) {
  const jobs = Object.entries({ newest: newestState, older: 'failed' }).map(([id, state]) => ({
    spec: { id },
    runs: [{ id: `${id}.1`, state }],
  }));
  const act = async ({ name }: { name: string }) => {
    if (name === refused) throw new MesoError('REFUSED', `cannot retry ${name}`);
    return { name };
  };
  const jobWithRun = async (run: object) => ({ runs: [run] });
  const console = { print: vi.fn(), printMessage: vi.fn() };
  vi.mocked(resolveConcurrentJobs).mockResolvedValue({ jobs } as never);
  vi.mocked(withServicesSession).mockImplementation((_, use) =>
    use({ console, services: { jobWithRun, native: { act } } } as never),
  );
  return { ...console, status: retryJob('sweep', { detach: true } as never) };
}

test('succeeds with a warning if the newest run is retried and an older one is refused', async () => {
  const { print, printMessage, status } = retryRefusing('older.1', 'failed');
  expect(await status).toBe(0);
  expect(print.mock.calls).toEqual([['newest.1\n']]);
  expect(printMessage).toHaveBeenCalledWith('mesoctl: warning: cannot retry older.1');
});

test.each([
  ['newest.1', 'failed'],
  ['older.1', 'succeeded'],
])('fails if %s is refused and the newest run has %s', async (refused, state) => {
  await expect(retryRefusing(refused, state).status).rejects.toMatchObject({ code: 'REFUSED' });
});
