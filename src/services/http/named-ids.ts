/** Finds the apps, pods, groups or jobs that a request names, for the audit line of a request that is refused before a route sees it. Pure. */
import { absoluteId } from '../spec/app-id.js';
import { isFields } from './api-request.js';
import { findWay, type Paths } from './find-way.js';
import { MARATHON_PATHS } from './marathon/marathon-api.js';
import { METRONOME_PATHS } from './metronome/metronome-api.js';
import { OWN_PATHS } from './own-api.js';
import { isRefusal } from './reply.js';

export interface NamingRequest {
  /** The prefix of the API, such as `/v2`. */
  readonly base: string;
  readonly method: string;
  /** Below `base`, without slashes at its ends. */
  readonly path: string;
  /** The parsed JSON, if there is any. It is not validated. */
  readonly body: unknown;
}

const JOB_PATH = /^(?:dry-run\/|scheduled-)?jobs(?:\/|$)/;

export function namedIdsOf({ base, body, method, path }: NamingRequest): readonly string[] {
  const isMetronome = base !== '/v2' && base !== '/mesoctl/v1';
  const paths: Paths<unknown> = isMetronome ? METRONOME_PATHS : base === '/v2' ? MARATHON_PATHS : OWN_PATHS;
  const found = findWay(paths, { base, method, path: isMetronome ? `${base.slice(1)}/${path}` : path });
  if (isRefusal(found)) return [];
  const inBody = [body].flat().flatMap((one) => (isFields(one) && typeof one.id === 'string' ? [one.id] : []));
  const ids = found.first === '' ? inBody : [found.first];
  return JOB_PATH.test(path) ? ids : ids.map((id) => absoluteId(id));
}
