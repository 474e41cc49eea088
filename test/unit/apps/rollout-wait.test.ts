/** What a command prints while it waits for a deployment. */
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { pause } from '../../../src/base/system/pause.js';
import type { ChangeSession } from '../../../src/cli/app/change-session.js';
import { RolloutWait } from '../../../src/cli/app/rollout/rollout-wait.js';
import { InterruptSignalListener } from '../../../src/cli/input/interrupts.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { reportOf, VERSION } from './fixtures.js';

async function open(report: AppReport) {
  const lines: string[] = [];
  const services = {
    app: (_: string, signal: AbortSignal) => pause(1, signal).then(() => report),
    async *events(signal: AbortSignal, onOpen: () => void) {
      onOpen();
      yield { type: 'event_stream_attached', body: {} };
      await pause(600_000, signal);
    },
  };
  const interrupts = new InterruptSignalListener(1);
  const session = { cluster: {}, services, console: { printMessage: (line: string) => lines.push(line) } };
  const wait = await RolloutWait.open({ session, interrupts, timeoutMs: 600_000 } as unknown as ChangeSession);
  onTestFinished(() => {
    wait.close();
    interrupts.close();
  });
  return { lines, wait };
}

test('waiting for many apps emits no MaxListenersExceededWarning', async () => {
  const warnings: string[] = [];
  const onWarning = ({ name }: Error) => warnings.push(name);
  process.on('warning', onWarning);
  onTestFinished(() => void process.off('warning', onWarning));
  const { wait } = await open(reportOf({}));
  await Promise.all(Array.from({ length: 30 }, (_, i) => wait.ready(`/app${i}`, 'd1', {})));
  await setImmediate();
  expect(warnings).not.toContain('MaxListenersExceededWarning');
});

test.each([
  ['reports a task that its change killed after the grace period', 5_000, true],
  ['does not report a task that an earlier change killed', -5_000, false],
])('the command %s', async (_, afterMs, isReported) => {
  const at = Date.parse(VERSION) + afterMs;
  const endedTasks = [{ taskId: 't', agentId: 'S1', state: 'TASK_KILLED', killedAfterGraceSeconds: 30, at }] as const;
  const { lines, wait } = await open(reportOf({}, { endedTasks }));
  await wait.ready('/web', 'd1', {});
  expect(lines.join().includes('SIGKILL after the grace period of 30s')).toBe(isReported);
});
