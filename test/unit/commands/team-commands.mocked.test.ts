/** The checks and requests of the team commands, for scripted responses of the masters. */
import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import {
  applyTeams,
  createTeam,
  deleteTeam,
  diffTeams,
  setTeamMembers,
} from '../../../src/cli/access/team/change-teams.js';
import { printTeam } from '../../../src/cli/access/team/read-teams.js';
import { readTeamFiles } from '../../../src/cli/access/team/team-file.js';
import { withSession } from '../../../src/cli/shared/sessions/session.js';
import { readWorkloads } from '../../../src/views/operations/access/team-workloads.js';
import type { Team } from '../../../src/wire/gen/mesoctl-teams.js';

vi.mock('../../../src/cli/shared/sessions/session.js', { spy: true });
vi.mock('../../../src/cli/access/team/team-file.js', { spy: true });
vi.mock('../../../src/views/operations/access/team-workloads.js', { spy: true });

const quota = { guarantees: { cpus: { value: 1 } }, limits: { cpus: { value: 2 } } };
const SHOP: Team = { name: 'shop', quota, policy: { networks: ['bridge', 'host'] } };

/** Scripts a cluster with the team `shop` and an app of `role` on the host network. `files` are variants of that team. */
function cluster({ files = [{}], role = 'shop', user = {}, frameworks = [] as object[], stored = {} }) {
  const change = vi.fn().mockResolvedValue({});
  const teams = [{ ...SHOP, ...stored, policy: { ...SHOP.policy, host_user: 'www' } }];
  const users = [{ name: 'ann', level: 'OPERATE', roles: ['blog'], ...user }];
  const client = {
    call: async () => ({
      get_frameworks: { frameworks },
      get_quota: { status: { configs: [{ role: 'other' }, { role: 'blog', ...quota }] } },
    }),
    callExtension: async ({ delete_team, set_team }: Record<string, unknown>) =>
      set_team || delete_team ? change(set_team ?? delete_team) : { teams, users },
  };
  const console = { print: vi.fn(), printMessage: vi.fn(), writeStderr: vi.fn(), canPrompt: true, readLine: vi.fn() };
  const session = { client, console, timeoutMs: 60_000 } as never;
  vi.mocked(withSession).mockImplementation((_, run) => run(session));
  vi.mocked(readTeamFiles).mockResolvedValue(files.map((fields) => ({ ...SHOP, ...fields })));
  vi.mocked(readWorkloads)
    .mockClear()
    .mockResolvedValue([{ name: 'app /web', role, needs: [{ key: 'networks', name: 'host' }], routes: [] }]);
  return { change, console, session, sent: () => change.mock.calls.map(([request]) => request) };
}

test.each([
  [{}, 'Unchanged: team shop', false, false],
  [{ members: { view: ['ann'] } }, 'Updated team shop', false, false],
  [{ quota: {} }, 'Updated team shop', true, false],
  [{ domains: ['a.test'] }, 'Updated team shop', false, true],
  [{ name: 'blog' }, 'Created team blog', true, true],
])('apply of %j prints %j, sends the quota: %s, checks workloads: %s', async (fields, line, sendsQuota, checks) => {
  const { console, sent } = cluster({ files: [fields] });
  await applyTeams([], {} as never);
  expect(console.print.mock.calls).toEqual([[`${line}\n`]]);
  expect(sent().map(({ create, team }) => [create, team.quota !== undefined])).toEqual([
    ['name' in fields, sendsQuota],
  ]);
  expect(readWorkloads).toHaveBeenCalledTimes(Number(checks));
  expect(await diffTeams([], {} as never)).toBe(line.startsWith('Unchanged') ? 0 : 9);
});

