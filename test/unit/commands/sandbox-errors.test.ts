import { expect, it } from 'vitest';
import { translateSandboxReadError } from '../../../src/cli/shared/tasks/open-sandbox.js';
import { bufferedResponseToError } from '../../../src/client/response-error.js';

it.each([
  ['403 Forbidden.', /^cannot read the logs of the task: permission denied.*"operate"/],
  ['The agent has no permission to read this file', /The agent has no permission/],
])('names the cause of a 403 with the body "%s"', (text, message) => {
  const error = bufferedResponseToError({ status: 403, text, address: { host: 'a1', port: 5051 } }, 'LIST_FILES');
  expect(translateSandboxReadError(error, { match: {}, subject: 'logs' }, { nowMs: () => 0 })).toMatchObject({
    code: 'NOT_ALLOWED',
    message: expect.stringMatching(message),
  });
});
