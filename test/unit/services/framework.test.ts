/** What the scheduler does when the masters refuse its calls. */
import { expect, onTestFinished, test } from 'vitest';
import { OperatorClient } from '../../../src/client/operator-client.js';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { FrameworkConnection } from '../../../src/services/shell/framework.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as scheduler from '../../../src/wire/gen/scheduler.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { FakeMaster } from '../client/fake-master.js';
import { silentLogger, until } from '../http/fixture.js';

const SUBSCRIBED = encodeRecord(
  encodeProtobuf(scheduler.Event, { type: 'SUBSCRIBED', subscribed: { framework_id: { value: 'f' } } }),
);

test('declines the offers of a refused ACCEPT, and repeats a DECLINE that fails', async () => {
  const statuses = [413, 503];
  const master = await FakeMaster.start(({ call, path }, response) => {
    if (path === '/api/v1') return void response.writeHead(200).end();
    if (call.type !== 'SUBSCRIBE') return void response.writeHead(statuses.shift() ?? 202).end();
    response.writeHead(200, { 'Content-Type': 'application/x-protobuf', 'Mesos-Stream-Id': 's' });
    response.write(SUBSCRIBED);
  });
  const over = new AbortController();
  const operator = new OperatorClient({ masters: master.address });
  const events: ServicesEvent[] = [];
  const framework = new FrameworkConnection({
    client: { masters: master.address },
    operator,
    user: 'nobody',
    hostname: 'here',
    url: 'http://here',
    logger: silentLogger,
    signal: over.signal,
    post: (event) => events.push(event),
    storeId: () => Promise.resolve(),
  });
  const running = framework.run('f');
  onTestFinished(async () => {
    over.abort();
    operator.close();
    await Promise.all([running, master.close()]);
  });
  await until('the subscription', () => events.length > 0);
  framework.perform({ type: 'afterPersist', kind: 'accept', offerIds: ['o1'], operations: [], taskIds: ['t1'] });
  const declines = () => master.seen.flatMap(({ call }) => (call.type === 'DECLINE' ? [call.decline] : []));
  await until('the second DECLINE', () => declines().length === 2);
  expect(declines()[1]).toMatchObject({ offer_ids: [{ value: 'o1' }] });
  expect(events.at(-1)).toMatchObject({ kind: 'not-accepted', taskIds: ['t1'], outcome: 'refused' });
});
