/** The routes with which `agent drain` moves the instances of apps off an agent and follows their progress. */

import { describeIngressHold } from '../../api/messages/ingress-loss.js';
import type { EvacuatedTask, EvacuationReport } from '../../api/reports.js';
import type { Permissions } from '../../auth/permissions.js';
import { drainSecondsOf } from '../../core/decisions/draining.js';
import { appsOnAgent, findShortfall, findStayReason } from '../../core/decisions/evacuation-plan.js';
import { findMissingMember, isStoppable } from '../../core/decisions/missing-member.js';
import type { ServicesView } from '../../core/model/view.js';
import type { JobsView } from '../../core/protocol/job-protocol.js';
import { describeMissingInstances } from '../../core/read/problems.js';
import { unitsOf } from '../../jobs/run.js';
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { isRunFinished } from '../../records/jobs.js';
import type { ApiRequest } from '../api-request.js';
import { change } from '../change.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';

export async function showEvacuation({ permissions, services }: ApiRequest, agentId: string): Promise<Reply> {
  const denial = permissions.whyNotDrainAgents();
  if (denial !== undefined) return new ErrorReply(403, denial);
  const tasks: EvacuatedTask[] = [];
  await forEachInTimeSlices(services.view.apps.values(), (app) =>
    tasks.push(...appTasksOn(services.view, permissions, agentId, app)),
  );
  tasks.push(...jobTasksOn(services.jobs, permissions, agentId));
  return jsonReply({ tasks } satisfies EvacuationReport);
}

export async function controlEvacuation(request: ApiRequest, agentId: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const { action } = fields;
  if (action !== 'move' && action !== 'withdraw') return new ErrorReply(422, '"action" must be move or withdraw');
  return change(request, () => ({ type: 'evacuate', agentId, action }));
}

function* appTasksOn(view: ServicesView, permissions: Permissions, agentId: string, app: App): Iterable<EvacuatedTask> {
  const now = Date.now();
  for (const { instances } of appsOnAgent(view, agentId, [app])) {
    const id = permissions.maySee(app.spec) ? app.spec.id : undefined;
    const reason = findStayReason(view, { app, instances }, agentId, now);
    const cause = id === undefined || reason !== undefined ? undefined : describeDelay(view, app, now);
    const shortfall =
      id === undefined || reason === undefined ? undefined : findShortfall(view, { app, instances }, now);
    const missing = app.spec.hasMembers && findMissingMember(view, app, instances.filter(isStoppable), now);
    const missingMember = missing && (id === undefined ? 'another member' : missing);
    for (const instance of instances) {
      if (instance.phase === 'unreachable' || instance.phase === 'replaced') continue;
      if (instance.phase === 'stopping') yield { id, state: 'stopping', killInMs: killTimeOf(app, instance) - now };
      else if (app.spec.hasMembers === true)
        yield { id, state: 'movable', isMember: true, ...(missingMember ? { missingMember } : { shortfall }) };
      else if (reason !== undefined) yield { id, state: 'staying', reason, shortfall };
      else yield instance.isEvacuating === true ? { id, state: 'moving', cause } : { id, state: 'movable' };
    }
  }
}

function describeDelay(view: ServicesView, app: App, now: number): string | undefined {
  const hold = view.ingressHolds.get(app.spec.id);
  return hold === undefined ? describeMissingInstances(view, app, now) : describeIngressHold(hold.ingress).cause;
}

function killTimeOf({ spec }: App, { phaseSince }: Instance): number {
  return phaseSince + drainSecondsOf(spec) * 1000;
}

function* jobTasksOn(jobs: JobsView, permissions: Permissions, agentId: string): Iterable<EvacuatedTask> {
  for (const id of jobs.jobs.keys())
    for (const run of jobs.runsOf(id).flatMap((one) => unitsOf(one, jobs)))
      if (run.place?.agentId === agentId && run.state !== 'waiting' && !isRunFinished(run))
        yield { id: permissions.maySee(run.spec.run) ? id : undefined, state: 'job' };
}
