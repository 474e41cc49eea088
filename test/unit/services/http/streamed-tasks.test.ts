/** Lists of tasks in a cluster that has too many to buffer. */
import { expect, it } from 'vitest';
import { startPort } from './fixture.js';

it('streams the same JSON that a small cluster buffers', async () => {
  const { ask, services } = await startPort();
  for (const id of ['/a', '/empty', '/b']) services.run({ id, cmd: './serve' });
  const place = { agentId: 'S1', host: 'hôte', values: {}, ports: [], launchedAt: 0 };
  const one = services.start('/a', { place, phase: 'placed' });
  services.start('/a');
  services.start('/b');
  const paths = ['tasks', 'tasks?status=running', 'apps/a/tasks', 'apps?embed=apps.tasks', 'apps/a'];
  const read = () => Promise.all(paths.map((path) => ask('GET', `/v2/${path}`)));
  const buffered = await read();
  const waiting = { ...one, appId: '/empty', phase: 'waiting', place: undefined } as const;
  services.instances.set('/empty', new Map(Array.from({ length: 150_000 }, (_, i) => [String(i), waiting])));
  const streamed = await read();
  expect(streamed.map(({ text }) => text)).toEqual(buffered.map(({ text }) => text));
  expect(streamed[0]?.json.tasks).toHaveLength(3);
  for (const { headers } of streamed) expect(headers.get('transfer-encoding')).toBe('chunked');
});
