/** Tests the requests, output and errors of `user`, `token`, `whoami` and `security`. */
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { setSso } from '../../../src/cli/access/account/sso.js';
import {
  type CreateTokenOptions,
  createToken,
  deleteTokens,
  listTokens,
} from '../../../src/cli/access/account/tokens.js';
import {
  changeUser,
  createUser,
  deleteUser,
  listUsers,
  showUser,
  type UserSettings,
} from '../../../src/cli/access/account/users.js';
import { whoAmI } from '../../../src/cli/access/account/whoami.js';
import { revokeNode, rotateClusterCa, showSecurity } from '../../../src/cli/access/security/cluster-nodes.js';
import type { AccountSession } from '../../../src/cli/shared/sessions/account-calls.js';
import { parseTokenId } from '../../../src/views/operations/access/tokens.js';
import type { Call, Response } from '../../../src/wire/gen/mesoctl-api.js';
import type { Token, User } from '../../../src/wire/gen/mesoctl-security.js';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeConsole, type FakeConsoleOptions } from './support/fake-console.js';

const NOW_S = 1_800_000_000;
const ANN: User = { name: 'ann', level: 'OPERATE', run_as: ['www'], created_at: NOW_S - 7200, created_by: 'root' };
const TOKEN: Token = {
  id: 'a1b2c3d4e5',
  user: 'ann',
  expires_at: NOW_S + 90 * 86_400,
  created_at: NOW_S,
  created_by: 'root',
};
const SECRET = 'mct_a1b2c3d4e5.secret';
const SETTINGS: UserSettings = {
  name: 'ann',
  level: 'operate',
  role: undefined,
  runAs: undefined,
  password: undefined,
  json: false,
};
const NEW_TOKEN: CreateTokenOptions = {
  user: undefined,
  join: undefined,
  ttl: undefined,
  uses: undefined,
  replace: undefined,
  json: false,
};

type Answers = Readonly<Record<string, Omit<Response, 'type'> | MesoError>>;

function setUp(answers: Answers, options: FakeConsoleOptions = {}) {
  const calls: Call[] = [];
  const console = new FakeConsole(options);
  const client = {
    master: { host: 'm1', port: 5050 },
    callExtension: async (call: Call): Promise<Response> => {
      calls.push(call);
      const answer = answers[call.type] ?? {};
      if (answer instanceof MesoError) throw answer;
      return { type: call.type, ...answer };
    },
  };
  const session: AccountSession = { client, console, timeoutMs: 1_000, nowMs: () => NOW_S * 1000 };
  return { calls, console, session };
}

describe('sso set', () => {
  const provider = { issuer: 'https://id.invalid', client_id: 'c', admin: ['group:a'], view: ['group:v'] };
  const sso = { provider, ci_audience: 'mesoctl:1' };

  it.each([
    [{ view: [''] }, { ...provider, view: [] }, undefined],
    [{ 'client-id': 'new' }, { ...provider, client_id: 'new' }, 'typed'],
    [{ secret: true }, provider, 'typed'],
    [{ secret: false }, provider, ''],
  ])('with %j keeps the other settings, and prompts only for a new secret', async (flags, expected, client_secret) => {
    const { calls, console, session } = setUp(
      { GET_SSO: { sso }, SET_SSO: { sso } },
      { canPrompt: true, answers: ['typed'] },
    );
    await setSso({ ...flags, json: true }, session);
    expect(calls[1]?.set_sso).toMatchObject({ provider: expected, client_secret });
    expect(schemaErrors('sso-show', JSON.parse(console.stdout))).toEqual([]);
  });
});

