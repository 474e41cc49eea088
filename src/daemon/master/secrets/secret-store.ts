/**
 * The leader's operations on secrets; see DESIGN.md. Requests must be valid (secret-requests.ts). The asynchronous
 * methods reject like `Registry.propose` and `Registry.readBarrier`.
 */

import type { Clock } from '../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { type Caller, mayRunServices } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import { defaultRolesOfName, findOmittedRoles, ownerOfName, whyNameIsReserved } from '../../../security/rules/names.js';
import {
  countLimit,
  findExceededLimit,
  findExceededTeamShare,
  isBoundTo,
  readShares,
  type SharedLimit,
} from '../../../security/rules/shares.js';
import { soleTeamOf, teamOf, teamsOf } from '../../../security/rules/teams.js';
import { jobTieOf, tieAllowsAccount } from '../../../security/secrets/job-tie.js';
import type { SecretClaim } from '../../../security/secrets/project-claims.js';
import {
  DEFAULT_SECRET_ROLES,
  formatSecretReference,
  SECRET_LIMITS,
  secretAllowsRole,
} from '../../../security/secrets/secret-rules.js';
import type * as secrets from '../../../wire/gen/mesoctl-secrets.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import { readTeams } from '../accounts/account-records.js';
import type { SecretChange } from '../core/secrets.js';
import { areBytesEqual, type RecordStore } from '../registry/record-store.js';
import type { Registry } from '../registry/registry.js';
import { describeOlderMaster, SECRETS_FEATURE_LEVEL } from '../registry/registry-codec.js';
import { DataKeys, type EncryptionKey, encryptValue, type SealingCas } from './data-keys.js';
import { KeyRotation } from './key-rotation.js';
import { isOutsider, readProjectClaims } from './name-owners.js';
import { SealedValues } from './sealed-values.js';
import { SecretReader } from './secret-reader.js';
import {
  hasStoredSecrets,
  newestVersion,
  readStoreState,
  SECRET_RECORDS,
  TOMBSTONE_RECORDS,
  totalValueBytes,
} from './secret-records.js';
import { type SecretTransaction, SecretTransactions } from './secret-transactions.js';

/** Beyond this number of tombstones, a deletion raises the first version of all new names instead. */
const MAX_TOMBSTONES = 10_000;
const SECRET_COUNT = countLimit(SECRET_LIMITS.secrets, 'secrets');
const SECRET_BYTES: SharedLimit = {
  max: SECRET_LIMITS.totalBytes,
  reading: { item: 'secret values', in_bytes: true },
  format: (bytes) => `${Number((bytes / 2 ** 20).toFixed(2))} MiB of secret values, including their earlier versions`,
};
/**
 * An existing secret may use this many bytes even when a storage limit is reached, so that a password can always be
 * replaced by a longer password.
 */
const GUARANTEED_BYTES = 512;

export interface SecretStoreOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly approver: Approver;
  readonly registry: Pick<Registry, 'members' | 'queryStore' | 'readBarrier' | 'records'>;
  /** Undefined in an open cluster. */
  readonly cas: SealingCas | undefined;
  /** Called on the leader after the metadata of secrets has changed. */
  onChange(changes: readonly SecretChange[]): void;
}

export class SecretStore {
  readonly reader: SecretReader;
  readonly rotation: KeyRotation;
  readonly sealed: SealedValues;
  readonly #options: SecretStoreOptions;
  readonly #records: RecordStore;
  readonly #transactions: SecretTransactions;
  #unsubscribe: (() => void) | undefined;

