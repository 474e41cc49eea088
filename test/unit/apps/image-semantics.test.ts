/** Tests how flags, files and Marathon JSON for an image translate into the task that an agent receives. */
import { describe, expect, test } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { seededRandom } from '../../../src/base/random.js';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import type { AppDefinitionInput } from '../../../src/cli/workloads/app/app-request.js';
import { parseTaskRequest } from '../../../src/cli/workloads/launch/request/task-request.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { serializeApp } from '../../../src/services/formats/marathon/write-app.js';
import { jobWarnings } from '../../../src/services/formats/metronome/job-warnings.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import { writeMetronomeJob } from '../../../src/services/formats/metronome/write-job.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import { newRun } from '../../../src/services/jobs/run.js';
import { buildRunPlacementDemand } from '../../../src/services/jobs/run-demand.js';
import { agentSuitsProfile, resourceProfileOf } from '../../../src/services/placement/resource-profile.js';
import type { AgentSupport } from '../../../src/services/placement/scheduler-agent.js';
import { buildTaskInfo } from '../../../src/services/placement/task/task-info.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { needsNewTasks } from '../../../src/services/spec/configuration.js';
import type { JobSpec } from '../../../src/services/spec/job-spec.js';
import { isSpecErrors, type SpecErrors } from '../../../src/services/spec/spec-errors.js';
import { parseDockerSemantics } from '../../../src/wire/docker-semantics.js';
import { VERSION } from './fixtures.js';
import { specOfAppRun, specOfAppSet, specOfJobFlags } from './flag-specs.js';

const defaults = { chooseHostUser: () => 'root' };
const INPUT = { words: [], env: [], role: '*', image: 'db:1' };
const NO_IMAGE = { image: undefined, words: ['true'] };
const DOCKER = { type: 'DOCKER', docker: { image: 'db:1' } };
const FLAGS = {
  user: '70:70',
  entrypoint: '/init',
  workdir: '/srv',
  stopSignal: 'INT',
  shmSize: '1G',
  hostname: 'db',
  grace: '1m',
};
const KEYS =
  'image: "db:1", user: "70:70", entrypoint: /init, workdir: /srv, stop_signal: INT, shm_size: 1G, hostname: db, grace: 1m';
const PARAMETERS = [
  'user=70:70',
  'entrypoint=/init',
  'workdir=/srv',
  'stop-signal=INT',
  'shm-size=1024m',
  'hostname=db',
];
const ORDER = { place: { agentId: 'S1', host: 'a1', ports: [31_000] }, resources: [], random: seededRandom(1) };

function valid<Spec extends AppSpec | JobSpec>(spec: Spec | SpecErrors): Spec {
  if (isSpecErrors(spec)) throw new Error(spec.errors.map(({ why }) => why).join());
  return spec;
}

const sent = (json: object): unknown => JSON.parse(JSON.stringify({ id: 'db', ...json }));
const app = (json: object, existing?: AppSpec, isPartial = false) =>
  valid(readApp(sent(json), { existing, isPartial, defaults }));
const job = (json: object, existing?: JobSpec) => valid(readJob(sent(json), defaults, existing?.run));
const file = (keys: string) => assertPresent(parseDefinitions(`{id: db, ${keys}}`, 'db.yaml')[0], 'it has one').json;
const run = (input: Partial<AppDefinitionInput> = {}) => specOfAppRun('db', { ...INPUT, ...input }, { defaults });
const set = (spec: AppSpec, input: Partial<AppDefinitionInput>) => specOfAppSet(spec, input, { defaults });
const runJob = (input: Partial<AppDefinitionInput>) => specOfJobFlags('db', { ...INPUT, ...input }, { defaults });
const schedule = (spec: JobSpec, input: Partial<AppDefinitionInput>) =>
  specOfJobFlags(spec, { ...INPUT, image: undefined, ...input }, { defaults });
const fits = (spec: AppSpec, agent: AgentSupport) =>
  agentSuitsProfile(resourceProfileOf(spec), { host: 'a1', attributes: [] }, agent, undefined);

function launch(spec: AppSpec | JobSpec, agent: AgentSupport = {}) {
  const demand =
    'run' in spec
      ? buildRunPlacementDemand(newRun({ id: 'db.1', spec, dueAt: 0, startBy: 0 }), VERSION, [])
      : { spec, configId: VERSION, waiting: [] };
  const task = buildTaskInfo({ ...ORDER, ...agent, demand, waiting: demand.waiting[0] ?? { taskId: 'db.1' } });
  const semantics = parseDockerSemantics(task);
  return {
    type: task.container?.type,
    hostUser: task.command?.user,
    program: task.command?.value,
    args: task.command?.arguments,
    grace: task.kill_policy && Number(task.kill_policy.grace_period?.nanoseconds) / 1e9,
    parameters: semantics?.parameters.filter(({ key }) => key !== 'label').map(({ key, value }) => `${key}=${value}`),
    hasImageCheck: semantics?.usesImageHealthCheck,
    bounding: task.container?.linux_info?.bounding_capabilities?.capabilities,
  };
}