test('set changes only the members that it names', async () => {
  const { sent } = cluster({
    stored: { members: { operate: ['ann', 'bob'], view: ['cy', 'di'] }, domains: ['a.test'] },
  });
  const set = (name: string, flags: object) => setTeamMembers(name, flags as never);
  await expect(set('shop', { remove: ['eve'] })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(set('blog', { member: ['eve'] })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(set('shop', { member: ['eve'], remove: ['eve'] })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  await set('shop', { member: ['cy', 'eve'], remove: ['bob'] });
  const members = { operate: ['ann', 'cy', 'eve'], view: ['di'] };
  expect(sent()).toMatchObject([{ create: false, team: { members, domains: ['a.test'], quota: undefined } }]);
});

test('apply warns of a read-only host path below a writable one', async () => {
  const host_paths = [{ path: '/srv', writable: true }, { path: '/srv/data' }, { path: '/srv-data' }];
  const { console } = cluster({ files: [{ policy: { ...SHOP.policy, host_paths } }] });
  await applyTeams([], {} as never);
  expect(console.printMessage.mock.calls).toEqual([[expect.stringContaining('team shop can write to /srv/data,')]]);
});

test('apply needs --force to withdraw a grant that is in use', async () => {
  const { console, sent } = cluster({ files: [{ policy: { networks: ['bridge'] } }] });
  await expect(applyTeams([], {} as never)).rejects.toThrow(/nothing was changed.*app \/web/s);
  await applyTeams([], { force: true, 'dry-run': true } as never);
  expect(sent()).toMatchObject([{ force: true, dry_run: true }]);
  expect(console.printMessage).toHaveBeenCalledWith(expect.stringMatching(/warning.*app \/web/s));
  expect(console.print).toHaveBeenCalledWith('Would update team shop\n');
});

test.each([
  [['REFUSED'], 'blog shop blog', undefined],
  [['REFUSED', 'REFUSED'], 'blog shop', 'REFUSED'],
  [['TIMEOUT'], 'blog', 'TIMEOUT'],
] as const)('apply with the errors %j sends %s', async (codes, order, outcome) => {
  const { change, sent } = cluster({ files: [{ name: 'blog' }, {}] });
  for (const code of codes) change.mockRejectedValueOnce(new MesoError(code, 'failed'));
  expect(await applyTeams([], {} as never).catch((error: MesoError) => error.code)).toBe(outcome);
  expect(sent().map(({ team }) => team.name)).toEqual(order.split(' '));
  expect(readWorkloads).toHaveBeenCalled();
});

test("create never replaces a team, and keeps the amounts of the role's quota that the flags omit", async () => {
  const { sent } = cluster({});
  const flags = { limit: ['gpus=3'], member: ['ann'], viewer: ['bob'], domain: ['A.test'] };
  await expect(createTeam('shop', flags as never)).rejects.toThrow('already exists');
  await createTeam('blog', flags as never);
  expect(sent().map(({ team }) => team)).toMatchObject([
    {
      members: { operate: ['ann'], view: ['bob'] },
      domains: ['a.test'],
      quota: { ...quota, limits: { ...quota.limits, gpus: { value: 3 } } },
    },
  ]);
});

test.each([
  ['shop', true, 'REFUSED'],
  ['shop/prod', true, 'REFUSED'],
  ['shop2', true, 0],
  ['shop2', false, 1],
])('delete with an app of role %s and --yes: %s ends with %s', async (role, yes, outcome) => {
  const { sent, session } = cluster({ role });
  expect(await deleteTeam('shop', { yes } as never, session).catch((error: MesoError) => error.code)).toBe(outcome);
  expect(sent().map(({ dry_run }) => dry_run)).toEqual(outcome === 0 ? [true, false] : [true]);
});

test.each([
  [{}, { operate: ['ann'] }],
  [{ level: 'VIEW' }, { view: ['ann'] }],
  [{ roles: ['blog', 'blog/dev'] }, { operate: ['ann'] }],
  [{ roles: ['blog/dev'] }, undefined],
  [{ roles: ['blog', 'shop'] }, undefined],
  [{ roles: [] }, undefined],
])('print --adopt turns an account with %j into the members %j', async (user, members) => {
  const { console, session } = cluster({ user });
  await printTeam('blog', { adopt: true, json: true } as never, session);
  const text = String(console.print.mock.lastCall?.[0]);
  expect(JSON.parse(text).members).toEqual(members);
  expect(text, "the network of another role's app").not.toContain('"host"');
});

test.each([
  ['shop', true, 'already a team'],
  ['blog', false, 'not found'],
])('print of %s with --adopt: %s fails', async (name, adopt, message) => {
  await expect(printTeam(name, { adopt } as never, cluster({}).session)).rejects.toThrow(message);
});

test.each([
  ['root', 1],
  ['www', 0],
])('apply changes the team of a framework with the user %s, after %i warnings', async (user, warnings) => {
  const frameworks = [{ framework_info: { name: 'Aurora', role: 'blog', user } }];
  const { console, sent } = cluster({ files: [{ name: 'blog', policy: { host_user: 'www' } }], frameworks });
  await applyTeams([], {} as never);
  expect(console.printMessage.mock.calls).toEqual(Array(warnings).fill([expect.stringMatching(/framework Aurora: /)]));
  expect(sent()).toHaveLength(1);
});

test.each([true, false])('apply warns only if the leader omits the key storage: %s', async (isOmitted) => {
  const storage = { cloud: 1024 };
  const { change, console } = cluster({ files: [{ storage }] });
  change.mockResolvedValue({ teams: [isOmitted ? SHOP : { ...SHOP, storage }] });
  await applyTeams([], {} as never);
  expect(console.printMessage.mock.calls.join().includes('does not know the key storage')).toBe(isOmitted);
  expect(readWorkloads).not.toHaveBeenCalled();
});
