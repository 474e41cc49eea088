/** Tests what `app set` sends, which instance `app exec` selects, and the notes of `app import` about Unix users. */
import { describe, expect, test } from 'vitest';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import { planImport } from '../../../src/cli/tools/import/import-plan.js';
import type { AppEditInput } from '../../../src/cli/workloads/app/app-edit.js';
import { chooseInstance } from '../../../src/cli/workloads/app/exec-app.js';
import { formatAppSpecDiff } from '../../../src/services/api/messages/describe-change.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import { instanceOf } from '../../harness/fake-services.js';
import { specOfAppSet } from '../apps/flag-specs.js';

function specOf(json: object): AppSpec {
  const spec = readApp(json, { isPartial: false });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

describe('app set', () => {
  const web = specOf({
    id: '/web',
    cmd: './serve',
    env: { KEPT: '1', OLD: '1', MODE: 'slow' },
    labels: { team: 'shop' },
    networks: [{ mode: 'container/bridge' }],
    container: {
      type: 'DOCKER',
      docker: { image: 'web:1', parameters: [{ key: 'init', value: 'true' }] },
      portMappings: [{ containerPort: 80, hostPort: 0, servicePort: 10_001 }],
      volumes: [{ containerPath: '/data', hostPath: '/srv', mode: 'RO' }],
    },
  });
  const set = (input: Partial<AppEditInput>, spec = web) => specOfAppSet(spec, input);

  test.each<[Partial<AppEditInput>, string]>([
    [{ image: 'web:2' }, 'image web:1 -> web:2'],
    [{ cpus: '0.5', mem: '1G' }, 'cpus 1 -> 0.5, mem 128 -> 1024'],
    [{ user: 'root' }, 'user none -> root'],
    [{ words: ['./other', '--fast'] }, 'cmd ./serve -> none, args'],
    [{ label: ['team-', 'tier=a=b'] }, 'labels -team +tier'],
    [{ env: ['ABSENT-', 'KEPT=1'] }, ''],
  ])('changes only the fields given in %j', (input, text) => {
    expect(formatAppSpecDiff(web, set(input))).toBe(text);
  });

  test('sets, inherits and removes environment variables in flag order', () => {
    const { env } = set({ env: ['MODE=fast-', 'OLD-', 'OWN', 'GONE=1', 'GONE-'] });
    expect(env).toEqual({ KEPT: '1', MODE: 'fast-', OWN: 'mine' });
  });

  test('gives an image to an app that had none', () => {
    const { container } = set({ image: 'web:2' }, specOf({ id: '/plain', cmd: 'true' }));
    expect(container).toMatchObject({ type: 'MESOS', docker: { image: 'web:2' } });
  });

  test.each<[Partial<AppEditInput>, string]>([
    [{}, 'nothing to set'],
    [{ mem: 'much' }, '--mem'],
    [{ image: '' }, '--image'],
    [{ env: ['NOWHERE'] }, '"NOWHERE" is not set in the environment'],
    [{ label: ['team'] }, 'neither NAME=VALUE nor NAME-'],
  ])('refuses %j', (input, text) => {
    expect(() => set(input)).toThrow(text);
  });
});

describe('app exec', () => {
  const waiting = instanceOf('/web', 10, { phase: 'waiting', isReady: false });
  const notReady = instanceOf('/web', 20, { isReady: false });
  const [ready, alsoReady] = [instanceOf('/web', 30), instanceOf('/web', 31)];
  const all = { id: '/web', instances: [waiting, notReady, alsoReady, ready] };

  test('prefers a ready instance and falls back to a running one', () => {
    expect(chooseInstance(all, undefined)).toBe(ready);
    expect(chooseInstance({ ...all, instances: [waiting, notReady] }, undefined)).toBe(notReady);
    expect(() => chooseInstance({ ...all, instances: [waiting] }, undefined)).toThrow('web has no running instances');
  });

  test('selects the named instance, and rejects an ambiguous, waiting or unknown one', () => {
    expect(chooseInstance(all, '0000002')).toBe(notReady);
    expect(() => chooseInstance(all, '0000003')).toThrow('2 instances of web begin with');
    expect(() => chooseInstance(all, '0000001')).toThrow('it is waiting');
    expect(() => chooseInstance(all, 'f')).toThrow('web has no instance f');
  });
});

describe('app import', () => {
  const notesOf = (document: object, defaultUser = 'nobody') =>
    extractDefinitions(document, 'there').flatMap(
      (found) => planImport(found, { apps: [], groups: [], jobs: [], defaultUser, nowMs: 0 }).notes,
    );
  const appWith = (container: object, more = {}) => ({ apps: [{ id: '/web', cmd: 'true', container, ...more }] });
  const docker = { image: 'nginx' };

  test('says that an image with Mesos semantics does not run as root', () => {
    const remedy = 'if its image needs root, give it "user: root"';
    expect(notesOf(appWith({ type: 'MESOS', docker }))).toEqual([`runs as nobody: ${remedy}`]);
    const byEither = [`runs as nobody on agents without a Docker engine: ${remedy}`];
    expect(notesOf(appWith({ type: 'DOCKER', docker }, { imageSemantics: 'mesos' }))).toEqual(byEither);
    expect(notesOf(appWith({ type: 'DOCKER', docker }))).toEqual([]);
    expect(notesOf([{ id: 'report', run: { cmd: 'true', docker } }])).toEqual([]);
  });

  test('omits the note about root if the default user is root, or the app has a user or is privileged', () => {
    expect(notesOf(appWith({ type: 'DOCKER', docker }), 'root')).toEqual([]);
    expect(notesOf(appWith({ type: 'DOCKER', docker }, { user: 'www' }))).toEqual([]);
    expect(notesOf(appWith({ type: 'DOCKER', docker: { ...docker, privileged: true } })).join()).not.toContain('root');
  });

  test('notes the keys of a job that have no effect', () => {
    const run = { ucr: { image: { id: 'report' }, privileged: true } };
    expect(notesOf([{ id: 'report', run }], 'root')).toEqual([
      expect.stringMatching(/^run\.ucr\.privileged: .*ignored/),
    ]);
  });

  test('rejects only the job whose schedule never fires', () => {
    const job = (id: string, cron: string) => ({ id, run: { cmd: 'true' }, schedules: [{ id: 'a', cron }] });
    const here = { apps: [], groups: [], jobs: [], defaultUser: 'root', nowMs: 0 };
    const found = extractDefinitions([job('never', '0 0 31 2 *'), job('daily', '0 0 * * *')], 'there');
    expect(found.map((one) => planImport(one, here))).toMatchObject([
      { fate: 'impossible', text: 'schedules.0.cron: "0 0 31 2 *" matches no future time' },
      { fate: 'new' },
    ]);
  });
});
