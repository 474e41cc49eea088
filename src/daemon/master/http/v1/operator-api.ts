/**
 * `POST /api/v1`: the operator API. Reads use the view between steps, so they never see a partial step. Mutations and
 * subscriptions go to the core. See src/wire/proto/DESIGN.md#operator-calls.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { BodyPart } from '../../../../http/body-parts.js';
import { MAX_OPERATOR_BODY_BYTES } from '../../../../http/http-limits.js';
import * as master from '../../../../wire/gen/master.js';
import type { Expected } from '../../../../wire/gen/mesoctl-api.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../../../../wire/media-type.js';
import { validateMasterCall } from '../../../../wire/validation/master-call.js';
import { withTrimmedRoles } from '../../../../wire/validation/weights.js';
import { handleSharedDaemonCall } from '../../../http/daemon-routes.js';
import { handleFileCall } from '../../../http/files.js';
import type { CallApiDefinition, CallApiResult, ReceivedCall } from '../../../http/handle-call.js';
import { handleLoggingLevelCall } from '../../../http/verbosity.js';
import { MASTER_CALL_PERMISSIONS } from '../../auth/call-permissions.js';
import { wrapFieldsAsMessage } from '../../state-cache/message-parts.js';
import { filterContextForCaller, type MasterHandlerContext } from '../handler-context.js';
import { awaitReadBarrier, requireLeader } from '../leader-only.js';
import { recordOperatorCall } from '../record-changes.js';
import { maintenanceSchedule, maintenanceStatus, quotaStatus, weightInfos } from '../registry-reads.js';
import { isLargeReadCallType, type LargeReadCallType, largeResponseTemplate } from './large-reads.js';
import { isListCallType, type ListCallType, renderListResponse } from './listed-reads.js';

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
const REGISTRY_READS: Readonly<Partial<Record<master.Call_Type, (context: MasterHandlerContext) => master.Response>>> =
  {
    GET_WEIGHTS: (context) => ({ type: 'GET_WEIGHTS', get_weights: { weight_infos: weightInfos(context) } }),
    GET_QUOTA: (context) => ({ type: 'GET_QUOTA', get_quota: { status: quotaStatus(context.view()) } }),
    GET_MAINTENANCE_SCHEDULE: (context) => ({
      type: 'GET_MAINTENANCE_SCHEDULE',
      get_maintenance_schedule: { schedule: maintenanceSchedule(context.view()) },
    }),
    GET_MAINTENANCE_STATUS: (context) => ({
      type: 'GET_MAINTENANCE_STATUS',
      get_maintenance_status: { status: maintenanceStatus(context.view()) },
    }),
  };

export function createOperatorApi(context: MasterHandlerContext): CallApiDefinition<master.Call, master.Response> {
  return {
    realm: 'readwrite',
    permissions: MASTER_CALL_PERMISSIONS,
    call: master.Call,
    response: master.Response,
    maxBytes: MAX_OPERATOR_BODY_BYTES,
    admits: (exchange) => requireLeader(context, exchange),
    check(given) {
      const call = normalize(given);
      return validateMasterCall(call) ?? call;
    },
    answer: (received) => answer(filterContextForCaller(context, received.exchange.caller), received),
  };
}

function normalize(call: master.Call): master.Call {
  const infos = call.update_weights?.weight_infos;
  return infos === undefined ? call : { ...call, update_weights: { weight_infos: withTrimmedRoles(infos) } };
}

async function answer(
  context: MasterHandlerContext,
  received: ReceivedCall<master.Call>,
): Promise<CallApiResult<master.Response>> {
  const { exchange, call, format } = received;
  const { caller } = exchange;
  const { type = 'UNKNOWN' } = call;
  const readRegistry = REGISTRY_READS[type];
  if (readRegistry !== undefined)
    return (await awaitReadBarrier(context, exchange)) ? readRegistry(context) : undefined;
  const readLarge = (read: LargeReadCallType) =>
    context.responseCache.render(`${read} ${format}`, (builder) =>
      wrapFieldsAsMessage(format, builder.fill(largeResponseTemplate(context.view(), read, format))),
    );
  if (isLargeReadCallType(type) || isListCallType(type)) {
    const body = isLargeReadCallType(type) ? await readLarge(type) : await readListed(context, type, format);
    // Leadership may have been lost during rendering.
    if (requireLeader(context, exchange)) exchange.send({ status: 200, contentType: CONTENT_TYPE_OF[format], body });
  } else if (type === 'SUBSCRIBE') {
    // Warm the cache, because the first event contains the whole state and is rendered synchronously.
    await readLarge('GET_STATE');
    if (!requireLeader(context, exchange)) return undefined;
    const connectionId = context.nextConnectionId();
    const requestId = context.pending.add({ exchange, format, purpose: { kind: 'operator-stream' } });
    context.post({ kind: 'operator-subscribe', requestId, connectionId, caller });
  } else if (CHANGES.has(type)) submitOperatorChange(context, received);
  else if (type === 'GET_LOGGING_LEVEL' || type === 'SET_LOGGING_LEVEL')
    return handleLoggingLevelCall(context.verbosity, received);
  else return handleSharedDaemonCall(context, type) ?? handleFileCall(context.files, call) ?? read(context, call);
  return undefined;
}

/** Passes a validated change to the core, which sends the response. */
export function submitOperatorChange(
  context: MasterHandlerContext,
  { call, exchange, format }: ReceivedCall<master.Call>,
  expected?: Expected,
): void {
  const requestId = context.pending.add({ exchange, format, purpose: { kind: 'call' }, isChange: true });
  recordOperatorCall(context, exchange, call);
  context.post({ kind: 'operator-call', requestId, caller: exchange.caller, call, expected });
}

function readListed(
  context: MasterHandlerContext,
  type: ListCallType,
  format: MessageFormat,
): Promise<readonly BodyPart[]> {
  const request = { type, format, roles: context.config.roles };
  return context.responseCache.render(`${type} ${format}`, (builder) =>
    renderListResponse(context.view(), request, builder),
  );
}

/** Handles GET_MASTER and rejects any remaining call as unsupported. */
function read(context: MasterHandlerContext, { type }: master.Call): master.Response | Rejection {
  return type === 'GET_MASTER'
    ? { type, get_master: describeMaster(context) }
    : reject('unimplemented', `This master does not support the call ${type ?? 'UNKNOWN'} yet`);
}

function describeMaster(context: MasterHandlerContext): master.Response_GetMaster {
  const { masterInfo, startedAtUnixMs, electedAtUnixMs } = context.view();
  return {
    master_info: masterInfo,
    start_time: startedAtUnixMs / 1000,
    elected_time: electedAtUnixMs === undefined ? undefined : electedAtUnixMs / 1000,
  };
}