describe('a new definition', () => {
  const args = ['echo', 'hi'];

  test.each([
    ['app run', () => run({ words: args })],
    ['app run --runtime docker', () => run({ words: args, runtime: 'docker' })],
    ['an app file', () => app(file('image: db, args: [echo, hi]'))],
    ["Marathon's type DOCKER", () => app({ container: DOCKER, args })],
    ['job run', () => runJob({ words: args })],
    ["Metronome's docker", () => job({ run: { docker: DOCKER.docker, args } })],
  ])('from %s has Docker semantics with either containerizer, and its arguments replace CMD', (_, define) => {
    for (const hasEngine of [false, true])
      expect(launch(define(), { features: { docker: hasEngine } })).toMatchObject({
        hostUser: 'root',
        parameters: [],
        grace: 10,
        program: undefined,
        args,
      });
  });

  test.each([
    ['app run', () => run(FLAGS)],
    ['app run --runtime docker', () => run({ ...FLAGS, runtime: 'docker' })],
    ['app set', () => set(run(), FLAGS)],
    ['an app file', () => app(file(KEYS))],
    ["a round trip through Marathon's API", () => app(serializeApp(run(FLAGS)), run(FLAGS))],
    ['job run', () => runJob({ ...FLAGS })],
    ['job schedule', () => schedule(job(file('run: {image: db}')), FLAGS)],
    ['a job file whose image is then changed', () => schedule(job(file(`run: {${KEYS}}`)), { image: 'db:2' })],
  ])('passes on the options of %s', (_, define) => {
    expect(launch(define(), { features: { docker: true } })).toMatchObject({ parameters: PARAMETERS, grace: 60 });
  });

  test("asks for the image's HEALTHCHECK only for an app without a check", () => {
    const specs = [run(), run({ health: { cmd: 'true' } }), job(file('run: {image: db}'))];
    expect(specs.map((spec) => launch(spec).hasImageCheck)).toEqual([true, false, false]);
  });

  test('gets a persistent volume and a grace period of 30 s from -v NAME:PATH', () => {
    const spec = run({ volumes: ['pgdata:/var/lib/pg'], volumeSize: '2G' });
    expect(spec.container?.volumes).toMatchObject([
      { containerPath: 'pgdata', persistent: { size: 2048 } },
      { containerPath: '/var/lib/pg', hostPath: 'pgdata' },
    ]);
    expect(launch(spec).grace).toBe(30);
    expect(set(spec, { volumes: ['pgdata:/var/lib/pg'] })).toEqual(spec);
  });

  test('waits for a Docker engine only for parameters that need one', () => {
    const specs = ['label=a=b', 'shm-size=1g', 'cap-add=NET_ADMIN'].map((one) =>
      run({ runtime: 'docker', dockerParams: [one] }),
    );
    expect(specs.map((spec) => fits(spec, {}))).toEqual([true, true, false]);
    expect(launch(run({ dockerParams: ['init=true'] })).parameters).toEqual(['init=true']);
  });

  test('never runs in a Docker engine unless its host user is root', () => {
    const spec = app({ container: DOCKER, hostUser: 'team-a' });
    for (const lacksDockerSemantics of [false, true])
      expect(launch(spec, { features: { docker: true, 'docker-semantics': !lacksDockerSemantics } })).toMatchObject({
        type: 'MESOS',
        hostUser: 'team-a',
      });
  });

  test('runs as before on an agent of an earlier release, and avoids one that would lose an option', () => {
    const agent = { features: { 'docker-semantics': false } };
    expect(launch(run(), agent)).toMatchObject({ hostUser: undefined, parameters: undefined });
    expect([run(), run({ workdir: '/srv' }), run({ user: '70:70' })].map((spec) => fits(spec, agent))).toEqual([
      true,
      false,
      false,
    ]);
  });

  test.each([
    ['--workdir: "srv" is not an absolute path', () => run({ workdir: 'srv' })],
    ['--stop-signal: "QUIET" is not a signal', () => run({ stopSignal: 'QUIET' })],
    ['A number without a unit is MB', () => run({ shmSize: '67108864' })],
    ['the first persistent volume cannot be added', () => set(run(), { volumes: ['data:/data'] })],
    ['requires a container of type DOCKER in a job', () => runJob({ dockerParams: ['init=true'] })],
    ['mount an absolute path of the agent', () => runJob({ ...NO_IMAGE, volumes: ['data:/data'] })],
    ['scale it to 0 first', () => set(run(NO_IMAGE), { volumes: ['data:data'] })],
    ['--volume-size', () => run({ volumeSize: '1G' })],
    ['applies only to an image', () => file('cmd: serve, workdir: /srv')],
    ['a job cannot have a persistent volume', () => runJob({ volumes: ['data:/data'] })],
  ])('is refused with: %s', (message, define) => {
    expect(define).toThrow(message);
  });
});

