/** The syntax of secret references, and the authorization of secrets by level, roles and --acls. */
import { expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';
import { type Acls, parseAcls } from '../../../src/security/rules/acls.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { parseSecretReference } from '../../../src/security/secrets/secret-rules.js';

it('parses a name with an optional leading slash and version', () => {
  expect(parseSecretReference('/shop/tls.key@30')).toEqual({ name: 'shop/tls.key', version: 30 });
  expect(parseSecretReference(`/${'x'.repeat(200)}`)).toEqual({ name: 'x'.repeat(200) });
  const invalid = [
    '',
    '/',
    '//a',
    'a/',
    '../x',
    'a/./b',
    'a b',
    'a\n',
    '@1',
    'a@',
    'a@0',
    'a@01',
    'a@1@2',
    'x'.repeat(201),
  ];
  expect(invalid.filter((text) => !isRejection(parseSecretReference(text)))).toEqual([]);
});

const account = (level: Caller['level'], roles?: string[]): Caller => ({
  proof: 'token',
  principal: 'ann',
  level,
  roles,
});
const DENY_ALL = { permissive: false };
const DENY_PROD = { register_frameworks: [{ principals: { type: 'NONE' }, roles: { values: ['eng/prod'] } }] };
const ONLY_WEB = {
  ...DENY_ALL,
  register_frameworks: [{ principals: { values: ['ann'] }, roles: { values: ['web'] } }],
};
const ALL = 'view reveal change';

it.each<[Caller, string[], string, object?]>([
  [account('view'), ['db'], 'view'],
  [account('framework', ['db']), ['db', 'web'], 'view'],
  [account('operate'), ['db', 'eng/%'], ALL],
  [account('operate', ['web']), ['db', '*'], ''],
  [account('operate', ['web']), ['db', 'web'], 'view reveal'],
  [account('operate', ['eng/a']), ['eng/%'], 'view reveal'],
  [account('operate', ['eng/%']), ['eng/%', 'eng/a', 'eng/b/%'], ALL],
  [account('operate', ['eng']), ['eng/%'], ''],
  [account('operate'), ['eng/prod'], 'view', DENY_PROD],
  [account('operate'), ['eng/%'], 'view reveal', DENY_PROD],
  [account('operate', ['eng/prod']), ['eng/%'], 'view', DENY_PROD],
  [{ proof: 'credentials', principal: 'ann' }, ['web'], ALL, ONLY_WEB],
  [{ proof: 'credentials', principal: 'ann' }, ['db'], '', ONLY_WEB],
  [account('admin'), ['db'], 'view', DENY_ALL],
  [SERVICES_CALLER, ['db'], ALL, DENY_ALL],
])('grants %j on a secret of %j the actions "%s" (case %#)', (caller, roles, expected, acls) => {
  const approver = createApprover({ hasAccounts: true, acls: acls && (parseAcls(acls) as Acls) });
  const allowed = (['view', 'reveal', 'change'] as const).filter((verb) =>
    approver.approves(caller, `${verb}_secrets`, { roles }),
  );
  expect(allowed.join(' ')).toBe(expected);
});
