// Loop-mounted disks in the guest, for cases that depend on a specific file system.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Creates and mounts a disk in `dir`, and returns the mount point. `making` and `mounting` are options for mkfs and
 * mount.
 */
export function mountDisk(dir, { type = 'ext4', mib = 64, making = [], mounting = 'loop' } = {}) {
  const [image, disk] = [join(dir, 'image'), join(dir, 'disk')];
  mkdirSync(disk);
  execFileSync('modprobe', ['-a', 'loop', type, 'quota_v2']);
  execFileSync('truncate', ['-s', `${mib}M`, image]);
  execFileSync(`mkfs.${type}`, ['-q', ...making, image]);
  execFileSync('mount', ['-o', mounting, image, disk]);
  return disk;
}
