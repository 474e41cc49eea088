/**
 * Plain Node baseline for a master: streams heartbeats and one update per task of a RECONCILE call, in JSON and without
 * validation. Started by `fork`; sends { port } once it listens.
 */
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

const HEARTBEAT_MS = 15_000;

let latest: ServerResponse | undefined;

function sendEvent(stream: ServerResponse | undefined, event: object): void {
  const text = JSON.stringify(event);
  stream?.write(`${Buffer.byteLength(text)}\n${text}`);
}

function subscribe(response: ServerResponse): void {
  latest = response;
  response.writeHead(200, { 'Content-Type': 'application/json', 'Mesos-Stream-Id': 'bare' });
  sendEvent(response, { type: 'SUBSCRIBED', subscribed: { framework_id: { value: 'bare' } } });
  sendEvent(response, { type: 'HEARTBEAT' });
  const timer = setInterval(() => sendEvent(response, { type: 'HEARTBEAT' }), HEARTBEAT_MS);
  response.on('close', () => clearInterval(timer));
}

function reconcile(tasks: readonly { readonly task_id: object }[]): void {
  for (const { task_id } of tasks) {
    const status = {
      task_id,
      state: 'TASK_LOST',
      message: 'neither the task nor its agent is known',
      source: 'SOURCE_MASTER',
      reason: 'REASON_RECONCILIATION',
      timestamp: Date.now() / 1000,
    };
    sendEvent(latest, { type: 'UPDATE', update: { status } });
  }
}

const server = createServer({ noDelay: true, requestTimeout: 0 }, (request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    const call = JSON.parse(Buffer.concat(chunks).toString() || '{}');
    if (call.type === 'SUBSCRIBE') subscribe(response);
    else {
      response.writeHead(202).end();
      if (call.type === 'RECONCILE') reconcile(call.reconcile.tasks);
    }
  });
});
server.listen({ host: '127.0.0.1', port: 0, backlog: 4096 }, () =>
  process.send?.({ port: (server.address() as AddressInfo).port }),
);
process.on('disconnect', () => process.exit());
