import { get, type IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { until } from '../../http/fixture.js';
import { startPort, type TestPort } from './fixture.js';

interface Reader {
  readonly response: IncomingMessage;
  /** Returns the names of the events received so far. Each event has one data line. */
  names(): string[];
  data(): Record<string, unknown>[];
  isEnded(): boolean;
}

async function read(port: TestPort, path: string): Promise<Reader> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${port.url}${path}`, { headers: { accept: 'text/event-stream' } }, resolve).on('error', reject);
  });
  const names: string[] = [];
  const data: string[] = [];
  let rest = '';
  let ended = false;
  response.setEncoding('utf8').on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines)
      if (line.startsWith('event: ')) names.push(line.slice(7));
      else if (line.startsWith('data: ')) data.push(line.slice(6));
  });
  response
    .on('error', () => undefined)
    .on('close', () => {
      ended = true;
    });
  return {
    response,
    names: () => names,
    data: () => data.map((line) => JSON.parse(line)),
    isEnded: () => ended,
  };
}

it('streams only the requested event types, with one data line each', async () => {
  const port = await startPort();
  const reader = await read(port, '/v2/events?event_type=deployment_success&event_type=status_update_event');
  expect(reader.response.headers['content-type']).toBe('text/event-stream');
  port.services.publish('status_update_event', { message: 'two\nlines' });
  port.services.publish('deployment_info');
  port.services.publish('deployment_success', { id: 'd' });
  await until('both came', () => reader.names().length === 2);
  expect(reader.data()).toEqual([
    { eventType: 'status_update_event', timestamp: '2026-01-02T10:00:00.000Z', message: 'two\nlines' },
    { eventType: 'deployment_success', timestamp: '2026-01-02T10:00:00.000Z', id: 'd' },
  ]);
});

it("streams Marathon's events on both routes and mesoctl's events only on its own route", async () => {
  const port = await startPort();
  const theirs = await read(port, '/v2/events?plan-format=light');
  const ours = await read(port, '/mesoctl/v1/events');
  port.services.publish('rollout_changed_event', {}, true);
  port.services.publish('deployment_info', { plan: { id: 'd', original: {}, target: {} } });
  await port.ask('POST', '/v2/apps', { id: '/x', cmd: 'true' });
  await until('all came', () => theirs.names().includes('api_post_event') && ours.names().includes('api_post_event'));
  expect(theirs.names()).toEqual([
    'event_stream_attached',
    'event_stream_attached',
    'deployment_info',
    'api_post_event',
  ]);
  expect(theirs.data()[2]?.plan).toEqual({ id: 'd' });
  expect(ours.names()).toEqual(['event_stream_attached', 'rollout_changed_event', 'deployment_info', 'api_post_event']);
  expect(ours.data()[2]?.plan).toEqual({ id: 'd', original: {}, target: {} });
});

it('disconnects a subscriber that stops reading and keeps the others', async () => {
  const port = await startPort();
  const reading = await read(port, '/v2/events?event_type=big');
  const stopped = await read(port, '/v2/events?event_type=big');
  stopped.response.pause();
  const message = 'x'.repeat(32 * 1024);
  const all = 1_025;
  for (let sent = 0; sent < all;) {
    for (let turn = 0; turn < 25 && sent < all; turn++, sent++) port.services.publish('big', { message });
    await until('the reader has them', () => reading.names().length === sent);
  }
  // The disconnect needs no further event.
  await until('the other is cut off', () => stopped.response.socket.destroyed || stopped.isEnded() || resumed(stopped));
  expect(stopped.names().length).toBeLessThan(all);
  expect(reading.isEnded()).toBe(false);
});

/** Resumes reading, because a paused stream does not notice that its connection has closed. */
function resumed({ response }: Reader): false {
  response.resume();
  return false;
}

it('closes event streams when another process takes over scheduling', async () => {
  let isScheduling = true;
  const port = await startPort();
  const other = await startPort({ services: () => (isScheduling ? port.services : undefined), master: port.master });
  const reader = await read(other, '/v2/events');
  isScheduling = false;
  await until('it ends', () => reader.isEnded());
});

it('includes the version of the app in api_post_event', async () => {
  const port = await startPort();
  const reader = await read(port, '/v2/events?event_type=api_post_event');
  const { version } = (await port.ask('POST', '/v2/apps', { id: '/web', cmd: 'x' })).json;
  await until('the event came', () => reader.data().length > 0);
  expect(reader.data()).toMatchObject([{ appDefinition: { id: '/web', version } }]);
});
