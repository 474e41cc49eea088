import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { callAccountApi } from '../../../src/cli/shared/sessions/account-calls.js';
import { bufferedResponseToError } from '../../../src/client/response-error.js';

test('an account command that finds no master names the admin socket of a custom work directory', async () => {
  vi.stubEnv('MESOCTL_ADMIN_SOCKET', '');
  const callExtension = () => Promise.reject(new MesoError('NO_MASTER', 'no master answers'));
  const session = { client: { callExtension, master: undefined }, timeoutMs: 60_000 };
  await expect(callAccountApi({ type: 'CREATE_TOKEN' }, 'created_token', 'the token', session)).rejects.toMatchObject({
    code: 'NO_MASTER',
    suggestions: [expect.stringContaining('MESOCTL_ADMIN_SOCKET=DIR/security/admin.sock')],
  });
});

test.each([
  [501, 'This master does not know that call: it may be older than the client', 'REFUSED'],
  [404, "No such user: 'unknown'", 'NOT_FOUND'],
])('the status %i decides whether the masters are too old, whatever the text', async (status, text, code) => {
  const error = bufferedResponseToError({ address: { host: 'm1', port: 5050 }, status, text }, 'DELETE_USER');
  const session = { client: { callExtension: () => Promise.reject(error), master: undefined }, timeoutMs: 60_000 };
  await expect(callAccountApi({ type: 'DELETE_USER' }, 'users', 'the change', session)).rejects.toMatchObject({ code });
});
