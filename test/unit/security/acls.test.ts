// Parsing of --acls, and authorization by ACLs and access levels. Quoted messages match those of Mesos.
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { type AccessLevel, type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { type Action, MESOS_ACTIONS } from '../../../src/security/rules/actions.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';

const ANY = { type: 'ANY' };
const NONE = { type: 'NONE' };
const old: Caller = { proof: 'credentials', principal: 'old' };
const other: Caller = { proof: 'credentials', principal: 'other' };

function approverOf(text: unknown, hasAccounts = false) {
  const acls = parseAcls(text);
  if (isRejection(acls)) throw new Error(acls.message);
  return createApprover({ acls, hasAccounts });
}

function validationError(text: unknown): string | undefined {
  const acls = parseAcls(text);
  return isRejection(acls) ? acls.message : undefined;
}

describe('--acls validation', () => {
  it.each([
    [
      'a flag that has values',
      { view_flags: [{ principals: ANY, flags: { values: ['port'] } }] },
      'ACL.ViewFlags type must be either NONE or ANY',
    ],
    [
      'an endpoint without a rule',
      { get_endpoints: [{ principals: ANY, paths: { values: ['/state'] } }] },
      "Path: '/state' is not an authorizable path",
    ],
    ['a typo in an action', { run_task: [] }, 'unknown action "run_task": did you mean "run_tasks"?'],
    [
      'a typo in a rule',
      { run_tasks: [{ principals: ANY, users: ANY, user: ANY }] },
      'run_tasks[0] has unknown key "user"; expected "principals" and "users"',
    ],
    [
      'an incomplete rule',
      { run_tasks: [{ principals: ANY, users: ANY }, { principals: ANY }] },
      'run_tasks[1] is missing "users"',
    ],
    [
      'an entity of another type',
      { run_tasks: [{ principals: { type: 'any' }, users: ANY }] },
      'run_tasks[0] "principals" must be {"values": [...]}, {"type": "ANY"} or {"type": "NONE"}',
    ],
    [
      'non-string values',
      { run_tasks: [{ principals: { values: [1] }, users: ANY }] },
      'run_tasks[0] "principals" must be {"values": [...]}, {"type": "ANY"} or {"type": "NONE"}',
    ],
    ['a value that is not an object', [], 'must be a JSON object of actions and their rules'],
    ['a non-boolean value', { permissive: 'maybe' }, '"permissive" must be true or false'],
    ['a key of Object.prototype', { constructor: [] }, 'unknown action "constructor"'],
  ])('rejects %s', (_, text, message) => expect(validationError(text)).toBe(message));
});

it('accepts a single rule or value in place of a list, as Mesos does', () => {
  const approver = approverOf({ permissive: 'false', run_tasks: { principals: { values: 'old' }, users: ANY } });
  expect(approver.approves(old, 'run_tasks', { value: 'root' })).toBe(true);
  expect(approver.approves(other, 'run_tasks', { value: 'root' })).toBe(false);
});

describe('ACL rule matching', () => {
  const nobody = { principals: NONE, framework_principals: ANY };
  const onlyOld = { principals: { values: ['old'] }, framework_principals: ANY };
  const teardown = (rules: unknown, caller: Caller) =>
    approverOf({ teardown_frameworks: rules }).approves(caller, 'teardown_frameworks', { value: 'fw' });

  it('a leading NONE rule denies every principal', () => {
    expect([old, other].map((caller) => teardown([nobody, onlyOld], caller))).toEqual([false, false]);
  });
  it('a trailing NONE rule denies only principals that no earlier rule allows', () => {
    expect([old, other].map((caller) => teardown([onlyOld, nobody], caller))).toEqual([true, false]);
  });
  it('the role pattern eng/% matches only subroles', () => {
    const rules = { permissive: false, register_frameworks: [{ principals: ANY, roles: { values: ['eng/%'] } }] };
    const mayBe = (value: string) => approverOf(rules).approves(old, 'register_frameworks', { value });
    expect(['eng/a', 'eng/a/b', 'eng', 'engine'].map(mayBe)).toEqual([true, true, false, false]);
  });
});

it('everything is allowed without ACLs and accounts', () => {
  expect(createApprover({ hasAccounts: false })).toBe(ALLOW_ALL_APPROVER);
});

it('administer follows "permissive", but requires an account once accounts exist', () => {
  expect(approverOf({}).approves(old, 'administer')).toBe(true);
  expect(approverOf({ permissive: false }).approves(old, 'administer')).toBe(false);
  expect(approverOf({}, true).approves(old, 'administer')).toBe(false);
  expect(approverOf({}, true).approves(old, 'view_masters')).toBe(true);
});

describe('access levels', () => {
  const account = (level: AccessLevel, more: Partial<Caller> = {}): Caller => ({
    proof: 'token',
    principal: 'me',
    level,
    ...more,
  });
  const approver = createApprover({ hasAccounts: true });
  const actions: readonly Action[] = ['view_masters', 'administer', ...(Object.keys(MESOS_ACTIONS) as Action[])];
  const mayAll = (caller: Caller) => actions.filter((action) => approver.approvesAll(caller, action));

  it('view allows reads, operate all Mesos actions, and admin everything', () => {
    // `get_endpoints` is excluded because /logging/toggle changes state.
    expect(mayAll(account('view'))).toEqual(
      actions.filter((one) => /^(view|get)_/.test(one) && one !== 'get_endpoints'),
    );
    expect(approver.approves(account('view'), 'get_endpoints', { value: '/metrics/snapshot' })).toBe(true);
    expect(approver.approves(account('view'), 'get_endpoints', { value: '/logging/toggle' })).toBe(false);
    expect(mayAll(account('operate'))).toEqual(actions.filter((one) => one !== 'administer'));
    expect(mayAll(account('admin'))).toEqual(actions);
  });

  it('framework allows scheduling within its roles and users, and viewing its own tasks', () => {
    const fw = account('framework', { roles: ['web', 'web/%'], runAs: ['www'] });
    const may = (action: Action, object: object) => approver.approves(fw, action, object);
    expect(may('register_frameworks', { value: 'web' })).toBe(true);
    expect(may('register_frameworks', { value: 'web/a' })).toBe(true);
    expect(may('register_frameworks', { value: 'db' })).toBe(false);
    expect(may('run_tasks', { value: 'www', roles: ['web'] })).toBe(true);
    expect(may('run_tasks', { value: 'root', roles: ['web'] })).toBe(false);
    expect(may('run_tasks', { value: 'www', roles: ['db'] })).toBe(false);
    expect(may('run_tasks', { value: 'www' })).toBe(false);
    expect(may('view_tasks', { value: 'www', owner: 'me', roles: ['web'] })).toBe(true);
    expect(may('view_tasks', { value: 'www', owner: 'you', roles: ['web'] })).toBe(false);
    expect(may('view_tasks', { value: 'www' })).toBe(false);
    expect(may('drain_agents', {})).toBe(false);
    expect(approver.approvesAll(account('framework'), 'view_tasks')).toBe(false);
  });

  it.each(['view', 'operate', 'framework'] as const)('%s loses its own tasks with their role', (level) => {
    const sees = (roles: string[]) =>
      approver.approves(account(level, { roles: ['blog'] }), 'view_tasks', { owner: 'me', roles });
    expect([['shop'], ['blog'], []].map(sees)).toEqual([false, true, true]);
  });

  it('role and user restrictions apply to operate, and make role-less objects read-only', () => {
    const ann = account('operate', { roles: ['web'], runAs: ['www'] });
    const may = (action: Action, object: object = {}) => approver.approves(ann, action, object);
    expect(may('teardown_frameworks', { value: 'fw', roles: ['web'] })).toBe(true);
    expect(may('teardown_frameworks', { value: 'fw', roles: ['web', 'db'] })).toBe(false);
    expect(may('update_quotas', { value: 'db' })).toBe(false);
    expect([may('update_quotas', { value: 'web' }), may('update_weights', { value: 'web' })]).toEqual([false, false]);
    expect(may('teardown_frameworks', { value: 'fw', roles: [] })).toBe(false);
    expect(may('drain_agents')).toBe(false);
    expect(may('get_maintenance_statuses')).toBe(true);
    expect(may('attach_containers_input', { value: 'root', roles: ['web'] })).toBe(false);
    expect(may('access_sandboxes', { value: 'root', roles: ['web'] })).toBe(false);
    expect(may('access_sandboxes', { value: 'www', roles: ['web'] })).toBe(true);
    expect(may('teardown_frameworks', { value: 'fw', roles: ['web'], users: ['www', 'root'] })).toBe(false);
    expect(may('view_tasks', { value: 'root', roles: ['web'] })).toBe(true);
  });

  it('--acls also apply to accounts, but not to root on a master', () => {
    const rules = approverOf({ permissive: false }, true);
    expect(rules.approves(account('admin'), 'teardown_frameworks', { value: 'fw' })).toBe(false);
    expect(rules.approves(account('admin', { isRoot: true }), 'teardown_frameworks', { value: 'fw' })).toBe(true);
    expect(rules.approvesAll(account('admin', { isRoot: true }), 'view_tasks')).toBe(true);
    expect(rules.approves(account('admin'), 'administer')).toBe(true);
  });
});

it('an executor may manage only its own nested containers, regardless of --acls', () => {
  const claims = { frameworkId: 'f', executorId: 'e', containerId: 'c' };
  const executor: Caller = { proof: 'executor', claims };
  const approver = approverOf({ permissive: false });
  expect(approver.approves(executor, 'kill_nested_containers', { value: 'root', rootContainer: 'c' })).toBe(true);
  expect(approver.approves(executor, 'kill_nested_containers', { value: 'root', rootContainer: 'd' })).toBe(false);
  expect(approverOf({}).approves(executor, 'attach_containers_input', { rootContainer: 'c' })).toBe(false);
  expect(approverOf({}).approves(executor, 'view_tasks', { value: 'root' })).toBe(false);
});

it('the services process needs no grants in --acls, but a matching run_tasks rule binds it', () => {
  const approver = approverOf({ permissive: false, run_tasks: { principals: NONE, users: { values: 'root' } } }, true);
  expect(approver.approves(SERVICES_CALLER, 'register_frameworks', { value: 'web' })).toBe(true);
  expect(approver.approves(SERVICES_CALLER, 'run_tasks', { value: 'nobody' })).toBe(true);
  expect(approver.approves(SERVICES_CALLER, 'run_tasks', { value: 'root' })).toBe(false);
  expect(approver.approves({ ...SERVICES_CALLER, proof: 'token' }, 'register_frameworks', { value: 'web' })).toBe(
    false,
  );
});

it('--no-root-submissions forbids tasks as root to every caller, and nothing else', () => {
  const approver = createApprover({ hasAccounts: false, forbidsRoot: true });
  const root: Caller = { proof: 'ticket', principal: 'root', level: 'admin', isRoot: true };
  const mayRunAs = (value: string) => [old, root].map((caller) => approver.approves(caller, 'run_tasks', { value }));
  expect(['root', '0', '0:0'].flatMap(mayRunAs)).not.toContain(true);
  expect(['nobody', 'rooted', '1000'].flatMap(mayRunAs)).not.toContain(false);
  expect(approver.approves(old, 'administer')).toBe(true);
});
