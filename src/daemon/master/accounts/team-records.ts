/**
 * Computes the record changes that store or delete a team.
 *
 * Invariants: no two teams share a user, a domain, a `listen` port or the name of a driver volume. The leader never
 * allocates a user twice, because files of a deleted team may remain on agents.
 */

import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { ROOT_PRINCIPAL, SERVICES_PRINCIPAL } from '../../../security/caller.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import { isVolumeClaimedBy, volumePatternsOf } from '../../../security/rules/team-policy.js';
import { isAllocatedUser, isInDomain, rolesOfTeam, TEAM_USERS } from '../../../security/rules/teams.js';
import { createTokenId } from '../../../security/tokens/tokens.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import type { StoredUser, User } from '../../../wire/gen/mesoctl-security.js';
import type { SetTeam, Team } from '../../../wire/gen/mesoctl-teams.js';
import { GROUP_PREFIX } from '../../../wire/validation/team-call.js';
import type { AccountOrigin, TeamChange, TeamPlanner } from '../core/teams.js';
import { REPOSITORY_RECORDS } from '../images/image-records.js';
import { RECEIVER_RECORDS } from '../notifications/notifier.js';
import type { RecordStore } from '../registry/record-store.js';
import { readRunLimits, toRunLimitsRecord, withStoredRunsOnly } from '../registry/run-limit-records.js';
import { SECRET_RECORDS } from '../secrets/secret-records.js';
import { asMember, countAccounts, isRestrictedUser, TEAM_RECORD_TABLE, USER_RECORD_TABLE } from './account-records.js';
import { CI_ISSUER } from './external-rights.js';
import { MAX_USERS } from './master-accounts.js';
import { expectUnchanged, planAccountDeletion, planUnlisting } from './name-reuse.js';
import { checkRecordPreconditions } from './record-preconditions.js';

const MAX_LISTED = 20;

export class TeamRecords implements TeamPlanner {
  readonly #records: Pick<RecordStore, 'all' | 'get'>;

  constructor(records: Pick<RecordStore, 'all' | 'get'>) {
    this.#records = records;
  }