describe('users', () => {
  const created = { SET_USER: { users: [ANN] }, CREATE_TOKEN: { created_token: { secret: SECRET, token: TOKEN } } };

  it('get a warning when they are bound to roles but not to Unix users', async () => {
    const { console, session } = setUp({ SET_USER: { users: [{ ...ANN, roles: ['web'], run_as: [] }] } });
    await changeUser({ ...SETTINGS, role: 'web' }, session);
    expect(console.stderr).toMatch(/other teams' sandboxes.*--run-as/);
  });

  it('are created with a token, which is the only output on stdout', async () => {
    const { calls, console, session } = setUp({ ...created, SET_USER: { users: [{ ...ANN, run_as: [] }] } });
    await createUser({ ...SETTINGS, role: 'web, db/%' }, session);
    expect(console.stdout).toBe(`${SECRET}\n`);
    expect(console.stderr).toContain('including root');
    expect(console.stderr).toContain('To log in as ann, run: mesoctl login m1:5050    and paste the token');
    expect(calls).toMatchObject([
      { set_user: { name: 'ann', create: true, level: 'OPERATE', roles: { names: ['web', 'db/%'] } } },
      { create_token: { user: 'ann' } },
    ]);
  });

  it.each(['ann smith', '-ann', '', 'a'.repeat(129)])('are not created with the invalid name "%s"', async (name) => {
    const { calls, session } = setUp(created);
    await expect(createUser({ ...SETTINGS, name }, session)).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: `invalid account name "${name}": use 1 to 128 letters, digits and . _ @ + / -, and start with a letter or digit`,
    });
    expect(calls).toEqual([]);
  });

  it('are printed as JSON that matches the schemas', async () => {
    const { console, session } = setUp({ ...created, LIST_USERS: { users: [ANN] } });
    await createUser({ ...SETTINGS, json: true }, session);
    expect(schemaErrors('user-create', JSON.parse(console.stdout))).toEqual([]);
    const printed = async (print: (session: AccountSession) => Promise<void>) => {
      const one = setUp({ ...created, LIST_USERS: { users: [ANN] } });
      await print(one.session);
      return JSON.parse(one.console.stdout);
    };
    expect(schemaErrors('user-list', await printed((to) => listUsers('json', to)))).toEqual([]);
    expect(schemaErrors('user-show', await printed((to) => showUser('ann', 'json', to)))).toEqual([]);
    expect(schemaErrors('user-show', await printed((to) => changeUser({ ...SETTINGS, json: true }, to)))).toEqual([]);
  });

  it.each(['table', 'json'] as const)('show the groups of single sign-on as %s', async (format) => {
    const external = { issuer: 'https://id.invalid', subject: '7', groups: ['shop-dev'], confirmed_at: NOW_S };
    const { console, session } = setUp({ LIST_USERS: { users: [{ ...ANN, external }] } });
    await showUser('ann', format, session);
    expect(console.stdout).toContain('shop-dev');
    if (format === 'json') expect(schemaErrors('user-show', JSON.parse(console.stdout))).toEqual([]);
  });

  it('are updated only in the given fields, and a new password must be typed twice', async () => {
    const { calls, session } = setUp(created, { canPrompt: true, answers: ['correct horse', 'correct horse'] });
    await changeUser({ ...SETTINGS, level: undefined, runAs: '', password: true }, session);
    expect(calls[0]?.set_user).toEqual({
      name: 'ann',
      create: false,
      level: undefined,
      roles: undefined,
      run_as: { names: [] },
      password: 'correct horse',
    });
    const differing = setUp(created, { canPrompt: true, answers: ['correct horse', 'correct house'] });
    await expect(changeUser({ ...SETTINGS, password: true }, differing.session)).rejects.toThrow('do not match');
    const nothing = changeUser({ ...SETTINGS, level: undefined }, session);
    await expect(nothing).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(differing.calls).toEqual([]);
  });

  it('name the teams whose files still list a deleted account', async () => {
    const teams = [{ name: 'shop', policy: {} }];
    const { console, session } = setUp({ LIST_USERS: { users: [ANN] }, DELETE_USER: { teams } });
    await deleteUser({ name: 'ann', yes: true, noInput: false }, session);
    expect(console.stderr).toContain('Removed ann from team shop.');
  });

  it('are deleted only by exact name and after confirmation', async () => {
    const one = setUp({ LIST_USERS: { users: [ANN] } }, { canPrompt: true, answers: ['n', 'y'] });
    const options = { name: 'ann', yes: false, noInput: false };
    expect(await deleteUser(options, one.session)).toBe(1);
    expect(await deleteUser(options, one.session)).toBe(0);
    expect(one.calls.filter(({ type }) => type === 'DELETE_USER')).toHaveLength(1);
    await expect(deleteUser({ ...options, name: 'anm' }, one.session)).rejects.toMatchObject({
      code: 'NOT_FOUND',
      message: 'user "anm" not found. Did you mean ann?',
    });
  });

  it('with level view are shown as unable to run tasks', async () => {
    const vic: User = { ...ANN, name: 'vic', level: 'VIEW', run_as: undefined };
    const { console, session } = setUp({
      SET_USER: { users: [vic] },
      WHOAMI: { whoami: { principal: 'vic', level: 'VIEW' } },
    });
    await changeUser({ ...SETTINGS, name: 'vic', level: 'view' }, session);
    expect(console.stdout).toContain('vic: view, roles any, cannot run tasks');
    const shown = console.stdout.length;
    await whoAmI('table', session);
    expect(console.stdout.slice(shown)).toMatch(/vic +view +any +-/);
  });

  it("cannot be listed without permission, and the error is the master's reason", async () => {
    const reason = 'ann (operate) may not list accounts: requires level admin';
    const refusal = new MesoError('NOT_ALLOWED', `m1:5050 refused LIST_USERS: ${reason}`, {
      details: { reason, status: 403 },
    });
    const { session } = setUp({ LIST_USERS: refusal });
    await expect(listUsers('table', session)).rejects.toMatchObject({ code: 'NOT_ALLOWED', message: reason });
  });
});

