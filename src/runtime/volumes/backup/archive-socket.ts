/**
 * Passes one archive from a backup task to its agent. The task only offers it, and names no volume. The agent reads it
 * when an authorized import names the task's container.
 */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { addAbortSignal } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { deferred } from '../../../base/system/deferred.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import type { ArchiveSource } from '../transfer/transfer-process.js';
import { requestAgent, serveInSandbox } from './sandbox-socket.js';

interface OfferedArchive {
  /** Waits for the archive and reads it. Only the first call can succeed. */
  readonly read: ArchiveSource;
  close(): void;
}

export async function awaitArchive(sandboxDir: string, owner: Owner | undefined): Promise<OfferedArchive> {
  const offer = deferred<{ readonly request: IncomingMessage; readonly response: ServerResponse } | undefined>();
  let isTaken = false;
  const close = await serveInSandbox(sandboxDir, owner, async (request, response) => {
    if (request.method === 'PUT' && request.url === '/archive') offer.resolve({ request, response });
    else response.writeHead(404).end('this task can only offer an archive');
  });
  return {
    close() {
      offer.resolve(undefined);
      close();
    },
    async read(sink, stop) {
      if (isTaken) throw new Error("another import has already read the backup task's archive");
      isTaken = true;
      stop.addEventListener('abort', () => offer.resolve(undefined), { once: true });
      const offered = await offer.promise;
      if (offered === undefined) throw new Error('the backup task has sent no archive');
      try {
        for await (const chunk of addAbortSignal(stop, offered.request)) await sink(chunk);
      } catch (cause) {
        throw new Error('the backup task has sent only a part of the archive', { cause });
      }
      offered.response.end();
    },
  };
}

/** Resolves once the agent has read the whole archive. If `archive` fails, the request stays incomplete. */
export async function offerArchive(
  directory: string,
  archive: AsyncIterable<Buffer>,
  signal: AbortSignal,
): Promise<void> {
  const request = requestAgent(directory, { method: 'PUT', path: '/archive', signal });
  const response = once(request, 'response');
  // The pipeline reports a failure of the request too, unless the archive's own failure has caused it.
  response.catch(() => undefined);
  try {
    await pipeline(archive, request);
    await response;
  } finally {
    request.destroy();
  }
}
