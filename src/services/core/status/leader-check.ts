/**
 * Runs the leader check of an app's members, and decides which member holds the leader name (`Instance.isLeader`).
 *
 * Invariants: at most one member holds the name. A member gains it only by its own passing response, at a time when the
 * latest probe of every other member has failed. A probe without an HTTP response never removes the name.
 */

import { appIdFromInstanceId } from '../../records/instance-id.js';
import type { Instance, InstancePhase } from '../../records/instances.js';
import type { AppSpec, LeaderCheck } from '../../spec/app-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { recordLeaderEvent } from '../events/leader-events.js';
import { put } from '../instances/instances.js';
import { probeAddressOf } from '../instances/probes.js';
import type { ProbeResult, ProbeTarget } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

const TIMEOUT_SECONDS = 3;
/** A member can lead while it shuts down, and while the master cannot reach its agent. */
const PROBED_PHASES: ReadonlySet<InstancePhase> = new Set(['running', 'stopping', 'unreachable']);

/** Starts, changes and stops leader checks to match the app's definition and instances. */
export function syncLeaderProbes(context: ServicesContext, appEntry: AppEntry): void {
  const { app, instances, leaderProbes } = appEntry;
  if (app.spec.leader === undefined && leaderProbes.size === 0) return;
  for (const instanceId of new Set([...leaderProbes.keys(), ...instances.keys()])) {
    const instance = instances.get(instanceId);
    const target = instance && targetOf(appEntry, instance);
    const before = leaderProbes.get(instanceId)?.target;
    if (instance?.isLeader && app.spec.leader === undefined)
      put(context, appEntry, { ...instance, isLeader: undefined });
    if (isDeepEqual(before, target)) continue;
    // Stop the previous probe first, so that the shell keeps nothing of it.
    if (before !== undefined)
      context.outbox.push({ type: 'now', kind: 'probe-leader', target: { ...before, checks: [] } });
    if (target === undefined) leaderProbes.delete(instanceId);
    else {
      leaderProbes.set(instanceId, { target });
      context.outbox.push({ type: 'now', kind: 'probe-leader', target });
    }
  }
  const members = app.spec.leader ? [...instances.values()] : [];
  const isLeaderless = members.some(({ isReady }) => isReady) && !members.some(({ isLeader }) => isLeader);
  appEntry.leaderlessSince = isLeaderless ? (appEntry.leaderlessSince ?? context.now.unixMs) : undefined;
}

function targetOf(appEntry: AppEntry, instance: Instance): ProbeTarget | undefined {
  const spec = appEntry.appOf(instance.configId)?.spec;
  const check = spec && PROBED_PHASES.has(instance.phase) ? leaderCheckOf(appEntry.app.spec, spec) : undefined;
  const address = spec && check && probeAddressOf(spec, instance, check);
  if (check === undefined || address === undefined) return undefined;
  const definition = { ...check, timeoutSeconds: TIMEOUT_SECONDS };
  const { id: instanceId, incarnation, place } = instance;
  return { instanceId, incarnation, agentId: place?.agentId, checks: [{ check: 'leader', ...address, definition }] };
}

/**
 * Returns the check for a member that runs `running`. An outdated member keeps the check that fits its program. If it
 * has none, it gets the current one, whose port may have another position in its definition.
 */
function leaderCheckOf(current: AppSpec, running: AppSpec): LeaderCheck | undefined {
  if (current.leader === undefined) return undefined;
  if (running.leader !== undefined) return running.leader;
  const portsOf = ({ container }: AppSpec) => (container?.portMappings ?? []).map(({ containerPort }) => containerPort);
  const portIndex = portsOf(running).indexOf(portsOf(current)[current.leader.portIndex] ?? -1);
  return portIndex === -1 ? undefined : { ...current.leader, portIndex };
}

export function handleLeaderResult(
  context: ServicesContext,
  { instanceId, isGood, status, target }: ProbeResult,
): void {
  const appId = appIdFromInstanceId(instanceId);
  const appEntry = context.state.appEntry(appId);
  if (appEntry === undefined) return;
  // An earlier event of this step may have ended a task or changed the check.
  if (context.changed.has(appId)) syncLeaderProbes(context, appEntry);
  const probe = appEntry.leaderProbes.get(instanceId);
  const instance = appEntry.instances.get(instanceId);
  if (probe === undefined || instance === undefined || probe.target !== target) return;
  probe.hasPassed = isGood;
  if (isGood) handlePass(context, appEntry, instance);
  else if (status !== undefined && instance.isLeader) {
    put(context, appEntry, { ...instance, isLeader: undefined });
    recordLeaderEvent(context, appId, { cause: 'failed', members: [instanceId] });
  }
}

function handlePass(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const { appId, id } = instance;
  const others = [...appEntry.leaderProbes].filter(([otherId]) => otherId !== id);
  const rivals = others.flatMap(([otherId, { hasPassed }]) => (hasPassed === true ? otherId : []));
  // A member without a result may pass too, for example after a takeover. It delays a move, but removes no name.
  const isUndecided = others.some(([, { hasPassed }]) => hasPassed === undefined);
  if (rivals.length === 0 && isUndecided) return;
  const holderId = rivals.length === 0 ? id : undefined;
  const former = [...appEntry.instances.values()].filter((one) => one.isLeader && one.id !== holderId);
  for (const one of former) put(context, appEntry, { ...one, isLeader: undefined });
  if (holderId !== undefined && !instance.isLeader) {
    put(context, appEntry, { ...instance, isLeader: true });
    recordLeaderEvent(context, appId, { cause: 'passed', members: [id] });
  } else if (holderId === undefined && !appEntry.isLeaderContested)
    recordLeaderEvent(context, appId, { cause: 'contested', members: [id, ...rivals] });
  appEntry.isLeaderContested = holderId === undefined;
}
