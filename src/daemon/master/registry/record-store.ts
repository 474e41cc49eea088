/**
 * Records are small named values that the registry stores as opaque bytes. Every master, including followers, holds all
 * of them in memory and is notified as changes are applied. The module that owns a kind defines its contents.
 *
 * Invariants: a change is visible before `change` resolves. Listeners are notified once of the changed keys, after a
 * whole entry has been applied.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { RegistryResult } from '../core/protocol.js';

/** The kinds of the secret store (mesoctl/secrets.proto). They have their own table and log operation. */
const SECRET_KINDS = ['secret', 'secret-key', 'secret-state', 'secret-tombstone'] as const;

export function isSecretKind(kind: string): boolean {
  return (SECRET_KINDS as readonly string[]).includes(kind);
}

/**
 * The record kinds that a leader of an older release must not silently ignore. They have their own table and log
 * operation, so writing them requires `TEAMS_FEATURE_LEVEL` on every master and upgrades the registry format.
 */
const TEAM_KINDS = [
  /** Teams, by name. */
  'team',
  /** The host users that were ever allocated to a team, keyed by user number. The value is the team's name. */
  'team-user',
  /** The single sign-on provider. */
  'sso',
  /** The encrypted single sign-on client secret and refresh tokens. A key rotation must re-encrypt them. */
  'sealed',
  /** The identity tokens that CI jobs have exchanged. */
  'ci-login',
  /** The roles and tags of each repository of pushed images, by name. */
  'image-repository',
  /** Pushed images, by `REPOSITORY@DIGEST`. */
  'image',
] as const;

export function isTeamKind(kind: string): boolean {
  return (TEAM_KINDS as readonly string[]).includes(kind);
}

/** The kinds of record. Each has its own key space. */
export type RecordKind =
  /** User accounts, by name. */
  | 'user'
  /** The id of the last deleted account of each name, and a mark for each deletion, with the id `NAME (deleted TIME)`. */
  | 'deleted-user'
  /** The teams that were ever deleted, by name. The value has no meaning. */
  | 'deleted-team'
  /** Access tokens, join tokens and sessions, by id. */
  | 'token'
  /** Certificate authorities, by fingerprint. */
  | 'authority'
  /** Masters and agents that have or had a certificate, by UUID. */
  | 'node'
  /** The node that registered each agent, by agent id. */
  | 'agent-owner'
  /** The connected legacy driver of each framework, by framework id. */
  | 'driver'
  /** The ids of this cluster and of those that it was restored from. */
  | 'cluster'
  /** The roles whose tasks are all preemptible, by name. The value has no meaning. */
  | 'preemptible-role'
  /** The limits on runs, by role and account. */
  | 'run-limits'
  /** The receivers of notifications, by role and name. */
  | 'receiver'
  /** The hosts and networks that may get notifications. The value has no meaning. */
  | 'destination'
  /** The silences of projects and apps, by role and subject. */
  | 'silence'
  /** The roles that own each driver volume, by its name. */
  | 'driver-volume'
  | (typeof TEAM_KINDS)[number]
  | (typeof SECRET_KINDS)[number];

export interface RecordKey {
  readonly kind: RecordKind;
  readonly id: string;
}

/** A record's key and value. An undefined `value` means that the record is absent or is to be deleted. */
export interface RecordValue extends RecordKey {
  readonly value: Uint8Array | undefined;
}

/** A changed record. `previous` is its value before the change, or undefined if it is new. */
export interface ChangedRecord extends RecordKey {
  readonly previous: Uint8Array | undefined;
}

export interface RecordStore {
  /**
   * True until the first record is loaded. A secured cluster always has records, so there it means that the registry
   * has not been read.
   */
  readonly isUnread: boolean;
  get(kind: RecordKind, id: string): Uint8Array | undefined;
  /** Returns a live view of all records of a kind. */
  all(kind: RecordKind): ReadonlyMap<string, Uint8Array>;
  /** Subscribes to changes. Returns a function that unsubscribes. */
  onChange(listener: (changed: readonly ChangedRecord[]) => void): () => void;
  /**
   * Applies `changes` atomically if every record in `expected` has the given value. Also fails while any master runs a
   * version without records. Leader only; rejects like `Registry.propose`.
   */
  change(changes: readonly RecordValue[], expected?: readonly RecordValue[]): Promise<RegistryResult>;
}

/** The in-memory copy of the records behind a `RecordStore`. */
export class RecordCache implements Pick<RecordStore, 'isUnread' | 'get' | 'all' | 'onChange'> {
  readonly #kinds = new Map<string, Map<string, Uint8Array>>();
  readonly #listeners = new Set<(changed: readonly ChangedRecord[]) => void>();
  #hasRead = false;

  get isUnread(): boolean {
    return !this.#hasRead;
  }

  get(kind: RecordKind, id: string): Uint8Array | undefined {
    return this.#kinds.get(kind)?.get(id);
  }

  all(kind: RecordKind): ReadonlyMap<string, Uint8Array> {
    return this.#of(kind);
  }

  onChange(listener: (changed: readonly ChangedRecord[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Stores records and notifies the listeners. With `isAll`, all other records are deleted. */
  put(records: readonly RecordValue[], isAll = false): void {
    if (records.length > 0) this.#hasRead = true;
    const changed = isAll ? this.#without(records) : [];
    for (const { kind, id, value } of records) {
      const stored = this.#of(kind);
      const before = stored.get(id);
      if (value === undefined) stored.delete(id);
      else stored.set(id, value);
      if (!areBytesEqual(before, value)) changed.push({ kind, id, previous: before });
    }
    if (changed.length > 0) for (const listener of [...this.#listeners]) listener(changed);
  }

  /** Deletes the stored records that are not in `records`, and returns them. */
  #without(records: readonly RecordValue[]): ChangedRecord[] {
    const staying = new Map<string, Set<string>>();
    for (const { kind, id } of records) staying.set(kind, (staying.get(kind) ?? new Set()).add(id));
    const gone: ChangedRecord[] = [];
    for (const [kind, stored] of this.#kinds)
      for (const [id, previous] of stored) {
        if (staying.get(kind)?.has(id) === true) continue;
        stored.delete(id);
        gone.push({ kind: kind as RecordKind, id, previous });
      }
    return gone;
  }

  #of(kind: string): Map<string, Uint8Array> {
    return getOrInsert(this.#kinds, kind, () => new Map());
  }
}

export function areBytesEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0;
}
