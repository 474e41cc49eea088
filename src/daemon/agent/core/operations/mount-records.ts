/**
 * Keeps the records of network volumes, which the shell mounts and unmounts outside the queue of operations. See
 * src/runtime/volumes/network/DESIGN.md.
 *
 * Invariants: only a CREATE starts a mount; a record is durable before the plugin is called and before it is reported.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { MountProgress, MountRecord } from '../../../../runtime/volumes/network-disk.js';
import { describeVolume, type Volume, volumeKey } from '../../../../runtime/volumes/volume.js';
import type { MountRequest } from '../../../../wire/network-volumes.js';
import type { AgentStepContext } from '../step/context.js';
import { reportVolumes } from './volume-reports.js';

export interface PlannedMount {
  readonly mount: MountRecord;
  readonly request: MountRequest;
}

const REBOOTED = { state: 'failed', fault: 'rebooted', error: 'the machine has restarted' } as const;
const INTERRUPTED = { state: 'failed', fault: 'refused', error: 'the agent has restarted during the mount' } as const;

/** Returns the mounts that an operation needs for the volumes that it creates. */
export function planMounts(
  context: AgentStepContext,
  created: readonly Volume[],
  requests: readonly MountRequest[],
): readonly PlannedMount[] | Rejection {
  const planned: PlannedMount[] = [];
  for (const volume of created) {
    const request = requests.find(({ id }) => id === volume.id);
    const refuse = (why: string) => reject('conflict', `cannot create the ${describeVolume(volume)}: ${why}`);
    const earlier = [...context.state.mounts.values()].find(
      ({ id, plugin, providerId, role }) =>
        (id === volume.id && role === volume.role) || (plugin === request?.plugin && providerId === request.providerId),
    );
    if (earlier !== undefined) return refuse(`its earlier mount is still ${earlier.state}. Wait until it is unmounted`);
    if (requests.length === 0) continue;
    const directory = request && context.options.mountDirectoryOf?.(request);
    if (request === undefined || directory === undefined)
      return refuse('this agent lacks its CSI plugin. Add it to --csi-plugin-config-dir, and restart the agent');
    const { epoch, plugin, providerId, size } = request;
    const { bootId } = context.options;
    planned.push({
      request,
      mount: { ...volume, plugin, providerId, epoch, size, directory, bootId, state: 'mounting' },
    });
  }
  return planned;
}

export function beginMount(context: AgentStepContext, { mount, request }: PlannedMount): void {
  store(context, mount);
  context.out.emit({ type: 'afterPersist', kind: 'mount-volume', mount, request });
}

/** Does nothing for a local volume. */
export function beginUnmount(context: AgentStepContext, volume: Volume): void {
  const found = context.state.mounts.get(volumeKey(volume));
  if (found === undefined) return;
  const mount: MountRecord = { ...found, state: 'unmounting', fault: undefined, error: undefined };
  store(context, mount);
  context.out.emit({ type: 'afterPersist', kind: 'unmount-volume', mount });
}

export function onMountProgress(context: AgentStepContext, volume: Volume, progress: MountProgress): void {
  const { out, state } = context;
  const mount = state.mounts.get(volumeKey(volume));
  if (mount === undefined) return;
  // A DESTROY can overtake the result of a mount or a check.
  if (mount.state === 'unmounting' && (progress.state === 'mounted' || progress.state === 'failed')) return;
  if (progress.state === 'unmounted') {
    state.mounts.delete(volumeKey(mount));
    out.persist({ kind: 'remove-mount', mount }, 'machine');
    out.log('info', 'network volume unmounted', { volume: mount.id, role: mount.role });
    reportVolumes(context);
  } else if (progress.state !== mount.state || progress.error !== mount.error)
    store(context, { ...mount, ...progress, state: progress.state });
}

export function recoverMounts(context: AgentStepContext, mounts: readonly MountRecord[]): void {
  const { options, out, state } = context;
  for (const mount of mounts) {
    state.mounts.set(volumeKey(mount), mount);
    if (mount.state === 'unmounting') out.emit({ type: 'afterPersist', kind: 'unmount-volume', mount });
    else if (mount.bootId !== options.bootId) store(context, { ...mount, ...REBOOTED });
    else if (mount.state === 'mounting') store(context, { ...mount, ...INTERRUPTED });
    // This effect precedes the launches of the recovery, which may need the volume.
    else if (mount.state === 'mounted') out.emit({ type: 'now', kind: 'resume-mount', mount });
  }
  if (mounts.length > 0) reportVolumes(context);
}

function store(context: AgentStepContext, mount: MountRecord): void {
  const { error: reason, id: volume, role, state } = mount;
  context.state.mounts.set(volumeKey(mount), mount);
  context.out.persist({ kind: 'put-mount', mount }, 'machine');
  context.out.log(reason === undefined ? 'info' : 'warn', `network volume ${state}`, { volume, role, reason });
  reportVolumes(context);
}
