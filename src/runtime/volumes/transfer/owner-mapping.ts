/** Translates file owners between an agent's disk and an archive, which has the ids that the task sees. Pure. */
import { ArchiveFailure } from '../../archive/archive-failure.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import { fromSubordinateId, isSubordinateId, toSubordinateId } from '../../users/user-map.js';

/** The user that a volume's tasks run as on this agent. */
export interface VolumeUser {
  readonly ids: Owner;
  /** Whether this is the host user of Docker semantics, which is root in the container (`subordinateUserMap`). */
  readonly isContainerRoot: boolean;
  /** True if another user may have written the files, as in an orphan whose app was deployed again. */
  readonly isPresumed?: boolean;
}

export type OwnerMapping = (owner: Owner) => Owner;

const IDENTITY: OwnerMapping = ({ gid, uid }) => ({ uid, gid });

/**
 * Returns the mapping of an export. If the user is unknown or only presumed, it is inferred from a sample of the owners.
 * That requires a subordinate id, so the presumed user applies if the container's root owns all files.
 */
export function exportMapping(user: VolumeUser | undefined, sample: () => readonly Owner[]): OwnerMapping {
  const ofUser = user?.isContainerRoot === true && user.ids.uid !== 0 ? toContainerIds(user.ids) : IDENTITY;
  if (user !== undefined && user.isPresumed !== true) return ofUser;
  const owners = sample();
  const mapped = owners.flatMap(({ gid, uid }) => [uid, gid]).find((id) => fromSubordinateId(id) !== undefined);
  if (mapped === undefined) return ofUser;
  const ofHostUser = owners.filter(
    (owner) => fromSubordinateId(owner.uid) === undefined && isSubordinateId(mapped, owner),
  );
  return toContainerIds({
    uid: ofHostUser[0]?.uid ?? 0,
    gid: owners.find(({ gid }) => gid !== 0 && fromSubordinateId(gid) === undefined)?.gid ?? 0,
  });
}

function toContainerIds(hostUser: Owner): OwnerMapping {
  const map = (id: number, root: number) => (id === root ? 0 : (fromSubordinateId(id) ?? id));
  return ({ gid, uid }) => ({ uid: map(uid, hostUser.uid), gid: map(gid, hostUser.gid) });
}

/**
 * Returns the mapping of an import. Without a user namespace, the task's user takes the place of `topOwner`, the owner
 * of the archive's first entry, because the same user can have other ids on each host.
 */
export function importMapping(user: VolumeUser | undefined, topOwner: Owner): OwnerMapping {
  if (user === undefined || user.ids.uid === 0) return IDENTITY;
  const { ids, isContainerRoot } = user;
  const map = (id: number, kind: 'uid' | 'gid'): number => {
    if (!isContainerRoot) return id === topOwner[kind] ? ids[kind] : id;
    const mapped = id === 0 ? ids[kind] : toSubordinateId(fromSubordinateId(id) ?? id, ids);
    if (mapped !== undefined) return mapped;
    throw new ArchiveFailure(
      `the archive has the ${kind} ${id}, but the task's user namespace has only the ids 0 to 65535`,
    );
  };
  return ({ gid, uid }) => ({ uid: map(uid, 'uid'), gid: map(gid, 'gid') });
}
