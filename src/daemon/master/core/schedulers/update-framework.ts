/**
 * Handles UPDATE_FRAMEWORK atomically and responds once the registry has committed it. See
 * src/wire/proto/DESIGN.md#framework-updates.
 */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { updateFramework } from '../frameworks/lifecycle.js';
import { persistConnectedFramework } from '../frameworks/registration.js';
import { validateNewRunsOnlyRoles } from '../frameworks/runs-only.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { Context } from '../step/context.js';
import { frameworkQueueKey } from '../step/keyed-queue.js';
import { authorizeFrameworkRegistration } from '../validation/authorization.js';
import { parseFrameworkSettings } from '../validation/framework.js';
import { summarizeCall } from './call-summary.js';
import { validateTeamRoles } from './launch-teams.js';
import { refuseCall, type SchedulerRequest } from './refuse-call.js';

export function handleUpdateFramework(
  context: Context,
  framework: FrameworkRecord,
  request: SchedulerRequest,
  update: scheduler.Call_UpdateFramework,
): void {
  const info: mesos.FrameworkInfo = { ...update.framework_info, id: { value: framework.id } };
  if ((info.principal ?? '') === '') info.principal = framework.info.principal;
  if (info.user === framework.requestedUser) info.user = framework.info.user;
  const checked =
    fixedFieldsRejection(framework.info, info) ??
    parseFrameworkSettings(context.config, info, update.suppressed_roles, update.offer_constraints);
  if (isRejection(checked)) {
    refuseCall(context, request, 400, checked);
    return;
  }
  const forbidden =
    authorizeFrameworkRegistration(context.approver, request.caller, info) ??
    validateTeamRoles(context, request.caller, info) ??
    validateNewRunsOnlyRoles(context, request.caller, info);
  if (forbidden !== undefined) {
    refuseCall(context, request, 403, reject('forbidden', forbidden));
    return;
  }
  const queueKey = frameworkQueueKey(framework.id);
  if (context.changeQueue.isFull(queueKey)) {
    const message = 'too many pending changes to this framework: try again later';
    refuseCall(context, request, 503, reject('unavailable', message));
    return;
  }
  context.changeQueue.take(queueKey, (done) => {
    if (context.state.frameworks.get(framework.id) !== framework || framework.removing) {
      refuseCall(context, request, 409, reject('conflict', 'the framework was removed while the update was pending'));
      done();
      return;
    }
    persistConnectedFramework(context, framework.id, info, (error) => {
      if (error === undefined) {
        context.outbox.respond(request.requestId, 200);
        framework.calls.addDone(summarizeCall(request.call), context.now.unixMs);
        updateFramework(context, framework, checked);
      } else
        refuseCall(
          context,
          request,
          409,
          reject('conflict', `the masters rejected the change to the cluster state: ${error}`),
        );
      done();
    });
  });
}

function fixedFieldsRejection(before: mesos.FrameworkInfo, after: mesos.FrameworkInfo): Rejection | undefined {
  const changed = (field: string) =>
    reject('invalid', `FrameworkInfo update is not valid: '${field}' of a framework cannot change`);
  if ((before.principal ?? '') !== (after.principal ?? '')) return changed('principal');
  if (before.user !== after.user) return changed('user');
  if ((before.checkpoint ?? false) !== (after.checkpoint ?? false)) return changed('checkpoint');
  return undefined;
}