  planSet(
    { create, force, team: wanted }: SetTeam,
    origin: AccountOrigin,
    condition?: Expected,
  ): TeamChange | Rejection {
    const { name } = wanted;
    const conflict = (cause: string) => reject('conflict', `cannot store team ${name}: ${cause}`);
    const before = TEAM_RECORD_TABLE.find(this.#records, name);
    if (create === true && before !== undefined) return reject('conflict', `team ${name} already exists`);
    const conditions = checkRecordPreconditions(this.#records, condition);
    if (isRejection(conditions)) return conditions;
    const others = TEAM_RECORD_TABLE.all(this.#records).filter((other) => other.name !== name);
    if (others.length >= TEAM_USERS.count) return conflict(`the cluster is limited to ${TEAM_USERS.count} teams`);
    const host_user = wanted.policy.host_user ?? before?.policy.host_user ?? this.#findUnusedUser();
    if (host_user === undefined) return conflict(`all ${TEAM_USERS.count} users have been allocated. Set host_user`);
    const team = { ...wanted, policy: { ...wanted.policy, host_user }, quota: undefined };
    const cause =
      describeOverlap(team, others) ?? (force === true ? undefined : this.#describeInheritance(team, before));
    if (cause !== undefined) return conflict(cause);
    const accounts = this.#planAccounts(team, origin);
    if (isRejection(accounts)) return conflict(accounts.message);
    const users = accounts.map(({ user }) => user);
    // These accounts were not members, so an entry in another team is left over and must not take effect.
    const stale = planUnlisting(
      others,
      users.map((user) => user.name),
    );
    const ofAccounts = [
      ...accounts.map((account) => USER_RECORD_TABLE.record(account.user.name, account)),
      ...stale.changes,
    ];
    const limits = wanted.quota?.run_limits && { ...wanted.quota.run_limits, role: name, account: undefined };
    const ofLimits = limits ? [toRunLimitsRecord(withStoredRunsOnly(this.#records, limits))] : [];
    const changes = [
      TEAM_RECORD_TABLE.record(name, team),
      ...ofLimits,
      ...(isAllocatedUser(host_user) ? [{ kind: 'team-user', id: host_user, value: Buffer.from(name) }] : []),
      ...ofAccounts,
    ];
    const expected = [...conditions, ...expectUnchanged(this.#records, [...ofLimits, ...ofAccounts])];
    return { records: { changes, expected }, response: { type: 'SET_TEAM', teams: [team, ...stale.teams], users } };
  }

  planDelete(name: string): TeamChange | Rejection {
    if (this.#records.get('team', name) === undefined) return reject('not-found', `team ${name} not found`);
    const limits = readRunLimits(this.#records).flatMap(({ account, role }) =>
      role === name ? toRunLimitsRecord({ role, account }) : [],
    );
    const receivers = [...RECEIVER_RECORDS.entries(this.#records)].flatMap(([id, { receiver }]) =>
      receiver.role && isBoundTo(rolesOfTeam({ name }), receiver.role) ? RECEIVER_RECORDS.record(id, undefined) : [],
    );
    const accounts = USER_RECORD_TABLE.all(this.#records);
    // Without the team, a bound account would run unconfined tasks in its roles, and have rights in its successor.
    const revoked = accounts.flatMap((stored) => {
      const { roles: bound = [] } = stored.user;
      const roles = bound.filter((role) => !isBoundTo(rolesOfTeam({ name }), role));
      if (roles.length === bound.length) return [];
      return { ...stored, user: roles.length === 0 ? asMember(stored.user) : { ...stored.user, roles } };
    });
    const ci = accounts.find(({ user: { external } }) => external?.issuer === CI_ISSUER && external.subject === name);
    const ofAccounts = [
      ...revoked.map((stored) => USER_RECORD_TABLE.record(stored.user.name, stored)),
      ...(ci === undefined ? [] : planAccountDeletion(this.#records, ci)),
    ];
    const tombstone = { kind: 'deleted-team', id: name, value: Uint8Array.of(1) };
    return {
      records: {
        changes: [...ofAccounts, TEAM_RECORD_TABLE.record(name, undefined), tombstone, ...limits, ...receivers],
        expected: expectUnchanged(this.#records, ofAccounts),
      },
      response: { type: 'DELETE_TEAM', users: revoked.map(({ user }) => user) },
    };
  }

  /** Returns an error clause if the team would take over what an earlier team has left. */
  #describeInheritance(team: Team, before: Team | undefined): string | undefined {
    const records = this.#records;
    const holders = new Map([...records.all('team-user')].map(([id, name]) => [id, Buffer.from(name).toString()]));
    const holder = holders.get(team.policy.host_user ?? '') ?? team.name;
    if (holder !== team.name)
      return `host_user: ${team.policy.host_user} was the user of team ${holder}, whose files may remain on agents. Remove the key, or add --force`;
    // A team that 0.3.0 deleted has no tombstone, but its allocated user still names it.
    const hasExisted = records.all('deleted-team').has(team.name) || [...holders.values()].includes(team.name);
    if (before !== undefined || !hasExisted) return undefined;
    const list = (kind: string, entries: Iterable<readonly [string, Pick<User, 'roles'>]>) =>
      [...entries].flatMap(([id, { roles }]) =>
        roles?.some((role) => isBoundTo(rolesOfTeam(team), role)) ? `${kind} ${id}` : [],
      );
    const left = [
      ...list(
        'account',
        USER_RECORD_TABLE.all(records).map(({ user }) => [user.name, user]),
      ),
      ...list('secret', SECRET_RECORDS.entries(records)),
      ...list('image', REPOSITORY_RECORDS.entries(records)),
    ];
    if (left.length === 0) return undefined;
    const more = left.length > MAX_LISTED ? ` and ${left.length - MAX_LISTED} more` : '';
    return `a deleted team had this name, and its roles still have ${left.slice(0, MAX_LISTED).join(', ')}${more}. Delete them, choose another name, or add --force to take them over`;
  }

  #findUnusedUser(): string | undefined {
    const used = this.#records.all('team-user');
    for (let id = TEAM_USERS.first; isAllocatedUser(String(id)); id++) if (!used.has(String(id))) return String(id);
    return undefined;
  }

  /**
   * Returns the local accounts to store as team members: a new account for each unknown name, and each listed
   * account of level `view` or `operate` that is bound only to this team's roles. Returns `conflict` for a reserved name, a non-admin
   * with other rights of its own, or too many accounts.
   */
  #planAccounts(team: Team, origin: AccountOrigin): readonly StoredUser[] | Rejection {
    const accounts: StoredUser[] = [];
    for (const name of new Set([...(team.members?.operate ?? []), ...(team.members?.view ?? [])])) {
      if (name.startsWith(GROUP_PREFIX) || name.startsWith('sso/')) continue;
      if (name === ROOT_PRINCIPAL || name === SERVICES_PRINCIPAL || name.startsWith('ci/'))
        return reject('conflict', `members: the name ${name} is reserved`);
      const stored = USER_RECORD_TABLE.find(this.#records, name);
      if (stored === undefined) accounts.push({ user: asMember({ name, ...origin }), account: createTokenId() });
      else if (isBoundWithin(stored.user, team)) accounts.push({ ...stored, user: asMember(stored.user) });
      else if (stored.user.member !== true && !isAdmin(stored.user))
        return reject(
          'conflict',
          `members: ${name} has rights of its own. Remove it from the list, or run "mesoctl user set ${name} --level member" first`,
        );
    }
    const existing = this.#records.all('user');
    return countAccounts(this.#records) + accounts.filter(({ user }) => !existing.has(user.name)).length > MAX_USERS
      ? reject('conflict', `members: the cluster is limited to ${MAX_USERS} accounts`)
      : accounts;
  }
}

function isAdmin(user: User): boolean {
  return user.level === 'ADMIN' && !isRestrictedUser(user);
}

function isBoundWithin({ deploy, level, roles = [] }: User, team: Team): boolean {
  return (
    level !== 'FRAMEWORK' &&
    deploy !== true &&
    roles.length > 0 &&
    roles.every((role) => isBoundTo(rolesOfTeam(team), role))
  );
}

function describeOverlap(team: Team, others: readonly Team[]): string | undefined {
  const other = others.find((one) => findOverlap(team, one) !== undefined);
  return other && `${findOverlap(team, other)} belongs to team ${other.name}`;
}

/** Returns a setting that both teams claim, as `key: value`, or undefined if they do not overlap. */
function findOverlap(team: Team, other: Team): string | undefined {
  if (team.policy.host_user === other.policy.host_user) return `host_user: ${other.policy.host_user}`;
  const find = <T>(list: (of: Team) => readonly T[] | undefined, isIn: (inner: T, outer: T) => boolean) =>
    list(other)?.find((theirs) => list(team)?.some((own) => isIn(own, theirs) || isIn(theirs, own)));
  const domain = find(({ domains }) => domains, isInDomain);
  if (domain !== undefined) return `domains: ${domain}`;
  const ports = find(
    ({ listen }) => listen,
    ({ begin }, outer) => begin >= outer.begin && begin <= outer.end,
  );
  if (ports !== undefined) return `listen: ${ports.begin}-${ports.end}`;
  const volume = find(volumePatternsOf, isVolumeClaimedBy);
  return volume && `driver_volumes: ${volume}`;
}
