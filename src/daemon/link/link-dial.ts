/**
 * Opens an agent link connection with one HTTP Upgrade request. Reports exactly one outcome unless cancelled. The
 * caller follows 307 redirects.
 */
import type { Socket } from 'node:net';
import { DEFAULT_MASTER_PORT, splitAddress } from '../../net/address.js';
import { dialHttp } from '../../net/dial.js';
import { PLAIN_REFUSAL, type Trust } from '../../net/trust.js';
import { HOLD_HEADER, LINK_PATH, LINK_UPGRADE_PROTOCOL } from './link-protocol.js';

export interface Dialed {
  readonly socket: Socket;
  readonly head: Buffer;
  /** True if the master acts as a relay and keeps the connection across leader changes. */
  readonly isHeld: boolean;
}

export type DialOutcome =
  | ({ readonly kind: 'connected' } & Dialed)
  /** HOST:PORT of another master. */
  | { readonly kind: 'redirect'; readonly address: string }
  /** `status` is set if a server responded but rejected the upgrade. */
  | { readonly kind: 'failed'; readonly detail: string; readonly status?: number | undefined };

export interface DialOptions {
  readonly timeoutMs: number;
  readonly trust?: Trust | undefined;
  /** Headers that extend or override those of the agent link's Upgrade request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Headers with which an agent opts in to the relay. */
export const ASKS_TO_BE_HELD = { [HOLD_HEADER]: '1' };

/**
 * Connects to `address` (HOST:PORT or [IPV6]:PORT). Returns a function that cancels the attempt without reporting an
 * outcome.
 */
export function dialLink(
  address: string,
  { headers, timeoutMs, trust }: DialOptions,
  onOutcome: (outcome: DialOutcome) => void,
): () => void {
  const request = dialHttp(splitAddress(address) ?? { host: address, port: DEFAULT_MASTER_PORT }, {
    path: LINK_PATH,
    trust,
    headers: { Connection: 'Upgrade', Upgrade: LINK_UPGRADE_PROTOCOL, ...headers },
  });
  let settled = false;
  const settle = (outcome: DialOutcome | undefined) => {
    if (settled) return;
    settled = true;
    clearTimeout(timer);
    if (outcome?.kind !== 'connected') request.destroy();
    if (outcome !== undefined) onOutcome(outcome);
  };
  const onRefusal = (status: number | undefined, text: string) =>
    settle({ kind: 'failed', detail: refusalOf(status, text, trust?.keys !== undefined), status });
  const timer = setTimeout(() => settle({ kind: 'failed', detail: `no answer within ${timeoutMs} ms` }), timeoutMs);
  request.on('error', (error) => settle({ kind: 'failed', detail: causeOf(error) }));
  request.on('upgrade', (response, socket, head) =>
    settle({ kind: 'connected', socket, head, isHeld: response.headers[HOLD_HEADER] !== undefined }),
  );
  request.on('response', (response) => {
    const redirect = response.statusCode === 307 ? hostAndPort(response.headers.location) : undefined;
    if (redirect !== undefined) settle({ kind: 'redirect', address: redirect });
    else response.setEncoding('utf8').once('data', (text: string) => onRefusal(response.statusCode, text));
    response.once('end', () => onRefusal(response.statusCode, ''));
  });
  request.end();
  return () => settle(undefined);
}

/** Explains a rejected upgrade to the operator. A 403 can only come from the master's Host header check. */
function refusalOf(status: number | undefined, text: string, hasJoined: boolean): string {
  if (status === 401 && hasJoined)
    return "it does not take this agent's certificate, which was revoked or is of another cluster: move `security` out of the work directory, and start with a new --token";
  if (status === 401 || text === PLAIN_REFUSAL)
    return 'its cluster takes only agents that have joined: mesoctl agent join HOST:PORT --token TOKEN';
  if (status !== 403) return `no master that agents can join: it answered ${status}`;
  return 'it does not go by this name: use its IP address, or start it with --hostname or --allowed-hosts';
}

/** Describes a connect error. If several addresses failed, Node's error has a code but no message. */
function causeOf(error: NodeJS.ErrnoException): string {
  if (error.code === 'ECONNREFUSED') return 'nobody listens there (ECONNREFUSED)';
  return error.message === '' ? (error.code ?? error.name) : error.message;
}

/** Extracts HOST:PORT from `//host:port/path` or `http://host:port/path`. */
function hostAndPort(location: string | undefined): string | undefined {
  return /^(?:http:)?\/\/([^/?#]+:\d+)/.exec(location ?? '')?.[1];
}
