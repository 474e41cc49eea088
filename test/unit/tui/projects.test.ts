/** Tests the rows, actions and problems of projects, with the reports of a simulated scheduler. */
import { expect, onTestFinished, test } from 'vitest';
import type { ProjectSummary } from '../../../src/services/api/projects.js';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import { findProjectProblem } from '../../../src/services/core/read/problems.js';
import { buildAppReport, buildInstanceReports } from '../../../src/services/http/extension/apps.js';
import { ProjectLoader, type ProjectSource } from '../../../src/views/control/project-loader.js';
import { appListUpdate } from '../../../src/views/control/services-updates.js';
import type { ViewClock } from '../../../src/views/control/ui-commands.js';
import { projectDetails } from '../../../src/views/fields/details/project.js';
import { serviceProblemList } from '../../../src/views/fields/health/problems.js';
import { toListedProject } from '../../../src/views/fields/services/project-rows.js';
import { FakeServices } from '../../harness/fake-services.js';
import { app, ProjectSimulation, shop } from '../../sim/services/projects/project-simulation.js';
import { FRAMEWORK, ServicesDriver } from './services-driver.js';

const version = (worker: string) => shop([app('api', 'serve'), app('worker', worker)]);

function deployed(): ProjectSimulation {
  const world = new ProjectSimulation();
  for (const worker of ['serve one', 'serve two']) world.release(version(worker));
  return world;
}

function problemsOf({ core, unixMs }: ProjectSimulation, laterMs = 0) {
  const problems = [...core.view.projects.values()].flatMap(
    (project) => findProjectProblem(project, unixMs + laterMs) ?? [],
  );
  return serviceProblemList({ problems, total: problems.length }).first;
}

test('an aborted release is no problem', () => {
  const world = deployed();
  world.deploy(version('serve three'));
  world.request({ action: 'abort' });
  expect([world.finish(), problemsOf(world)]).toEqual(['rolled-back', []]);
});

test('a failed rollback is a problem until the next release, and an automatic one for an hour', () => {
  const world = deployed();
  expect([world.release(version('crash 1')), problemsOf(world, 3_600_000)]).toEqual(['rolled-back', []]);
  expect(JSON.stringify(problemsOf(world))).toContain('was rolled back, because release 3 failed');
  world.overrides.set('serve one', 'crash 0');
  world.request({ action: 'rollback', release: 1, acceptsDataRisk: false });
  world.finish();
  expect(problemsOf(world)).toMatchObject([
    {
      link: { table: 'projects', key: 'shop' },
      severity: 'bad',
      cause: expect.stringMatching(/worker.*status 1/),
      commands: ['mesoctl why project shop'],
    },
  ]);
  world.release(version('serve three'));
  expect(problemsOf(world)).toEqual([]);
});

test.each([
  ['no task', 'serve three', []],
  ['a task that a rollback has removed', 'crash 1', ['worker']],
])('the logs of a project have each task once if its verdict names %s', async (_, command, ended) => {
  const world = new ProjectSimulation();
  world.release(shop([app('api', 'serve')]));
  world.release(version(command));
  const { view } = world.core;
  const source = {
    native: { project: async () => ({ ...world.summary, definition: {} }), releases: async () => [] },
    volumes: async () => ({ frameworkId: FRAMEWORK, volumes: [] }),
    app: async (id: string) => {
      const found = view.apps.get(id);
      if (found === undefined) return undefined;
      return {
        ...buildAppReport(view, found, world.unixMs),
        instances: buildInstanceReports(view, found, world.unixMs),
      };
    },
  } as unknown as ProjectSource;
  const loader = new ProjectLoader({ unixMs: () => world.unixMs } as ViewClock);
  const { logTasks = [] } = (await loader.load(source, 'shop', new AbortController().signal)) ?? {};
  expect(logTasks.filter(({ isLive }) => !isLive).map(({ label }) => label)).toEqual(ended);
  expect(logTasks).toHaveLength(2);
});

test('no rollback is offered during an automatic one, because it would go back two releases', () => {
  const { summary } = deployed();
  const actionsIn = (state: 'applying' | 'rolling-back') =>
    toListedProject({ ...summary, release: { ...summary.release, state } }).changes.map(({ action }) => action);
  expect([actionsIn('applying'), actionsIn('rolling-back')]).toEqual([
    ['rollback', 'abort', 'restart', 'stop'],
    ['stop'],
  ]);
});

