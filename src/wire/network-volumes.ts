/** How the built-in scheduler asks an agent to mount a volume from network storage, and what the agent reports. Pure. */
import type * as reports from './gen/mesoctl-volumes.js';
import type * as mesos from './gen/mesos.js';

export type StringMap = Readonly<Record<string, string>>;

/** The names of storage classes. The types of CSI plugins have the same form. */
export const STORAGE_CLASS_NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;

/** The disk space in MB that the persistent volume of a network volume takes on its agent. */
export const NETWORK_VOLUME_DISK_MB = 1;

/** Backs one volume of a CREATE with a volume that is attached to the agent's machine. */
export interface MountRequest {
  /** The persistence id. */
  readonly id: string;
  readonly plugin: string;
  /** The plugin's ID of the volume. */
  readonly providerId: string;
  readonly fsType: string;
  /** The size in MB. The agent grows the file system if the identity file records a smaller one. */
  readonly size: number;
  readonly volumeContext?: StringMap | undefined;
  readonly publishContext?: StringMap | undefined;
  /** The epoch to write into the identity file. It is the same for all attempts, until one is confirmed. */
  readonly epoch: number;
  /**
   * The epoch of the last confirmed mount. The identity file must then exist and name this volume, and its epoch must be
   * `epoch` or at most this one. Undefined for a new volume, which has no such file or that of an earlier attempt.
   */
  readonly lastEpoch?: number | undefined;
  /** True if the identity file must exist, but may name another volume and have any epoch. The mount rewrites it. */
  readonly isAdopted?: true | undefined;
}

export interface NetworkMount extends Pick<MountRequest, 'epoch' | 'id' | 'plugin' | 'providerId'> {
  readonly role: string;
  /** Only a DESTROY ends `failed`. The agent stops reporting a volume once it is unmounted. */
  readonly state: 'failed' | 'mounted' | 'mounting' | 'unmounting';
  /** Set if the state is `failed`. `volumes.proto` explains the values. */
  readonly fault?: MountFault | undefined;
  /** The cause and the fix of the fault, or of the last failed attempt to unmount. */
  readonly error?: string | undefined;
}

export type MountFault = 'broken' | 'rebooted' | 'refused' | 'wrong-data';

/** How a plugin identifies an agent's machine. */
export interface CsiNode {
  readonly plugin: string;
  readonly nodeId: string;
  /** The machine's place, such as its zone. Empty if the plugin has no topology. */
  readonly topology: StringMap;
  readonly maxVolumes?: number | undefined;
}

export interface AgentStorage {
  readonly nodes: readonly CsiNode[];
  readonly mounts: readonly NetworkMount[];
}

/**
 * Marks the requests in a CREATE. They travel as JSON in `create_disk.target_profile`, which Mesos ignores in a CREATE, so
 * that the v1 schema stays identical to Mesos's and the volumes' resources stay ordinary.
 */
const MOUNTS_PREFIX = 'mesoctl.mounts=';

/** Builds a CREATE that mounts each of `volumes` as the request with its persistence id says. */
export function buildMountOperation(
  volumes: mesos.Resource[],
  requests: readonly MountRequest[],
): mesos.Offer_Operation {
  const target_profile = `${MOUNTS_PREFIX}${JSON.stringify(requests)}`;
  return {
    type: 'CREATE',
    create: { volumes },
    create_disk: { source: { name: 'disk', type: 'SCALAR' }, target_type: 'MOUNT', target_profile },
  };
}

/** Returns the JSON text of an operation's requests, or undefined if it is an ordinary operation. */
export function mountTextOf({ create_disk }: mesos.Offer_Operation): string | undefined {
  const profile = create_disk?.target_profile;
  return profile?.startsWith(MOUNTS_PREFIX) ? profile.slice(MOUNTS_PREFIX.length) : undefined;
}

/** Returns an operation as the APIs show it. A request's contexts may contain the credentials of an attachment. */
export function withoutMountRequests(operation: mesos.Operation): mesos.Operation {
  if (mountTextOf(operation.info) === undefined) return operation;
  return { ...operation, info: { ...operation.info, create_disk: undefined } };
}

/** Returns the requests of an operation that the master has validated. */
export function mountRequestsOf(operation: mesos.Offer_Operation): readonly MountRequest[] {
  return JSON.parse(mountTextOf(operation) ?? '[]') as readonly MountRequest[];
}

const STATES = { mounting: 'MOUNTING', mounted: 'MOUNTED', failed: 'FAILED', unmounting: 'UNMOUNTING' } as const;
const FAULTS = { refused: 'REFUSED', 'wrong-data': 'WRONG_DATA', broken: 'BROKEN', rebooted: 'REBOOTED' } as const;

export function toStorageReport({ mounts, nodes }: AgentStorage): Pick<reports.Identities, 'mounts' | 'nodes'> {
  return {
    mounts: mounts.map(({ fault, providerId, state, ...rest }) => ({
      ...rest,
      provider_id: providerId,
      state: STATES[state],
      fault: fault && FAULTS[fault],
    })),
    nodes: nodes.map(({ maxVolumes, nodeId, plugin, topology }) => ({
      plugin,
      node_id: nodeId,
      topology: Object.entries(topology).map(([key, value]) => ({ key, value })),
      max_volumes: maxVolumes,
    })),
  };
}

/** Returns undefined for an agent without plugins and mounts. A state of a later release counts as `mounting`. */
export function readStorageReport({ mounts = [], nodes = [] }: reports.Identities): AgentStorage | undefined {
  if (mounts.length + nodes.length === 0) return undefined;
  return {
    mounts: mounts.map(({ epoch, error, fault, id, plugin, provider_id: providerId, role, state }) => ({
      role,
      id,
      plugin,
      providerId,
      epoch,
      state: keyOf(STATES, state) ?? 'mounting',
      fault: keyOf(FAULTS, fault),
      error,
    })),
    nodes: nodes.map(({ max_volumes: maxVolumes, node_id: nodeId, plugin, topology = [] }) => ({
      plugin,
      nodeId,
      topology: Object.fromEntries(topology.map(({ key, value }) => [key, value])),
      maxVolumes,
    })),
  };
}

function keyOf<Key extends string>(table: Readonly<Record<Key, string>>, value: string | undefined): Key | undefined {
  return (Object.keys(table) as Key[]).find((key) => table[key] === value);
}
