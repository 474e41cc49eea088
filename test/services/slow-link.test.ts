/** The scheduler keeps its lease although every response of the master is late. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { CliRun } from '../e2e/cli-process.js';
import { startCluster } from '../harness/cluster.mjs';

const DELAY_MS = 1_200;

test('a scheduler connects through a link that delays each response by 1.2 s', async () => {
  const cluster = await startCluster({ agents: 0 });
  const link = createServer((client) => {
    const onward = connect(cluster.master.port, cluster.master.ip);
    const cut = () => [client.destroy(), onward.destroy()];
    for (const socket of [client, onward]) socket.on('error', cut).on('close', cut);
    client.pipe(onward);
    onward.on('data', (chunk: Buffer) => void setTimeout(() => client.write(chunk), DELAY_MS));
  });
  await once(link.listen(0, '127.0.0.1'), 'listening');
  const master = `127.0.0.1:${(link.address() as AddressInfo).port}`;
  const run = new CliRun(['services', 'start', '--master', master, '--listen', '127.0.0.1:0']);
  onTestFinished(async () => {
    run.child.kill('SIGKILL');
    await run.done;
    link.close();
    await cluster.stop();
  });
  // Each call before SUBSCRIBE takes a round trip, so the first lease must have been renewed by then.
  await run.shows('stderr', 'services scheduler connected to the leading master');
  expect(run.stderr).toContain('became the active services scheduler');
});
