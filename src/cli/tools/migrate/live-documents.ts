/** Reads the endpoints of a running Mesos cluster's masters and agents, using only plain HTTP GET requests. */
import { EXIT_STATUS_OF_ERROR, MesoError } from '../../../base/error.js';
import { readBody, sendRequest } from '../../../client/http-request.js';
import { LeaderRoute } from '../../../client/leader-route.js';
import { readResponseError } from '../../../client/response-error.js';
import { type Address, formatAddress } from '../../../net/address.js';
import type { MesosAgentSummary } from './mesos-agents.js';
import {
  buildCurlDownloadCommand,
  type MesosDocumentSource,
  type MesosEndpointName,
  parseFlagsResponse,
} from './mesos-documents.js';

const MAX_FLAGS_BYTES = 1024 ** 2;
const AGENT_TIMEOUT_MS = 2_000;
const HEADERS = { Accept: 'application/json' };

export class HttpMesosDocuments implements MesosDocumentSource {
  readonly source: string;
  readonly #route: LeaderRoute;
  readonly #timeoutMs: number;

  constructor(
    readonly masters: readonly Address[],
    timeoutMs: number,
  ) {
    this.source = masters.map(formatAddress).join(',');
    this.#route = new LeaderRoute({ masters });
    this.#timeoutMs = timeoutMs;
  }

  async open(name: MesosEndpointName, signal: AbortSignal): Promise<AsyncIterable<Buffer> | undefined> {
    const what = `/${name}`;
    const request = {
      path: what,
      headers: HEADERS,
      what,
      isRepeatable: true,
      responseTimeoutMs: this.#timeoutMs,
      signal,
    };
    const response = await this.#route.send(request).catch((error: unknown) => {
      if (!(error instanceof MesoError)) throw error;
      // Replace the error's suggestions, which apply only to mesoctl masters.
      throw new MesoError(error.code, error.message, {
        cause: error,
        details: error.details,
        suggestions: [buildCurlDownloadCommand()],
      });
    });
    if (response.status === 200) {
      const { body } = response;
      signal.addEventListener('abort', () => body.destroy(signal.reason as Error), { once: true });
      return body;
    }
    if (response.status === 404) {
      response.body.resume();
      return undefined;
    }
    const error = await readResponseError(response, what);
    throw EXIT_STATUS_OF_ERROR[error.code] === EXIT_STATUS_OF_ERROR.NOT_ALLOWED
      ? new MesoError(
          'NOT_ALLOWED',
          `${error.message}. migrate check does not support authentication: save the master's responses and check those`,
          {
            details: error.details,
            suggestions: [buildCurlDownloadCommand('-u USER ')],
          },
        )
      : error;
  }

  /**
   * Fetches an agent's flags by address, because its hostname may not resolve on this machine. Redirects are not
   * followed.
   */
  async flagsOf({ address }: MesosAgentSummary, signal: AbortSignal): ReturnType<MesosDocumentSource['flagsOf']> {
    if (address === undefined) return undefined;
    try {
      const response = await sendRequest({
        address,
        path: '/flags',
        headers: HEADERS,
        connectTimeoutMs: AGENT_TIMEOUT_MS,
        responseTimeoutMs: AGENT_TIMEOUT_MS,
        signal,
      });
      const body = await readBody(response, { maxBytes: MAX_FLAGS_BYTES, timeoutMs: AGENT_TIMEOUT_MS });
      return response.status === 200 ? parseFlagsResponse(body.toString('utf8')) : undefined;
    } catch {
      return undefined;
    }
  }
}
