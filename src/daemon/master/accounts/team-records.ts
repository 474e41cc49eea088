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
import type { StoredUser, User } from '../../../wire/gen/mesoctl-security.js';
import type { SetTeam, Team } from '../../../wire/gen/mesoctl-teams.js';
import { GROUP_PREFIX } from '../../../wire/validation/team-call.js';
import type { AccountOrigin, TeamChange, TeamPlanner } from '../core/teams.js';
import { RECEIVER_RECORDS } from '../notifications/notifier.js';
import type { RecordStore } from '../registry/record-store.js';
import { readRunLimits, toRunLimitsRecord } from '../registry/run-limit-records.js';
import { asMember, countAccounts, isRestrictedUser, TEAM_RECORD_TABLE, USER_RECORD_TABLE } from './account-records.js';
import { MAX_USERS } from './master-accounts.js';

export class TeamRecords implements TeamPlanner {
  readonly #records: Pick<RecordStore, 'all' | 'get'>;

  constructor(records: Pick<RecordStore, 'all' | 'get'>) {
    this.#records = records;
  }

  planSet({ create, team: wanted }: SetTeam, origin: AccountOrigin): TeamChange | Rejection {
    const { name } = wanted;
    const conflict = (cause: string) => reject('conflict', `cannot store team ${name}: ${cause}`);
    const before = TEAM_RECORD_TABLE.find(this.#records, name);
    if (create === true && before !== undefined) return reject('conflict', `team ${name} already exists`);
    const others = TEAM_RECORD_TABLE.all(this.#records).filter((other) => other.name !== name);
    if (others.length >= TEAM_USERS.count) return conflict(`the cluster is limited to ${TEAM_USERS.count} teams`);
    const host_user = wanted.policy.host_user ?? before?.policy.host_user ?? this.#findUnusedUser();
    if (host_user === undefined) return conflict(`all ${TEAM_USERS.count} users have been allocated. Set host_user`);
    const team = { ...wanted, policy: { ...wanted.policy, host_user }, quota: undefined };
    for (const other of others) {
      const overlap = findOverlap(team, other);
      if (overlap !== undefined) return conflict(`${overlap} belongs to team ${other.name}`);
    }
    const accounts = this.#planAccounts(team, origin);
    if (isRejection(accounts)) return conflict(accounts.message);
    const changes = [
      TEAM_RECORD_TABLE.record(name, team),
      ...(wanted.quota?.run_limits
        ? [toRunLimitsRecord({ ...wanted.quota.run_limits, role: name, account: undefined })]
        : []),
      ...(isAllocatedUser(host_user) ? [{ kind: 'team-user', id: host_user, value: Buffer.from(name) }] : []),
      ...accounts.map((account) => USER_RECORD_TABLE.record(account.user.name, account)),
    ];
    const users = accounts.map(({ user }) => user);
    const expected = users.map((user) => USER_RECORD_TABLE.now(this.#records, user.name));
    return { records: { changes, expected }, response: { type: 'SET_TEAM', teams: [team], users } };
  }

  planDelete(name: string): TeamChange | Rejection {
    if (this.#records.get('team', name) === undefined) return reject('not-found', `team ${name} not found`);
    const limits = readRunLimits(this.#records).flatMap(({ account, role }) =>
      role === name ? toRunLimitsRecord({ role, account }) : [],
    );
    const receivers = [...RECEIVER_RECORDS.entries(this.#records)].flatMap(([id, { receiver }]) =>
      receiver.role && isBoundTo(rolesOfTeam({ name }), receiver.role) ? RECEIVER_RECORDS.record(id, undefined) : [],
    );
    return {
      records: { changes: [TEAM_RECORD_TABLE.record(name, undefined), ...limits, ...receivers] },
      response: { type: 'DELETE_TEAM' },
    };
  }

  #findUnusedUser(): string | undefined {
    const used = this.#records.all('team-user');
    for (let id = TEAM_USERS.first; isAllocatedUser(String(id)); id++) if (!used.has(String(id))) return String(id);
    return undefined;
  }

  /**
   * Returns the local accounts to store as team members: a new account for each unknown name, and each listed
   * non-framework account that is bound only to this team's roles. Returns `conflict` for a reserved name, a non-admin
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

function isBoundWithin({ level, roles = [] }: User, team: Team): boolean {
  return level !== 'FRAMEWORK' && roles.length > 0 && roles.every((role) => isBoundTo(rolesOfTeam(team), role));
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
