// The node service. It refuses every call that breaks a rule which the specification sets for the caller.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { requireSupported, topologyOf } from './capability.mjs';
import { isRunning, readJson, startServer, waitUntil } from './disks.mjs';
import { requireFields, StatusError } from './grpc.mjs';

const BLKID_FOUND_NOTHING = 2;

async function run(program, ...args) {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

function requireDirectory(field, path) {
  if (!isAbsolute(path) || !statSync(path, { throwIfNoEntry: false })?.isDirectory())
    throw new StatusError('INVALID_ARGUMENT', `${field} is not the absolute path of a directory: ${path}`);
}

async function formatIfBlank(device) {
  await run('blkid', '--probe', device).catch((error) => {
    if (error.code !== BLKID_FOUND_NOTHING) throw error;
    return run('mkfs.xfs', '-q', '-K', device);
  });
}

/** Returns true if a `record` shows that the same call has already succeeded. Throws if a different one has. */
function isRepeated(record, path, args, verb) {
  if (record === undefined) return false;
  if (record.path !== path) throw new StatusError('FAILED_PRECONDITION', `the volume is ${verb} at ${record.path}`);
  if (!isDeepStrictEqual(record.args, args))
    throw new StatusError('ALREADY_EXISTS', `the volume is ${verb} with other arguments`);
  return true;
}

/** Without `hasStaging`, NodePublishVolume mounts the disk itself. Each handler also gets the call's switches. */
export function createNodeService(disks, { hasStaging, maxVolumes, nodeId, zone }) {
  disks.registerNode(nodeId, { zone, maxVolumes });
  /** Returns the path of a volume's file. The state is on disk, so that the plugin can restart. */
  const pathOf = (id, name) => join(disks.nodeDirectory(nodeId), `${encodeURIComponent(id)}.${name}`);

  /** Finds the disk by the node's attachment, as on a cloud, so a static volume needs no publish context. */
  async function mountDisk(id, path, flags, { mountsEmptyDisk }) {
    const attachment = disks.attachmentOf(id);
    if (attachment?.nodeId !== nodeId)
      throw new StatusError('FAILED_PRECONDITION', `the disk ${id} is not attached to ${nodeId}`);
    const file = pathOf(id, 'nbd');
    writeFileSync(file, '');
    const source = mountsEmptyDisk
      ? ['--command', 'nbdkit', '-s', 'memory', String(disks.sizeOf(id))]
      : [attachment.url];
    await startServer('nbdfuse', [file, ...source], pathOf(id, 'pid'));
    let device;
    try {
      device = await run('losetup', '--find', '--show', file);
      await formatIfBlank(device);
      // All nodes share a kernel, which would refuse a second XFS with the same UUID.
      await run('mount', '-t', 'xfs', '-o', ['nouuid', ...flags].join(','), device, path);
    } catch (error) {
      if (device !== undefined) await run('losetup', '--detach', device);
      await disconnect(id);
      throw error;
    }
    // The kernel defers this until the file system's last mount is gone, in any mount namespace.
    await run('losetup', '--detach', device);
  }

  /** Waits for nbdfuse, which exits when the loop device closes its file. A leaked mount therefore fails the call. */
  async function disconnect(id) {
    const pid = Number(readFileSync(pathOf(id, 'pid'), 'utf8'));
    await unmount(pathOf(id, 'nbd'), '--lazy');
    // Removing the mount point detaches the copies of this FUSE mount in other mount namespaces.
    rmSync(pathOf(id, 'nbd'), { force: true });
    await waitUntil(`no mount namespace uses the disk ${id}`, () => !isRunning(pid));
  }

  async function unmount(path, ...flags) {
    const mounts = JSON.parse(await run('findmnt', '--list', '--json', '--output', 'TARGET')).filesystems;
    if (mounts.some(({ target }) => target === path)) await run('umount', ...flags, path);
  }

  const staging = {
    async nodeStageVolume(request, switches) {
      requireFields(request, 'volume_id', 'staging_target_path', 'volume_capability');
      const { volume_id: id, staging_target_path: path, volume_capability: capability } = request;
      requireSupported(capability, 'FAILED_PRECONDITION');
      requireDirectory('staging_target_path', path);
      disks.requireDisk(id);
      if (isRepeated(readJson(pathOf(id, 'staged')), path, capability, 'staged')) return;
      await mountDisk(id, path, capability.mount.mount_flags, switches);
      writeFileSync(pathOf(id, 'staged'), JSON.stringify({ path, args: capability }));
    },

    async nodeUnstageVolume(request) {
      requireFields(request, 'volume_id', 'staging_target_path');
      const { volume_id: id, staging_target_path: path } = request;
      if (readJson(pathOf(id, 'staged'))?.path !== path) return disks.requireDisk(id);
      if (existsSync(pathOf(id, 'published')))
        throw new StatusError('FAILED_PRECONDITION', 'the volume is still published');
      await unmount(path);
      await disconnect(id);
      rmSync(pathOf(id, 'staged'));
    },
  };

  return {
    ...(hasStaging ? staging : {}),
    nodeGetInfo: () => ({ node_id: nodeId, max_volumes_per_node: maxVolumes, accessible_topology: topologyOf(zone) }),
    nodeGetCapabilities: () => ({
      capabilities: ['EXPAND_VOLUME', ...(hasStaging ? ['STAGE_UNSTAGE_VOLUME'] : [])].map((type) => ({
        rpc: { type },
      })),
    }),

    async nodeExpandVolume(request) {
      requireFields(request, 'volume_id', 'volume_path');
      const { volume_id: id, volume_path: path } = request;
      if (!['staged', 'published'].some((name) => readJson(pathOf(id, name))?.path === path))
        throw new StatusError('NOT_FOUND', `the disk ${id} is not mounted at ${path}`);
      await run('xfs_growfs', path);
      return { capacity_bytes: disks.sizeOf(id) };
    },

    async nodePublishVolume(request, switches) {
      requireFields(request, 'volume_id', 'target_path', 'volume_capability');
      const { volume_id: id, target_path: path, secrets: _secrets, ...args } = request;
      const { mount, access_mode: access } = request.volume_capability;
      requireSupported(request.volume_capability, 'FAILED_PRECONDITION');
      requireDirectory('the parent of target_path', dirname(path));
      disks.requireDisk(id);
      if (hasStaging && readJson(pathOf(id, 'staged'))?.path !== request.staging_target_path)
        throw new StatusError('FAILED_PRECONDITION', 'the volume is not staged at staging_target_path');
      if (isRepeated(readJson(pathOf(id, 'published')), path, args, 'published')) return;
      const mode = request.readonly || access.mode === 'SINGLE_NODE_READER_ONLY' ? 'ro' : 'rw';
      mkdirSync(path, { recursive: true });
      try {
        if (hasStaging) await run('mount', '-o', `bind,${mode}`, request.staging_target_path, path);
        else await mountDisk(id, path, [...mount.mount_flags, mode], switches);
      } catch (error) {
        rmdirSync(path);
        throw error;
      }
      writeFileSync(pathOf(id, 'published'), JSON.stringify({ path, args }));
    },

    async nodeUnpublishVolume(request) {
      requireFields(request, 'volume_id', 'target_path');
      const { volume_id: id, target_path: path } = request;
      if (readJson(pathOf(id, 'published'))?.path !== path) return disks.requireDisk(id);
      await unmount(path);
      if (existsSync(path)) rmdirSync(path);
      if (!hasStaging) await disconnect(id);
      rmSync(pathOf(id, 'published'));
    },
  };
}
