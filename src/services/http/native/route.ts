/** Joins an operation of `/mesoctl/v2` with its handler. */
import type { Address } from '../../../net/address.js';
import { OPERATIONS, type Operation, type OperationId, type Parsed } from '../../api/operations.js';
import type { StreamRevocation } from '../../auth/stream-revocation.js';
import type { ApiRequest } from '../api-request.js';
import type { Reply } from '../reply.js';

/** What handlers need from the server, beyond the request and the scheduler. */
export interface ServerContext {
  readonly masters: readonly Address[];
  /** Returns the cluster's CA certificates as PEM. Undefined if the masters use plain HTTP. */
  readonly authorities?: (() => readonly string[] | undefined) | undefined;
  readonly revocation: StreamRevocation;
}

/** The validated parts of a request. */
export interface RouteInput<Query = unknown, Body = unknown> {
  /** `name` and `part` are the first and second path parameters. Each is '' if the route does not have it. */
  readonly name: string;
  readonly part: string;
  readonly query: Query;
  readonly body: Body;
  readonly server: ServerContext;
}

export interface NativeRoute<Query = unknown, Body = unknown> extends Operation {
  readonly operationId: OperationId;
  /** Handles the request. It reports an error by throwing a MesoError or by returning an ErrorReply. */
  handle(request: ApiRequest, input: RouteInput<Query, Body>): Reply | Promise<Reply>;
}

/** Binds a handler to an operation. The handler's input types are inferred from the operation's schemas. */
export function defineRoute<Id extends OperationId>(
  operationId: Id,
  handle: NativeRoute<Parsed<Id, 'query'>, Parsed<Id, 'body'>>['handle'],
): NativeRoute {
  const operation: Operation = OPERATIONS[operationId];
  return { ...operation, operationId, handle };
}
