/** What project actions print about jobs and removed apps, for scripted responses of the scheduler. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { withChangeSession } from '../../../src/cli/app/change-session.js';
import { InterruptSignalListener } from '../../../src/cli/input/interrupts.js';
import { actOnProject } from '../../../src/cli/project/change-project.js';

vi.mock('../../../src/cli/app/change-session.js', () => ({ withChangeSession: vi.fn() }));

const JOB = { name: 'report', id: 'shop.report', kind: 'job', change: 'update', state: 'applied' };
const APP = { ...JOB, id: 'shop/report', kind: 'app' };
const FAILURE = { state: 'failed', code: 'run-failed', subject: {}, message: 'report failed.' };

/** Returns the messages of a release that stabilizes and then succeeds. The verdict of its service is a failure. */
async function act(action: 'rollback' | 'stop', { isNew = true, runs = ['failed'], step = JOB }) {
  const interrupts = new InterruptSignalListener(1);
  // The command never removes its listener from stdout.
  const onStdout = vi.spyOn(process.stdout, 'on').mockReturnThis();
  onTestFinished(() => {
    interrupts.close();
    onStdout.mockRestore();
  });
  const pending = isNew ? [{ state: 'stabilizing', verdict: { state: 'pending' } }] : [];
  const native = {
    act: async () => ({ name: 'shop', release: 2, new: isNew, warnings: [] }),
    project: async () => ({ services: [{ ...step, verdict: FAILURE }] }),
    release: async () => ({ action, services: [step], state: 'succeeded', verdict: { state: 'ok' }, ...pending.pop() }),
  };
  const lines: string[] = [];
  const timeoutMs = 60_000;
  const session = {
    cluster: { timeoutMs },
    console: { printMessage: (line: string) => lines.push(line) },
    services: { native, job: async () => ({ runs: runs.map((state) => ({ state })) }) },
  };
  vi.mocked(withChangeSession).mockImplementation((_, run) => run({ session, interrupts, timeoutMs } as never));
  expect(await actOnProject({ kind: 'project', name: 'shop', action }, {} as never)).toBe(0);
  return lines.join('\n');
}

test.each([
  ['stop', { runs: ['failed', 'running'] }, true],
  ['stop', { runs: ['waiting'], isNew: false }, true],
  ['stop', { runs: ['failed'] }, false],
  ['rollback', { runs: ['running'] }, false],
] as const)('%s with %j warns of an active run: %s', async (action, scenario, warns) => {
  const output = await act(action, { ...scenario, runs: [...scenario.runs] });
  expect(output.includes('mesoctl job stop shop.report')).toBe(warns);
});

test.each([
  [APP, true],
  [JOB, false],
  [{ ...APP, change: 'remove' }, false],
])('a stabilizing release reports the failure of %j: %s', async (step, reports) => {
  expect((await act('rollback', { step })).includes(FAILURE.message)).toBe(reports);
});
