/** Posts a message to an allowed destination. The URL is a secret, so errors name only its host and port. */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { sh } from '../../../base/text/shell-word.js';
import { formatAddress } from '../../../net/address.js';
import { addressOfUrl, createAddressFilter } from '../../../net/destinations.js';
import { isIpAddress } from '../../../net/ip.js';
import { finishRequest, retryAfterMsOf, startOutboundRequest } from '../../../net/outbound.js';
import type { Message } from './formats.js';

export interface DeliveryFailure {
  readonly error: string;
  readonly retryAfterMs?: number;
}

interface PostOptions {
  readonly destinations: readonly string[];
  readonly resolve?: (host: string) => Promise<LookupAddress[]>;
  readonly timeoutMs?: number;
}

/**
 * Posts `message` to `url`. Without a message, only checks that the destination is allowed. Resolves to the failure, if
 * any, and never rejects. Follows no redirect and uses no proxy.
 */
export async function postMessage(
  url: URL,
  message: Message | undefined,
  options: PostOptions,
): Promise<DeliveryFailure | undefined> {
  const { destinations, resolve = (name) => lookup(name, { all: true }), timeoutMs = 10_000 } = options;
  const { host, port } = addressOfUrl(url);
  const target = formatAddress({ host, port });
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const isAllowed = createAddressFilter(destinations, { host, port });
    const found =
      isAllowed === undefined || isIpAddress(host)
        ? [{ address: host, family: 0 }]
        : await Promise.race([resolve(url.hostname), once(signal, 'abort').then(() => [])]);
    signal.throwIfAborted();
    const [first, ...others] = found.filter(({ address }) => isAllowed?.(address));
    if (first === undefined)
      return {
        error: destinations.includes(target)
          ? `${target} has no public address. An administrator can allow its network with: ${sh`mesoctl notify allow NETWORK/BITS:${String(port)}`}`
          : `${target} is not an allowed destination. An administrator can allow it with: ${sh`mesoctl notify allow ${target}`}`,
      };
    if (message === undefined) return undefined;
    const post = { method: 'POST', headers: { 'user-agent': 'mesoctl', ...message.headers }, signal };
    // Connect only to the addresses that were checked above. A second DNS lookup could return different addresses.
    const request = startOutboundRequest(url, { proxy: undefined, addresses: [first, ...others] }, post);
    const response = await finishRequest(request, message.body);
    response.destroy();
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) return undefined;
    const error = `${target} responded with status ${statusCode}${statusCode < 400 ? ', and redirects are not followed' : ''}`;
    return { error, retryAfterMs: retryAfterMsOf(response) };
  } catch (error) {
    const cause = signal.aborted ? `no response in ${timeoutMs / 1000}s` : (error as NodeJS.ErrnoException).code;
    return { error: `cannot reach ${target}: ${cause ?? 'invalid URL or response'}` };
  }
}
