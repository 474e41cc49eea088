/** Following a log after the caller has lost access to it. */
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { LogRelay } from '../../../src/cli/task/log-relay.js';

it('reports that the agent keeps denying access, instead of retrying in silence', async () => {
  const error = new MesoError('NOT_ALLOWED', '403 Forbidden.');
  const deny = () => Promise.reject(error);
  const options = {
    agent: { listFiles: deny, readFile: deny, close: () => undefined },
    sandbox: '/s',
    write: async () => undefined,
    warn: () => undefined,
  };
  let relay: LogRelay | undefined;
  const denied = new Promise((onDenied) => {
    relay = new LogRelay({ ...options, names: ['stdout'], onDenied });
  });
  expect(await denied).toBe(error);
  await relay?.stop();
});
