/** Parses `--listen` for commands that run a local server. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { type Address, type Endpoint, parseAddress } from '../../../net/address.js';
import { isIpAddress, isLoopback } from '../../../net/ip.js';

export interface ListenFlags {
  /** `IP:PORT`. Port 0 picks a free port. */
  readonly listen: string;
  /** Allows a non-loopback address. */
  readonly insecure: boolean;
}

/**
 * Returns the address to listen on. `danger` explains the risk of a non-loopback address in the error. Throws BAD_INPUT
 * or ADDRESS_NOT_ALLOWED.
 */
export function parseListenEndpoint({ insecure, listen: text }: ListenFlags, danger: string): Endpoint {
  const [, host = '', zero] = /^(.+):(0+)$/.exec(text) ?? [];
  const address: Address | undefined = zero === undefined ? parsed(text) : { ...parsed(host), port: 0 };
  const { port } = address;
  const ip = address.host === 'localhost' ? '127.0.0.1' : address.host;
  if (!isIpAddress(ip)) throw new MesoError('BAD_INPUT', `--listen: "${ip}" is not an IP address`);
  if (isLoopback(ip) || insecure) return { ip, port };
  throw new MesoError('ADDRESS_NOT_ALLOWED', `--listen ${text}: ${danger}`, {
    suggestions: [`--listen 127.0.0.1:${port}`, '--insecure to accept the risk'],
  });
}

function parsed(text: string): Address {
  const address = parseAddress(text);
  if (isRejection(address)) throw new MesoError('BAD_INPUT', `--listen: ${address.message}`);
  return address;
}
