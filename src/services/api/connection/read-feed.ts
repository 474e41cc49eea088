/** Reads one of the scheduler's feeds (`http/extension/feed-streams.ts`): a JSON value per line, and at least one line per second. */
import { addAbortSignal } from 'node:stream';
import { MesoError } from '../../../base/error.js';
import { type Access, accessForRole } from '../../../client/access.js';
import { type HttpResponse, sendRequest } from '../../../client/http-request.js';
import type { Address } from '../../../net/address.js';
import { readServicesError } from '../services-error.js';

export interface FeedRequest {
  /** The feed's name in error messages. */
  readonly name: string;
  readonly address: Address;
  readonly path: string;
  readonly access: Access | undefined;
  /** Timeout for connecting, for the response, and for each further chunk. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
}

const MAX_LINE_CHARS = 2 ** 24;

/** Sends a GET request with the feed's credentials and timeouts. */
export function sendFeedRequest({ access, address, path, signal, silenceMs }: FeedRequest): Promise<HttpResponse> {
  return sendRequest({
    address,
    path,
    headers: {},
    connectTimeoutMs: silenceMs,
    responseTimeoutMs: silenceMs,
    access: accessForRole('master', access),
    signal,
  });
}

export async function* readFeed<Line>(request: FeedRequest): AsyncGenerator<Line, void> {
  const { name, signal, silenceMs } = request;
  const response = await sendFeedRequest(request);
  if (response.status !== 200) throw await readServicesError(response, `cannot open the ${name}`);
  const body = addAbortSignal(signal, response.body.setEncoding('utf8'));
  const silence = setTimeout(
    () => body.destroy(new MesoError('TIMEOUT', `the scheduler's ${name} timed out`)),
    silenceMs,
  );
  let rest = '';
  try {
    for await (const text of body as AsyncIterable<string>) {
      silence.refresh();
      const lines = `${rest}${text}`.split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > MAX_LINE_CHARS)
        throw new MesoError('PROTOCOL', `a line of the scheduler's ${name} is too long`);
      for (const line of lines) yield JSON.parse(line) as Line;
    }
  } finally {
    clearTimeout(silence);
    body.destroy();
  }
}
