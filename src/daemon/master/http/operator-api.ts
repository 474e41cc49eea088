/**
 * `POST /api/v1`: the operator API. Reads use the view between steps, so they never see a partial step. Mutations and
 * subscriptions go to the core. See docs/protocol.md#operator-calls.
 */
import { type Rejection, reject } from '../../../base/rejection.js';
import type { BodyPart } from '../../../http/body-parts.js';
import { MAX_OPERATOR_BODY_BYTES } from '../../../http/http-limits.js';
import * as master from '../../../wire/gen/master.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../../../wire/media-type.js';
import { validateMasterCall } from '../../../wire/validation/master-call.js';
import { withTrimmedRoles } from '../../../wire/validation/weights.js';
import { describeDaemon } from '../../http/about-daemon.js';
import { answerAboutFiles } from '../../http/files.js';
import type { Answer, CallApi, ReceivedCall } from '../../http/handle-call.js';
import { answerAboutVerbosity } from '../../http/verbosity.js';
import { wholeMessage } from '../documents/message-parts.js';
import { OPERATOR_CALL_NEEDS } from './call-needs.js';
import { isLargeRead, type LargeRead, largeAnswer } from './large-reads.js';
import { leadsOrAnswers, passesBarrier } from './leader-only.js';
import { isListedRead, type ListedRead, writeListed } from './listed-reads.js';
import { maintenanceSchedule, maintenanceStatus, quotaStatus } from './registry-reads.js';
import { siteFor } from './sights.js';
import type { MasterSite } from './site.js';
import { weightInfos } from './weight-infos.js';

/** The mutating calls, which the core handles. */
const CHANGES: ReadonlySet<master.Call_Type> = new Set<master.Call_Type>([
  'TEARDOWN',
  'MARK_AGENT_GONE',
  'DRAIN_AGENT',
  'DEACTIVATE_AGENT',
  'REACTIVATE_AGENT',
  'UPDATE_WEIGHTS',
  'UPDATE_QUOTA',
  'SET_QUOTA',
  'REMOVE_QUOTA',
  'UPDATE_MAINTENANCE_SCHEDULE',
  'START_MAINTENANCE',
  'STOP_MAINTENANCE',
  'RESERVE_RESOURCES',
  'UNRESERVE_RESOURCES',
  'CREATE_VOLUMES',
  'DESTROY_VOLUMES',
  'GROW_VOLUME',
  'SHRINK_VOLUME',
]);

/**
 * Reads of registry state, which must be linearizable. A quorum confirms leadership first, so that a deposed leader
 * cannot serve stale data (Raft thesis, 6.4).
 */
const REGISTRY_READS: Readonly<Partial<Record<master.Call_Type, (site: MasterSite) => master.Response>>> = {
  GET_WEIGHTS: (site) => ({ type: 'GET_WEIGHTS', get_weights: { weight_infos: weightInfos(site) } }),
  GET_QUOTA: (site) => ({ type: 'GET_QUOTA', get_quota: { status: quotaStatus(site.view()) } }),
  GET_MAINTENANCE_SCHEDULE: (site) => ({
    type: 'GET_MAINTENANCE_SCHEDULE',
    get_maintenance_schedule: { schedule: maintenanceSchedule(site.view()) },
  }),
  GET_MAINTENANCE_STATUS: (site) => ({
    type: 'GET_MAINTENANCE_STATUS',
    get_maintenance_status: { status: maintenanceStatus(site.view()) },
  }),
};

export function createOperatorApi(site: MasterSite): CallApi<master.Call, master.Response> {
  return {
    realm: 'readwrite',
    needs: OPERATOR_CALL_NEEDS,
    call: master.Call,
    response: master.Response,
    mostBytes: MAX_OPERATOR_BODY_BYTES,
    admits: (exchange) => leadsOrAnswers(site, exchange),
    check(given) {
      const call = tidied(given);
      return validateMasterCall(call) ?? call;
    },
    answer: (received) => answer(siteFor(site, received.exchange.caller), received),
  };
}

function tidied(call: master.Call): master.Call {
  const infos = call.update_weights?.weight_infos;
  return infos === undefined ? call : { ...call, update_weights: { weight_infos: withTrimmedRoles(infos) } };
}

async function answer(site: MasterSite, received: ReceivedCall<master.Call>): Promise<Answer<master.Response>> {
  const { exchange, call, format } = received;
  const { caller } = exchange;
  const { type = 'UNKNOWN' } = call;
  const readRegistry = REGISTRY_READS[type];
  if (readRegistry !== undefined) return (await passesBarrier(site, exchange)) ? readRegistry(site) : undefined;
  const readLarge = (read: LargeRead) =>
    site.documents.ask(`${read} ${format}`, (draft) =>
      wholeMessage(format, draft.fill(largeAnswer(site.view(), read, format))),
    );
  if (isLargeRead(type) || isListedRead(type)) {
    const body = isLargeRead(type) ? await readLarge(type) : await readListed(site, type, format);
    // Leadership may have been lost during rendering.
    if (leadsOrAnswers(site, exchange)) exchange.send({ status: 200, contentType: CONTENT_TYPE_OF[format], body });
  } else if (type === 'SUBSCRIBE') {
    // Warm the cache, because the first event contains the whole state and is rendered synchronously.
    await readLarge('GET_STATE');
    if (!leadsOrAnswers(site, exchange)) return undefined;
    const connectionId = site.nextConnectionId();
    const requestId = site.pending.add({ exchange, format, purpose: { kind: 'operator-stream' } });
    site.post({ kind: 'operator-subscribe', requestId, connectionId, caller });
  } else if (CHANGES.has(type)) {
    const requestId = site.pending.add({ exchange, format, purpose: { kind: 'call' }, isChange: true });
    site.post({ kind: 'operator-call', requestId, caller, call });
  } else if (type === 'GET_LOGGING_LEVEL' || type === 'SET_LOGGING_LEVEL')
    return answerAboutVerbosity(site.verbosity, received);
  else return describeDaemon(site, type) ?? answerAboutFiles(site.files, call) ?? read(site, call);
  return undefined;
}

function readListed(site: MasterSite, type: ListedRead, format: MessageFormat): Promise<readonly BodyPart[]> {
  const question = { type, format, roles: site.config.roles };
  return site.documents.ask(`${type} ${format}`, (draft) => writeListed(site.view(), question, draft));
}

/** Handles GET_MASTER and rejects any remaining call as unsupported. */
function read(site: MasterSite, { type }: master.Call): master.Response | Rejection {
  return type === 'GET_MASTER'
    ? { type, get_master: describeMaster(site) }
    : reject('unimplemented', `This master does not support the call ${type ?? 'UNKNOWN'} yet`);
}

function describeMaster(site: MasterSite): master.Response_GetMaster {
  const { masterInfo, startedAtUnixMs, electedAtUnixMs } = site.view();
  return {
    master_info: masterInfo,
    start_time: startedAtUnixMs / 1000,
    elected_time: electedAtUnixMs === undefined ? undefined : electedAtUnixMs / 1000,
  };
}
