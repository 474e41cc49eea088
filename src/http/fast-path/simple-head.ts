/**
 * Parses the head of a simple request: an HTTP/1.1 POST in ASCII, with Content-Length, no repeated headers, and none
 * that affect body or connection handling. Any other request is left to Node's parser. Source: RFC 9112, sections 3, 5
 * and 6.
 */

/** Selects the requests that may use the fast path. They must never get a streaming response. */
export interface FastPathRule {
  readonly paths: readonly string[];
  /** Lowercase name of a header that the request must have. */
  readonly header: string;
}

export interface SimpleRequestHead {
  readonly url: string;
  /** Header values, keyed by lowercase name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly bodyBytes: number;
}

const HEADER = /^([A-Za-z0-9-]+):([\x20-\x7e]*)$/;
/** Node's parser treats Proxy-Connection like Connection, and returns Set-Cookie as a list. */
const NOT_PLAIN = ['transfer-encoding', 'content-encoding', 'expect', 'upgrade', 'proxy-connection', 'set-cookie'];

/** Returns the rule's path that the request line in `text` matches, if any. */
export function matchFastPath(text: string, { paths }: FastPathRule): string | undefined {
  return paths.find((path) => text.startsWith(`POST ${path} HTTP/1.1\r\n`));
}

/** Parses a head without its final CRLF CRLF. Returns undefined if the request is not simple. */
export function parseSimpleHead(text: string, rule: FastPathRule): SimpleRequestHead | undefined {
  const url = matchFastPath(text, rule);
  if (url === undefined) return undefined;
  const headers: Record<string, string> = {};
  for (const line of text.split('\r\n').slice(1)) {
    const [, given, value = ''] = HEADER.exec(line) ?? [];
    const name = given?.toLowerCase();
    if (name === undefined || name in headers) return undefined;
    headers[name] = value.trim();
  }
  const { connection = 'keep-alive', host, 'content-length': length = '' } = headers;
  const isPlain =
    host !== undefined &&
    rule.header in headers &&
    connection.toLowerCase() === 'keep-alive' &&
    /^\d{1,9}$/.test(length) &&
    !NOT_PLAIN.some((name) => name in headers);
  return isPlain ? { url, headers, bodyBytes: Number(length) } : undefined;
}

/** Whether an incomplete head could still turn out to be a simple request. */
export function mayBecomeSimpleHead(text: string, rule: FastPathRule): boolean {
  if (/(?<!\r)\n|[^\x20-\x7e\r\n]/.test(text)) return false;
  return text.includes('\n') ? matchFastPath(text, rule) !== undefined : true;
}
