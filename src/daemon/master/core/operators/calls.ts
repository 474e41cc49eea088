/**
 * Dispatches mutating operator calls. The response is sent once the registry has committed the change, or, for resource
 * changes, once the operation has been sent to the agent. See src/wire/proto/DESIGN.md#operator-calls.
 */

import { reject } from '../../../../base/rejection.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import { removeFramework } from '../frameworks/removal.js';
import type { MasterEvent, RequestId } from '../protocol.js';
import { changeMaintenance } from '../registry/maintenance.js';
import { removeQuota, setQuota, updateQuota } from '../registry/quota.js';
import { updateWeights } from '../registry/weights.js';
import type { Context } from '../step/context.js';
import { deactivateAgent, drainAgent, markAgentGone, reactivateAgent } from './agent-calls.js';
import { isOperatorCallAllowed } from './call-authorization.js';
import { dryRunOperatorCall } from './check-call.js';
import { handleClaim, handleReleaseClaim, listClaims } from './claim-calls.js';
import { killTask } from './kill-task.js';
import { handleResizeTask } from './resize-task.js';
import { handleResolveImage } from './resolve-image.js';
import { handleResourceCall, parseResourceCall } from './resource-calls.js';
import { handleSetScope } from './set-scope.js';
import { changeTeam, listTeams } from './team-calls.js';

type CallEvent = Extract<MasterEvent, { kind: 'operator-call' }>;
type Handler = () => void;

export function handleOperatorCall(context: Context, event: CallEvent): void {
  const { requestId, caller, call } = event;
  const resources = parseResourceCall(call);
  const handle =
    resources === undefined
      ? handlerOf(context, event)
      : () => handleResourceCall(context, requestId, resources, caller);
  if (handle !== undefined) {
    if (resources !== undefined || isOperatorCallAllowed(context, caller, call)) handle();
    else context.outbox.refuse(requestId, 403, FORBIDDEN);
    return;
  }
  const rejection = reject(
    'unimplemented',
    `calls of type ${call.type ?? 'UNKNOWN'} are not supported by this endpoint`,
  );
  context.outbox.refuse(requestId, 501, rejection);
}

/**
 * Returns the call's handler, or undefined for an unsupported type. Validation has ensured that the field for the
 * call's type is set.
 */
function handlerOf(context: Context, event: CallEvent): Handler | undefined {
  const { call, requestId } = event;
  const given = <T>(message: T | undefined, handle: (message: T) => void): Handler | undefined =>
    message === undefined ? undefined : () => handle(message);
  switch (call.type) {
    case 'TEARDOWN':
      return given(call.teardown, ({ framework_id }) => teardown(context, requestId, framework_id.value));
    case 'MARK_AGENT_GONE':
      return given(call.mark_agent_gone, ({ agent_id }) =>
        markAgentGone(context, requestId, agent_id.value, event.caller.principal),
      );
    case 'DRAIN_AGENT':
      return given(call.drain_agent, (drain) => drainAgent(context, requestId, drain, event.caller.principal));
    case 'DEACTIVATE_AGENT':
      return given(call.deactivate_agent, ({ agent_id }) => deactivateAgent(context, requestId, agent_id));
    case 'REACTIVATE_AGENT':
      return given(call.reactivate_agent, ({ agent_id }) => reactivateAgent(context, requestId, agent_id));
    case 'UPDATE_WEIGHTS':
      return given(call.update_weights, ({ weight_infos }) => updateWeights(context, requestId, weight_infos ?? []));
    case 'UPDATE_QUOTA':
      return given(call.update_quota, (update) => updateQuota(context, requestId, update, event));
    case 'SET_QUOTA':
      return given(call.set_quota, ({ quota_request }) => setQuota(context, requestId, quota_request));
    case 'REMOVE_QUOTA':
      return given(call.remove_quota, ({ role }) => removeQuota(context, requestId, role));
    case 'UPDATE_MAINTENANCE_SCHEDULE':
      return given(call.update_maintenance_schedule, ({ schedule }) =>
        changeMaintenance(context, requestId, { update_schedule: { schedule } }, event),
      );
    case 'START_MAINTENANCE':
      return given(call.start_maintenance, ({ machines: machine_ids }) =>
        changeMaintenance(context, requestId, { start_maintenance: { machine_ids } }),
      );
    case 'STOP_MAINTENANCE':
      return given(call.stop_maintenance, ({ machines: machine_ids }) =>
        changeMaintenance(context, requestId, { stop_maintenance: { machine_ids } }),
      );
    default:
      return undefined;
  }
}

function teardown(context: Context, requestId: RequestId, frameworkId: string): void {
  const framework = context.state.frameworks.get(frameworkId);
  if (framework === undefined) {
    context.outbox.refuse(requestId, 400, reject('invalid', `No framework found with specified ID: '${frameworkId}'`));
    return;
  }
  removeFramework(context, framework, 'teardown', (removed) => {
    if (removed) context.outbox.respond(requestId, 200);
    else context.outbox.refuse(requestId, 400, reject('invalid', `framework '${frameworkId}' was already removed`));
  });
}

/** Dispatches the mutating and dry-run calls of the extension API. */
export function handleExtensionCall(context: Context, event: Extract<MasterEvent, { kind: 'extension-call' }>): void {
  const { call, caller, requestId } = event;
  if (call.type === 'SET_SCOPE' && call.set_scope !== undefined) handleSetScope(context, event, call.set_scope);
  else if (call.type === 'CLAIM' && call.claim !== undefined) handleClaim(context, event, call.claim);
  else if (call.type === 'RELEASE_CLAIM' && call.release_claim !== undefined)
    handleReleaseClaim(context, event, call.release_claim);
  else if (call.type === 'LIST_CLAIMS') context.work.add(listClaims(context, event));
  else if (call.type === 'RESOLVE_IMAGE' && call.resolve_image !== undefined)
    handleResolveImage(context, event, call.resolve_image);
  else if (call.type === 'LIST_TEAMS') listTeams(context, event);
  else if (call.type === 'SET_TEAM' || call.type === 'DELETE_TEAM') changeTeam(context, event);
  else if (call.check !== undefined) dryRunOperatorCall(context, requestId, caller, call.check);
  else if (call.kill_task !== undefined) killTask(context, event, call.kill_task);
  else if (call.resize_task !== undefined) handleResizeTask(context, event, call.resize_task);
  else
    context.outbox.refuse(
      requestId,
      501,
      reject('unimplemented', `calls of type ${call.type} are not supported by this endpoint`),
    );
}
