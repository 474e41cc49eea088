/**
 * Extracts the app, pod, group or job ids from a request, for auditing requests that are denied before routing. Pure.
 */

import { isJsonObject } from '../../../base/json-object.js';
import { NATIVE_API_PATH } from '../../api/native-client.js';
import { absoluteId } from '../../spec/app-id.js';
import { EXTENSION_ROUTES } from '../extension/extension-api.js';
import { MARATHON_ROUTES } from '../marathon/marathon-api.js';
import { matchRoute, type RouteTable } from '../match-route.js';
import { METRONOME_ROUTES } from '../metronome/metronome-api.js';
import { isErrorReply } from '../reply.js';

export interface RequestRouteAndBody {
  /** The prefix of the API, such as `/v2`. */
  readonly base: string;
  readonly method: string;
  /** Path relative to `base`, without leading or trailing slashes. */
  readonly path: string;
  /** The parsed JSON, if there is any. It is not validated. */
  readonly body: unknown;
}

const JOB_PATH = /^(?:dry-run\/|scheduled-)?jobs(?:\/|$)/;

function namesInNativeRequest(path: string, body: unknown): readonly string[] {
  if (!isJsonObject(body)) return path.includes('/') ? [path.slice(path.indexOf('/') + 1)] : [];
  const objects = [body, body.document, body.documents].flat().filter(isJsonObject);
  return objects.map(({ id, job, name }) => name ?? id ?? job).filter((name) => typeof name === 'string');
}

export function extractRequestTargetIds({ base, body, method, path }: RequestRouteAndBody): readonly string[] {
  if (base === NATIVE_API_PATH) return namesInNativeRequest(path, body);
  const isMetronome = base !== '/v2' && base !== '/mesoctl/v1';
  const paths: RouteTable<unknown> = isMetronome
    ? METRONOME_ROUTES
    : base === '/v2'
      ? MARATHON_ROUTES
      : EXTENSION_ROUTES;
  const found = matchRoute(paths, { base, method, path: isMetronome ? `${base.slice(1)}/${path}` : path });
  if (isErrorReply(found)) return [];
  const inBody = [body].flat().flatMap((one) => (isJsonObject(one) && typeof one.id === 'string' ? [one.id] : []));
  const ids = found.first === '' ? inBody : [found.first];
  return JOB_PATH.test(path) ? ids : ids.map((id) => absoluteId(id));
}
