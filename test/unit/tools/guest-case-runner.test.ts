/** The runner of the test cases inside the QEMU guest. */
import { afterEach, expect, test, vi } from 'vitest';
import { CaseRunner, parseResult } from '../../vm/case-runner.mjs';

const OPTIONS = { deadlineMs: 60_000 };

function createRunner() {
  const lines: string[] = [];
  return { runner: new CaseRunner((line) => lines.push(line)), results: () => lines.map(parseResult) };
}

afterEach(() => void vi.useRealTimers());

test('reports the note or the error of each case, and continues after a failure', async () => {
  const { runner, results } = createRunner();
  runner.add('fails', () => Promise.reject(new Error('outer', { cause: new Error('inner') })), OPTIONS);
  runner.add('has a note', async () => 'two\nlines', OPTIONS);
  runner.add('passes', () => undefined, OPTIONS);
  expect(await runner.run()).toEqual([]);
  expect(results()).toEqual([
    { name: 'fails', error: expect.stringMatching(/outer.*caused by.*inner/s) },
    { name: 'has a note', note: 'two\nlines' },
    { name: 'passes' },
  ]);
});

test('fails a case at its deadline', async () => {
  vi.useFakeTimers();
  const { runner, results } = createRunner();
  runner.add('hangs', () => new Promise(() => undefined), { deadlineMs: 20 });
  await Promise.all([runner.run(), vi.advanceTimersByTimeAsync(20)]);
  expect(results()).toEqual([{ name: 'hangs', error: expect.stringContaining('Timed out after 20 ms') }]);
});

test('runs the selected cases and all teardowns in order, and returns the errors of teardowns', async () => {
  const { runner } = createRunner();
  const events: string[] = [];
  for (const name of ['a', 'b']) runner.add(name, () => events.push(name), OPTIONS);
  runner.addTeardown(() => Promise.reject(new Error('still mounted')));
  runner.addTeardown(() => events.push('teardown'));
  runner.add('c', () => events.push('c'), OPTIONS);
  expect(runner.names).toEqual(['a', 'b', 'c']);
  expect(await runner.run(['c', 'b'])).toEqual([expect.stringContaining('still mounted')]);
  expect(events).toEqual(['b', 'teardown', 'c']);
});

test('rejects two cases with the same name', () => {
  const { runner } = createRunner();
  runner.add('a', () => undefined, OPTIONS);
  expect(() => runner.add('a', () => undefined, OPTIONS)).toThrow('Two guest cases have the name "a"');
});

test('finds a result after unterminated output, and ignores other lines', () => {
  expect(parseResult('partial line@result {"name":"a"}')).toEqual({ name: 'a' });
  expect(parseResult('{"name":"a"}')).toBeUndefined();
});
