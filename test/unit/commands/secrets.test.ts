/** The value of `secret set`, the flags that give secrets to apps, jobs and tasks, and the check before a deployment. */
import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import type { AppEditInput } from '../../../src/cli/workloads/app/app-edit.js';
import { withTaskSecrets } from '../../../src/cli/workloads/launch/request/secret-request.js';
import { parseTaskRequest } from '../../../src/cli/workloads/launch/request/task-request.js';
import { buildLaunchSpec } from '../../../src/cli/workloads/launch/requested-launch.js';
import { loadSecretInput, type TaskSecretFlags } from '../../../src/cli/workloads/secret/secret-input.js';
import { readSecretValue, type SecretValueFlags } from '../../../src/cli/workloads/secret/secret-value.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import type { PlannedApp } from '../../../src/services/plan/plan-state.js';
import { requireUsableSecrets } from '../../../src/services/plan/require-secrets.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { secretReferencesOf } from '../../../src/services/spec/secrets/secret-references.js';
import { isSpecErrors, type SpecErrors } from '../../../src/services/spec/spec-errors.js';
import { specOfAppRun, specOfAppSet, specOfJobFlags } from '../apps/flag-specs.js';
import { planOf } from '../apps/plan-fixture.js';
import { FakeConsole } from './support/fake-console.js';

function plansOf(text: string) {
  return parseDefinitions(text, 'web.yaml').map(({ json }) => planOf(json) as PlannedApp);
}

describe('the value of secret set', () => {
  const read = (input: string, flags: SecretValueFlags = {}, console = new FakeConsole()) =>
    readSecretValue('db', flags, Readable.from([Buffer.from(input)]), console).then(String);

  test.each([
    ['a\n', 'a'],
    ['a\r\n', 'a'],
    [' a\n\n', ' a\n'],
    ['a\r', 'a\r'],
  ])('is read from stdin %j as %j', async (input, value) => {
    const console = new FakeConsole();
    expect(await read(input, {}, console)).toBe(value);
    expect(console.stderr.includes('Removed the final newline')).toBe(input !== value);
    expect(await read(input, { file: '-' })).toBe(input);
  });

  test.each([{}, { file: '-' }])('keeps a byte-order mark with a warning, given the flags %o', async (flags) => {
    const console = new FakeConsole();
    expect(await read('\uFEFFpw', flags, console)).toBe('\uFEFFpw');
    expect(console.stderr).toContain('the value of db starts with a byte-order mark');
  });

  test('may have 64 KiB without its newline', async () => {
    expect(await read(`${'x'.repeat(65_536)}\r\n`)).toHaveLength(65_536);
    await expect(read('x'.repeat(65_537))).rejects.toThrow('limit of 64 KiB');
    await expect(read('', { file: '/dev/zero' })).rejects.toThrow('limit of 64 KiB');
  });

  test('may be empty only with --allow-empty', async () => {
    await expect(read('\n')).rejects.toThrow('is empty');
    expect(await read('', { 'allow-empty': true })).toBe('');
  });
});

