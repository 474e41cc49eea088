/** The routes with which `agent drain` moves the instances of apps off an agent and follows their progress. */

import { labelOfJob } from '../../../wire/job-label.js';
import { describeIngressBlocker } from '../../api/messages/ingress-loss.js';
import { explainMove, explainNetworkWait } from '../../api/messages/network-volume-messages.js';
import type { EvacuatedRun, EvacuatedTask, EvacuationReport } from '../../api/reports.js';
import type { Permissions } from '../../auth/permissions.js';
import { drainSecondsOf } from '../../core/decisions/draining.js';
import { appsOnAgent, findShortfall, findStayReason } from '../../core/decisions/evacuation-plan.js';
import { findMissingMember, isStoppable } from '../../core/decisions/missing-member.js';
import type { ServicesView } from '../../core/model/view.js';
import type { JobsView } from '../../core/protocol/job-protocol.js';
import { describeMissingInstances } from '../../core/read/problems.js';
import { findNode } from '../../core/state/network-groups.js';
import { unitsOf } from '../../jobs/run.js';
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { isRunFinished, type Run } from '../../records/jobs.js';
import type { NetworkVolume } from '../../records/network-volumes.js';
import type { ReservationStatus } from '../../records/reservations.js';
import type { ApiRequest } from '../api-request.js';
import { change } from '../change.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { limitLeftMsOf } from './run-activity.js';

export async function showEvacuation({ permissions, services }: ApiRequest, agentId: string): Promise<Reply> {
  const denial = permissions.whyNotDrainAgents();
  if (denial !== undefined) return new ErrorReply(403, denial);
  const tasks: EvacuatedTask[] = [];
  await forEachInTimeSlices(services.view.apps.values(), (app) =>
    tasks.push(...appTasksOn(services.view, permissions, agentId, app)),
  );
  tasks.push(...idleVolumesOn(services.view, permissions, agentId), ...jobTasksOn(services.jobs, permissions, agentId));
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
    const movable = view.reservationsOf(app.spec.id).filter(({ isMovable }) => isMovable);
    for (const instance of instances) {
      const reservation = movable.find(({ instanceId }) => instanceId === instance.id);
      if (instance.phase === 'unreachable' || instance.phase === 'replaced') continue;
      if (instance.isEvacuating && instance.awaitedIngresses) yield { id, state: 'moving', cause };
      else if (instance.phase === 'stopping')
        yield { id, state: 'stopping', killInMs: killTimeOf(app, instance, now) - now };
      else if (reservation !== undefined && !(app.spec.hasMembers && findMissingMember(view, app, [instance], now)))
        yield toNetworkMove(reservation, id, 'instance');
      else if (app.spec.hasMembers === true)
        yield { id, state: 'movable', isMember: true, ...(missingMember ? { missingMember } : { shortfall }) };
      else if (reason !== undefined) yield { id, state: 'staying', reason, shortfall };
      else yield instance.isEvacuating === true ? { id, state: 'moving', cause } : { id, state: 'movable' };
    }
  }
}

/** Yields the network volumes that have yet to leave the agent or to be mounted on the next, unless an instance stands for them. */
function* idleVolumesOn(view: ServicesView, permissions: Permissions, agentId: string): Iterable<EvacuatedTask> {
  const isOnItsWay = ({ formerNodeIds: [nodeId] = [], plugin, step }: NetworkVolume) =>
    step !== 'held' && nodeId !== undefined && nodeId === findNode(view.agents.get(agentId), plugin)?.nodeId;
  for (const one of view.networkReservations()) {
    const instance = view.instancesOf(one.appId).get(one.instanceId);
    if (!one.isMovable || (instance && isStoppable(instance))) continue;
    const id = permissions.maySee(view.apps.get(one.appId)?.spec ?? one) ? one.appId : undefined;
    if (one.place.agentId === agentId) yield toNetworkMove(one, id, 'volume');
    else if (one.networkVolumes?.some(isOnItsWay))
      yield { id, networkMove: 'volume', state: 'moving', cause: id && explainNetworkWait(one)?.cause };
  }
}

function toNetworkMove(
  reservation: ReservationStatus,
  id: string | undefined,
  networkMove: 'instance' | 'volume',
): EvacuatedTask {
  if ((reservation.move ?? reservation.moveObstacle) === undefined) return { id, networkMove, state: 'movable' };
  const wait = id === undefined ? undefined : (explainNetworkWait(reservation) ?? explainMove(reservation));
  return { id, networkMove, state: 'moving', cause: wait?.cause };
}

function describeDelay(view: ServicesView, app: App, now: number): string | undefined {
  const ingress = view.ingressBlockers.get(app.spec.id)?.ingress;
  return ingress === undefined ? describeMissingInstances(view, app, now) : describeIngressBlocker(ingress).cause;
}

/** Returns the earliest time of the KILL. It is always in the future while the instance waits for an ingress. */
function killTimeOf({ spec }: App, { awaitedIngresses, phaseSince }: Instance, now: number): number {
  return (awaitedIngresses === undefined ? phaseSince : now + 1) + drainSecondsOf(spec) * 1000;
}

function* jobTasksOn(jobs: JobsView, permissions: Permissions, agentId: string): Iterable<EvacuatedTask> {
  const now = Date.now();
  for (const [id, { spec }] of jobs.jobs)
    for (const run of jobs.runsOf(id))
      for (const unit of unitsOf(run, jobs)) {
        if (unit.place?.agentId !== agentId || unit.state === 'waiting' || isRunFinished(unit)) continue;
        const isVisible = permissions.maySee(unit.spec.run);
        yield isVisible ? { id, state: 'job', run: describeRun(run, unit, labelOfJob(spec), now) } : { state: 'job' };
      }
}

/** `unit` is the run itself, or its member on the agent. */
function describeRun(run: Run, unit: Run, label: string | undefined, now: number): EvacuatedRun {
  const limitInMs = (unit.ending ?? run.ending) === undefined ? limitLeftMsOf(unit, now) : 0;
  return {
    id: run.id,
    label,
    account: run.account,
    limitInMs: Number.isFinite(limitInMs) ? limitInMs : undefined,
    isPreemptible: run.spec.run.preemptible || undefined,
  };
}
