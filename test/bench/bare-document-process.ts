/**
 * What Node alone needs for a document that a master writes: `JSON.stringify` of the same document, and a plain `node:http` server that sends
 * its bytes. Started by `fork`; sends { port } when it listens. Sent the address of a document, it reads it and answers with processor
 * times; `begin` and `end`: what is between them is measured.
 */
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { cpuMs } from './generated-master.js';

export interface BareFigures {
  /** The least of some. */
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
