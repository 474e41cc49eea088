/** Decides which tasks may be writing to a driver volume. The reconciler, validation and the reports share it. Pure. */

import { adviseOnSecondWriter } from '../../api/messages/driver-writers.js';
import type { App } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import type { AwaitedWriter, UnreachableWriter } from '../../records/unreachable-writers.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { type DriverVolume, singleWriterVolumesOf, writtenDriverVolumesOf } from '../../spec/app-traits.js';
import type { ServicesView } from '../model/view.js';

/** Returns the app's instances that have a task with write access to the volume. */
export function listWritingInstances(view: ServicesView, appId: string, { id }: DriverVolume): readonly Instance[] {
  const versions = view.versionsOf(appId);
  return [...view.instancesOf(appId).values()].filter(({ configId, phase }) => {
    const spec = versions.find(({ lastConfigChangeAt }) => lastConfigChangeAt === configId)?.spec;
    return phase !== 'waiting' && spec !== undefined && writtenDriverVolumesOf(spec).some((one) => one.id === id);
  });
}

export function listUnreachableWriters(view: ServicesView, { id }: DriverVolume): readonly UnreachableWriter[] {
  return [...view.unreachableWriters.values()].filter(({ volumeIds }) => volumeIds.includes(id));
}

/** Returns an unreachable task, of any app, that may still write to one of the app's protected volumes. */
export function findAwaitedWriter(view: ServicesView, spec: AppSpec): AwaitedWriter | undefined {
  for (const volume of writtenDriverVolumesOf(spec)) {
    const [writer] = volume.protect === true ? listUnreachableWriters(view, volume) : [];
    if (writer !== undefined) return { agentId: writer.agentId, host: writer.host, volume: volume.name };
  }
  return undefined;
}

/**
 * Reports two tasks of an app that is meant to have one writer. A task that is still starting does not count, because
 * a driver that fences the volume refuses its mount.
 */
export function findSecondWriterProblem(view: ServicesView, { spec }: App): ServiceProblem | undefined {
  for (const volume of singleWriterVolumesOf(spec)) {
    const lost = listUnreachableWriters(view, volume).filter(({ appId }) => appId === spec.id);
    const running = listWritingInstances(view, spec.id, volume).flatMap((one) =>
      one.phase === 'running' && !view.unreachableWriters.has(taskIdOf(one)) ? (one.place ?? []) : [],
    );
    if (running.length === 0 || lost.length + running.length < 2) continue;
    const hosts = [...lost.map(({ host }) => `${host} (unreachable)`), ...running.map(({ host }) => host)];
    return {
      kind: 'app',
      id: spec.id,
      code: 'second-writer',
      severity: SEVERITIES['second-writer'],
      summary: `may have two writers on its volume ${volume.name}`,
      cause: `its tasks on ${hosts.join(' and ')} can write to it at the same time`,
      since: Math.max(...running.map(({ launchedAt }) => launchedAt)),
      advice: adviseOnSecondWriter(spec.id.slice(1), lost[0]),
    };
  }
  return undefined;
}
