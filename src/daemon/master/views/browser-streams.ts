/**
 * Fallback transport for browsers without a WebSocket: the same messages over one streaming response and POST requests
 * (`FALLBACK_STREAM_PATH`).
 */
import { isRejection, reject } from '../../../base/rejection.js';
import { randomUuid } from '../../../base/system/random.js';
import type { Exchange } from '../../../http/exchange.js';
import { OPERATOR_STREAM_LIMITS, type StreamLimits } from '../../../http/stream-writer.js';
import { CLIENT_KEY_HEADER, POST_NUMBER_HEADER } from '../../../views/web/protocol.js';
import { type BrowserConnection, TOO_MANY_TABS_MESSAGE, type ViewsThread } from './views-thread.js';

/** Each message must drain before the next is built, so that the next has current data. */
const LIMITS: StreamLimits = { ...OPERATOR_STREAM_LIMITS, backlogBytes: 1 };
const MAX_BODY_BYTES = 1024 * 1024;

export class BrowserStreams {
  readonly #views: ViewsThread;
  /** The clients by a secret key that only the client knows. */
  readonly #tabs = new Map<string, { readonly id: number; lastPost?: string | undefined }>();

  constructor(views: ViewsThread) {
    this.#views = views;
  }

  handle(exchange: Exchange): Promise<void> | void {
    return exchange.method === 'POST' ? this.#take(exchange) : this.#open(exchange);
  }

  #open(exchange: Exchange): void {
    if (this.#views.isFull) {
      exchange.reject(reject('unavailable', TOO_MANY_TABS_MESSAGE));
      return;
    }
    const key = randomUuid();
    const unsent: (() => void)[] = [];
    const writer = exchange.openStream({
      contentType: 'application/x-ndjson',
      // Proxies must neither cache nor buffer the response.
      headers: { 'Cache-Control': 'no-store' },
      limits: LIMITS,
      observer: {
        onBacklog(high) {
          if (!high) for (const onSent of unsent.splice(0)) onSent();
        },
        onClosed: () => {
          this.#views.closeTab(this.#tabs.get(key)?.id ?? 0);
          this.#tabs.delete(key);
        },
      },
    });
    if (writer === undefined) return;
    const write = (text: string) => writer.write(Buffer.from(`${text}\n`));
    write(JSON.stringify(key));
    const line: BrowserConnection = {
      send(text, onSent) {
        unsent.push(onSent);
        write(text);
      },
      end: () => writer.end(),
    };
    this.#tabs.set(key, { id: this.#views.open(line, exchange.caller) });
  }

  async #take(exchange: Exchange): Promise<void> {
    const key = exchange.header(CLIENT_KEY_HEADER) ?? '';
    const body = await exchange.readBody(MAX_BODY_BYTES);
    const tab = this.#tabs.get(key);
    if (isRejection(body)) exchange.reject(body);
    else if (tab === undefined) exchange.reject(reject('not-found', 'Unknown web UI stream: reload the page'));
    else {
      const post = exchange.header(POST_NUMBER_HEADER);
      const isResent = post !== undefined && post === tab.lastPost;
      tab.lastPost = post;
      if (!isResent) for (const line of body.toString().split('\n')) this.#views.take(tab.id, line);
      exchange.send({ status: 202 });
    }
  }
}