describe('tokens', () => {
  const answers = {
    CREATE_TOKEN: { created_token: { secret: SECRET, token: TOKEN } },
    LIST_TOKENS: { tokens: [TOKEN] },
  };

  it('are the only output on stdout, with the join command on stderr', async () => {
    const token: Token = { id: 'z1', join: 'AGENT', expires_at: NOW_S + 86_400, uses_left: 1 };
    const { calls, console, session } = setUp({ CREATE_TOKEN: { created_token: { secret: 'mcj_z1.s.p', token } } });
    await createToken({ ...NEW_TOKEN, join: 'agent', ttl: 'never', uses: 0 }, session);
    expect(console.stdout).toBe('mcj_z1.s.p\n');
    expect(console.stderr).toContain('\nmesoctl agent join m1:5050 --token mcj_z1.s.p\n');
    expect(calls[0]?.create_token).toMatchObject({ join: 'AGENT', ttl_seconds: 0, uses: 0 });
  });

  it('are not requested when the flags are invalid or conflict', async () => {
    const { calls, session } = setUp(answers);
    for (const wrong of [{ join: 'agent', user: 'ann' }, { uses: 2 }, { replace: 'S1' }, { ttl: 'soon' }] as const)
      await expect(createToken({ ...NEW_TOKEN, ...wrong }, session)).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(calls).toEqual([]);
  });

  it('are printed as JSON that matches the schemas', async () => {
    const made = setUp(answers);
    await createToken({ ...NEW_TOKEN, json: true }, made.session);
    expect(schemaErrors('token-create', JSON.parse(made.console.stdout))).toEqual([]);
    const listed = setUp(answers);
    await listTokens({ format: 'json', user: undefined }, listed.session);
    expect(schemaErrors('token-list', JSON.parse(listed.console.stdout))).toEqual([]);
  });

  it('are deleted by id or full token, without sending the secret', async () => {
    const { calls, session } = setUp(answers);
    await deleteTokens([SECRET, 'a1b2c3d4e5'], session);
    expect(calls.map(({ delete_token }) => delete_token?.id)).toEqual(['a1b2c3d4e5', 'a1b2c3d4e5']);
    expect(() => parseTokenId('hunter2')).toThrow(/^invalid token ID/);
  });
});

