/**
 * Server and client of the Unix socket through which a backup task reads its volumes. A request for `/clone` clones the
 * volumes, and the clone exists while that response stays open. `/N` exports the clone's Nth volume. No request can
 * name another volume or operation. `/loss` hands the agent a text for the task's final status.
 */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import type { Clone } from '../transfer/volume-clones.js';
import { lostAgent, requestAgent, serveInSandbox } from './sandbox-socket.js';

const CLONE_HEADER = 'mesoctl-clone';
/** The header has about 600 bytes for each volume. */
const MAX_HEADER_BYTES = 1 << 20;

const MAX_LOSS_TEXT_LENGTH = 2000;
const REPORT_TIMEOUT_MS = 10_000;

type WithClone = (signal: AbortSignal, use: (clone: Clone) => Promise<void>) => Promise<void>;

export interface RemoteClone extends Omit<Clone, 'export'> {
  /** Yields the archive of the volume at `index`. Throws if it is truncated. */
  read(index: number): AsyncIterable<Buffer>;
  close(): void;
}

/** Serves the clone socket in the sandbox, and passes the text of `reportLoss` to `onLoss`. Returns a function that closes the server. */
export function serveClone(
  sandboxDir: string,
  owner: Owner | undefined,
  withClone: WithClone,
  onLoss?: (text: string) => void,
): Promise<() => void> {
  let current: Clone | undefined;
  async function handle(url: string, response: ServerResponse): Promise<void> {
    if (url.startsWith('/loss?')) {
      onLoss?.(decodeURIComponent(url.slice('/loss?'.length)).slice(0, MAX_LOSS_TEXT_LENGTH).replace(/\p{C}/gu, ' '));
      return void response.end();
    }
    const abandoned = new AbortController();
    const closed = once(response, 'close').then(() => abandoned.abort(new Error('the backup task disconnected')));
    if (url === '/clone')
      return withClone(abandoned.signal, async (clone) => {
        current = clone;
        response.writeHead(200, { [CLONE_HEADER]: toHeaderJson(clone) }).flushHeaders();
        await closed;
        current = undefined;
      });
    const index = Number(/^\/(\d+)$/.exec(url)?.[1]);
    if (current?.sizes[index] === undefined) return void response.writeHead(404).end('no such volume in this backup');
    await current.export(
      index,
      (chunk) => new Promise((resolve) => response.write(chunk, () => resolve())),
      abandoned.signal,
    );
    response.end();
  }
  return serveInSandbox(sandboxDir, owner, ({ url = '' }, response) => handle(url, response));
}

/** A header cannot hold every character of a role or a persistence id. */
function toHeaderJson(value: unknown): string {
  return JSON.stringify(value).replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Sends the description of a loss to the agent. Never rejects, because the exit status also reports the loss. */
export function reportLoss(directory: string, description: string, signal: AbortSignal): Promise<void> {
  const path = `/loss?${encodeURIComponent(description.slice(0, MAX_LOSS_TEXT_LENGTH).replace(/\p{C}/gu, ' '))}`;
  return new Promise((resolve) =>
    requestAgent(directory, { path, signal: AbortSignal.any([signal, AbortSignal.timeout(REPORT_TIMEOUT_MS)]) })
      .on('response', (response) => response.resume().on('close', resolve))
      .on('error', () => resolve())
      .end(),
  );
}

/** Requests a clone through the socket in `directory`. It sets no timeout, because the agent enforces the deadlines. */
export async function requestClone(directory: string, signal: AbortSignal): Promise<RemoteClone> {
  async function request(path: string): Promise<IncomingMessage> {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      requestAgent(directory, { path, signal, maxHeaderSize: MAX_HEADER_BYTES })
        .on('response', resolve)
        .on('error', (cause) => reject(lostAgent(cause)))
        .end(),
    );
    if (response.statusCode !== 200) throw new Error(await text(response));
    return response;
  }
  const held = await request('/clone');
  return {
    ...JSON.parse(String(held.headers[CLONE_HEADER])),
    close: () => held.destroy(),
    async *read(index) {
      const response = await request(`/${index}`);
      try {
        yield* response;
      } catch (cause) {
        throw lostAgent(cause);
      }
    },
  };
}
