// Checks --acls against a model of Mesos' local authorizer, which splits rules at role patterns, treats requests as
// entities, and uses a match matrix and an allow matrix.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { ACCESS_LEVELS, type Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { MESOS_ACTIONS, type MesosActionName } from '../../../src/security/rules/actions.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';

type Type = 'SOME' | 'ANY' | 'NONE';
interface Entity {
  readonly type: Type;
  readonly values: readonly string[];
}
interface WrittenRule {
  readonly principals: Entity;
  readonly roles: Entity;
}

const someOf = (value: string | undefined): Entity =>
  value === undefined ? { type: 'ANY', values: [] } : { type: 'SOME', values: [value] };
const isSubset = (asked: Entity, rule: Entity) => asked.values.every((value) => rule.values.includes(value));

const MATCHES: Readonly<Record<string, boolean>> = {
  'SOME ANY': true,
  'SOME NONE': true,
  'ANY ANY': true,
  'ANY NONE': true,
};
const ALLOWS: Readonly<Record<string, boolean>> = { 'SOME ANY': true, 'ANY ANY': true };
const lookUp = (matrix: Readonly<Record<string, boolean>>, asked: Entity, rule: Entity) =>
  asked.type === 'SOME' && rule.type === 'SOME' ? isSubset(asked, rule) : matrix[`${asked.type} ${rule.type}`] === true;

function model(rules: readonly WrittenRule[], permissive: boolean, principal?: string, role?: string): boolean {
  const subject = someOf(principal);
  const object = someOf(role);
  const split = rules.flatMap((rule): readonly WrittenRule[] => {
    if (rule.roles.type !== 'SOME') return [rule];
    const patterns = rule.roles.values.filter((value) => value.endsWith('/%'));
    const plain = rule.roles.values.filter((value) => !value.endsWith('/%'));
    return [
      ...patterns.map((value) => ({ ...rule, roles: { type: 'SOME' as const, values: [value] } })),
      ...(plain.length === 0 ? [] : [{ ...rule, roles: { type: 'SOME' as const, values: plain } }]),
    ];
  });
  for (const { principals, roles } of split) {
    const [pattern = ''] = roles.type === 'SOME' ? roles.values : [];
    if (pattern.endsWith('/%')) {
      if (role?.startsWith(pattern.slice(0, -1)) === true && lookUp(MATCHES, subject, principals))
        return lookUp(ALLOWS, subject, principals);
    } else if (lookUp(MATCHES, subject, principals) && lookUp(MATCHES, object, roles))
      return lookUp(ALLOWS, subject, principals) && lookUp(ALLOWS, object, roles);
  }
  return permissive;
}

const NAMES = ['ann', 'old', ''];
const ROLES = ['eng', 'eng/a', 'eng/a/b', 'engine', 'web', '*', 'eng/%', 'eng/a/%', 'web/%'];
const entity = (values: readonly string[]) =>
  fc.record<Entity>({
    type: fc.constantFrom<Type>('SOME', 'SOME', 'SOME', 'ANY', 'NONE'),
    values: fc.subarray([...values]),
  });
const rule = fc.record<WrittenRule>({ principals: entity(NAMES), roles: entity(ROLES) });
const asked = ROLES.filter((role) => !role.endsWith('%'));

it('ACL decisions match the Mesos model for known and unknown principals and roles', async () => {
  await fc.assert(
    fc.property(fc.array(rule, { maxLength: 5 }), fc.boolean(), (rules, permissive) => {
      const acls = parseAcls({ permissive, reserve_resources: rules });
      if (isRejection(acls)) throw new Error(acls.message);
      const approver = createApprover({ acls, hasAccounts: false });
      for (const principal of [...NAMES, 'other', undefined]) {
        const caller = { proof: 'none', principal } as const;
        const answers = [...asked, 'eng/c', undefined].map((role) => {
          const answer = approver.approves(caller, 'reserve_resources', { value: role });
          if (answer !== model(rules, permissive, principal, role)) expect.fail(`${principal} on ${role}: ${answer}`);
          return answer;
        });
        if (approver.approvesAll(caller, 'reserve_resources')) expect(answers).not.toContain(false);
      }
    }),
    { numRuns: 1000 },
  );
});

it('approvesAll implies approves for every object', async () => {
  const name = fc.option(fc.constantFrom('web', 'web/a', 'db', 'www', 'root', 'me', ''), { nil: undefined });
  const names = fc.option(fc.subarray(['web', 'web/%', 'www', 'root']), { nil: undefined });
  const caller = fc.record<Caller>({
    proof: fc.constant('token'),
    principal: fc.constantFrom('me', 'you', undefined),
    level: fc.constantFrom(...ACCESS_LEVELS, undefined),
    roles: names,
    runAs: names,
  });
  const object = fc.record({
    value: name,
    owner: name,
    roles: fc.option(fc.subarray(['web', 'db']), { nil: undefined }),
  });
  const actions = ['administer', 'view_masters', ...(Object.keys(MESOS_ACTIONS) as MesosActionName[])] as const;
  await fc.assert(
    fc.property(caller, object, fc.array(rule, { maxLength: 2 }), fc.boolean(), (who, what, rules, permissive) => {
      const acls = parseAcls({ permissive, view_roles: rules });
      if (isRejection(acls)) throw new Error(acls.message);
      const approver = createApprover({ acls, hasAccounts: true });
      for (const action of actions)
        if (approver.approvesAll(who, action) && !approver.approves(who, action, what)) expect.fail(action);
    }),
    { numRuns: 1000 },
  );
});
