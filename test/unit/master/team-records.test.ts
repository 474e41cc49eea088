/** Teams and their members on an in-memory record store. */
import { beforeEach, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { readTeams, USER_RECORD_TABLE } from '../../../src/daemon/master/accounts/account-records.js';
import {
  ciRuleDigest,
  findProvider,
  PROVIDER_ID,
  PROVIDER_RECORDS,
  rightsOfExternal,
} from '../../../src/daemon/master/accounts/external-rights.js';
import { MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { readDeletedAccounts } from '../../../src/daemon/master/accounts/name-reuse.js';
import { TeamRecords } from '../../../src/daemon/master/accounts/team-records.js';
import { REPOSITORY_RECORDS } from '../../../src/daemon/master/images/image-records.js';
import { RECEIVER_RECORDS } from '../../../src/daemon/master/notifications/notifier.js';
import type { RecordValue } from '../../../src/daemon/master/registry/record-store.js';
import { readRunLimits, toRunLimitsRecord } from '../../../src/daemon/master/registry/run-limit-records.js';
import { SECRET_RECORDS } from '../../../src/daemon/master/secrets/secret-records.js';
import { ALL_ROLES, type Caller } from '../../../src/security/caller.js';
import { type Action, MESOS_ACTIONS } from '../../../src/security/rules/actions.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { rightsOfMember } from '../../../src/security/rules/teams.js';
import type { Team } from '../../../src/wire/gen/mesoctl-teams.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

let records: MemoryRecordStore;
let accounts: MasterAccounts;

beforeEach(() => {
  records = new MemoryRecordStore();
  accounts = new MasterAccounts({ records, clock: { now: () => ({ unixMs: 0, monotonicMs: 0 }) }, pin: () => '' });
});

/** Returns the team's user, or the message of the refusal. */
async function set(name: string, more: Partial<Team> = {}, force = false): Promise<string | undefined> {
  const plan = new TeamRecords(records).planSet({ team: { name, policy: {}, ...more }, force }, {});
  if (isRejection(plan)) return plan.message;
  await records.change(plan.records.changes as RecordValue[]);
  return readTeams(records).get(name)?.policy.host_user;
}

async function remove(name: string): Promise<void> {
  const plan = new TeamRecords(records).planDelete(name);
  if (!isRejection(plan)) await records.change(plan.records.changes as RecordValue[]);
}

test('a team keeps its user, and no user is allocated twice', async () => {
  expect([await set('a'), await set('a')]).toEqual(['2001020000', '2001020000']);
  await set('b', { policy: { host_user: '2001020001' } });
  await records.change(['a', 'b'].map((id) => ({ kind: 'team', id, value: undefined })));
  expect(await set('a')).toBe('2001020002');
});

test('deleting a team removes the receivers of its roles, and no others', async () => {
  await set('a');
  for (const role of ['a', 'a/eu', 'ab', undefined]) {
    const receiver = { name: 'chat', role, format: 'slack', url_secret: 'hook' };
    records.put([RECEIVER_RECORDS.record(`${role}:chat`, { receiver, created_at: 0, cluster: '' })]);
  }
  await remove('a');
  expect(RECEIVER_RECORDS.all(records).map(({ receiver }) => receiver.role)).toEqual(['ab', undefined]);
});

const volumes = (driver: string, name: string) => ({ policy: { driver_volumes: [{ driver, names: [name] }] } });
const ports = (begin: number, end: number) => ({ listen: [{ begin, end }] });

test.each<[string, Partial<Team>, Partial<Team>, Partial<Team>]>([
  ['domains', { domains: ['a.test'] }, { domains: ['www.a.test'] }, { domains: ['aa.test'] }],
  ['domains', { domains: ['www.a.test'] }, { domains: ['a.test'] }, { domains: ['ww.a.test'] }],
  ['listen', ports(10, 20), ports(1, 10), ports(21, 30)],
  ['driver_volumes', volumes('nfs', 'a-b*'), volumes('ebs', 'A-*'), volumes('nfs', 'a-')],
  ['host_user', { policy: { host_user: 'www' } }, { policy: { host_user: 'www' } }, {}],
])('two teams cannot overlap in %s', async (key, first, overlapping, distinct) => {
  await set('a', first);
  expect(await set('b', overlapping)).toMatch(new RegExp(`${key}: .* belongs to team a`));
  expect(await set('b', distinct)).toMatch(/^\d+$/);
});

test('a listed account becomes a member only if it has no rights outside the team', async () => {
  await accounts.setUser({ name: 'adm', create: true, level: 'ADMIN' }, 'root');
  for (const [name, names] of Object.entries({ ann: ['a'], bob: ['a', 'b'] }))
    await accounts.setUser({ name, create: true, level: 'OPERATE', roles: { names } }, 'root');
  expect(await set('a', { members: { operate: ['bob'] } })).toContain('bob has rights of its own');
  expect(await set('a', { members: { operate: ['root'] } })).toContain('reserved');
  await accounts.setUser({ name: 'bob', member: true }, 'root');
  await set('a', { members: { operate: ['adm', 'new', 'group:x', 'sso/eve'], view: ['ann'] } });
  expect(accounts.users()).toMatchObject([
    { name: 'adm', level: 'ADMIN' },
    { name: 'ann', level: 'VIEW', member: true, roles: ['a', 'a/%'] },
    { name: 'bob', level: 'UNKNOWN_LEVEL', member: true },
    { name: 'new', level: 'OPERATE', member: true, run_as: ['2001020000'] },
  ]);
  expect(await accounts.setUser({ name: 'ann', level: 'OPERATE' }, 'root')).toMatchObject({ code: 'invalid' });
});

test('in a team that it only views, an operator has exactly the rights of a viewer', async () => {
  await set('a', { members: { operate: ['group:dev'], view: ['pat'] } });
  await set('b', { members: { view: ['pat'] } });
  const teams = [...readTeams(records).values()];
  expect(rightsOfMember(teams, 'dev', ['pat'])).toBeUndefined();
  const pat: Caller = { proof: 'token', principal: 'pat', ...rightsOfMember(teams, 'pat', ['dev']) };
  expect(pat).toMatchObject({ level: 'operate', roles: ['a', 'a/%'], viewRoles: ['b', 'b/%'] });
  const approver = createApprover({ hasAccounts: true });
  const actions = [...Object.keys(MESOS_ACTIONS), 'view_secrets', 'reveal_secrets', 'change_secrets'] as Action[];
  const allowed = (caller: Caller, role: string) =>
    actions.filter((action) => approver.approves(caller, action, { value: role, roles: [role], users: [] }));
  const viewer: Caller = { proof: 'token', level: 'view', roles: ['b', 'b/%'] };
  for (const role of ['b', 'b/web', 'c']) expect(allowed(pat, role)).toEqual(allowed(viewer, role));
  expect(allowed({ ...pat, viewRoles: [ALL_ROLES] }, 'c')).toEqual(allowed(viewer, 'b'));
});

test('a CI job has the level of the rule that admitted it', () => {
  const ruleOf = (ref: string) => ({ issuer: 'github', claims: { repository_id: '1', ref } });
  const team = { name: 'a', policy: {}, ci: [ruleOf('admin')], deploy_ci: [ruleOf('main')] };
  const user = { name: 'ci/a', level: 'UNKNOWN_LEVEL', external: { issuer: 'ci', subject: 'a' } } as const;
  const levelOf = (ref: string) =>
    rightsOfExternal(user, { id: 't', ci_rule: ciRuleDigest(ruleOf(ref)) }, [team], undefined)?.level;
  expect(['admin', 'main', 'other'].map(levelOf)).toEqual(['operate', 'deploy', undefined]);
});

test('listing an account of level deploy in a team does not make it an operator', async () => {
  await accounts.setUser({ name: 'ci', create: true, level: 'VIEW', deploy: true, roles: { names: ['a'] } }, 'root');
  expect(await set('a', { members: { operate: ['ci'] } })).toContain('ci has rights of its own');
});

function addExternal(name: string, issuer: string, subject: string): void {
  records.put([
    USER_RECORD_TABLE.record(name, {
      account: name,
      user: { name, level: 'UNKNOWN_LEVEL', external: { issuer, subject } },
    }),
  ]);
}

test.each(['ann', 'sso/ann'])('deleting the account %s removes the grants to its name, and no others', async (name) => {
  const both = [name, 'bob'];
  addExternal('sso/ann', 'https://id.test', '1');
  await set('a', { members: { operate: both } });
  await set('b', { members: { view: both } });
  records.put([
    PROVIDER_RECORDS.record(PROVIDER_ID, {
      issuer: 'https://id.test',
      client_id: 'c',
      admin: both,
      operate: both,
      view: both,
    }),
    ...both.map((account) => toRunLimitsRecord({ role: 'a', account, max_priority: 9 })),
  ]);
  await accounts.deleteUser(name);
  expect([...readTeams(records).values()]).toMatchObject([
    { members: { operate: ['bob'] } },
    { members: { view: ['bob'] } },
  ]);
  expect(findProvider(records)).toMatchObject({ admin: ['bob'], operate: ['bob'], view: ['bob'] });
  expect(readRunLimits(records).map(({ account }) => account)).toEqual(
    [`${name} (deleted 1970-01-01T00:00:00.000Z)`, 'bob'].sort(),
  );
});

test('each deletion of a name is recorded with a later time, and adds no run limits', async () => {
  for (const _ of [1, 2]) {
    await accounts.setUser({ name: 'ann', create: true, level: 'OPERATE' }, 'root');
    await accounts.deleteUser('ann');
  }
  expect(readDeletedAccounts(records)).toEqual([0, 1].map((ms) => `ann (deleted 1970-01-01T00:00:00.00${ms}Z)`));
  expect(readRunLimits(records)).toEqual([]);
});

test.each([
  ['a team', () => set('b', { members: { operate: ['ann'] } })],
  ['SET_USER', () => accounts.setUser({ name: 'ann', create: true, member: true }, 'root')],
])('an account that %s creates does not get a membership that 0.3.0 left', async (_, create) => {
  await set('a', { members: { operate: ['ann', 'bob'] } });
  await records.change([USER_RECORD_TABLE.record('ann', undefined)]);
  await create();
  await set('b', { members: { operate: ['ann', 'bob'] } });
  expect(accounts.users().map(({ roles }) => roles?.join())).toEqual(['b,b/%', 'a,a/%,b,b/%']);
});

test('deleting a team ends its CI account and the bindings to its roles', async () => {
  await set('a');
  for (const team of ['a', 'ab']) addExternal(`ci/${team}`, 'ci', team);
  for (const [name, names] of Object.entries({ inside: ['a/x'], mixed: ['a', 'ab'], unbound: [] }))
    await accounts.setUser({ name, create: true, level: 'OPERATE', roles: { names } }, 'root');
  await remove('a');
  expect(accounts.users()).toMatchObject([
    { name: 'ci/ab' },
    { name: 'inside', level: 'UNKNOWN_LEVEL' },
    { name: 'mixed', level: 'OPERATE', roles: ['ab'] },
    { name: 'unbound', level: 'OPERATE' },
  ]);
});

test.each([
  ['this release', { host_user: 'www' }, () => remove('a')],
  ['0.3.0', {}, () => records.change([{ kind: 'team', id: 'a', value: undefined }])],
])('a team needs force to take over from a team that %s deleted', async (_, policy, deleteTeam) => {
  records.put([
    SECRET_RECORDS.record('db', { roles: ['a/x'] }),
    SECRET_RECORDS.record('other', { roles: ['ab'] }),
    REPOSITORY_RECORDS.record('web', { roles: ['a'] }),
  ]);
  expect(await set('a', { policy })).toMatch(/^\w+$/);
  await deleteTeam();
  expect(await set('a')).toContain('still have secret db, image web.');
  expect(await set('a', {}, true)).toMatch(/^\d+$/);
  expect(await set('a')).toMatch(/^\d+$/);
});

test("a team needs force to take a deleted team's user", async () => {
  const policy = { host_user: await set('a') };
  await remove('a');
  expect(await set('b', { policy })).toContain('was the user of team a');
  expect(await set('b', { policy }, true)).toBe(policy.host_user);
});
