import { expect, it } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { failureText, isForbidden } from '../../../../src/views/control/failure-text.js';

const refused = (reason: string) =>
  new MesoError('NOT_ALLOWED', `m1:5050 refused WHY: ${reason}`, { details: { status: 403, reason } });

it("failureText describes denied access without the call name or the master's address", () => {
  expect(failureText(refused('403 Forbidden.'))).toMatch(/^permission denied/);
  expect(failureText(refused('It is for others'))).toBe('It is for others');
  // A local permission error, which does not come from the cluster.
  const file = new MesoError('NOT_ALLOWED', 'a.log cannot be written');
  expect([isForbidden(file), failureText(file)]).toEqual([false, 'a.log cannot be written']);
});

it("failureText keeps the cause and the fix that the scheduler's refusal names", () => {
  const message = 'ann may not run tasks as root. Set --user, or "user" in the definition, to one of: team-a';
  expect(failureText(new MesoError('NOT_ALLOWED', message, { details: { status: 403, message } }))).toBe(message);
});
