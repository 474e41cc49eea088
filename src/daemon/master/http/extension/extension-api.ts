/**
 * `POST /api/mesoctl/v1`: the calls that the Mesos API lacks (docs/reference/extension-api.md). Any master answers MEMBERS,
 * WHOAMI and LEASE_GET, and only the leader answers the rest. Reads are served synchronously from the view, except for
 * WHY and LIST. SUBSCRIBE and `CORE_CALLS` go to the core.
 */

import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { auditLineOfCall } from '../../../../http/audit/auditor.js';
import type * as master from '../../../../wire/gen/master.js';
import * as api from '../../../../wire/gen/mesoctl-api.js';
import { validateExtensionCall } from '../../../../wire/validation/extension-call.js';
import type { CallApiDefinition, CallApiResult, ReceivedCall } from '../../../http/handle-call.js';
import { readTeams } from '../../accounts/account-records.js';
import { MASTER_CALL_PERMISSIONS, MASTER_EXTENSION_CALL_PERMISSIONS } from '../../auth/call-permissions.js';
import { findEntities } from '../../core/read/find.js';
import { describeFrameworkCallLog } from '../../core/read/framework-calls.js';
import { describeOlderMaster, TEAMS_FEATURE_LEVEL } from '../../registry/registry-codec.js';
import { handleAccountCall, isAccountCall, whoAmI } from '../auth/account-calls.js';
import { handleNodeCall, isNodeCall } from '../auth/node-calls.js';
import { handleSsoCall, isSsoCall } from '../auth/sso.js';
import { filterContextForCaller, type MasterHandlerContext } from '../handler-context.js';
import { requireLeader } from '../leader-only.js';
import { recordExtensionCall, recordTransfer } from '../record-changes.js';
import { submitOperatorChange } from '../v1/operator-api.js';
import { ownDriverVolumes } from './driver-volumes.js';
import { handleHistoryCall, isHistoryCall, listDeleted } from './history-calls.js';
import { handleImageCall, isImageCall } from './image-calls.js';
import { ListQueries } from './list.js';
import { changeMembers, isMembershipCall, listMembers } from './members.js';
import { handleReceiverCall, isReceiverCall } from './receiver-calls.js';
import { describeClusterVersions } from './releases.js';
import { requireRunsOnlySupport, setPreemptible, setRunLimits } from './role-settings.js';
import { handleSecretCall, isSecretCall } from './secret-calls.js';
import { getLeaseHolder, handleStoreCall, isStoreCall, reportSymptoms } from './store-calls.js';
import { getUsage, withTaskGpus } from './usage.js';
import { createWhyHandler, type WhyHandler } from './why.js';

/** Version of the extension API. Increment it with every addition. */
const API_VERSION = 15;
const CORE_CALLS: ReadonlySet<api.Call_Type> = new Set([
  'KILL_TASK',
  'RESIZE_TASK',
  'SET_SCOPE',
  'CHECK',
  'CLAIM',
  'RELEASE_CLAIM',
  'LIST_CLAIMS',
  'RESOLVE_IMAGE',
  'SET_TEAM',
  'DELETE_TEAM',
  'LIST_TEAMS',
]);
/** The core calls that a client can safely retry on the next leader. */
const REPEATABLE_CALLS: ReadonlySet<api.Call_Type> = new Set([
  'CHECK',
  'CLAIM',
  'RELEASE_CLAIM',
  'LIST_CLAIMS',
  'RESOLVE_IMAGE',
  'LIST_TEAMS',
]);

export function createExtensionApi(context: MasterHandlerContext): CallApiDefinition<api.Call, api.Response> {
  const why = createWhyHandler();
  const lists = new ListQueries();
  return {
    realm: 'extension',
    permissions: MASTER_EXTENSION_CALL_PERMISSIONS,
    call: api.Call,
    response: api.Response,
    check: (call) => validateExtensionCall(call) ?? call,
    answer: (received) =>
      isImageCall(received.call)
        ? handleImageCall(context, received.call, received.exchange)
        : answer(filterContextForCaller(context, received.exchange.caller), received, why, lists),
  };
}

