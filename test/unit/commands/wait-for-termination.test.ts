/** Tests waiting for a task to terminate across leader changes. */
import { describe, expect, it } from 'vitest';
import { waitForTermination } from '../../../src/cli/shared/tasks/wait-for-termination.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { taskOf } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

const task = taskOf('web.1');

/**
 * Waits for the task against a fake client. Each subscription consumes one of `snapshots`, and each FIND one of
 * `answers`.
 */
function waitWith(snapshots: readonly (readonly api.Task[])[], answers: readonly Partial<api.Response_Find>[]) {
  const [lists, found] = [[...snapshots], [...answers]];
  const client = {
    async *watch(): AsyncGenerator<api.Event> {
      yield { type: 'SUBSCRIBED' } as api.Event;
      yield { type: 'SNAPSHOT', snapshot: { tasks: lists.shift() ?? [] } } as api.Event;
      yield { type: 'SNAPSHOT_END' } as api.Event;
    },
    find: () => Promise.resolve({ total: 0, ...found.shift() }),
  };
  return waitForTermination(task, { client, console: new FakeConsole() }, new AbortController().signal);
}

describe('waitForTermination', () => {
  it('keeps waiting while a new leader waits for agents to reregister', async () => {
    const killed = { ...task, state: 'TASK_KILLED' as const };
    expect(await waitWith([[], [killed]], [{ awaited_agents: 1 }])).toEqual(killed);
    expect(await waitWith([[], [killed]], [{ total: 1, matches: [{ task }] }])).toEqual(killed);
  });

  it('returns the completed task, or undefined if no agent is awaited and the task is unknown', async () => {
    expect(await waitWith([[]], [{ awaited_agents: 0 }])).toBeUndefined();
    const over = { ...task, place: 'COMPLETED' as const };
    expect(await waitWith([[]], [{ total: 1, matches: [{ task: over }] }])).toEqual(over);
  });
});
