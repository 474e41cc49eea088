/** Reading, printing and deriving team files. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readTeamFiles } from '../../../src/cli/access/team/team-file.js';
import { formatJsonOrYaml } from '../../../src/cli/shared/output/output-format.js';
import { NO_TEAMS } from '../../../src/security/rules/teams.js';
import type { WorkloadNeeds } from '../../../src/services/api/reports.js';
import { toTeamDocument } from '../../../src/views/fields/access/team-document.js';
import { roleDetails } from '../../../src/views/fields/details/role.js';
import type { RoleRow } from '../../../src/views/fields/rows.js';
import { grantsFor, listNewViolations } from '../../../src/views/operations/access/team-workloads.js';
import type { Team } from '../../../src/wire/gen/mesoctl-teams.js';
import { projectRoot } from '../../harness/process.mjs';

const directory = mkdtempSync(join(tmpdir(), 'mesoctl-teams-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function read(text: string): Promise<Team> {
  writeFileSync(join(directory, 'shop.yaml'), text);
  return (await readTeamFiles([directory]))[0] as Team;
}

const exampleOf = (page: string) =>
  /```yaml\n(# \S+\nkind: team\n.*?)```/s.exec(readFileSync(join(projectRoot, page), 'utf8'))?.[1] ?? '';
const EXAMPLE = exampleOf('docs/operate/teams.md');

test("the manual's file for CI is valid", async () => {
  const team = await read(exampleOf('docs/apps/from-ci.md'));
  // Masters of earlier releases give level operate to every rule in `ci`.
  expect(team).toMatchObject({ name: 'shop', ci: [], deploy_ci: [{ issuer: 'github' }] });
  expect(roleDetails({ role: { name: 'shop', team } } as RoleRow).sections[1]).toMatchObject({
    fields: expect.arrayContaining([{ label: 'CI issuers', value: 'github' }]),
  });
  expect(await read(await formatJsonOrYaml('yaml', toTeamDocument(team)))).toEqual(team);
});

test("the manual's file and all other keys survive printing", async () => {
  const more =
    'host_user: 1234\nnetworks: [host, bridge]\nwithout_image: true\nseccomp: a.json\nsetuid: true\nshare: 2.5%\n';
  const team = await read(EXAMPLE + more);
  expect(team).toMatchObject({
    quota: { limits: { cpus: { value: 32 }, mem: { value: 65_536 } } },
    ci: [{ claims: { repository_id: '4711' } }],
    listen: [{ begin: 9000, end: 9010 }],
    share: 2.5,
    policy: { host_user: '1234', host_paths: [{ path: '/srv/shop', writable: true }] },
  });
  expect(await read(await formatJsonOrYaml('yaml', toTeamDocument(team)))).toEqual(team);
  const { sections } = roleDetails({ role: { name: 'shop', team } } as RoleRow);
  expect(sections[1]).toMatchObject({
    fields: expect.arrayContaining([{ label: 'Host paths', value: '/srv/shop (rw)' }]),
  });
});

test('run limits are a part of the quota', async () => {
  const quota = {
    max_priority: 60,
    default_kill_after: '1h',
    max_kill_after: '2d',
    account_limit: { mem: '4G' },
    runs_only: true,
  };
  const team = await read(JSON.stringify({ kind: 'team', name: 'shop', quota }));
  expect(team.quota?.run_limits).toMatchObject({ default_timeout: 3600, max_timeout: 172_800 });
  expect(toTeamDocument(team).quota).toEqual(quota);
});

test.each([
  ['domain: [a.test]', 'Did you mean "domains"'],
  ['domains: ["*.a.test"]', 'includes its subdomains'],
  ['listen: [90-80]', 'a range of ports'],
  ['listen: [70000]', 'a range of ports'],
  ['host_user: root', 'other than root'],
  ['host_user: 00', 'other than root'],
  ['host_paths: {/srv/../etc: ro}', 'an absolute path'],
  ['driver_volumes: {nfs: {names: ["*"]}}', 'a prefix'],
  ['ci: [{issuer: github, claims: {ref: main}}]', 'repository_id'],
  ['members: {view: ["groups:x"]}', 'group:NAME'],
  ['quota: {limit: {cpus: many}}', 'not a non-negative number'],
  ['networks: []', 'at least one'],
  ['share: 10', 'a percentage'],
  ['share: 101%', 'at most 100%'],
])('%s is refused with its line', async (line, message) => {
  await expect(read(`kind: team\nname: shop\n${line}\n`)).rejects.toThrow(new RegExp(`shop.yaml line 3.*${message}`));
});

test('an adopted role keeps every use that a team can have', () => {
  const workload: WorkloadNeeds = {
    name: 'app /web',
    role: 'shop/prod',
    needs: [
      ...['root', 'root', 'www'].map((name) => ({ key: 'host_user', name }) as const),
      { key: 'networks', name: 'host' },
      { key: 'without_image' },
      { key: 'host_paths', path: '/srv/', writable: true },
      { key: 'host_paths', path: '/srv', writable: false },
      { key: 'driver_volumes', driver: 'nfs', name: 'data', options: ['size'] },
    ],
    routes: [
      { scheme: 'tcp', listen: 9000 },
      ...['*.a.test', 'x.y.a.test'].map((host) => ({ scheme: 'http', host, path: '' }) as const),
    ],
  };
  const team = { name: 'shop', ...grantsFor([workload]) };
  expect(toTeamDocument(team)).toMatchObject({ domains: ['a.test'], host_user: 'www', host_paths: { '/srv': 'rw' } });
  const teams = new Map([['shop', team]]);
  expect(listNewViolations([workload], NO_TEAMS, teams)).toEqual([expect.stringMatching(/^app \/web: .*root/)]);
  expect(listNewViolations([workload], teams, teams)).toEqual([]);
});

test('the key storage is read in MB, printed and validated', async () => {
  const withStorage = (text: string) => read(`kind: team\nname: shop\nstorage: ${text}\n`);
  const team = await withStorage('{fast: 512M, cloud: 500G}');
  expect(team.storage).toEqual({ cloud: 512_000, fast: 512 });
  expect(toTeamDocument(team).storage).toEqual({ cloud: '500G', fast: '512M' });
  await expect(withStorage('{cloud: 500}')).rejects.toThrow('needs a unit');
  await expect(withStorage('{cloud: much}')).rejects.toThrow('storage.cloud');
  await expect(withStorage('{a/b: 1G}')).rejects.toThrow('the name of a storage class');
});