describe('a definition with Mesos semantics', () => {
  const UNCHANGED = { hostUser: undefined, parameters: undefined, grace: undefined };
  const stored = app({ container: { ...DOCKER, type: 'MESOS' } });

  test('keeps them through every kind of update', () => {
    expect(needsNewTasks(stored, app(file('image: "db:1"'), stored))).toBe(false);
    const storedJob = job({ run: { ucr: { image: { id: 'db:1' } } } });
    for (const spec of [
      set(stored, { image: 'db:2' }),
      app({ container: DOCKER }, stored),
      job(file('run: {image: db}'), storedJob),
      schedule(storedJob, { image: 'db:2' }),
    ])
      expect(launch(spec)).toMatchObject(UNCHANGED);
  });

  test('must be switched with imageSemantics before it accepts an option of docker run', () => {
    expect(() => set(stored, { workdir: '/srv' })).toThrow('set imageSemantics (--image-semantics) to docker');
    const switched = app(file('image: "db:1", imageSemantics: docker'), stored);
    expect(needsNewTasks(stored, switched)).toBe(true);
    expect(launch(switched)).toMatchObject({ hostUser: 'root', parameters: [] });
    expect(set(switched, { imageSemantics: 'mesos' })).toEqual(stored);
  });
});

describe("a definition that is read from Marathon's or Metronome's API", () => {
  const labels = { team: 'a' };
  const imported = (json: object) => (extractDefinitions(sent(json), 'export')[0] as { json: object }).json;

  test.each([
    ['DOCKER', { hostUser: 'daemon', user: 'root' }],
    ['DOCKER', { imageSemantics: 'mesos' }],
    ['MESOS', { imageSemantics: 'docker' }],
    ['MESOS', { imageSemantics: 'docker', hostUser: 'daemon' }],
  ])('is the same after POST, import and PUT with type %s and %o', (type, settings) => {
    const anApp = app({ labels, container: { ...DOCKER, type }, ...settings });
    const appJson = serializeApp(anApp);
    for (const copy of [app(appJson), app(imported(appJson)), app(appJson, anApp), app(appJson, anApp, true)])
      expect(copy).toEqual(anApp);
    const image = type === 'DOCKER' ? { docker: DOCKER.docker } : { image: 'db:1' };
    const aJob = job({ labels, run: { ...image, ...settings } });
    const jobJson = writeMetronomeJob(aJob);
    for (const copy of [job(jobJson), job(imported(jobJson)), job(jobJson, aJob)]) expect(copy).toEqual(aJob);
  });

  test('gains no label if it runs as it would under Marathon', () => {
    for (const type of ['DOCKER', 'MESOS'])
      expect(serializeApp(app({ labels, container: { ...DOCKER, type } })).labels).toEqual(labels);
  });

  test('can be changed with the keys, which override the labels', () => {
    const json = serializeApp(run({ hostUser: 'daemon' }));
    expect(app({ ...json, hostUser: 'ann' }).hostUser).toBe('ann');
    expect(app({ ...json, imageSemantics: 'mesos' })).toEqual(run({ imageSemantics: 'mesos' }));
  });

  test.each([{ MESOCTL_HOST_USER: '' }, { MESOCTL_IMAGE_SEMANTICS: 'lxc' }])('is refused with the label %o', (bad) => {
    expect(() => app({ container: DOCKER, labels: bad })).toThrow('must be');
    expect(() => job({ run: { image: 'db' }, labels: bad })).toThrow('must be');
  });
});

test('task launch bypasses the ENTRYPOINT, unless it has --args or --entrypoint', () => {
  const request = (input: Partial<AppDefinitionInput>) =>
    parseTaskRequest({ ...INPUT, words: ['ls', '-l'], ...input }, { userName: 'me', env: {} });
  const requests = [{}, { passesArgsToEntrypoint: true }, FLAGS].map(request);
  expect(requests.map(({ command }) => command.value)).toEqual(['ls', undefined, undefined]);
  expect(
    requests.map(({ dockerSemantics }) => dockerSemantics?.parameters.map(({ key, value }) => `${key}=${value}`)),
  ).toEqual([['init=true'], [], PARAMETERS.slice(0, -1)]);
  expect(request({ words: [], dockerParams: ['group-add=5'] }).dockerSemantics?.parameters).toEqual([
    { key: 'group-add', value: '5' },
  ]);
  expect(request({ imageSemantics: 'mesos' }).dockerSemantics).toBeUndefined();
});

