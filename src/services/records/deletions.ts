/** The names of recently deleted objects, as the scheduler stores and reports them. */

export interface DeletedName {
  readonly kind: 'app' | 'project' | 'job' | 'label' | 'run' | 'volume';
  /** The object's id, or the label of a job. For `volume`, it is the `appId` of the reservation. */
  readonly name: string;
  /** When the object was removed, in Unix ms. */
  readonly at: number;
}

/** A deleted name, with the role and the host users that determine who may see it. */
export interface Deletion extends DeletedName {
  readonly role: string;
  readonly users: readonly string[];
  /** Labels only: the account that submitted the job. */
  readonly account?: string | undefined;
  /** Jobs only: set if the job was deleted because its lease expired, and not on request. */
  readonly hasLeaseExpired?: true | undefined;
}

/** Returns the identity of a deletion. A later deletion replaces it only if that has the same owner. */
export function deletionIdOf({ account = '', kind, name, role }: Deletion): string {
  return [kind, role, account, name].map(encodeURIComponent).join('/');
}