test("a project's apps stay together at the position of the worst, without the other apps of its group", () => {
  const world = deployed();
  world.overrides.set('serve two', 'crash 0');
  world.run(20);
  const { view } = world.core;
  const driver = new ServicesDriver();
  const own = [...view.apps.values()].map((one) => buildAppReport(view, one, world.unixMs));
  driver.trouble = appListUpdate([...driver.apps.values(), ...own], 'others', FRAMEWORK, [world.summary]);
  expect(driver.press('8').text()).toMatch(/!>project shop +FAILING.*\n! {3}shop\/worker.*\n {4}shop\/api.*\n! mail/);
  expect(driver.press('a p y').takeCommands()).toContainEqual({
    kind: 'change-project',
    project: 'shop',
    change: { action: 'stop', from: 2, force: false },
  });
});

test('a service shows its image with the beginning of the pinned digest', () => {
  const { summary } = deployed();
  const images = [{ name: 'nginx:1', digest: `sha256:${'ab'.repeat(32)}` }];
  const { sections } = projectDetails({ ...summary, services: summary.services.map((one) => ({ ...one, images })) });
  expect(JSON.stringify(sections)).toContain('"nginx:1@sha256:abababababab"');
});

test('a scheduler without the native API has no projects', async () => {
  const fake = await FakeServices.start();
  onTestFinished(() => fake.close());
  fake.hasNativeApi = false;
  const address = { host: '127.0.0.1', port: Number(fake.address.split(':')[1]) };
  expect(await new ServicesClient({ address }).projects(AbortSignal.timeout(60_000))).toEqual([]);
});

const [PENDING, FAILED] = [
  { state: 'pending', message: 'project' },
  { state: 'failed', message: 'release' },
];
const CANARY = { verdict: { code: 'awaiting-promotion' } };

test.each([
  [
    {},
    {
      state: 'running',
      severity: 'normal',
      note: '',
      changes: [
        { action: 'restart', force: false },
        { action: 'stop', force: false },
      ],
    },
  ],
  [
    { stopped: true, verdict: { state: 'ok', code: 'stopped' } },
    { state: 'stopped', changes: [{ action: 'start' }] },
  ],
  [{ verdict: FAILED }, { state: 'failing' }],
  [{ verdict: PENDING }, { state: 'waiting', severity: 'waiting', note: 'project' }],
  [{ verdict: { ...PENDING, code: 'stabilizing' } }, { state: 'running' }],
  [
    { verdict: PENDING, service: { ready: 0 } },
    { state: 'down', severity: 'bad' },
  ],
  [{ verdict: PENDING, service: { ready: 0, wanted: 0 } }, { state: 'waiting' }],
  [
    { verdict: PENDING, release: { state: 'failed', verdict: FAILED } },
    { severity: 'bad', note: 'release' },
  ],
  [{ release: { state: 'rolled-back', verdict: FAILED } }, { severity: 'normal', note: 'release' }],
  [{ service: { verdict: FAILED } }, { state: 'failing', severity: 'bad' }],
  [{ service: { verdict: FAILED, kind: 'job' } }, { state: 'running' }],
  [{ service: { ready: 0 }, release: { state: 'applying' } }, { state: 'deploying' }],
  [{ service: CANARY }, { changes: [{ action: 'restart' }, { action: 'stop' }] }],
  [
    { service: CANARY, release: { state: 'applying' } },
    { changes: [{ action: 'promote' }, {}, { force: true }, { force: true }] },
  ],
  [{ rollback_to: 1 }, { changes: [{ action: 'rollback', from: 2, release: 1, accept_data_risk: false }, {}, {}] }],
])('a project with %j is listed with %j', (scenario, expected) => {
  const { release, service, ...fields } = scenario as { release?: object; service?: object };
  const verdict = { state: 'ok' };
  const project = {
    verdict,
    release: { number: 2, state: 'succeeded', verdict, ...release },
    services: [{ kind: 'app', ready: 1, wanted: 1, verdict, ...service }],
    ...fields,
  };
  expect(toListedProject(project as unknown as ProjectSummary)).toMatchObject(expected);
});