describe('--runtime docker', () => {
  const input = { ...INPUT, runtime: 'docker' } as const;

  test('asks for host user root, so that an account without root is refused', () => {
    const options = { defaults: { chooseHostUser: () => 'ann' } };
    const specs = [specOfAppRun('db', input, options), specOfJobFlags('db', input, options).run];
    expect(specs.map(({ hostUser }) => hostUser)).toEqual(['root', 'root']);
  });

  test('sets no host user with Mesos semantics', () => {
    expect(run({ ...input, imageSemantics: 'mesos' }).hostUser).toBeUndefined();
    const stored = job({ run: { docker: DOCKER.docker, imageSemantics: 'mesos' } });
    expect(schedule(stored, input).run.hostUser).toBeUndefined();
  });

  test('is refused for a stored job with another host user', () => {
    expect(() => schedule(job({ run: { docker: DOCKER.docker, hostUser: 'ann' } }), input)).toThrow('--host-user root');
  });
});

describe('ulimits and capabilities', () => {
  const LIMITS = 'ulimits: {nofile: {soft: 1, hard: 2}, core: -1}, cap_drop: [net_raw, CAP_KILL]';
  const withImage = (keys: string) => app(file(`image: db, ${keys}`));

  test('reach the task of an app and of a job, in any order, and survive a read-modify-write', () => {
    const [ofApp, ofJob] = [withImage(LIMITS), job(file(`run: {image: db, ${LIMITS}}`))];
    const parameters = ['ulimit=core=-1:-1', 'ulimit=nofile=1:2', 'cap-drop=KILL', 'cap-drop=NET_RAW'];
    for (const spec of [ofApp, ofJob, app(serializeApp(ofApp), ofApp), job(writeMetronomeJob(ofJob), ofJob)])
      expect(launch(spec)).toMatchObject({ parameters, bounding: undefined });
  });

  test("keep a job's resourceLimits, which Metronome's clients do not see", () => {
    const spec = job(file('run: {image: db, resourceLimits: {mem: 256}}'));
    expect(JSON.stringify(writeMetronomeJob(spec))).not.toContain('resourceLimits');
    expect(job(writeMetronomeJob(spec), spec).run.resourceLimits).toEqual({ mem: 256 });
    expect(() => job({ run: { image: 'db', mem: 512 } }, spec)).toThrow('less than the request');
  });

  test.each([
    ['NET_ADMIN', [expect.stringContaining('linux/capabilities')]],
    ['CHOWN', []],
  ])('warn about a job that adds %s only if it needs an isolator', (name, warnings) => {
    const json = { id: 'report', run: { image: 'db:1', imageSemantics: 'docker', cap_add: [name] } };
    expect(jobWarnings(json, job(json)).map(({ why }) => why)).toEqual(warnings);
  });

  test('are passed unchanged to a Docker Engine', () => {
    const spec = app(file('container: {docker: {image: db}}, cap_add: [BPF], cap_drop: [ALL]'));
    expect(launch(spec, { features: { docker: true } }).parameters).toEqual(['cap-add=BPF', 'cap-drop=ALL']);
  });

  test('request a bounding set only for capabilities beyond the default set', () => {
    const kept = launch(withImage('cap_drop: [ALL], cap_add: [CHOWN]'));
    expect(kept).toMatchObject({ bounding: undefined, parameters: expect.arrayContaining(['cap-drop=KILL']) });
    expect(kept.parameters?.join()).not.toContain('CHOWN');
    expect(launch(withImage('cap_drop: [ALL], cap_add: [NET_ADMIN]')).bounding).toEqual(['NET_ADMIN']);
    for (const added of ['NET_ADMIN', 'ALL']) {
      const { bounding, parameters } = launch(withImage(`cap_add: [${added}], cap_drop: [KILL]`));
      expect([bounding, parameters]).toEqual([expect.arrayContaining(['CHOWN', 'NET_ADMIN']), ['cap-drop=KILL']]);
      expect([bounding?.includes('KILL'), bounding?.includes('SYS_ADMIN')]).toEqual([false, added === 'ALL']);
    }
  });

  test.each([
    ['cap_drop: [NETRAW]', 'is not a capability'],
    ['cap_add: [BPF]', 'use type DOCKER'],
    ['cap_drop: [ALL], imageSemantics: mesos', 'unless the image runs as under Docker'],
    ['ulimits: {files: 1}', 'unknown resource limit'],
    ['ulimits: {nofile: {soft: -1, hard: 1}}', 'must not exceed'],
    ['ulimits: {nofile: {soft: 1}}', '"ulimits.nofile.hard" is missing'],
  ])('refuses %s', (keys, why) => {
    expect(() => withImage(keys)).toThrow(why);
  });
});