describe('the secret flags', () => {
  const SET = { secret: ['A=a'], 'secret-file': ['key=b@2,mode=440'], 'pull-secret': 'c' };
  const REMOVE = { secret: ['A-'], 'secret-file': ['key-'], 'pull-secret': '' };
  const inputOf = (flags: TaskSecretFlags) => ({
    words: ['true'],
    env: [],
    role: '*',
    image: 'web:1',
    secrets: loadSecretInput(flags, { canRemove: true }),
  });
  const valid = <Spec>(spec: Spec | SpecErrors): Spec => {
    if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.errors));
    return spec;
  };
  const app = (json: object) => valid(readApp(json, { isPartial: false }));
  const run = (flags: TaskSecretFlags) => specOfAppRun('web', inputOf(flags));
  const set = specOfAppSet;

  test('give an app the same fields as the short forms of a file', () => {
    const { env, files, secrets, container } = run(SET);
    const [plan] = plansOf(
      '{id: web, image: "web:1", pull_secret: c, env: {A: {secret: a}}, files: {key: {secret: b@2, mode: 0440}}}',
    );
    expect(plan?.spec).toEqual(expect.objectContaining({ env, files, secrets, container }));
  });

  test.each<[TaskSecretFlags, Omit<AppEditInput, 'words'>]>([
    [{ secret: ['A=gone'] }, { secret: ['A-'] }],
    [{ secret: ['A=gone'] }, { secret: ['A=fine'] }],
    [{ secret: ['A=gone'] }, { env: ['A=plain'] }],
    [{ 'secret-file': ['key=gone'] }, { 'secret-file': ['key-'] }],
    [{ 'pull-secret': 'gone' }, { 'pull-secret': 'fine' }],
  ])('repair the missing secret of %j with %j', (broken, repair) => {
    const fine = { name: 'fine', roles: ['*'], version: 1, versions: [{ version: 1, created_at: 0 }] };
    const check = (spec: AppSpec) => () =>
      requireUsableSecrets([{ ...(planOf({ id: 'web', cmd: 'true' }) as PlannedApp), spec }], [fine]);
    expect(check(run(broken))).toThrow('no secret gone');
    expect(check(set(run(broken), repair))).not.toThrow();
  });

  test('add and remove secrets of an app, and keep the mode of a file that is set again', () => {
    expect(set(run({}), SET)).toEqual(run(SET));
    expect(set(run(SET), { 'secret-file': ['key=b@2'] })).toEqual(run(SET));
    expect(set(run(SET), REMOVE)).toEqual(run({}));
    expect(set(run({ secret: ['A=a'] }), { env: ['A-'] })).toEqual(run({}));
  });

  test('do not mistake the key of a declaration for the name of a secret', () => {
    const existing = app({
      id: 'web',
      cmd: 'true',
      env: { A: { secret: 'db' } },
      secrets: { db: { source: 'shop/db' } },
    });
    expect(set(existing, { secret: ['A=shop/db'] })).toEqual(existing);
    const after = set(existing, { secret: ['B=db'], 'secret-file': ['key=db'] });
    expect(secretReferencesOf(after).map(({ source }) => source)).toEqual(['shop/db', 'db', 'db']);
  });

  test('do not mistake a key for a name if the document keeps its declarations, one of which is unused', () => {
    const secrets = { db: { source: 'shop/db' }, unused: { source: 'other' } };
    const existing = app({ id: 'web', cmd: 'true', env: { A: { secret: 'db' } }, secrets });
    const after = set(existing, { secret: ['B=db', 'C=shop/db'] });
    expect(secretReferencesOf(after).map(({ source }) => source)).toEqual(['shop/db', 'db', 'shop/db']);
  });

  test('add, keep and remove secrets of a job', () => {
    const create = (flags: TaskSecretFlags) => specOfJobFlags('job', inputOf(flags));
    const job = create(SET);
    const update = (flags: TaskSecretFlags) => specOfJobFlags(job, inputOf(flags));
    expect(secretReferencesOf(job.run).map(({ source }) => source)).toEqual(['a', 'b@2', 'c']);
    expect(update({})).toEqual(job);
    expect(update(REMOVE)).toEqual(create({}));
  });

  test.each([undefined, 'docker'] as const)('give a task of runtime %s references and file modes', (runtime) => {
    const input = { ...inputOf(SET), env: ['A=plain'], runtime };
    const [part] = buildLaunchSpec(
      withTaskSecrets(parseTaskRequest(input, { userName: 'ann', env: {} }), input.secrets),
    ).parts;
    const reference = (name: string) => ({ type: 'REFERENCE', reference: { name } });
    expect(part?.tasks[0]?.describe([])).toMatchObject({
      command: { environment: { variables: [{ name: 'A', secret: reference('a') }] } },
      container: {
        mesos: { image: { docker: { config: reference('c') } } },
        volumes: [{ container_path: 'key', source: { secret: reference('b@2') } }],
      },
      labels: { labels: expect.arrayContaining([{ key: 'mesoctl.file_modes', value: '{"key":"0440"}' }]) },
    });
  });

  test.each<[TaskSecretFlags, RegExp]>([
    [{ secret: ['A-'] }, /is not NAME=SECRET/],
    [{ secret: ['A=hunter2!'] }, /^--secret: A must be set to the name of a secret(?!.*hunter2)/],
    [{ 'secret-file': ['key=a,mode=4755'] }, /invalid mode/],
    [{ 'config-file': ['a=/dev/zero'] }, /^--config-file \/dev\/zero: .*256 KiB/],
    [{ 'pull-secret': '' }, /invalid secret name/],
  ])('reject %j', (flags, message) => {
    expect(() => loadSecretInput(flags)).toThrow(message);
  });
});

test('the check before a deployment names the key and the fix for each unusable secret', () => {
  const plans = plansOf(`id: web
role: eng/web
image: web:1
pull_secret: missing
secrets: {pw: {source: /other}}
env:
  A: {secret: pw}
  B: {secret: lost}
  C: {secret: fine@1}
  D: {secret: fine}`);
  const info = (name: string, role: string, lost = false) => ({
    name,
    roles: [role],
    version: 2,
    versions: [{ version: 2, created_at: 0, lost }],
  });
  const secrets = [info('other', '*'), info('lost', 'eng/%', true), info('fine', 'eng/%')];
  expect(() => requireUsableSecrets(plans, secrets)).toThrow(
    `secrets.pw.source: no secret other for role eng/web. To share it with the roles that can read it now: mesoctl secret set other --keep-value --role '*,eng/web'
env.B: the value of secret lost is lost. Set it again: mesoctl secret set lost
env.C: version 1 of secret fine does not exist. See: mesoctl secret show fine
container.docker.pullConfig: no secret missing for role eng/web. Create it: mesoctl secret set missing --role eng/web
Nothing was changed.`,
  );
});
