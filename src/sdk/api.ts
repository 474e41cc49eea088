/** Derives one method for each route of `/mesoctl/v2` from the route table. */
import type { z } from 'zod';
import { isNotFound, MesoError } from '../base/error.js';
import type { CallOptions } from '../client/operator-client.js';
import type { SchedulerRequest } from '../services/api/connection/scheduler-connection.js';
import { NATIVE_API_PATH } from '../services/api/native-client.js';
import type { OPERATIONS, Operation, OperationId, Parsed } from '../services/api/operations.js';
import { lacksNativeApi } from '../services/api/services-error.js';
import { parseWaitMs } from '../services/api/wait-parameter.js';

type Operations = typeof OPERATIONS;

type PathParameters<Path> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? Record<Name, Name extends 'number' ? number : string> & PathParameters<Rest>
  : unknown;

type QueryParameters<Query> = {
  [Key in keyof Query]?: (Key extends 'wait' ? `${number}${'ms' | 's' | 'm'}` : Query[Key]) | undefined;
};

/** The path parameters of a route, together with its query parameters or the fields of its body. */
export type RequestOf<Id extends OperationId> = PathParameters<Operations[Id]['path']> &
  (Operations[Id] extends { body: infer Body } ? z.input<Body> : QueryParameters<Parsed<Id, 'query'>>);

/** The response of a route, as in `ResponseOf<'getRun'>`. */
export type ResponseOf<Id extends OperationId> = Operations[Id]['response'] extends 'bytes'
  ? LogPart
  : Parsed<Id, 'response'>;

/** A part of a task's output. */
export interface LogPart {
  /** Raw bytes, which may end within a line. */
  readonly data: Uint8Array;
  /** The offset of the first byte. It exceeds the requested one if log rotation has deleted output. */
  readonly offset: number;
  /** The `offset` for the next request. */
  readonly nextOffset: number;
  /** Whether the task has ended and no output follows. */
  readonly isEnd: boolean;
}

/** The native API (docs/reference/api.md). A change takes effect at most once, although it is resent during a failover. */
export type Api = {
  readonly [Id in OperationId]: object extends RequestOf<Id>
    ? (request?: RequestOf<Id>, options?: CallOptions) => Promise<ResponseOf<Id>>
    : (request: RequestOf<Id>, options?: CallOptions) => Promise<ResponseOf<Id>>;
};

type Fields = Readonly<Record<string, unknown>>;

export function createApi(
  operations: Readonly<Record<string, Operation>>,
  send: (request: SchedulerRequest, options?: CallOptions) => Promise<unknown>,
): Api {
  const methods = Object.entries(operations).map(([id, operation]) => [
    id,
    async (fields: Fields = {}, options?: CallOptions) => {
      try {
        return await send(buildRequest(id, operation, fields), options);
      } catch (error) {
        if (lacksNativeApi(error)) throw unsupportedError(id, 'a release before 0.3.0');
        if (isNotFound(error) && !(await hasRoute(operation, options)))
          throw unsupportedError(id, (await api.getInfo({}, options)).release);
        throw error;
      }
    },
  ]);
  const api: Api = Object.fromEntries(methods);
  let paths: Readonly<Record<string, Fields>> = {};

  /**
   * Whether the server's OpenAPI document lists the route. After a 404, this distinguishes a missing route from a
   * missing object. The document is refetched if the route is not listed, because an upgrade may have added it.
   */
  async function hasRoute({ method, path }: Operation, options?: CallOptions): Promise<boolean> {
    const isKnown = () => paths[`${NATIVE_API_PATH}/${path}`]?.[method] !== undefined;
    const request = { path: `${NATIVE_API_PATH}/openapi.json`, isReadOnly: true };
    if (!isKnown()) ({ paths } = (await send(request, options)) as { paths: typeof paths });
    return isKnown();
  }
  return api;
}

export function unsupportedError(name: string, release: string): MesoError {
  return new MesoError('REFUSED', `the cluster runs ${release} and does not support ${name}: upgrade it`, {
    suggestions: ['mesoctl upgrade check'],
  });
}

function buildRequest(id: string, { body, method, path, response }: Operation, fields: Fields): SchedulerRequest {
  const filled = path.replaceAll(/\{(\w+)\}/g, (_, name: string) => {
    const value = String(fields[name] ?? '');
    if (value === '') throw new MesoError('BAD_INPUT', `${id} requires "${name}"`);
    return encodeURIComponent(value);
  });
  const rest = Object.entries(fields).filter(([name, value]) => value !== undefined && !path.includes(`{${name}}`));
  const query = new URLSearchParams(body ? [] : rest.map(([name, value]): [string, string] => [name, String(value)]));
  return {
    path: `${NATIVE_API_PATH}/${filled}${query.size > 0 ? `?${query}` : ''}`,
    method: method === 'delete' ? 'DELETE' : undefined,
    json: body && Object.fromEntries(rest),
    isReadOnly: method === 'get' || id === 'plan',
    waitMs: parseWaitMs(query.get('wait')),
    decode: response === 'bytes' ? decodeLogPart : undefined,
  };
}

function decodeLogPart(data: Uint8Array, headers: Fields): LogPart {
  const { 'mesoctl-offset': offset, 'mesoctl-next-offset': next, 'mesoctl-end': end } = headers;
  return { data, offset: Number(offset), nextOffset: Number(next), isEnd: end === 'true' };
}
