/** A team's role supplies the user and the network of a definition, so that it passes the team's policy. */
import { expect, it } from 'vitest';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { rightsToOperate } from '../../../src/security/rules/teams.js';
import { Permissions } from '../../../src/services/auth/permissions.js';
import { readAppOrPod } from '../../../src/services/formats/marathon/read-pod.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import { readNativeDocument } from '../../../src/services/formats/native/read-document.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import { FULL_APPS, FULL_JOBS } from '../../upgrade/full-definitions.js';

const SHOP = { name: 'shop', policy: { host_user: '2001020000', networks: ['bridge'] } };
const ADOPTED = { name: 'old', policy: { host_user: 'nobody', networks: ['bridge', 'host'], without_image: true } };
const TEAMS = new Map([SHOP, ADOPTED].map((team) => [team.name, team]));
const permissionsOf = (rights: Partial<Caller>, teams = TEAMS) =>
  new Permissions(
    { proof: 'token', principal: 'ann', ...rights },
    createApprover({ hasAccounts: true }),
    'nobody',
    teams,
  );
const admin = permissionsOf({ level: 'admin' });
const member = permissionsOf(rightsToOperate([SHOP]));

function read(json: Record<string, unknown>, { defaults }: Permissions) {
  const foreign = () => ('run' in json ? readJob(json, defaults) : readAppOrPod(json, { defaults, isPartial: false }));
  const spec = 'kind' in json ? readNativeDocument(json, { defaults }) : foreign();
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.errors));
  return 'run' in spec ? spec.run : spec;
}

const container = { docker: { image: 'web' } };
const definitionsIn = (role: object) => [
  { ...role, kind: 'app', name: 'a', image: 'web' },
  { ...role, kind: 'job', name: 'a', image: 'web' },
  { ...role, kind: 'pod', name: 'a', containers: { web: { image: 'web' } } },
  { ...role, id: 'a', container },
  { ...role, id: 'a', container: { ...container, type: 'MESOS' }, portDefinitions: [{ port: 0, name: 'http' }] },
  {
    ...role,
    id: 'a',
    containers: [{ name: 'web', resources: { cpus: 1, mem: 32 }, image: { kind: 'DOCKER', id: 'web' } }],
  },
  { id: 'a', run: { ...role, ...container, cmd: 'true' } },
];

it.each([
  ...definitionsIn({}).map((json) => ['a member', json, member] as const),
  ...definitionsIn({ role: 'shop/web' }).map((json) => ['an administrator', json, admin] as const),
])('%s deploys %j without naming a user or a network', (_, json, permissions) => {
  const spec = read(json, permissions);
  expect(spec).toMatchObject({ role: expect.stringMatching(/^shop/), networks: [{ mode: 'container/bridge' }] });
  expect(spec.hostUser ?? spec.user).toBe('2001020000');
  expect(permissions.whyNotUnderTeamPolicy(spec) ?? permissions.whyNotDefine(spec, undefined)).toBeUndefined();
});

it('leaves the definitions of an adopted role as they were', () => {
  const json = { kind: 'app', name: 'a', role: 'old', cmd: 'serve' };
  expect(read(json, admin)).toEqual(read(json, permissionsOf({ level: 'admin' }, new Map())));
});

it.each([...FULL_APPS, ...FULL_JOBS])('judges $id by its role', (json) => {
  const spec = read(json, permissionsOf({ level: 'admin' }, new Map()));
  expect(admin.whyNotUnderTeamPolicy({ ...spec, role: 'other' })).toBeUndefined();
  expect(admin.whyNotUnderTeamPolicy({ ...spec, role: 'shop' })).toContain('Team shop may not');
});

it.each([
  { kind: 'app', name: 'a', image: 'web', mem: '16M' },
  { kind: 'job', name: 'a', image: 'web', mem: '16M' },
  { kind: 'pod', name: 'a', containers: { web: { image: 'web', mem: '16M' } } },
])('refuses the kind $kind with less memory than agents give it', (json) => {
  expect(member.whyNotUnderTeamPolicy(read(json, member))).toContain('less than 32 MB');
});
