/** Sends a request to the API of another master. */
import { MesoError } from '../../../base/error.js';
import { type HttpResponse, sendRequest } from '../../../client/http-request.js';
import { readResponseError } from '../../../client/response-error.js';
import { splitAddress } from '../../../net/address.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import type { RaftMemberView } from '../../../raft/node/protocol.js';

const TIMEOUTS = { connectTimeoutMs: 5_000, responseTimeoutMs: 10_000 };

export interface MasterRequestOptions {
  /** The TLS settings for connections to other masters. Undefined means plain HTTP. */
  readonly trust: TlsTrustConfig | undefined;
  /** Aborts when the master stops. */
  readonly signal: AbortSignal;
}

/** Rejects unless the status is 200. */
export async function sendToMaster(
  { apiAddress = '', isConnected }: RaftMemberView,
  { signal, trust }: MasterRequestOptions,
  path: string,
  body?: string,
): Promise<HttpResponse> {
  const address = splitAddress(apiAddress);
  if (address === undefined || !isConnected) throw new MesoError('CONNECTION_LOST', 'it is not connected');
  const response = await sendRequest({ ...TIMEOUTS, address, path, body, headers: {}, access: { trust }, signal });
  if (response.status !== 200) throw await readResponseError(response, 'the request');
  return response;
}
