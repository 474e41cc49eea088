/** Fallback transport without WebSockets: a streaming GET to receive, and POST requests to send (`FALLBACK_STREAM_PATH`). */
import { CLIENT_KEY_HEADER, FALLBACK_STREAM_PATH, POST_NUMBER_HEADER } from '../protocol.js';
import type { BrowserTransport, BrowserTransportEvents } from './master-connection.js';

/** Opens the fetch transport. `origin` is the master's `http://host:port`, and `headers` authenticate the user. */
export function openFetchTransport(
  origin: string,
  { onOpen, onText, onClose }: BrowserTransportEvents,
  headers: Readonly<Record<string, string>> = {},
): BrowserTransport {
  const url = origin + FALLBACK_STREAM_PATH;
  const controller = new AbortController();
  const waiting: string[] = [];
  let key: string | undefined;
  let isPosting = false;
  let postCount = 0;
  read()
    .catch(() => undefined)
    .finally(onClose);
  return {
    send(text) {
      waiting.push(text);
      if (!isPosting) void post();
    },
    close: () => controller.abort(),
  };

  async function read(): Promise<void> {
    const { body, ok } = await fetch(url, { headers, signal: controller.signal, cache: 'no-store' });
    if (!ok || body === null) return;
    const pauseHandlers = body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let part = await pauseHandlers.read(); !part.done; part = await pauseHandlers.read()) {
      const lines = (rest + part.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) onLine(line);
    }
  }

  function onLine(line: string): void {
    if (key !== undefined) onText(line);
    else {
      key = JSON.parse(line) as string;
      onOpen();
    }
  }

  /** Sends queued messages with one request at a time, to preserve their order. */
  async function post(): Promise<void> {
    isPosting = true;
    while (waiting.length > 0 && key !== undefined && !controller.signal.aborted) {
      const request = {
        method: 'POST',
        headers: { ...headers, [CLIENT_KEY_HEADER]: key, [POST_NUMBER_HEADER]: String(++postCount) },
        body: waiting.splice(0).join('\n'),
      };
      const isTaken = await fetch(url, request).then(
        ({ ok }) => ok,
        () => false,
      );
      if (!isTaken) controller.abort();
    }
    isPosting = false;
  }
}
