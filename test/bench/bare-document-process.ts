/**
 * Plain Node baseline for a master's JSON responses: times `JSON.stringify` of the same document and serves its bytes
 * with `node:http`. Started by `fork`; sends { port } once it listens. Given a URL, it fetches the document and replies
 * with the CPU time to serialize it. The messages `begin` and `end` delimit a CPU time measurement.
 */
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { cpuMs } from './generated-master.js';

export interface BareFigures {
  /** CPU time of the fastest of `RUNS` serializations. */
  readonly stringifyMs: number;
}

const RUNS = 3;

let body: Buffer = Buffer.alloc(0);
let startedMs = 0;

async function fetchBody(url: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  const response = await new Promise<AsyncIterable<Buffer>>((resolve, reject) => {
    get(url, resolve).on('error', reject);
  });
  for await (const chunk of response) chunks.push(chunk);
  return Buffer.concat(chunks);
}

async function learn(url: string): Promise<BareFigures> {
  body = await fetchBody(url);
  const document: unknown = JSON.parse(body.toString());
  const times = Array.from({ length: RUNS }, () => {
    const beganMs = cpuMs();
    JSON.stringify(document);
    return cpuMs() - beganMs;
  });
  return { stringifyMs: Math.min(...times) };
}

process.on('message', async (question: string) => {
  if (question === 'begin') startedMs = cpuMs();
  process.send?.(question.startsWith('http') ? await learn(question) : { cpuMs: cpuMs() - startedMs });
});
process.on('disconnect', () => process.exit());

const server = createServer((_request, response) => response.end(body));
server.listen({ host: '127.0.0.1', port: 0 }, () => process.send?.({ port: (server.address() as AddressInfo).port }));
