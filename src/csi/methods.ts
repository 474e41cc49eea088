/** The methods of CSI v1 that mesoctl calls, with only the fields that it uses. The decoder skips all others. Pure. */
import { Volume_Source_CSIVolume_VolumeCapability as VolumeCapability } from '../wire/gen/mesos.js';
import { type Field, type MessageType, messageType } from '../wire/schema.js';

export interface CsiMethod<Request extends object, Response extends object> {
  readonly service: 'Controller' | 'Identity' | 'Node';
  readonly name: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
}

type Empty = Record<never, never>;
type StringMap = Readonly<Record<string, string>>;

export interface CsiVolumeFields {
  readonly volume_id: string;
  /** Mesos' message has the same field numbers as that of CSI. */
  readonly volume_capability: VolumeCapability;
  readonly volume_context?: StringMap | undefined;
  /** The result of ControllerPublishVolume. */
  readonly publish_context?: StringMap | undefined;
  readonly secrets?: StringMap | undefined;
}

/** The number of the node capability that requires NodeStageVolume and NodeUnstageVolume. */
export const STAGE_UNSTAGE_VOLUME = 1;
/** The number of the node capability that offers NodeExpandVolume. */
export const EXPAND_VOLUME = 3;

export function scalar(no: number, name: string, type: 'bool' | 'int32' | 'int64' | 'string' = 'string'): Field {
  return { no, name, label: 'optional', kind: 'scalar', scalar: type };
}

export function stringMap(no: number, name: string): Field {
  return { ...scalar(no, name), label: 'map', key: 'string' };
}

export function nested(no: number, name: string, fields: readonly Field[]): Field {
  return { no, name, label: 'optional', kind: 'message', message: messageType(name, () => fields) };
}

export function method<Request extends object = Empty, Response extends object = Empty>(
  service: CsiMethod<Request, Response>['service'],
  name: string,
  request: readonly Field[],
  response: readonly Field[] = [],
): CsiMethod<Request, Response> {
  return {
    service,
    name,
    request: messageType(`csi.v1.${name}Request`, () => request),
    response: messageType(`csi.v1.${name}Response`, () => response),
  };
}

export const Probe = method<Empty, { ready?: { value?: boolean } }>(
  'Identity',
  'Probe',
  [],
  [nested(1, 'ready', [scalar(1, 'value', 'bool')])],
);

export const NodeGetCapabilities = method<Empty, { capabilities?: { rpc?: { type?: number } }[] }>(
  'Node',
  'NodeGetCapabilities',
  [],
  [{ ...nested(1, 'capabilities', [nested(1, 'rpc', [scalar(1, 'type', 'int32')])]), label: 'repeated' }],
);

export const NodeStageVolume = method<CsiVolumeFields & { staging_target_path: string }>('Node', 'NodeStageVolume', [
  scalar(1, 'volume_id'),
  stringMap(2, 'publish_context'),
  scalar(3, 'staging_target_path'),
  nested(4, 'volume_capability', VolumeCapability.fields),
  stringMap(5, 'secrets'),
  stringMap(6, 'volume_context'),
]);

export const NodePublishVolume = method<
  CsiVolumeFields & { staging_target_path: string | undefined; target_path: string; readonly: boolean }
>('Node', 'NodePublishVolume', [
  scalar(1, 'volume_id'),
  stringMap(2, 'publish_context'),
  scalar(3, 'staging_target_path'),
  scalar(4, 'target_path'),
  nested(5, 'volume_capability', VolumeCapability.fields),
  scalar(6, 'readonly', 'bool'),
  stringMap(7, 'secrets'),
  stringMap(8, 'volume_context'),
]);

export const NodeUnpublishVolume = method<{ volume_id: string; target_path: string }>('Node', 'NodeUnpublishVolume', [
  scalar(1, 'volume_id'),
  scalar(2, 'target_path'),
]);

export const NodeUnstageVolume = method<{ volume_id: string; staging_target_path: string }>(
  'Node',
  'NodeUnstageVolume',
  [scalar(1, 'volume_id'), scalar(2, 'staging_target_path')],
);

export const NodeGetInfo = method<
  Empty,
  { node_id?: string; max_volumes_per_node?: bigint | number; accessible_topology?: { segments?: StringMap } }
>(
  'Node',
  'NodeGetInfo',
  [],
  [
    scalar(1, 'node_id'),
    scalar(2, 'max_volumes_per_node', 'int64'),
    nested(3, 'accessible_topology', [stringMap(1, 'segments')]),
  ],
);

export const NodeExpandVolume = method<
  Pick<CsiVolumeFields, 'volume_capability' | 'volume_id'> & {
    volume_path: string;
    capacity_range: { required_bytes: number };
    staging_target_path: string | undefined;
  }
>('Node', 'NodeExpandVolume', [
  scalar(1, 'volume_id'),
  scalar(2, 'volume_path'),
  nested(3, 'capacity_range', [scalar(1, 'required_bytes', 'int64')]),
  scalar(4, 'staging_target_path'),
  nested(5, 'volume_capability', VolumeCapability.fields),
  stringMap(6, 'secrets'),
]);
