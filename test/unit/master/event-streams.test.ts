// Tests which event streams stay open when an account or token is revoked.
import { afterEach, expect, it } from 'vitest';
import { EventStreams } from '../../../src/daemon/master/term/event-streams.js';
import type { PendingExchange } from '../../../src/daemon/master/term/pending-exchanges.js';
import type { Caller } from '../../../src/security/caller.js';
import { startServer, type TestServer, until } from '../http/fixture.js';

const servers: TestServer[] = [];
afterEach(async () => {
  for (const { server } of servers.splice(0)) await server.close(0);
});

const ann: Caller = { proof: 'token', principal: 'ann', level: 'view' };
const STREAMS: readonly (readonly [Caller, PendingExchange['purpose']])[] = [
  [ann, { kind: 'operator-stream' }],
  [ann, { kind: 'watch-stream' }],
  [{ ...ann, principal: 'vic' }, { kind: 'operator-stream' }],
  [{ ...ann, proof: 'ticket' }, { kind: 'watch-stream' }],
  [
    { ...ann, credential: 't1' },
    { kind: 'scheduler-stream', headers: {} },
  ],
];

it('revocation closes operator and watch streams, but not scheduler or ticket streams', async () => {
  const closed: string[] = [];
  const close = (kind: string) => (id: number) => closed.push(`${kind} ${id}`);
  const streams = new EventStreams({
    onSchedulerBacklog: () => undefined,
    onWatchBacklog: () => undefined,
    onSchedulerClosed: close('scheduler'),
    onOperatorClosed: close('operator'),
    onWatchClosed: close('watch'),
  });
  const started = await startServer({
    '/stream': {
      methods: ['GET'],
      handle(exchange) {
        const number = Number(exchange.query.get('n'));
        const [caller, purpose] = STREAMS[number] ?? [ann, { kind: 'call' }];
        exchange.caller = caller;
        streams.open(number, { exchange, format: 'json', purpose });
      },
    },
  });
  servers.push(started);
  const answers = await Promise.all(STREAMS.map((_stream, n) => fetch(`${started.url}/stream?n=${n}`)));
  expect(answers.map(({ status }) => status)).toEqual(STREAMS.map(() => 200));
  streams.closeRevoked(() => true);
  expect(closed).toEqual([]);
  streams.closeRevoked(({ principal }) => principal !== 'ann');
  await until('two streams are closed', () => streams.size === STREAMS.length - 2);
  expect(closed).toEqual(['operator 0', 'watch 1']);
  expect(streams.listTokenIds(), "an idle scheduler's token is in use").toEqual(['t1']);
  await expect(answers[0]?.text()).rejects.toThrow();
});
