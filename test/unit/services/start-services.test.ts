import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type { Store } from '../../../src/client/store.js';
import { type ServicesOptions, startServices } from '../../../src/services/main.js';

/** Nobody schedules: the port is all there is. */
const store = {
  lease: (_name: string, { signal }: { readonly signal?: AbortSignal }) =>
    new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason))),
  holderOf: () => Promise.resolve(undefined),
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
    openDoor: ({ port }) =>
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

test('the usual port is left to who has it, and another one taken', async () => {
  const { messages, started } = start({ port: 8080, isPortWanted: false });
  const services = await started;
  expect(services.url).toBe('http://here:4711');
  expect(messages).toContain('the port of services is taken: they have another one');
  await services.stop();
});

test('a port that somebody asked for is the only one', async () => {
  await expect(start({ port: 8081, isPortWanted: true }).started).rejects.toMatchObject({ code: 'PORT_IN_USE' });
});
