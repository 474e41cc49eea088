import { expect, it, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { systemClock } from '../../../src/base/system/clock.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { watchSecrets } from '../../../src/services/shell/secret-watcher.js';
import type * as extension from '../../../src/wire/gen/mesoctl-api.js';

const info = (name: string) => ({
  name,
  roles: ['web'],
  version: 2,
  versions: [{ version: 2, created_at: 1, lost: true }],
});
const metadata = (name: string) => ({ name, roles: ['web'], newest: 2, versions: [{ version: 2, isLost: true }] });

it.concurrent.each([
  ['a leader of an earlier release, which has no secrets', 'BAD_INPUT', [{ changed: [], isWhole: true }]],
  ['a denied subscription, which leaves the list unknown', 'NOT_ALLOWED', []],
] as const)('retries after %s, and posts only complete snapshots', async (_, code, first) => {
  const stop = new AbortController();
  const posted: ServicesEvent[] = [];
  const warn = vi.fn();
  let attempts = 0;
  async function* watch(): AsyncGenerator<extension.Event, void> {
    if (attempts++ === 0) throw new MesoError(code, 'refused');
    yield { type: 'SUBSCRIBED' };
    yield { type: 'SNAPSHOT', snapshot: { secrets: [info('interrupted')] } };
    yield { type: 'SUBSCRIBED' };
    for (const name of ['a', 'b']) yield { type: 'SNAPSHOT', snapshot: { secrets: [info(name)] } };
    yield { type: 'SNAPSHOT_END' };
    yield { type: 'SECRETS_UPDATED', secrets_updated: { removed: ['a'] } };
    stop.abort();
  }
  const logger = { warn } as unknown as Logger;
  await watchSecrets({
    operator: { watch },
    clock: systemClock,
    logger,
    signal: stop.signal,
    post: (it) => posted.push(it),
  });
  expect(posted).toMatchObject([
    ...first,
    { changed: [metadata('a'), metadata('b')], isWhole: true },
    { changed: [], removed: ['a'], isWhole: false },
  ]);
  expect(warn).toHaveBeenCalledOnce();
});

it('keeps the changes that arrive during a snapshot', async () => {
  const stop = new AbortController();
  const post = vi.fn();
  async function* watch(): AsyncGenerator<extension.Event, void> {
    yield { type: 'SUBSCRIBED' };
    yield { type: 'SNAPSHOT', snapshot: { secrets: [{ ...info('a'), version: 1 }, info('deleted')] } };
    yield { type: 'SECRETS_UPDATED', secrets_updated: { secrets: [info('a'), info('new')], removed: ['deleted'] } };
    yield { type: 'SNAPSHOT_END' };
    stop.abort();
  }
  await watchSecrets({ operator: { watch }, clock: systemClock, logger: {} as Logger, signal: stop.signal, post });
  expect(post.mock.lastCall).toMatchObject([{ changed: [metadata('a'), metadata('new')], isWhole: true }]);
});
