import { expect, it } from 'vitest';
import { EventLog } from '../../../../src/services/http/native/event-log.js';

const readerOf = (...roles: readonly string[]) => ({
  maySeeRole: (role: string) => roles.includes(role),
  maySeeOwner: ({ role, users }: { role: string; users: readonly (string | undefined)[] }) =>
    roles.includes(role) && !users.includes('hidden'),
});
const [ANN, BOB, BOTH] = [readerOf('a'), readerOf('b'), readerOf('a', 'b')];

function append(log: EventLog, role: string, name: string, user?: string): void {
  log.append({ role, users: [user] }, { time: '2026-01-02T10:00:00.000Z', kind: 'app', name, deleted: true });
}

const namesOf = ({ events }: ReturnType<EventLog['read']>) => events.map(({ name }) => name);

it('pages the events of all visible roles in order, each once', () => {
  const log = new EventLog('t1');
  for (const [i, role] of [...'abbaab'].entries()) append(log, role, `${role}${i}`, i === 3 ? 'hidden' : undefined);
  const first = log.read(BOTH, undefined, 3);
  const second = log.read(BOTH, first.cursor, 3);
  expect([namesOf(first), namesOf(second)]).toEqual([
    ['a0', 'b1', 'b2'],
    ['a4', 'b5'],
  ]);
  expect(log.read(BOTH, second.cursor, 3)).toEqual({ events: [], cursor: second.cursor, reset: false });
  expect(namesOf(log.read(ANN, undefined, 10))).toEqual(['a0', 'a4']);
});

it.each(['t0.1', 't1.2', 't1.01', 't1', '', 't1.-1'])('resets the cursor "%s", which it has not issued', (cursor) => {
  const log = new EventLog('t1');
  append(log, 'a', 'web');
  expect(log.read(ANN, cursor, 10)).toEqual({ events: [], cursor: 't1.1', reset: true });
});

it('evicts the events of the busiest role, and resets only the readers who missed one', () => {
  const log = new EventLog('t1');
  const start = log.read(BOTH, undefined, 1).cursor;
  append(log, 'a', 'quiet');
  append(log, 'b', 'first');
  const afterFirst = log.read(BOTH, start, 10).cursor;
  for (let i = 0; i < 9_998; i++) append(log, 'b', `busy${i}`);
  expect(namesOf(log.read(BOB, start, 1))).toEqual(['first']);
  append(log, 'b', 'last');
  expect([ANN, BOB, BOTH].map((reader) => log.read(reader, start, 1).reset)).toEqual([false, true, true]);
  expect(namesOf(log.read(ANN, start, 10))).toEqual(['quiet']);
  expect(namesOf(log.read(BOB, afterFirst, 1))).toEqual(['busy0']);
  expect(log.read(BOB, undefined, 1)).toMatchObject({ reset: false, events: [{ name: 'busy0' }] });
});

it("resets a reader whose only event was evicted by an account's many roles", () => {
  const log = new EventLog('t1');
  const start = log.read(ANN, undefined, 1).cursor;
  append(log, 'a', 'only');
  for (let i = 0; i < 10_000; i++) append(log, `b/${i}`, 'web');
  expect(log.read(ANN, start, 1).reset).toBe(true);
});
