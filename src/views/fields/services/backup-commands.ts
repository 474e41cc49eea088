/** The commands that the web UI shows for backups and restores, and the names in them. Pure. */
import { sh } from '../../../base/text/shell-word.js';

/** A project or app that has to stop before a restore, because it uses the volumes. */
export type VolumeUser =
  | { readonly kind: 'project'; readonly name: string }
  /** `instances` is the number to scale back to afterwards. */
  | { readonly kind: 'app'; readonly name: string; readonly instances: number };

/** The reference of a row can name one copy of a shared volume, but backups belong to the volume. */
export function backupReferenceOf(reference: string): string {
  return reference.replace(/^([^/:]+:[^/:]+)\/[\da-f]{8}$/, '$1');
}

export function backupCommandOf(
  reference: string,
  { acceptShrink, init }: { readonly acceptShrink?: boolean | undefined; readonly init?: boolean | undefined },
): string {
  const command = sh`mesoctl volume backup ${backupReferenceOf(reference)}`;
  return [command, init && '--init', acceptShrink && '--accept-shrink'].filter(Boolean).join(' ');
}

export function namesOf(users: readonly VolumeUser[]): string {
  return users.map(({ name }) => name).join(', ');
}

export function stopCommandOf({ kind, name }: VolumeUser): string {
  return kind === 'project' ? sh`mesoctl project stop ${name}` : sh`mesoctl app scale ${name} 0`;
}

export function startCommandOf(user: VolumeUser): string {
  return user.kind === 'project'
    ? sh`mesoctl project start ${user.name}`
    : sh`mesoctl app scale ${user.name} ${String(user.instances)}`;
}