async function answer(
  context: MasterHandlerContext,
  { exchange, call, format }: ReceivedCall<api.Call>,
  explain: WhyHandler,
  lists: ListQueries,
): Promise<CallApiResult<api.Response>> {
  const { caller } = exchange;
  if (call.type === 'MEMBERS') return listMembers(context);
  if (call.type === 'WHOAMI') return whoAmI(context, caller);
  if (call.type === 'LEASE_GET') return getLeaseHolder(context, call);
  if (call.type === 'TRANSFER_LEADERSHIP') await recordTransfer(context, exchange, call.transfer_leadership?.name);
  const limits = call.set_run_limits?.limits ?? call.set_team?.team.quota?.run_limits;
  const tooOld =
    (call.type === 'SET_TEAM' ? await requireTeamSupport(context) : undefined) ??
    (limits?.runs_only === true ? await requireRunsOnlySupport(context, limits.role) : undefined);
  if (call.type === 'TRANSFER_LEADERSHIP') await context.usage().save();
  // Check leadership only now, because it may have changed while the body was read.
  if (!requireLeader(context, exchange)) return undefined;
  if (tooOld !== undefined) return tooOld;
  if (call.type === 'UPDATE' && call.update !== undefined)
    return update(context, { exchange, call: call.update, format }, call.expected);
  recordExtensionCall(context, exchange, call);
  if (isHistoryCall(call)) return handleHistoryCall(context, call, caller);
  if (isReceiverCall(call)) return handleReceiverCall(context, call, caller);
  if (isMembershipCall(call)) return changeMembers(context, call);
  if (call.type === 'GET_RELEASES') return describeClusterVersions(context);
  if (call.type === 'GET_USAGE') return getUsage(context, call.get_usage ?? {}, caller);
  if (isNodeCall(call)) return handleNodeCall(context, call);
  if (isAccountCall(call)) return handleAccountCall(context, call, caller);
  if (isSsoCall(call)) return handleSsoCall(context, call, caller);
  if (isStoreCall(call)) return handleStoreCall(context, { exchange, call, format });
  if (isSecretCall(call)) return handleSecretCall(context.secrets, call, exchange);
  if (call.type === 'REPORT_SYMPTOMS' && call.report_symptoms !== undefined)
    return reportSymptoms(context, call.report_symptoms, caller);
  if (call.type === 'LIST_PROBLEMS') {
    const viewer = context.visibilityFilters.of(caller)?.authorizerOf(context.view());
    return { type: call.type, problems: context.problems.list(viewer?.seesSymptom) };
  }
  if (call.type === 'SET_RUN_LIMITS') return setRunLimits(context, call, exchange);
  if (call.type === 'SET_PREEMPTIBLE') return setPreemptible(context, call, exchange);
  if (call.type === 'OWN_DRIVER_VOLUMES')
    return ownDriverVolumes(context, call, caller, readTeams(context.registry.records));
  if (call.type === 'WHY') {
    const viewer = context.visibilityFilters.of(caller)?.authorizerOf(context.view());
    const restricted = viewer && { viewer, owner: caller.roles?.join() ?? caller.principal ?? '' };
    const why = await explain(context, call.why ?? {}, () => exchange.isClosed, restricted);
    // Check leadership again, because the query may have taken a long time.
    if (!requireLeader(context, exchange)) return undefined;
    return isRejection(why) ? why : { type: 'WHY', why };
  }
  if (call.type === 'FIND' && call.find?.with_deleted === true) {
    const deleted = await listDeleted(context, call.find, caller);
    if (!requireLeader(context, exchange)) return undefined;
    return isRejection(deleted) ? deleted : read(context, call, deleted);
  }
  if (call.type === 'LIST' && call.list !== undefined) {
    const list = await lists.run(context, call.list);
    if (!requireLeader(context, exchange)) return undefined;
    return isRejection(list) ? list : { type: 'LIST', list, info: describeCluster(context) };
  }
  if (call.type === 'SUBSCRIBE') {
    const connectionId = context.nextConnectionId();
    const requestId = context.pending.add({ exchange, format, purpose: { kind: 'watch-stream' } });
    const { subscribe = {} } = call;
    context.post({ kind: 'watch', requestId, connectionId, caller, subscribe, info: describeCluster(context) });
  } else if (CORE_CALLS.has(call.type)) {
    const requestId = context.pending.add({
      exchange,
      format,
      purpose: { kind: 'call' },
      isChange: !REPEATABLE_CALLS.has(call.type),
    });
    context.post({ kind: 'extension-call', requestId, caller, call });
  } else return read(context, call);
  return undefined;
}

/** Handles UPDATE. The audit log and the history record the Mesos call that it carries. */
function update(
  context: MasterHandlerContext,
  received: ReceivedCall<master.Call>,
  expected?: api.Expected,
): undefined {
  const { call, exchange } = received;
  const { type = 'UNKNOWN' } = call;
  exchange.setAuditLine(() => auditLineOfCall(type, MASTER_CALL_PERMISSIONS[type], call));
  submitOperatorChange(context, received, expected);
}

/**
 * Rejects the creation of the first team unless all masters support teams. Once a team exists, the registry admits no
 * older master, so the check is skipped and teams can be changed while a master is down.
 */
async function requireTeamSupport({ registry }: MasterHandlerContext): Promise<Rejection | undefined> {
  if (registry.records.all('team').size > 0) return undefined;
  const older = describeOlderMaster(await registry.members(), TEAMS_FEATURE_LEVEL, 'teams');
  return older === undefined ? undefined : reject('conflict', `cannot create a team: ${older}`);
}

/** Handles the read-only calls. */
function read(
  context: MasterHandlerContext,
  call: api.Call,
  deleted?: readonly api.Response_Deleted[],
): api.Response | Rejection {
  switch (call.type) {
    case 'GET_INFO':
      return { type: 'GET_INFO', info: describeCluster(context) };
    case 'FIND':
      return call.find === undefined
        ? reject('invalid', "Expecting 'find' to be present")
        : { type: 'FIND', find: withTaskGpus(context, findEntities(context.view(), call.find, deleted)) };
    case 'FRAMEWORK_CALLS': {
      const id = call.framework_calls?.framework_id.value ?? '';
      const framework_calls = describeFrameworkCallLog(context.view(), id);
      if (framework_calls === undefined) return reject('not-found', `framework ${id} not found`);
      return { type: 'FRAMEWORK_CALLS', framework_calls };
    }
    default:
      return reject('unimplemented', 'Unknown call type: this master may be older than the client');
  }
}

function describeCluster(context: MasterHandlerContext): api.Response_Info {
  const state = context.leader();
  const { startedAtUnixMs, electedAtUnixMs } = context.view();
  return {
    cluster_id: state.kind === 'leading' ? state.clusterId : '',
    term: context.view().term,
    master_info: context.masterInfo,
    api_version: API_VERSION,
    cluster_name: context.config.cluster,
    version: context.productVersion,
    started_at: startedAtUnixMs / 1000,
    elected_at: electedAtUnixMs === undefined ? undefined : electedAtUnixMs / 1000,
  };
}
