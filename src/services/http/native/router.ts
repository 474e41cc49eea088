/** Dispatches a request below `/mesoctl/v2`: finds its route, validates its query and body, and calls the handler. */

import type { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { isJsonObject } from '../../../base/json-object.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { NATIVE_API_PATH } from '../../api/native-client.js';
import { parseWithSchema } from '../../spec/schemas/schema.js';
import type { FieldError } from '../../spec/spec-errors.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { matchRoute, type RouteTable } from '../match-route.js';
import { isErrorReply, type Reply } from '../reply.js';
import { errorReplyOf } from './errors.js';
import type { NativeRoute, ServerContext } from './route.js';
import { NATIVE_ROUTES } from './routes.js';
import { verdictFeedOf } from './verdict-feed.js';

export const NATIVE_ROUTE_TABLE: RouteTable<NativeRoute> = [...new Set(NATIVE_ROUTES.map(({ path }) => path))].map(
  (path) => [
    new RegExp(
      `^${path
        .replaceAll('.', '\\.')
        .replace(/\{\w+\}$/, '(.+)')
        .replace(/\{\w+\}/, '([^/]+)')}$`,
      's',
    ),
    Object.fromEntries(NATIVE_ROUTES.filter((route) => route.path === path).map((route) => [route.method, route])),
  ],
);

/** Handles a native API request. `path` is relative to `/mesoctl/v2`, without leading or trailing slashes. */
export async function handleNativeRequest(request: ApiRequest, path: string, server: ServerContext): Promise<Reply> {
  // Start the event feed on the term's first request, so that it records every change made through this API.
  verdictFeedOf(request.services);
  const found = matchRoute(NATIVE_ROUTE_TABLE, { base: NATIVE_API_PATH, method: request.method, path });
  if (isErrorReply(found)) return found;
  const { first: name, handler: route, second: part } = found;
  const json = route.body && (await request.readJson());
  if (isErrorReply(json)) return json;
  try {
    // Reject unexpected query parameters on mutating routes. Silently ignoring `?dry_run=true`, for example, would be
    // dangerous.
    if (route.query === undefined && request.method !== 'GET' && request.query.size > 0)
      throw new MesoError('BAD_INPUT', `${request.method} ${route.path} takes no query parameters`);
    const query = route.query && parse(route.query, Object.fromEntries(request.query));
    const body = route.body && parse(route.body, json?.value);
    const reply = await route.handle(request, { name, part, query, body, server });
    if (isJsonObject(body)) auditBodyFlags(request, body);
    return reply;
  } catch (error) {
    if (error instanceof MesoError) return errorReplyOf(error);
    throw error;
  }
}

/**
 * Adds the body's action and flags, such as `force`, to the audit log, which otherwise records only the path and query.
 */
function auditBodyFlags({ exchange }: ApiRequest, body: JsonFields): void {
  const flags = ['action', 'release', 'force', 'prune', 'accept_data_risk', 'keep_secrets', 'dry_run'].flatMap((key) =>
    body[key] === undefined || body[key] === false ? [] : `${key}=${body[key]}`,
  );
  if (flags.length > 0) exchange.extendAuditLine({ action: `${exchange.method} ${exchange.path}?${flags.join('&')}` });
}

function parse(schema: z.ZodType, value: unknown): unknown {
  const parsed = parseWithSchema(schema, value);
  if (Array.isArray(parsed)) throw invalidFieldsError(parsed as readonly FieldError[]);
  return parsed;
}
