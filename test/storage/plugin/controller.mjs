// The controller service.
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_ZONE, findUnsupported, requireSupported, topologyOf } from './capability.mjs';
import { requireFields, StatusError } from './grpc.mjs';

/** mkfs.xfs refuses a smaller disk. */
const MIN_BYTES = 300 * 2 ** 20;
/** The values of each parameter. With `fences=false`, a detach succeeds and leaves a mounted node writing. */
const PARAMETERS = { type: ['hdd', 'ssd'], fences: ['true', 'false'] };

/** Returns the ID that CreateVolume gives a volume. It is the volume's name, unless the parameter `type` is set. */
export function idOfNewVolume({ name, parameters: { type } }) {
  return type === undefined ? name : `${type}-${createHash('sha256').update(name).digest('hex').slice(0, 12)}`;
}

function requireKnownParameters(parameters) {
  for (const [key, value] of Object.entries(parameters))
    if (!PARAMETERS[key]?.includes(value))
      throw new StatusError('INVALID_ARGUMENT', `the provider does not offer ${key}=${value}`);
}

function requireRoomOnNode(disks, id, nodeId) {
  const { maxVolumes, zone } = disks.nodeInfoOf(nodeId);
  if (zone !== disks.settingsOf(id).zone)
    throw new StatusError('FAILED_PRECONDITION', `the disk is not in the zone of ${nodeId}`);
  const attached = disks.list().filter((other) => disks.attachmentOf(other)?.nodeId === nodeId);
  if (maxVolumes > 0 && attached.length >= maxVolumes)
    throw new StatusError('RESOURCE_EXHAUSTED', `${nodeId} cannot have more than ${maxVolumes} disks`);
}

export function createControllerService(disks) {
  function requireDetached(id) {
    const attachment = disks.attachmentOf(id);
    if (attachment) throw new StatusError('FAILED_PRECONDITION', `the disk is attached to ${attachment.nodeId}`);
  }

  return {
    controllerGetCapabilities: () => ({
      capabilities: ['CREATE_DELETE_VOLUME', 'PUBLISH_UNPUBLISH_VOLUME', 'EXPAND_VOLUME'].map((type) => ({
        rpc: { type },
      })),
    }),

    createVolume(request) {
      requireFields(request, 'name', 'volume_capabilities');
      for (const capability of request.volume_capabilities) requireSupported(capability, 'INVALID_ARGUMENT');
      requireKnownParameters(request.parameters);
      const id = idOfNewVolume(request);
      const { preferred = [], requisite = [] } = request.accessibility_requirements ?? {};
      const zone = [...preferred, ...requisite][0]?.segments.zone ?? DEFAULT_ZONE;
      const required = request.capacity_range?.required_bytes ?? 0;
      const limit = request.capacity_range?.limit_bytes || Number.POSITIVE_INFINITY;
      const existing = disks.sizeOf(id);
      const bytes = existing ?? Math.max(required, MIN_BYTES);
      if (bytes < required || bytes > limit)
        throw new StatusError(existing ? 'ALREADY_EXISTS' : 'OUT_OF_RANGE', `${bytes} bytes are outside the range`);
      if (existing === undefined) disks.create(id, bytes, { zone, fences: request.parameters.fences !== 'false' });
      else if (disks.settingsOf(id).zone !== zone)
        throw new StatusError('ALREADY_EXISTS', 'the disk is in another zone');
      const context = { volume_context: request.parameters, accessible_topology: [topologyOf(zone)] };
      return { volume: { volume_id: id, capacity_bytes: bytes, ...context } };
    },

    async deleteVolume(request) {
      requireFields(request, 'volume_id');
      requireDetached(request.volume_id);
      await disks.delete(request.volume_id);
    },

    controllerExpandVolume(request) {
      requireFields(request, 'volume_id', 'capacity_range');
      const { volume_id: id, capacity_range: range } = request;
      disks.requireDisk(id);
      if (range.required_bytes > disks.sizeOf(id)) {
        requireDetached(id);
        disks.grow(id, range.required_bytes);
      }
      return { capacity_bytes: disks.sizeOf(id), node_expansion_required: true };
    },

    validateVolumeCapabilities(request) {
      requireFields(request, 'volume_id', 'volume_capabilities');
      disks.requireDisk(request.volume_id);
      const message = request.volume_capabilities.map(findUnsupported).find((reason) => reason !== undefined);
      return message ? { message } : { confirmed: { volume_capabilities: request.volume_capabilities } };
    },

    async controllerPublishVolume(request) {
      requireFields(request, 'volume_id', 'node_id', 'volume_capability');
      const { volume_id: id, node_id: nodeId, volume_capability: capability } = request;
      requireSupported(capability, 'INVALID_ARGUMENT');
      disks.requireDisk(id);
      if (disks.nodeInfoOf(nodeId) === undefined)
        throw new StatusError('NOT_FOUND', `the provider has no node ${nodeId}`);
      const attachment = disks.attachmentOf(id);
      if (attachment === undefined) {
        requireRoomOnNode(disks, id, nodeId);
        await disks.attach(id, nodeId, capability);
      } else if (attachment.nodeId !== nodeId)
        throw new StatusError('FAILED_PRECONDITION', `the disk is attached to ${attachment.nodeId}`);
      else if (!isDeepStrictEqual(attachment.capability, capability))
        throw new StatusError('ALREADY_EXISTS', 'the disk is attached with another capability');
      return { publish_context: { url: disks.attachmentOf(id).url } };
    },

    async controllerUnpublishVolume(request) {
      requireFields(request, 'volume_id');
      const attachment = disks.attachmentOf(request.volume_id);
      // An empty node ID means every node.
      if (attachment && ['', attachment.nodeId].includes(request.node_id)) await disks.detach(request.volume_id);
    },
  };
}
