import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { callAccountApi } from '../../../src/cli/account/account-calls.js';

test('an account command that finds no master names the admin socket of a custom work directory', async () => {
  vi.stubEnv('MESOCTL_ADMIN_SOCKET', '');
  const callExtension = () => Promise.reject(new MesoError('NO_MASTER', 'no master answers'));
  const session = { client: { callExtension, master: undefined }, timeoutMs: 60_000 };
  await expect(callAccountApi({ type: 'CREATE_TOKEN' }, 'created_token', 'the token', session)).rejects.toMatchObject({
    code: 'NO_MASTER',
    suggestions: [expect.stringContaining('MESOCTL_ADMIN_SOCKET=DIR/security/admin.sock')],
  });
});
