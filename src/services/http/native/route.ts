/** One row of the route table of `/mesoctl/v2`. Its schemas validate requests and generate the OpenAPI description. */
import type { z } from 'zod';
import type { Address } from '../../../net/address.js';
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
  /** The values of the path's first and second parameter, or '' if it has none. */
  readonly name: string;
  readonly part: string;
  readonly query: Query;
  readonly body: Body;
  readonly server: ServerContext;
}

export interface NativeRoute<Query = unknown, Body = unknown> {
  readonly method: 'get' | 'post' | 'delete';
  /** The path below `/mesoctl/v2`. Only the value of its last parameter, as in `apps/{name}`, may contain slashes. */
  readonly path: string;
  /** The name of the method in generated clients, such as `getApp`. It never changes. */
  readonly operationId: string;
  readonly summary: string;
  readonly query?: z.ZodType<Query>;
  readonly body?: z.ZodType<Body>;
  /** The body of the response with status 200. */
  readonly response: z.ZodType | 'bytes';
  readonly responseHeaders?: z.ZodObject;
  /** Reports an error by throwing a MesoError or by returning an ErrorReply. */
  handle(request: ApiRequest, input: RouteInput<Query, Body>): Reply | Promise<Reply>;
}

/** Infers the types of a handler's input from the row's schemas. */
export function defineRoute<Query, Body>(route: NativeRoute<Query, Body>): NativeRoute {
  return route;
}
