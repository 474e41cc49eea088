/**
 * Validates the disks of --resources before the agent registers. A volume on an unmounted disk would end up on another
 * disk, and DESTROY wipes a whole MOUNT disk. Relative roots of PATH disks are created; all others must exist. See
 * docs/reference/protocol.md#persistent-volumes.
 */
import { mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { isAbsolute, normalize } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { mountPointsBelow } from '../sandbox/mount-points.js';
import { isAtOrBelow } from '../util/path-below.js';
import { diskRootDirectory } from './volume.js';

interface DiskRoot {
  readonly kind: 'path' | 'mount';
  /** The root path as configured, which may be relative. */
  readonly root: string;
}

/** Validates the disk roots of the configured resources. Throws BAD_INPUT with the cause and a fix. */
export async function assertValidDiskRoots(resources: readonly mesos.Resource[], workDir: string): Promise<void> {
  const disks = resources.flatMap(diskRootOf);
  const real = new Map<DiskRoot, string>();
  for (const disk of disks) real.set(disk, await requireRoot(disk, workDir));
  requireDisjoint([...real], await realpath(workDir));
}

/** Whether `path`, after following links, is itself a mount point. */
export async function isMountPoint(path: string): Promise<boolean> {
  const real = await realpath(path);
  return mountPointsBelow(await readFile('/proc/self/mountinfo', 'utf8'), real).includes(real);
}

/**
 * Returns the root of a PATH or MOUNT disk, and nothing for other resources. Throws for resources that cannot be
 * configured.
 */
function diskRootOf({ disk, name, scalar, reservations }: mesos.Resource): readonly DiskRoot[] {
  if (disk?.persistence !== undefined || disk?.volume !== undefined)
    throw invalidResources('persistent volumes cannot be declared here: use the CREATE operation');
  if (reservations?.some(({ type }) => type === 'DYNAMIC') === true)
    throw invalidResources(`the dynamic reservation of '${name}' cannot be declared here: use the RESERVE operation`, [
      'use a static reservation: {"type": "STATIC", "role": ROLE}, or name(role):value',
    ]);
  const source = disk?.source;
  if (source === undefined) return [];
  switch (source.type) {
    case 'PATH':
      return [{ kind: 'path', root: requireNamed('PATH', 'path', source.path?.root, scalar) }];
    case 'MOUNT':
      return [{ kind: 'mount', root: requireNamed('MOUNT', 'mount', source.mount?.root, scalar) }];
    default:
      throw invalidResources(`${source.type} disks are not supported: they need a resource provider`, [
        'format and mount the device, and declare it as a MOUNT disk',
      ]);
  }
}

function requireNamed(
  type: string,
  member: string,
  root: string | undefined,
  scalar: mesos.Value_Scalar | undefined,
): string {
  if (root !== undefined && root !== '') return root;
  throw invalidResources(`a ${type} disk of ${scalar?.value ?? 0} MB has no root`, [
    `"source": {"type": "${type}", "${member}": {"root": "/path/to/disk"}}`,
  ]);
}

/** Validates a disk root and returns its real path. */
async function requireRoot(disk: DiskRoot, workDir: string): Promise<string> {
  const path = diskRootDirectory(workDir, disk);
  const isOwn = !isAbsolute(disk.root);
  if (isOwn && normalize(disk.root).split('/')[0] === '..')
    throw invalidResources(`the disk root '${disk.root}' is outside the work directory ${workDir}`, [
      'use an absolute path',
    ]);
  try {
    if (isOwn && disk.kind === 'path') await mkdir(path, { recursive: true, mode: 0o755 });
    if (!(await stat(path)).isDirectory()) throw new Error('not a directory');
    if (disk.kind === 'mount' && !(await isMountPoint(path))) throw new Error('not a mount point');
    return await realpath(path);
  } catch (error) {
    throw invalidResources(
      `cannot use the ${disk.kind === 'path' ? 'PATH' : 'MOUNT'} disk ${path}: ${getErrorMessage(error)}`,
      [
        disk.kind === 'path'
          ? 'use the path of an existing directory'
          : `mount the disk on ${path} before the agent starts`,
      ],
    );
  }
}

/** Rejects a MOUNT disk that contains the work directory or another disk, because DESTROY wipes all of it. */
function requireDisjoint(disks: readonly (readonly [DiskRoot, string])[], workDir: string): void {
  for (const [disk, real] of disks) {
    if (disk.kind !== 'mount') continue;
    if (isAtOrBelow(workDir, real))
      throw invalidResources(`the MOUNT disk ${real} contains the work directory ${workDir}: DESTROY would delete it`, [
        'move the work directory to another disk, or use a PATH disk',
      ]);
    const inside = disks.find(([other, otherReal]) => other !== disk && isAtOrBelow(otherReal, real));
    if (inside !== undefined)
      throw invalidResources(`the MOUNT disk ${real} must be used exclusively, but contains the disk ${inside[1]}`, [
        'remove one of the two disks from --resources',
      ]);
  }
}

function invalidResources(message: string, suggestions: readonly string[] = []): MesoError {
  return new MesoError('BAD_INPUT', `--resources: ${message}`, { suggestions });
}
