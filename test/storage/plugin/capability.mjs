// The volume capabilities that the plugin supports: XFS, on one node at a time, in one zone.
import { requireFields, StatusError } from './grpc.mjs';

export const DEFAULT_ZONE = 'east';

export function topologyOf(zone) {
  return { segments: { zone } };
}

/** Returns why a capability is not supported, or undefined if it is. Throws if it is malformed. */
export function findUnsupported(capability) {
  requireFields(capability, 'access_mode');
  const { mount, block, access_mode: access } = capability;
  if (!mount && !block) throw new StatusError('INVALID_ARGUMENT', 'access_type is required');
  if (access.mode === 'UNKNOWN') throw new StatusError('INVALID_ARGUMENT', 'access_mode.mode is required');
  if (block) return 'block access is not supported';
  if (!['', 'xfs'].includes(mount.fs_type)) return `the file system ${mount.fs_type} is not supported`;
  if (!['SINGLE_NODE_WRITER', 'SINGLE_NODE_READER_ONLY'].includes(access.mode))
    return `the access mode ${access.mode} is not supported`;
  return undefined;
}

/** @param {string} status The code that the specification prescribes for the call. */
export function requireSupported(capability, status) {
  const reason = findUnsupported(capability);
  if (reason !== undefined) throw new StatusError(status, reason);
}
