import { expect, it, onTestFinished, vi } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { AgentsThread } from '../../../src/daemon/emulator/agents-thread.js';

it('the thread of the agents is waited for, although its last answer wakes the asker once more', () => {
  const thread = new AgentsThread({
    count: 0,
    perConnection: 1,
    masters: { addresses: [] },
    resources: [],
    reportsStarting: true,
    logLevel: 'silent',
    random: seededRandom(1),
    onFailed: () => undefined,
  });
  const wait = vi.spyOn(Atomics, 'wait').mockReturnValueOnce('ok');
  onTestFinished(() => {
    wait.mockRestore();
    return thread.close({ leaves: false });
  });
  expect([thread.ask('ids'), thread.ask('heldTasks')]).toEqual([[], new Map()]);
});
