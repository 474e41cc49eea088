/**
 * `GET /ui/download?task=KEY&path=PATH`: proxies a sandbox file from its agent. It sends the length that the file had
 * at the start, so that a growing log terminates. The file is always an attachment and is never rendered as a page.
 */
import { getErrorMessage, isNotFound } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { deferred } from '../../../base/system/deferred.js';
import type { Access } from '../../../client/access.js';
import { AgentClient, type FilePart } from '../../../client/agent-client.js';
import type { Exchange } from '../../../http/exchange.js';
import {
  SCHEDULER_STREAM_LIMITS,
  type StreamLimits,
  type StreamObserver,
  type StreamWriter,
} from '../../../http/stream-writer.js';
import type { SandboxFileLocation } from './messages.js';
import type { ViewsThread } from './views-thread.js';

const LIMITS: StreamLimits = { ...SCHEDULER_STREAM_LIMITS, endDeadlineMs: SCHEDULER_STREAM_LIMITS.stallMs };

/** Streams the requested file. `accessTo` returns the credentials for an agent. */
export async function sendSandboxFile(
  exchange: Exchange,
  views: Pick<ViewsThread, 'locate'>,
  accessTo: (agentId: string) => Access | undefined = () => undefined,
): Promise<void> {
  const task = exchange.query.get('task') ?? '';
  const path = exchange.query.get('path') ?? '';
  if (task === '' || path === '') {
    exchange.reject(reject('invalid', 'Missing query parameters: expected ?task=FRAMEWORK_ID/TASK_ID&path=stdout'));
    return;
  }
  const location = await views.locate(exchange.caller, task, path);
  if ('error' in location) {
    exchange.reject(reject('not-found', `Cannot download ${path}: ${location.error}`));
    return;
  }
  const client = new AgentClient({ agent: location.agent, access: accessTo(location.agent.agentId) });
  try {
    const first = await client.readFile(location.path, 0);
    await sendAll(exchange, { client, location, first, name: path.slice(path.lastIndexOf('/') + 1) });
  } catch (error) {
    if (exchange.hasResponded) throw error;
    exchange.reject(toRejection(error));
  } finally {
    client.close();
  }
}

function toRejection(error: unknown): Rejection {
  return reject(isNotFound(error) ? 'not-found' : 'unavailable', getErrorMessage(error));
}

interface Download {
  readonly client: AgentClient;
  readonly location: SandboxFileLocation;
  readonly first: FilePart;
  readonly name: string;
}

/** Streams the file and resolves when the client has received it or has disconnected. */
async function sendAll(exchange: Exchange, download: Download): Promise<void> {
  const { first, name } = download;
  const reader = new Reader();
  const writer = exchange.openStream({
    contentType: 'application/octet-stream',
    headers: {
      'Content-Length': String(first.sizeBytes),
      'Content-Disposition': `attachment; filename*=UTF-8''${encodeURIComponent(name).replaceAll("'", '%27')}`,
      'Content-Security-Policy': "default-src 'none'; sandbox",
      'X-Content-Type-Options': 'nosniff',
    },
    limits: LIMITS,
    observer: reader,
  });
  if (writer === undefined) return;
  // The headers are already sent, so a read error is signalled by aborting the connection.
  const isWhole = await copy(download, writer, reader).catch(() => false);
  if (!reader.isGone) isWhole ? writer.end() : writer.destroy();
  await reader.closed;
}

/** Streams a sandbox file to `writer`. Returns whether the whole file was written. */
async function copy({ client, first, location }: Download, writer: StreamWriter, reader: Reader): Promise<boolean> {
  let part = first;
  for (let sent = 0; sent < first.sizeBytes;) {
    if (sent > 0) part = await client.readFile(location.path, sent);
    const data = part.data.subarray(0, first.sizeBytes - sent);
    if (data.length === 0 || reader.isGone) return false;
    writer.write(Buffer.from(data));
    sent += data.length;
    await reader.ready();
  }
  return true;
}

/** Tracks the downloading client's back-pressure and disconnection. */
class Reader implements StreamObserver {
  readonly #closed = deferred<void>();
  #ready = deferred<void>();
  isGone = false;

  constructor() {
    this.#ready.resolve();
  }

  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  ready(): Promise<void> {
    return this.#ready.promise;
  }

  onBacklog(high: boolean): void {
    if (high) this.#ready = deferred();
    else this.#ready.resolve();
  }

  onClosed(): void {
    this.isGone = true;
    this.#ready.resolve();
    this.#closed.resolve();
  }
}
