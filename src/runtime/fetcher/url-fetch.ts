/**
 * A `fetch` for small documents from servers outside the cluster. It uses the host's CAs and proxy, and follows no
 * redirect.
 */
import type { IncomingMessage } from 'node:http';
import { startUrlRequest } from '../../net/dial.js';
import { findProxy } from '../../net/proxy.js';
import { trustedCertificates } from '../../net/trusted-certificates.js';

const MAX_BODY_BYTES = 1024 * 1024;
const DEFAULT_TIMEOUT_MS = 10_000;

interface UrlRequest {
  readonly method?: string;
  readonly headers?: Headers | Record<string, string>;
  /** The request body, which must be a form. */
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

export async function fetchUrl(target: string, request: UrlRequest = {}): Promise<Response> {
  const { body, method = 'GET', signal = AbortSignal.timeout(DEFAULT_TIMEOUT_MS) } = request;
  const url = new URL(target);
  const headers = { 'user-agent': 'mesoctl', ...Object.fromEntries(new Headers(request.headers)) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    startUrlRequest(url, { headers, method, signal, tls: trustedCertificates() }, findProxy(url, process.env))
      .on('response', resolve)
      .on('error', reject)
      .end(body instanceof URLSearchParams ? body.toString() : undefined);
  });
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > MAX_BODY_BYTES) throw new Error(`the response of ${url.host} is larger than ${MAX_BODY_BYTES} bytes`);
    chunks.push(chunk);
  }
  return new Response(size === 0 ? null : Buffer.concat(chunks), {
    status: response.statusCode ?? 502,
    headers: { 'content-type': response.headers['content-type'] ?? '' },
  });
}
