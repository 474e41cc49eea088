/** Merging the stdout and the stderr of one task. */
import { expect, test } from 'vitest';
import { followBothStreams } from '../../../../src/views/control/task-streams.js';
import type { LogState } from '../../../../src/views/control/ui-commands.js';

/** Returns the last merged state after the streams have reported `states` in this order. */
async function merge(...states: readonly Partial<LogState>[]): Promise<LogState | undefined> {
  const listeners = new Map<unknown, (state: LogState) => void>();
  const merged: LogState[] = [];
  await followBothStreams(
    async (file, onState) => void listeners.set(file, onState),
    (state) => merged.push(state),
  );
  const empty = { taskKey: 'f/t', lines: [], firstLine: 1, skipped: 0, totalBytes: 0, note: '', version: 1 };
  for (const state of states) listeners.get(state.file)?.({ ...empty, file: 'log', status: 'following', ...state });
  return merged.at(-1);
}

test('shows stderr last, even if it responds first', async () => {
  expect(
    await merge(
      { file: 'stdout', status: 'opening' },
      { file: 'stderr', lines: ['b'] },
      { file: 'stdout', lines: ['a'] },
    ),
  ).toMatchObject({ lines: ['stdout | a', 'stderr | b'], status: 'following' });
});

test('shows one stream while the file of the other does not exist', async () => {
  const missing = { file: 'stderr', status: 'opening', note: 'the task has no output yet' } as const;
  expect(await merge({ file: 'stdout', lines: ['a'] }, missing)).toMatchObject({ lines: ['stdout | a'], note: '' });
});

test('reports the cause once if neither stream can be read', async () => {
  const denied = { status: 'failed', note: 'permission denied' } as const;
  expect(await merge({ file: 'stdout', ...denied }, { file: 'stderr', ...denied })).toMatchObject({
    ...denied,
    lines: [],
  });
});
