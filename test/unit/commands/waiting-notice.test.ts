/** Commands that wait for events print a notice, but only on a terminal. */
import { describe, expect, it } from 'vitest';
import { printEvents } from '../../../src/cli/inspect/events/print-events.js';
import { FakeCluster, taskOf } from './support/fake-cluster.js';
import { FakeConsole, type FakeConsoleOptions } from './support/fake-console.js';

async function stderrOfEvents(options: FakeConsoleOptions): Promise<string> {
  const client = new FakeCluster();
  const console = new FakeConsole(options);
  client.publish({ type: 'TASKS_UPDATED', tasks_updated: [taskOf('web.1', { state: 'TASK_FAILED' })] });
  const wanted = { format: 'table', kinds: [], filter: '', limit: 1 } as const;
  expect(await printEvents(wanted, { client, console, timeoutMs: 20_000, nowMs: Date.now })).toBe(0);
  expect(console.stdout).toContain('task web.1 FAILED');
  return console.stderr;
}

describe('events', () => {
  it('prints that it is listening only on a terminal', async () => {
    expect(await stderrOfEvents({ canPrompt: true })).toBe('mesoctl: listening for events; press Ctrl-C to stop\n');
    expect(await stderrOfEvents({ canAnimate: true })).toBe('mesoctl: listening for events; press Ctrl-C to stop\n');
    expect(await stderrOfEvents({})).toBe('');
  });
});
