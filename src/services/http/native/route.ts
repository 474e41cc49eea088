/** One row of the route table of `/mesoctl/v2`. Its schemas validate requests and generate the OpenAPI description. */
import type { z } from 'zod';
import type { ApiRequest } from '../api-request.js';
import type { Reply } from '../reply.js';

/** The validated parts of a request. */
export interface RouteInput<Query = unknown, Body = unknown> {
  /** The value of the path's parameter, or '' if it has none. */
  readonly name: string;
  readonly query: Query;
  readonly body: Body;
}

export interface NativeRoute<Query = unknown, Body = unknown> {
  readonly method: 'get' | 'post' | 'delete';
  /** The path below `/mesoctl/v2`. It may end in one parameter, as in `apps/{name}`, whose value may contain slashes. */
  readonly path: string;
  readonly summary: string;
  readonly query?: z.ZodType<Query>;
  readonly body?: z.ZodType<Body>;
  /** The body of the response with status 200. */
  readonly response: z.ZodType;
  /** Reports an error by throwing a MesoError or by returning an ErrorReply. */
  handle(request: ApiRequest, input: RouteInput<Query, Body>): Reply | Promise<Reply>;
}

/** Infers the types of a handler's input from the row's schemas. */
export function defineRoute<Query, Body>(route: NativeRoute<Query, Body>): NativeRoute {
  return route;
}