  constructor(options: SecretStoreOptions) {
    const { records } = options.registry;
    const keys = new DataKeys(records, options.cas);
    this.#options = options;
    this.#records = records;
    this.#transactions = new SecretTransactions(records, keys);
    this.reader = new SecretReader(records, keys);
    this.sealed = new SealedValues(records, keys, this.#transactions);
    this.rotation = new KeyRotation({ records, keys, transactions: this.#transactions, logger: options.logger });
  }

  onLeadership(isLeading: boolean): void {
    this.#unsubscribe?.();
    this.rotation.stop();
    if (!isLeading) return;
    this.#unsubscribe = this.#records.onChange((changed) => {
      if (changed.some(({ kind }) => kind === 'authority' || kind === 'secret-key')) this.rotation.start();
      const changes = this.reader.metadataChanges(changed);
      if (changes.length > 0) this.#options.onChange(changes);
    });
    this.rotation.start();
  }

  async list({ names = [], of_jobs, prefix = '' }: secrets.ListSecrets, caller: Caller): Promise<secrets.SecretInfo[]> {
    await this.#options.registry.readBarrier();
    const candidates = names.length > 0 ? new Set(names) : this.#records.all('secret').keys();
    return [...candidates]
      .filter((name) => name.startsWith(prefix))
      .sort()
      .flatMap((name) => {
        const stored = this.#findVisible(name, caller);
        return isRejection(stored) || (of_jobs && !stored.job) ? [] : [this.reader.describe(name, stored)];
      });
  }

  async read({ name, version }: secrets.ReadSecret, caller: Caller): Promise<secrets.SecretValue | Rejection> {
    await this.#options.registry.readBarrier();
    const stored = this.#findVisible(name, caller);
    if (isRejection(stored)) return stored;
    if (!this.#options.approver.approves(caller, 'reveal_secrets', { roles: stored.roles ?? [] }))
      return reject('forbidden', `cannot reveal secret ${name}: this requires permission to use one of its roles`);
    return rejectOtherOwner('reveal', name, stored, caller) ?? this.reader.decrypt(name, stored, version);
  }

  async set(request: secrets.SetSecret, caller: Caller): Promise<secrets.SetSecretResult | Rejection> {
    // Without the barrier, a deposed leader could report a value as unchanged that its successor has replaced.
    await this.#options.registry.readBarrier();
    const unsupported = await this.#checkMasters(request.name);
    const claims = await readProjectClaims(this.#options.registry, request.name);
    return unsupported ?? this.#transactions.run((key) => this.#planSet(request, caller, key, claims));
  }

  /** Deletes a secret, and returns its last metadata. */
  async delete(request: secrets.DeleteSecret, caller: Caller): Promise<secrets.SecretInfo | Rejection> {
    const { dry_run, if_version, name } = request;
    await this.#options.registry.readBarrier();
    return this.#transactions.run(() => {
      const stored = this.#findVisible(name, caller);
      if (isRejection(stored)) return stored;
      if (!this.#mayChange(caller, stored.roles))
        return reject('forbidden', `cannot delete secret ${name}: this requires permission to use all of its roles`);
      // The scheduler deletes the secrets of deleted jobs.
      const foreign = mayRunServices(caller) ? undefined : rejectOtherOwner('delete', name, stored, caller);
      if (foreign !== undefined) return foreign;
      const result = this.reader.describe(name, stored);
      if (if_version !== undefined && if_version !== result.version)
        return reject('conflict', `cannot delete secret ${name}: its version is ${result.version}, not ${if_version}`);
      if (dry_run === true) return { changes: [], result };
      const deletion = SECRET_RECORDS.record(name, undefined);
      const { version } = result;
      return this.#records.all('secret-tombstone').size < MAX_TOMBSTONES
        ? { changes: [deletion, TOMBSTONE_RECORDS.record(name, { version })], result }
        : { changes: [deletion], versionFloor: version, result };
    });
  }

  /** Returns an error clause if the request takes another role's name, or gives its owner's value to a role that did. */
  #whyNotUseName(
    { name, roles = [] }: secrets.SetSecret,
    before: secrets.StoredSecret | undefined,
    caller: Caller,
    projectRole: string | undefined,
  ): string | undefined {
    const teams = readTeams(this.#records);
    const owner = ownerOfName(teams, name, projectRole);
    if (before === undefined)
      return projectRole !== undefined && !this.#mayChange(caller, [projectRole])
        ? 'its name is below a project of another role. Choose another name'
        : whyNameIsReserved(teams, caller.roles, name, projectRole);
    // A name without an owner may be that of a project that a team member is about to deploy.
    const role = owner ?? (name.includes('/') ? teamOf(teams, before.roles?.[0] ?? '')?.name : undefined);
    if (role === undefined || !this.#mayChange(caller, [role])) return undefined;
    if (roles.length > 0 || secretAllowsRole(before.roles ?? [], role)) return undefined;
    const author = newestVersion(before)?.created_by;
    return isOutsider(this.#records, author, name, role)
      ? `${author}, who lacks the role ${role}, stored it for ${before.roles?.join(', ')}. Choose who may read it with "secret set --role"`
      : undefined;
  }

  #planSet(
    request: secrets.SetSecret,
    caller: Caller,
    key: EncryptionKey,
    claims: readonly SecretClaim[],
  ): SecretTransaction<secrets.SetSecretResult> | Rejection {
    const { name, from_version } = request;
    const before =
      request.value === undefined ? this.#findVisible(name, caller) : SECRET_RECORDS.find(this.#records, name);
    if (isRejection(before)) return before;
    // Authorization comes before any comparison of values. A caller who may change a secret may also reveal it.
    const projectRole = claims[0]?.role;
    const roles = this.#authorizeRoles(request, before, caller, projectRole);
    if (isRejection(roles)) return roles;
    const foreign = before && rejectOtherOwner('set', name, before, caller);
    if (foreign !== undefined) return foreign;
    const taken = this.#whyNotUseName(request, before, caller, projectRole);
    if (taken !== undefined) return reject('forbidden', `cannot set secret ${name}: ${taken}`);
    if (before !== undefined && request.job !== undefined && request.job !== before.job)
      return reject('conflict', `cannot set secret ${name} for job ${request.job}: it exists. Choose another name`);
    const value = before === undefined ? request.value : this.#changedValue(request, before);
    if (isRejection(value)) return value;
    const job = value === undefined || from_version !== undefined ? before?.job : request.job;
    // The values of a job must not become readable by the role when the tie ends.
    const versions = job === before?.job ? [...(before?.versions ?? [])] : [];
    if (value !== undefined) {
      const version = this.#lastVersionNumber(name, before) + 1;
      const created = { created_at: this.#options.clock.now().unixMs / 1000, created_by: caller.principal };
      versions.unshift({ version, ...created, from_version, ...encryptValue(key, name, version, value) });
    }
    const pins = claims.flatMap(({ references, role }) => (secretAllowsRole(roles, role) ? references : []));
    const fitted = this.#fitIntoLimits(name, before, { roles, versions: rankVersions(name, versions, pins) }, caller);
    if (isRejection(fitted)) return fitted;
    const omitted_roles = this.#findOmittedRoles(request, before, roles, caller);
    const after = { job, omitted_roles, roles, versions: versions.filter((one) => fitted.versions?.includes(one)) };
    const result = {
      secret: this.reader.describe(name, after, key),
      previous: before && this.reader.describe(name, before),
      unsealed: key.sealedBy === undefined,
    };
    const record = SECRET_RECORDS.record(name, after);
    if (request.dry_run === true || areBytesEqual(record.value, this.#records.get('secret', name)))
      return { changes: [], result };
    if (request.if_version !== undefined && request.if_version !== (result.previous?.version ?? 0))
      return reject('precondition-failed', `cannot set secret ${name}: it was modified concurrently. Read it again`);
    return { changes: [...key.changes, record, TOMBSTONE_RECORDS.record(name, undefined)], result };
  }

  /** Returns the roles that the secret will have, if the caller may use all the old and all the new ones. */
  #authorizeRoles(
    { name, roles = [] }: secrets.SetSecret,
    before: secrets.StoredSecret | undefined,
    caller: Caller,
    projectRole: string | undefined,
  ): string[] | Rejection {
    if (before !== undefined && !this.#mayChange(caller, before.roles))
      return reject('forbidden', `cannot set secret ${name}: this requires permission to use all of its roles`);
    const teams = readTeams(this.#records);
    const defaults = defaultRolesOfName(teams, caller.roles, name, projectRole);
    if (roles.length === 0 && before === undefined && teamsOf(teams, defaults).length > 1)
      return reject('invalid', `cannot set secret ${name}: you are in several teams. Choose its roles with --role`);
    const wanted = roles.length > 0 ? roles : (before?.roles ?? defaults);
    const denied = wanted.find((role) => !this.#mayChange(caller, [role]));
    return denied === undefined
      ? [...new Set(wanted)].sort()
      : reject(
          'forbidden',
          `cannot set secret ${name}: you may not use role ${denied}. Choose other roles with --role`,
        );
  }

  /** Returns the further roles that 0.3.0 would have given the secret, unless a request has chosen its roles. */
  #findOmittedRoles(
    request: secrets.SetSecret,
    before: secrets.StoredSecret | undefined,
    roles: readonly string[],
    caller: Caller,
  ): string[] | undefined {
    if (request.roles?.length) return undefined;
    if (before !== undefined) return before.omitted_roles;
    const wider = caller.roles ?? DEFAULT_SECRET_ROLES;
    // That release had no default for a member of several teams.
    const hadDefault = teamsOf(readTeams(this.#records), wider).length <= 1 && this.#mayChange(caller, wider);
    return hadDefault ? findOmittedRoles(wider, roles) : undefined;
  }

  /** Returns the value of the version that the request adds to an existing secret, or undefined if it adds none. */
  #changedValue(request: secrets.SetSecret, stored: secrets.StoredSecret): Uint8Array | Rejection | undefined {
    const { name, from_version, if_absent } = request;
    const source = from_version === undefined ? request : this.reader.decrypt(name, stored, from_version);
    if (isRejection(source)) return source;
    const current = this.reader.decrypt(name, stored);
    const keepsValue = !isRejection(current) && (if_absent === true || areBytesEqual(current.value, source.value));
    return keepsValue ? undefined : source.value;
  }

  readLimits(): Reading[] {
    const teams = readTeams(this.#records);
    const sizes = Array.from(SECRET_RECORDS.entries(this.#records), ([, stored]) => ({
      roles: stored.roles,
      used: totalValueBytes(stored),
    }));
    const counts = sizes.map(({ roles }) => ({ roles, used: 1 }));
    return [...readShares(SECRET_BYTES, sizes, teams), ...readShares(SECRET_COUNT, counts, teams)];
  }

  /** Returns a number that is at least as high as every version that the name has ever had. */
  #lastVersionNumber(name: string, stored: secrets.StoredSecret | undefined): number {
    const last = stored === undefined ? TOMBSTONE_RECORDS.find(this.#records, name) : newestVersion(stored);
    return last?.version ?? readStoreState(this.#records).version_floor ?? 0;
  }

  /**
   * Returns `wanted`, trimmed to fit the storage limits, or a rejection if it cannot fit. Its least important versions
   * are dropped as needed, so that a secret can still be rotated at the limit.
   */
  #fitIntoLimits(
    name: string,
    before: secrets.StoredSecret | undefined,
    wanted: secrets.StoredSecret,
    { roles: boundRoles }: Caller,
  ): secrets.StoredSecret | Rejection {
    const teams = readTeams(this.#records);
    const team = soleTeamOf(teams, wanted.roles);
    const count = { total: 0, own: 0, ofTeam: 0 };
    const bytes = { total: 0, own: 0, ofTeam: 0 };
    for (const [, stored] of SECRET_RECORDS.entries(this.#records)) {
      const size = totalValueBytes(stored);
      count.total += 1;
      bytes.total += size;
      if (team !== undefined && soleTeamOf(teams, stored.roles) === team) {
        count.ofTeam += 1;
        bytes.ofTeam += size;
      }
      // Count a secret against the caller's share only if the caller is bound to all its roles. This excludes secrets
      // that an administrator shares with other roles.
      if (stored.roles?.every((role) => isBoundTo(boundRoles, role)) !== true) continue;
      count.own += 1;
      bytes.own += size;
    }
    const check = (limit: SharedLimit, { ofTeam, own, total }: typeof count, growth: number) =>
      (team && findExceededTeamShare(limit, team, ofTeam, ofTeam + growth)) ??
      findExceededLimit(limit, { own, total }, { total: total + growth, own: boundRoles ? own + growth : 0 });
    const refuse = (cause: string) =>
      reject('conflict', `cannot set secret ${name}: ${cause}. Delete unused secrets first`);
    const tooMany = before === undefined ? check(SECRET_COUNT, count, 1) : undefined;
    if (tooMany !== undefined) return refuse(tooMany);
    for (let after = wanted; ; after = { ...after, versions: after.versions?.slice(0, -1) }) {
      const size = totalValueBytes(after);
      const cause = check(SECRET_BYTES, bytes, size - totalValueBytes(before ?? {}));
      if (cause === undefined || (before !== undefined && size <= GUARANTEED_BYTES)) return after;
      if (after.versions?.length === 1) return refuse(cause);
    }
  }

  /** Rejects the first secret unless all masters support secrets. The log enforces this too, but not for a dry run. */
  async #checkMasters(name: string): Promise<Rejection | undefined> {
    if (hasStoredSecrets(this.#records)) return undefined;
    const older = describeOlderMaster(await this.#options.registry.members(), SECRETS_FEATURE_LEVEL, 'secrets');
    return older === undefined ? undefined : reject('conflict', `cannot set secret ${name}: ${older}`);
  }

  /** Returns the same rejection for a missing secret and for one that the caller may not see. */
  #findVisible(name: string, caller: Caller): secrets.StoredSecret | Rejection {
    const stored = SECRET_RECORDS.find(this.#records, name);
    return stored !== undefined &&
      this.#options.approver.approves(caller, 'view_secrets', { roles: stored.roles ?? [] })
      ? stored
      : reject('not-found', `secret ${name} not found`);
  }

  #mayChange(caller: Caller, roles: readonly string[] = []): boolean {
    return this.#options.approver.approves(caller, 'change_secrets', { roles });
  }
}

/** Rejects a call on a secret that another account has tied to a job. */
function rejectOtherOwner(
  verb: string,
  name: string,
  stored: secrets.StoredSecret,
  { principal }: Caller,
): Rejection | undefined {
  const tie = jobTieOf(stored);
  return tieAllowsAccount(tie, principal)
    ? undefined
    : reject(
        'forbidden',
        `cannot ${verb} secret ${name}: it belongs to ${tie?.owner}, who set it for job ${tie?.job}. It is deleted with that job`,
      );
}

/** Returns the versions to retain, most important first: the newest, those that releases pin, and the other recent ones. */
function rankVersions(name: string, versions: readonly secrets.StoredVersion[], pins: readonly string[]) {
  const pinned = versions
    .filter(({ version }) => pins.includes(formatSecretReference({ name, version })))
    .slice(0, SECRET_LIMITS.pinnedVersions);
  return [...new Set([...versions.slice(0, 1), ...pinned, ...versions.slice(0, SECRET_LIMITS.versions)])];
}
