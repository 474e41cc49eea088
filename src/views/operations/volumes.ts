/** Lists and deletes volumes. The services scheduler reports those of apps, and the masters those of other frameworks. */

import { assertPresent } from '../../base/assert.js';
import { MesoError } from '../../base/error.js';
import { formatMegabytes, workloadName } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { withinTimeout } from '../../client/within-timeout.js';
import { ADVICE_TO_STOP_RUNS } from '../../services/api/messages/reservation-messages.js';
import type { VolumesReport } from '../../services/api/reports.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { outlivesApp, reservingFrameworkOf, sharedVolumeIn } from '../../services/records/reservations.js';
import type * as master from '../../wire/gen/master.js';
import type * as mesos from '../../wire/gen/mesos.js';
import {
  formatReservationOwner,
  instanceReference,
  toVolumeRows,
  type VolumeRow,
} from '../fields/services/volume-rows.js';
import { withFrameworks } from './reservations.js';
import type { MasterSession } from './session.js';

type VolumeSession = MasterSession<'call' | 'getAgents'>;

export class VolumeInventory<Session extends VolumeSession = VolumeSession> {
  readonly cluster: Session;
  /** Undefined if the cluster has no services scheduler, and thus only other frameworks' volumes. */
  readonly #services: ServicesClient | undefined;

  constructor(cluster: Session, services: ServicesClient | undefined) {
    this.cluster = cluster;
    this.#services = services;
  }

  /** Sends a request to the scheduler within the timeout. Throws NOT_FOUND if there is no scheduler. */
  async callServices<T>(request: (services: ServicesClient, signal: AbortSignal) => Promise<T>): Promise<T> {
    const services = this.#services;
    if (services === undefined)
      throw new MesoError('NOT_FOUND', 'this cluster has no apps, because its masters run without --services');
    return withinTimeout(this.cluster.timeoutMs, 'the built-in scheduler', (signal) => request(services, signal));
  }

  /** Returns the volumes of apps, or undefined if there is no scheduler. */
  async report(): Promise<VolumesReport | undefined> {
    return this.#services && (await this.callServices((services, signal) => services.volumes(signal)));
  }

  async ofApp(id: string): Promise<readonly VolumeRow[]> {
    const { volumes } = await this.callServices((services, signal) => services.volumes(signal));
    return toVolumeRows(volumes.filter(({ appId }) => appId === id));
  }

  async ofOtherFrameworks(report: VolumesReport | undefined): Promise<readonly VolumeRow[]> {
    const { client, timeoutMs } = this.cluster;
    const agents = await withinTimeout(timeoutMs, 'the list of agents', (signal) => client.getAgents({ signal }));
    const reported = new Set(report?.volumes.map(({ agentId, id }) => `${agentId} ${id}`));
    const rows = agents.flatMap(volumesOfAgent).filter(({ agentId, id }) => !reported.has(`${agentId} ${id}`));
    const labelled = rows.map((row) => ({ ...row, frameworkId: row.resource && reservingFrameworkOf(row.resource) }));
    // A volume that the scheduler has created since its report must not appear as unused.
    const others = labelled.filter(
      ({ frameworkId }) => frameworkId === undefined || frameworkId !== report?.frameworkId,
    );
    return withFrameworks(others, this.cluster);
  }
}

function volumesOfAgent({
  agent_info,
  allocated_resources = [],
  total_resources = [],
}: master.Response_GetAgents_Agent): readonly VolumeRow[] {
  const roleOf = ({ reservations, role = '*' }: mesos.Resource) => reservations?.at(-1)?.role ?? role;
  return total_resources.flatMap((resource): readonly VolumeRow[] => {
    const id = resource.disk?.persistence?.id;
    if (id === undefined) return [];
    const [role, path] = [roleOf(resource), resource.disk?.volume?.container_path ?? ''];
    const isUsed = allocated_resources.some((used) => used.disk?.persistence?.id === id && roleOf(used) === role);
    const location = { agentId: agent_info.id?.value ?? '', host: agent_info.hostname, name: path, path };
    const state = isUsed ? 'in-use' : 'unused';
    return [
      { ...location, id, reference: id, role, size: resource.scalar?.value, state, resource, severity: 'normal' },
    ];
  });
}

