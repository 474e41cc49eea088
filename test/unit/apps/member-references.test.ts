/** APP/INDEX in the commands that select an instance. */
import { expect, test } from 'vitest';
import { resolveMemberIndex } from '../../../src/views/fields/services/app-name.js';
import { reportOf } from './fixtures.js';

function reportWith(hasMembers: true | undefined) {
  const report = reportOf({});
  const instances = [
    { id: 'db.instance-1aaa', member: 'db-0' },
    { id: 'db.instance-0bbb', member: 'db-1' },
  ];
  return { ...report, id: '/db', spec: { ...report.spec, id: '/db', hasMembers }, instances } as never;
}

test.each([
  [true, '1', '0bbb'],
  [true, '1aa', '1aa'],
  [true, undefined, undefined],
  [undefined, '1', '1'],
] as const)('with members %s, the instance %s is %s', (hasMembers, given, expected) => {
  expect(resolveMemberIndex(reportWith(hasMembers), given)).toBe(expected);
});

test('an index without a member selects no other instance', () => {
  expect(() => resolveMemberIndex(reportWith(true), '2')).toThrow('db has no member 2');
});
