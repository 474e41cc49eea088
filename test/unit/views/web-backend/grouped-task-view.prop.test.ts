/** Grouped and ungrouped task rows have the same totals in every window. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { TaskRow } from '../../../../src/views/fields/rows.js';
import { GroupedTaskView, taskIdPattern } from '../../../../src/views/web-backend/grouped-task-view.js';

const SEVERITIES = ['bad', 'unknown', 'waiting', 'normal'] as const;

const taskRow = fc.record({
  severity: fc.constantFrom(...SEVERITIES),
  state: fc.constantFrom('TASK_RUNNING' as const, 'TASK_FAILED' as const),
  note: fc.constantFrom('OOM', 'exit 1'),
  framework: fc.constantFrom('f1', 'f2'),
  kind: fc.constantFrom('web.', 'ci-', ''),
  agent: fc.constantFrom('S1', 'S2'),
  cpus: fc.integer({ min: 0, max: 8 }),
});

const isLive = ({ task }: TaskRow) => task.state === 'TASK_RUNNING';

const cluster = fc.array(taskRow, { maxLength: 40 }).map((all) =>
  all
    .map(({ agent, cpus, framework, kind, note, severity, state }, index): TaskRow => {
      const id = `${kind}${index}`;
      const ids = { framework_id: { value: framework }, task_id: { value: id }, agent_id: { value: agent } };
      const task = { ...ids, state, resources: { cpus } };
      return { key: `${framework}/${id}`, severity, note, task, frameworkName: framework, hostname: agent };
    })
    .sort(
      (a, b) =>
        Number(isLive(b)) - Number(isLive(a)) || SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
    ),
);

function viewOf(rows: readonly TaskRow[]) {
  return { size: rows.length, version: 1, window: (from: number, count: number) => rows.slice(from, from + count) };
}

describe('task row groups', () => {
  test('cover every task once and sum the resources of live tasks only', async () => {
    await fc.assert(
      fc.property(cluster, (rows) => {
        const folds = new GroupedTaskView(viewOf(rows));
        const lines = folds.window(0, rows.length);
        const cpus = (all: readonly TaskRow[]) => all.reduce((sum, { task }) => sum + (task.resources?.cpus ?? 0), 0);
        expect(lines).toHaveLength(folds.size);
        expect(lines.reduce((sum, { count = 1 }) => sum + count, 0)).toBe(rows.length);
        expect(cpus(lines.flatMap(({ count, row }) => (count || isLive(row) ? row : [])))).toBe(
          cpus(rows.filter(isLive)),
        );
        const told = lines.flatMap(({ count, row }) => (count === undefined ? [row] : folds.membersOf(row.key)));
        expect(new Set(told)).toEqual(new Set(rows));
        for (const { count, row } of lines) if (count !== undefined) expect(row.severity).not.toBe('normal');
      }),
    );
  });

  test('list their tasks when expanded, and any window is a slice of the full list', async () => {
    await fc.assert(
      fc.property(cluster, fc.nat(40), fc.nat(40), (rows, from, count) => {
        const closed = new GroupedTaskView(viewOf(rows));
        const keys = closed
          .window(0, rows.length)
          .flatMap(({ count: tasks, row }) => (tasks === undefined ? [] : row.key));
        const open = new GroupedTaskView(viewOf(rows), new Set(keys));
        const all = open.window(0, 2 * rows.length);
        expect(all).toHaveLength(rows.length + keys.length);
        expect(open.window(from, count)).toEqual(all.slice(from, from + count));
        for (const [index, { count: tasks = 0, row }] of all.entries())
          if (tasks > 0)
            expect(all.slice(index + 1, index + 1 + tasks).map((line) => line.row)).toEqual(open.membersOf(row.key));
      }),
    );
  });

  test.each([
    ['web.11d0', 'web.*'],
    ['web.front.beef', 'web.front.*'],
    ['job42', 'job*'],
    ['9f3a-b1', '*'],
    ['nightly', 'nightly'],
    ['a/b:c_1', 'a/b:c_*'],
  ])('map the id %s to the pattern %s', (id, kind) => expect(taskIdPattern(id)).toBe(kind));
});