export function volumeInUseError(row: VolumeRow, user = 'a task'): MesoError {
  const { agentId, appId, isNamedByIndex, reference, state } = row;
  if (isNamedByIndex === true && state === 'in-use') {
    const [advice, action] =
      row.obstacle === 'away'
        ? [`${row.host} is not connected. Wait for it, or mark it gone if its machine is off for good`, 'gone']
        : ['To keep the other members running, drain its agent. To stop them all, scale the app to 0', 'drain'];
    const suggestions = [sh`mesoctl agent ${action} ${agentId}`];
    return new MesoError('REFUSED', `the volume ${reference} is in use by its member. ${advice}`, { suggestions });
  }
  const [project] = sharedVolumeIn({ appId })?.split(':') ?? [];
  const stop = project === undefined ? sh`app scale ${workloadName(appId ?? '')} 0` : sh`project stop ${project}`;
  const advice = project === undefined ? '' : `. ${ADVICE_TO_STOP_RUNS}, and its project`;
  return new MesoError('REFUSED', `the volume ${reference} is in use by ${user}${advice}`, {
    suggestions: appId === undefined || state !== 'in-use' ? [] : [`mesoctl ${stop}`],
  });
}

/** Returns a key that is equal for volumes that can only be deleted together. */
export function deletionUnitOf({ agentId, id, instanceId, isPartial, role }: VolumeRow): string {
  return `${agentId} ${role} ${isPartial === true ? id : (instanceId ?? id)}`;
}

/** Whether deleting `first` also deletes `other`. An instance takes along the volumes that it no longer mounts. */
export function isDeletedWith(first: VolumeRow, other: VolumeRow): boolean {
  return deletionUnitOf(first) === deletionUnitOf(first.isPartial ? other : { ...other, isPartial: undefined });
}

/** Returns the name that the user types to confirm a change of the volume's data. */
export function confirmationNameOf(row: VolumeRow): string {
  // The name of an app stands for a shared volume only if no other app mounts it.
  const { appId } = (row.mounts?.every((one) => one.appId === row.mount?.appId) && row.mount) || row;
  return appId === undefined ? row.id : workloadName(appId);
}

function describeDeletedVolume({ host, path, size = 0, state, storage }: VolumeRow): string {
  if (storage === undefined) return `${path} ${formatMegabytes(size)} on ${host} (${state})`;
  const { className, providerId = 'it' } = storage;
  return className === undefined
    ? `${path} on ${host} (${state}): it is only unmounted, and ${providerId} stays at the provider`
    : `${path} ${formatMegabytes(size)} of the class ${className} (${state}): ${providerId} is deleted at the provider`;
}

/** Describes what follows the accepted deletion of `rows`. */
export function describeDeletionOutcome(shown: string, first: VolumeRow, rows: readonly VolumeRow[]): string {
  const isAtProvider = rows.some(({ storage }) => storage?.className !== undefined);
  if (isAtProvider) return `${shown} will be deleted at the provider, once ${first.host} no longer has it mounted.`;
  const kept = rows.flatMap(({ storage }) => storage?.providerId ?? []).join(', ');
  return `${shown} will be deleted from ${first.host}.${kept && ` The provider keeps ${kept}.`}`;
}

/** Describes the deletion of `rows`, which are deleted with `first`. The user confirms it by typing `name`. */
export function volumeDeletionPrompt(first: VolumeRow, rows: readonly VolumeRow[]) {
  const name = confirmationNameOf(first);
  const items = rows.map(describeDeletedVolume);
  const shown = rows.length === 1 ? first.reference : instanceReference(first);
  const isNewest =
    first.hasNewerWrites ?? (['spare', 'waiting', 'orphaned'].includes(first.state) && first.path !== '');
  const warning = isNewest ? 'It may have writes that no other volume has.' : undefined;
  const { framework } = first;
  const owner =
    framework?.isRemoved === false ? ` The framework ${formatReservationOwner(framework)} may still need it.` : '';
  return {
    text: `Delete the data of ${shown}?${first.hasNewerWrites ? ` ${warning}` : owner}`,
    items,
    name,
    shown,
    warning,
  };
}

export async function sendVolumeDeletion(
  { agentId, appId, id, instanceId, isKept, isPartial, resource, state }: VolumeRow,
  inventory: VolumeInventory,
): Promise<void> {
  if (appId === undefined || instanceId === undefined) {
    const { client, timeoutMs } = inventory.cluster;
    const listed = assertPresent(resource, "another framework's volume must have a resource");
    // GET_AGENTS reports a reservation in both formats, but a call may use only one.
    const volumes = [{ ...listed, role: undefined, reservation: undefined }];
    const call = { type: 'DESTROY_VOLUMES', destroy_volumes: { agent_id: { value: agentId }, volumes } } as const;
    await withinTimeout(timeoutMs, 'the response', (signal) => client.call(call, { signal }));
  } else if (state === 'orphaned') {
    const orphan = { agentId, instanceId, volumeId: isPartial === true ? id : undefined };
    await inventory.callServices((services, signal) => services.deleteOrphan(orphan, signal));
  } else if (state !== 'deleting')
    await inventory.callServices((services, signal) =>
      services.wipe(outlivesApp({ appId, isKept }) ? undefined : appId, instanceId, signal),
    );
}
