// The controller service. The ID of a volume is its name.
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { findUnsupported, requireSupported } from './capability.mjs';
import { requireFields, StatusError } from './grpc.mjs';

/** mkfs.xfs refuses a smaller disk. */
const MIN_BYTES = 300 * 2 ** 20;

export function createControllerService(disks) {
  return {
    controllerGetCapabilities: () => ({
      capabilities: ['CREATE_DELETE_VOLUME', 'PUBLISH_UNPUBLISH_VOLUME'].map((type) => ({ rpc: { type } })),
    }),

    createVolume(request) {
      requireFields(request, 'name', 'volume_capabilities');
      for (const capability of request.volume_capabilities) requireSupported(capability, 'INVALID_ARGUMENT');
      const required = request.capacity_range?.required_bytes ?? 0;
      const limit = request.capacity_range?.limit_bytes || Number.POSITIVE_INFINITY;
      const existing = disks.sizeOf(request.name);
      const bytes = existing ?? Math.max(required, MIN_BYTES);
      if (bytes < required || bytes > limit)
        throw new StatusError(existing ? 'ALREADY_EXISTS' : 'OUT_OF_RANGE', `${bytes} bytes are outside the range`);
      if (existing === undefined) disks.create(request.name, bytes);
      return { volume: { volume_id: request.name, capacity_bytes: bytes } };
    },

    deleteVolume(request) {
      requireFields(request, 'volume_id');
      const attachment = disks.attachmentOf(request.volume_id);
      if (attachment) throw new StatusError('FAILED_PRECONDITION', `the disk is attached to ${attachment.nodeId}`);
      disks.delete(request.volume_id);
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
      if (!existsSync(disks.nodeDirectory(nodeId)))
        throw new StatusError('NOT_FOUND', `the provider has no node ${nodeId}`);
      const attachment = disks.attachmentOf(id);
      if (attachment === undefined) await disks.attach(id, nodeId, capability);
      else if (attachment.nodeId !== nodeId)
        throw new StatusError('FAILED_PRECONDITION', `the disk is attached to ${attachment.nodeId}`);
      else if (!isDeepStrictEqual(attachment.capability, capability))
        throw new StatusError('ALREADY_EXISTS', 'the disk is attached with another capability');
    },

    async controllerUnpublishVolume(request) {
      requireFields(request, 'volume_id');
      const attachment = disks.attachmentOf(request.volume_id);
      // An empty node ID means every node.
      if (attachment && ['', attachment.nodeId].includes(request.node_id)) await disks.detach(request.volume_id);
    },
  };
}
