/** The methods of CSI v1 that the built-in scheduler calls, with only the fields that it uses. Pure. */
import { Volume_Source_CSIVolume_VolumeCapability as VolumeCapability } from '../wire/gen/mesos.js';
import type { Int64 } from '../wire/int64.js';
import type { StringMap } from '../wire/network-volumes.js';
import type { Field } from '../wire/schema.js';
import { type CsiVolumeFields, method, nested, scalar, stringMap } from './methods.js';

/** The values of `PluginCapability.Service.Type`, `PluginCapability.VolumeExpansion.Type` and the controller's `RPC.Type`. */
export const SERVICE = { CONTROLLER_SERVICE: 1, VOLUME_ACCESSIBILITY_CONSTRAINTS: 2 } as const;
export const ONLINE_EXPANSION = 1;
export const RPC = { CREATE_DELETE_VOLUME: 1, PUBLISH_UNPUBLISH_VOLUME: 2, EXPAND_VOLUME: 9 } as const;

type Empty = Record<never, never>;
type Capabilities<Kind extends string> = { capabilities?: Partial<Record<Kind, { type?: number }>>[] };
type Topologies = readonly { segments?: StringMap }[];
type Sized = { capacity_range: { required_bytes: number } };

const repeated = (field: Field): Field => ({ ...field, label: 'repeated' });
const capabilityKind = (no: number, name: string) => nested(no, name, [scalar(1, 'type', 'int32')]);
const topologies = (no: number, name: string) => repeated(nested(no, name, [stringMap(1, 'segments')]));
const CAPACITY_RANGE = nested(2, 'capacity_range', [scalar(1, 'required_bytes', 'int64')]);

export const GetPluginCapabilities = method<Empty, Capabilities<'service' | 'volume_expansion'>>(
  'Identity',
  'GetPluginCapabilities',
  [],
  [repeated(nested(1, 'capabilities', [capabilityKind(1, 'service'), capabilityKind(2, 'volume_expansion')]))],
);

export const ControllerGetCapabilities = method<Empty, Capabilities<'rpc'>>(
  'Controller',
  'ControllerGetCapabilities',
  [],
  [repeated(nested(1, 'capabilities', [capabilityKind(1, 'rpc')]))],
);

export const CreateVolume = method<
  Sized & {
    name: string;
    volume_capabilities: readonly VolumeCapability[];
    parameters: StringMap;
    accessibility_requirements: { requisite: Topologies; preferred: Topologies } | undefined;
  },
  {
    volume?: {
      capacity_bytes?: Int64;
      volume_id?: string;
      volume_context?: StringMap;
      accessible_topology?: Topologies;
    };
  }
>(
  'Controller',
  'CreateVolume',
  [
    scalar(1, 'name'),
    CAPACITY_RANGE,
    repeated(nested(3, 'volume_capabilities', VolumeCapability.fields)),
    stringMap(4, 'parameters'),
    stringMap(5, 'secrets'),
    nested(7, 'accessibility_requirements', [topologies(1, 'requisite'), topologies(2, 'preferred')]),
  ],
  [
    nested(1, 'volume', [
      scalar(1, 'capacity_bytes', 'int64'),
      scalar(2, 'volume_id'),
      stringMap(3, 'volume_context'),
      topologies(5, 'accessible_topology'),
    ]),
  ],
);

export const DeleteVolume = method<{ volume_id: string }>('Controller', 'DeleteVolume', [
  scalar(1, 'volume_id'),
  stringMap(2, 'secrets'),
]);

export const ControllerPublishVolume = method<CsiVolumeFields & { node_id: string }, { publish_context?: StringMap }>(
  'Controller',
  'ControllerPublishVolume',
  [
    scalar(1, 'volume_id'),
    scalar(2, 'node_id'),
    nested(3, 'volume_capability', VolumeCapability.fields),
    stringMap(5, 'secrets'),
    stringMap(6, 'volume_context'),
  ],
  [stringMap(1, 'publish_context')],
);

export const ControllerUnpublishVolume = method<{ volume_id: string; node_id: string }>(
  'Controller',
  'ControllerUnpublishVolume',
  [scalar(1, 'volume_id'), scalar(2, 'node_id'), stringMap(3, 'secrets')],
);

export const ControllerExpandVolume = method<CsiVolumeFields & Sized, { capacity_bytes?: Int64 }>(
  'Controller',
  'ControllerExpandVolume',
  [
    scalar(1, 'volume_id'),
    CAPACITY_RANGE,
    stringMap(3, 'secrets'),
    nested(4, 'volume_capability', VolumeCapability.fields),
  ],
  [scalar(1, 'capacity_bytes', 'int64')],
);
