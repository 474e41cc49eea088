import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type { Store } from '../../../src/client/store.js';
import { type ServicesOptions, startServices } from '../../../src/services/main.js';

/** A store that never grants the lease, so the process only opens its port. */
const store = {
  lease: (_name: string, { signal }: { readonly signal?: AbortSignal }) =>
    new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason))),
  readLease: () => Promise.resolve(undefined),
} as unknown as Store;

function start(over: Pick<ServicesOptions, 'isPortWanted' | 'port'>) {
  const messages: string[] = [];
  const log = (_fields: object, message: string) => messages.push(message);
  const logger: Logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
  const started = startServices({
    ...over,
    store,
    logger,
    createCore: () => {
      throw new Error('nobody schedules');
    },
    openListener: ({ port }) =>
      port === 0
        ? Promise.resolve({ port: 4711, close: () => Promise.resolve() })
        : Promise.reject(new MesoError('PORT_IN_USE', `${port} is in use`)),
    masters: [],
    access: undefined,
    holder: 'me',
    hostname: 'here',
    isSecure: false,
    user: 'nobody',
    delayMs: 0,
  });
  return { messages, started };
}

test('falls back to another port if the default port is in use', async () => {
  const { messages, started } = start({ port: 8080, isPortWanted: false });
  const services = await started;
  expect(services.url).toBe('http://here:4711');
  expect(messages).toContain('services port is in use; listening on another port');
  await services.stop();
});

test('fails with PORT_IN_USE if an explicitly configured port is in use', async () => {
  await expect(start({ port: 8081, isPortWanted: true }).started).rejects.toMatchObject({ code: 'PORT_IN_USE' });
});