describe('whoami', () => {
  it("prints the caller's account, or that the cluster requires no authentication", async () => {
    const known = setUp({ WHOAMI: { whoami: { principal: 'ann', level: 'OPERATE', security: 'required' } } });
    await whoAmI('table', known.session);
    expect(known.console.stdout).toBe('NAME  LEVEL    ROLES  RUN AS  EXPIRES\nann   operate  any    any     never\n');
    await whoAmI('json', known.session);
    const open = setUp({ WHOAMI: { whoami: { security: 'off' } } });
    await whoAmI('table', open.session);
    expect(open.console.stderr).toBe('This cluster is not secured and requires no login.\n');
    const json = setUp({ WHOAMI: { whoami: { security: 'off' } } });
    await whoAmI('json', json.session);
    expect(schemaErrors('whoami', JSON.parse(json.console.stdout))).toEqual([]);
  });
});

describe('security', () => {
  const authority = {
    fingerprint: '9f2b'.repeat(16),
    certificate: 'PEM',
    valid_until: NOW_S + 86_400 * 365,
    signs: true,
  };
  const node = {
    role: 'AGENT' as const,
    id: 'uuid-1',
    hostname: 'n1',
    connected: true,
    authority: authority.fingerprint,
  };
  const client = { address: '10.0.0.9', what: 'GET /state', seen_at: NOW_S - 60 };
  const nodes = { authorities: [authority], nodes: [node], open_clients: [client], open_clients_total: 3 };

  it('shows CA fingerprints and the clients without TLS or credentials', async () => {
    const { console, session } = setUp({ LIST_NODES: { nodes } });
    await showSecurity('table', session);
    expect(console.stdout).toContain('9F:2B:9F:2B');
    expect(console.stdout).toContain('3 clients without TLS or credentials:');
    const json = setUp({ LIST_NODES: { nodes } });
    await showSecurity('json', json.session);
    expect(schemaErrors('security-show', JSON.parse(json.console.stdout))).toEqual([]);
  });

  it('waits until all connected nodes have the new CA after a rotation', async () => {
    const done = setUp({ ROTATE_AUTHORITY: { nodes }, LIST_NODES: { nodes } });
    await rotateClusterCa({ wait: true, finish: false }, done.session);
    expect(done.console.stderr).toContain('All connected nodes have the new CA.');
    expect(done.console.stderr).toContain('After --finish, users must log in again');
    const led = { ...nodes, authorities: [{ ...authority, vouched: true }] };
    const vouched = setUp({ ROTATE_AUTHORITY: { nodes: led }, LIST_NODES: { nodes: led } });
    await rotateClusterCa({ wait: true, finish: false }, vouched.session);
    expect(vouched.console.stderr).toContain('Clients that trust only the old CA keep working');
    const late = { ...nodes, nodes: [{ ...node, authority: 'old' }] };
    const stuck = setUp({ ROTATE_AUTHORITY: { nodes }, LIST_NODES: { nodes: late } });
    await expect(
      rotateClusterCa({ wait: true, finish: false }, { ...stuck.session, timeoutMs: 0.5 }),
    ).rejects.toThrow();
  });

  it('passes distrust of the old CA to the rotation call', async () => {
    const { calls, session } = setUp({ ROTATE_AUTHORITY: { nodes } });
    await rotateClusterCa({ wait: false, finish: false, distrust: true }, session);
    expect(calls).toEqual([{ type: 'ROTATE_AUTHORITY', rotate_authority: { distrust: true } }]);
  });

  it('suggests security show when the node to revoke is unknown', async () => {
    const { session } = setUp({});
    const client = {
      master: undefined,
      callExtension: () => Promise.reject(new MesoError('NOT_FOUND', 'There is no node n9')),
    };
    const revoked = revokeNode({ reference: 'n9', yes: true, noInput: false }, { ...session, client });
    await expect(revoked).rejects.toMatchObject({ code: 'NOT_FOUND', suggestions: ['mesoctl security show'] });
  });

  it('revokes a node after confirmation', async () => {
    const { calls, console, session } = setUp({}, { canPrompt: true, answers: ['y'] });
    expect(await revokeNode({ reference: 'n1', yes: false, noInput: false }, session)).toBe(0);
    expect(console.stderr).toContain('token create --join agent --replace AGENT_ID');
    expect(calls).toEqual([{ type: 'REVOKE_NODE', revoke_node: { node: 'n1' } }]);
  });
});
