/**
 * Stores which roles own each driver volume, in a secured cluster. A volume belongs to the first role that uses it, and
 * an account that may use every owning role can add another.
 *
 * Invariant: ownership never ends, because the data outlives every task and mesoctl cannot tell when it is deleted.
 */
import { type BoundRoles, countLimit, findExceededLimit, isBoundTo, shareOf } from '../../../security/rules/shares.js';
import { quotedExcerpt } from '../../../wire/decode-error.js';
import type { DriverVolumeOwners, DriverVolumeUse } from '../core/driver-volumes.js';
import type { RecordStore } from './record-store.js';

const KIND = 'driver-volume';
/**
 * The limit on the number of driver volumes. It is enforced only for role-bound accounts, because the volumes of
 * unrestricted accounts must always get an owner.
 */
const VOLUME_NAMES = countLimit(100_000, 'driver volumes');
const MAX_ROLES = 100;
const MAX_ID_LENGTH = 255;
/**
 * Matches safe volume names. A driver may read any other name as a path or as options, such as `./orders` or
 * `name=orders`, and so reach another volume.
 */
const PLAIN_NAME = /^\w[\w.-]*$/;

export class DriverVolumeRecords implements DriverVolumeOwners {
  readonly #records: RecordStore;
  /** The records that are being written, by id. */
  readonly #unsaved = new Map<string, { readonly roles: readonly string[]; readonly isSaved: Promise<boolean> }>();

  constructor(records: RecordStore) {
    this.#records = records;
  }

  whyNotUse(uses: readonly DriverVolumeUse[], boundRoles: BoundRoles): string | undefined {
    if (boundRoles === undefined) return undefined;
    const added = new Set<string>();
    for (const { name, role } of uses) {
      const owners = this.#ownersOf(idOf(name));
      if (owners.length === 0 && !PLAIN_NAME.test(name))
        return `the driver may resolve ${quotedExcerpt(name)} to the volume of another role. Choose a name of letters, digits, "_", "." and "-" that starts with a letter or digit, or ask an administrator to use it in role ${role} once`;
      if (owners.length === 0) added.add(idOf(name));
      else if (owners.includes(role)) continue;
      // The message does not name the owner, which the caller may not be allowed to see.
      else if (!owners.every((owner) => isBoundTo(boundRoles, owner)) || owners.length >= MAX_ROLES)
        return `the driver volume ${quotedExcerpt(name)} belongs to another role. Choose another name, or ask an administrator to use it in role ${role} once`;
    }
    const cause = added.size === 0 ? undefined : this.#findExceededShare(added.size, boundRoles);
    return cause && `no further driver volume can be used: ${cause}. Reuse the name of an earlier volume`;
  }

  /**
   * Records the role of each use as an owner of that use's volume. A failed write is not retried: it means that the
   * leader is changing, and the next leader records the owners when agents report their tasks.
   */
  add(uses: readonly DriverVolumeUse[]): void {
    for (const { name, role } of uses) {
      const id = idOf(name);
      const owners = this.#ownersOf(id);
      if (owners.includes(role)) continue;
      const roles = [...owners, role];
      const isSaved = this.#records
        .change([{ kind: KIND, id, value: Buffer.from(roles.join(' ')) }])
        .then(({ ok }) => ok)
        .catch(() => false)
        .finally(() => this.#unsaved.get(id)?.roles === roles && this.#unsaved.delete(id));
      this.#unsaved.set(id, { roles, isSaved });
    }
  }

  /** Like `add`, but waits for the registry writes. Resolves to false if any of them failed. */
  async addDurably(uses: readonly DriverVolumeUse[]): Promise<boolean> {
    this.add(uses);
    const results = await Promise.all(uses.flatMap(({ name }) => this.#unsaved.get(idOf(name))?.isSaved ?? []));
    return !results.includes(false);
  }

  #findExceededShare(growth: number, boundRoles: BoundRoles): string | undefined {
    const stored = this.#records.all(KIND);
    const total = stored.size + this.#unsaved.size;
    if (total + growth <= shareOf(VOLUME_NAMES.max, 0)) return undefined;
    const isOwn = (id: string) => this.#ownersOf(id).some((owner) => isBoundTo(boundRoles, owner));
    const own = [...stored.keys(), ...this.#unsaved.keys()].filter(isOwn).length;
    return findExceededLimit(VOLUME_NAMES, { total, own }, { total: total + growth, own: own + growth });
  }

  /** Returns the roles that own a volume. They are stored separated by spaces, which no role contains. */
  #ownersOf(id: string): readonly string[] {
    const stored = this.#records.get(KIND, id);
    return this.#unsaved.get(id)?.roles ?? (stored === undefined ? [] : Buffer.from(stored).toString().split(' '));
  }
}

/**
 * Returns a volume's record id. It omits the driver, because one plugin can have several names, and ignores case, as
 * some drivers do.
 */
function idOf(name: string): string {
  return name.slice(0, MAX_ID_LENGTH).toLowerCase();
}
