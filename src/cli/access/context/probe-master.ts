/** Probes a single mesoctl or Apache Mesos master for reachability, leadership and clock skew. */

import type { Agent } from 'node:http';
import { findErrno, getErrorMessage } from '../../../base/error.js';
import { fieldsOf } from '../../../base/json-object.js';
import { isRejection } from '../../../base/rejection.js';
import { systemClock } from '../../../base/system/clock.js';
import { type Access, accessForRole, type NodeAccess } from '../../../client/access.js';
import { ConnectionFailure, type HttpResponse, readBody, sendRequest } from '../../../client/http-request.js';
import { type Address, parseRedirectLocation } from '../../../net/address.js';
import { createConnectionPool } from '../../../net/dial.js';

export interface MasterProbe {
  readonly address: Address;
  readonly state: 'LEADER' | 'FOLLOWER' | 'NO_LEADER' | 'REFUSES' | 'NO_ANSWER';
  /** The leader's address, as this master reports it. */
  readonly leader?: Address | undefined;
  readonly version?: string | undefined;
  /** The master's clock minus the local clock, in whole seconds. */
  readonly clockSkewS?: number | undefined;
  readonly roundTripMs?: number | undefined;
  /** Why the probe failed. */
  readonly reason?: string | undefined;
  /** The system's error code for a failed connection, such as ECONNREFUSED. */
  readonly errno?: string | undefined;
}

const TIMEOUT_MS = 3_000;
const MAX_BYTES = 1 << 20;
/** An endpoint with a small response that every master has and only the leader serves. */
const LEADERS_PATH = '/weights';

export async function probeMaster(address: Address, known?: Access): Promise<MasterProbe> {
  const access = accessForRole('master', known);
  const agent = createConnectionPool(1, access?.trust);
  try {
    const about = await httpGet(address, '/version', { access, agent });
    const { version, mesoctl_version } = readJson(about.body);
    if (about.status !== 200 || typeof version !== 'string') return refusedProbe(address, about);
    const known = {
      address,
      version: typeof mesoctl_version === 'string' ? mesoctl_version : `Mesos ${version}`,
      clockSkewS: skewOf(about),
    };
    const led = await httpGet(address, LEADERS_PATH, { access, agent });
    const roundTripMs = led.elapsedMs;
    if (led.status === 200) return { ...known, roundTripMs, state: 'LEADER', leader: address };
    if (led.status === 503) return { ...known, roundTripMs, state: 'NO_LEADER' };
    if (led.status !== 307) return { ...known, roundTripMs, ...refusedProbe(address, led) };
    const leader = parseRedirectLocation(led.headers.location ?? '');
    return { ...known, roundTripMs, state: 'FOLLOWER', leader: isRejection(leader) ? undefined : leader };
  } catch (error) {
    const reason = error instanceof ConnectionFailure ? error.reason : getErrorMessage(error);
    return { address, state: 'NO_ANSWER', reason, errno: findErrno(error) };
  } finally {
    agent.destroy();
  }
}

interface ProbeResponse {
  readonly status: number;
  readonly headers: HttpResponse['headers'];
  readonly body: string;
  readonly startedUnixMs: number;
  readonly elapsedMs: number;
}

async function httpGet(
  address: Address,
  path: string,
  { access, agent }: { readonly access: NodeAccess | undefined; readonly agent: Agent },
): Promise<ProbeResponse> {
  const { monotonicMs, unixMs } = systemClock.now();
  const headers = { Accept: 'application/json' };
  const response = await sendRequest({
    access,
    address,
    path,
    headers,
    connectTimeoutMs: TIMEOUT_MS,
    responseTimeoutMs: TIMEOUT_MS,
    agent,
  });
  const elapsedMs = systemClock.now().monotonicMs - monotonicMs;
  const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: TIMEOUT_MS });
  const { headers: received, status } = response;
  return { status, headers: received, body: body.toString('utf8'), startedUnixMs: unixMs, elapsedMs };
}

function readJson(text: string): Readonly<Record<string, unknown>> {
  try {
    return fieldsOf(JSON.parse(text));
  } catch {
    return {};
  }
}

function refusedProbe(address: Address, { body, status }: ProbeResponse): MasterProbe {
  const [firstLine = ''] = body.trim().split('\n');
  const isPage = firstLine.startsWith('<') || firstLine === '';
  return {
    address,
    state: 'REFUSES',
    reason: status === 404 || isPage ? `not a master (HTTP ${status})` : firstLine.slice(0, 200),
  };
}

/**
 * Estimates clock skew in seconds from the Date header. The header is truncated to seconds, so half a second is added
 * and a skew below two seconds is reported as 0.
 */
function skewOf({ elapsedMs, headers, startedUnixMs }: ProbeResponse): number | undefined {
  const theirsMs = Date.parse(headers.date ?? '');
  if (Number.isNaN(theirsMs)) return undefined;
  const skewS = (theirsMs + 500 - (startedUnixMs + elapsedMs / 2)) / 1000;
  return Math.abs(skewS) < 2 ? 0 : Math.round(skewS);
}
