/**
 * Plain Node baseline for submitting jobs. It syncs each request's body to the file in its argument, and runs the body's
 * `command` in a shell if it has one. Started by `fork`; sends { port } once it listens.
 */
import { spawn } from 'node:child_process';
import { fdatasyncSync, openSync, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { assertPresent } from '../../src/base/assert.js';

const log = openSync(assertPresent(process.argv[2], 'the path of the log is required'), 'a');

const server = createServer(async (request, response) => {
  const body = await text(request);
  writeSync(log, body);
  fdatasyncSync(log);
  response.end('{}');
  const { command }: { command?: string } = JSON.parse(body);
  if (command !== undefined) spawn('sh', ['-c', command], { stdio: 'ignore' });
});
server.listen({ host: '127.0.0.1', port: 0 }, () => process.send?.({ port: (server.address() as AddressInfo).port }));
process.on('disconnect', () => process.exit());
