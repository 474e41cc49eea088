/**
 * Plans the record changes that keep the rights of a deleted account from the next holder of its name. See
 * "Names and rights" in src/security/DESIGN.md.
 */
import type { StoredUser } from '../../../wire/gen/mesoctl-security.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { formatDeletedAccount, parseDeletedAccount } from '../../../wire/run-limits.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { readRunLimits, toRunLimitsRecord } from '../registry/run-limit-records.js';
import { planDisowning } from '../secrets/secret-records.js';
import { TEAM_RECORD_TABLE, USER_RECORD_TABLE } from './account-records.js';
import { findProvider, PROVIDER_ID, PROVIDER_RECORDS } from './external-rights.js';

type Records = Pick<RecordStore, 'all' | 'get'>;

/** Returns the preconditions under which `changes` overwrite no concurrent change. */
export function expectUnchanged(records: Records, changes: readonly RecordValue[]): RecordValue[] {
  return changes.map(({ id, kind }) => ({ kind, id, value: records.get(kind, id) }));
}

/** Removes the accounts from these teams. Returns the teams that change, and their records. */
export function planUnlisting(from: readonly Team[], accounts: readonly string[]) {
  const stays = (entry: string) => !accounts.includes(entry);
  const teams = from.flatMap((team): Team[] => {
    const { operate = [], view = [] } = team.members ?? {};
    if ([...operate, ...view].every(stays)) return [];
    return [{ ...team, members: { operate: operate.filter(stays), view: view.filter(stays) } }];
  });
  return { teams, changes: teams.map((team) => TEAM_RECORD_TABLE.record(team.name, team)) };
}

/** Deletes an account with everything that is granted to its name. */
export function planAccountDeletion(records: Records, { account, user: { name } }: StoredUser): RecordValue[] {
  const { changes } = planUnlisting(TEAM_RECORD_TABLE.all(records), [name]);
  changes.push(USER_RECORD_TABLE.record(name, undefined), {
    kind: 'deleted-user',
    id: name,
    value: Buffer.from(account),
  });
  for (const limits of readRunLimits(records))
    if (limits.account === name) changes.push(toRunLimitsRecord({ role: limits.role, account: name }));
  changes.push(...planDisowning(records, name));
  const provider = findProvider(records);
  const lists = [provider?.admin, provider?.operate, provider?.view];
  if (provider !== undefined && lists.flat().includes(name)) {
    const [admin, operate, view] = lists.map((list) => list?.filter((entry) => entry !== name));
    changes.push(PROVIDER_RECORDS.record(PROVIDER_ID, { ...provider, admin, operate, view }));
  }
  return changes;
}

/** Returns the deleted accounts, as `formatDeletedAccount` names them. Releases before 0.5.0 recorded none. */
export function readDeletedAccounts(records: Pick<RecordStore, 'all'>): readonly string[] {
  return [...records.all('deleted-user').keys()].filter((id) => parseDeletedAccount(id) !== undefined);
}

/**
 * Records the name that only an account's remaining work uses, and copies its run limits to that name. Commit the
 * records with its deletion.
 */
export function planRemainingWork(records: Records, name: string, nowMs: number): RecordValue[] {
  // The scheduler orders the holders of a name by this time, so it must increase even if the clock was set back.
  const deletedAtMs = readDeletedAccounts(records)
    .map((account) => parseDeletedAccount(account))
    .reduce((at, earlier) => (earlier?.name === name ? Math.max(at, earlier.deletedAtMs + 1) : at), nowMs);
  const account = formatDeletedAccount(name, deletedAtMs);
  const retained = readRunLimits(records).flatMap((limits) =>
    limits.account === name ? toRunLimitsRecord({ ...limits, account, runs_only: undefined }) : [],
  );
  return [{ kind: 'deleted-user', id: account, value: Uint8Array.of(1) }, ...retained];
}

/** Returns the principal under which an account owns store namespaces. It differs for each holder of the name. */
export function storeOwnerOf(records: Records, name: string): string {
  const predecessor = records.get('deleted-user', name);
  return predecessor === undefined ? name : `${name}#${Buffer.from(predecessor).toString()}`;
}
