/** Problems and advice describe the project as it is now, and their commands lead to a running project. */
import { describe, expect, test } from 'vitest';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { formatProblemMetrics } from '../../../../src/services/http/metrics/problem-metrics.js';
import { DEFAULT_RELEASE_SETTINGS } from '../../../../src/services/spec/project-spec.js';
import { findAdviceActions } from '../../../../src/views/fields/health/advice-actions.js';
import { causeOf } from '../../../../src/views/fields/services/project-rows.js';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';
import { owning, project, sharing, VolumeScenario } from './volume-scenario.js';

function symptomsOf({ core, unixMs }: ProjectSimulation) {
  return [...generateSymptoms(core.view, core.jobs, unixMs)].flatMap((one) => one ?? []);
}

describe('a failed migration', () => {
  const file = (cmd: string, onFailure = DEFAULT_RELEASE_SETTINGS.onFailure) =>
    shop([job('migrate', cmd), app('web', 'serve web', { migrate: 'succeeded' })], {
      release: { ...DEFAULT_RELEASE_SETTINGS, onFailure },
    });
  const problemsOf = (world: ProjectSimulation) => symptomsOf(world).map(({ code, id }) => `${id} ${code}`);
  const FAILED = 'job/shop.migrate run-failed';

  function deployed() {
    const world = new ProjectSimulation();
    expect(world.release(file('exit 1 first'))).toBe('succeeded');
    return world;
  }

  test('is reported only as the cause of the rollback once its release is rolled back', () => {
    const world = deployed();
    expect(world.release(file('crash 1'))).toBe('rolled-back');
    expect(world.deploy(file('exit 1 first'))).toMatchObject({ isNew: false });
    expect(symptomsOf(world)).toMatchObject([
      { id: 'project/shop', severity: 'WARNING', reason: expect.stringContaining('shop.migrate failed') },
    ]);
  });

  test('stays in the metrics after an automatic rollback, so that its alert fires', async () => {
    const world = deployed();
    expect(world.release(file('crash 1'))).toBe('rolled-back');
    const { jobs, view } = world.core;
    expect(await formatProblemMetrics(view, { jobs, maySee: () => true }, world.unixMs)).toMatch(
      /^mesoctl_services_job_problem\{job_id="shop\.migrate",.*problem="run-failed"\} 1$/m,
    );
  });

  test('does not return as a problem while the next migration runs', () => {
    const world = deployed();
    world.release(file('crash 1'));
    world.deploy(file('exit 20 second'));
    world.run(5);
    expect(problemsOf(world)).toEqual([]);
  });

  test('is a problem until the operator rolls its release back', () => {
    const world = deployed();
    expect(world.release(file('crash 1', 'none'))).toBe('failed');
    expect(problemsOf(world)).toEqual([FAILED]);
    world.request({ action: 'rollback', acceptsDataRisk: false });
    expect([world.finish(), problemsOf(world)]).toEqual(['succeeded', []]);
  });

  test('stays a problem if the project is only stopped', () => {
    const world = deployed();
    world.release(file('crash 1', 'none'));
    world.request({ action: 'stop' });
    expect([world.finish(), problemsOf(world)]).toEqual(['succeeded', [FAILED]]);
  });

  test('is a problem if no release has started its run', () => {
    const world = deployed();
    world.release(file('crash 1'));
    world.overrides.set('exit 1 first', 'crash 1');
    world.submitJobChange({ type: 'run-job', jobId: 'shop.migrate' });
    world.run(5);
    expect(problemsOf(world)).toContain(FAILED);
  });
});

describe('a release that was rolled back', () => {
  const file = (cmd: string) => shop([app('web', cmd)]);

  function rolledBack(isStopped: boolean) {
    const world = new ProjectSimulation();
    world.release(file('serve web'));
    if (isStopped) world.request({ action: 'stop' });
    world.finish();
    expect(world.release(file('crash 1'))).toBe('rolled-back');
    world.run(120);
    return world;
  }

  test('says that the project is stopped again, and how to start it', () => {
    const world = rolledBack(true);
    expect(world.commands).toEqual([]);
    expect(JSON.stringify([symptomsOf(world), world.summary])).not.toContain('runs again');
    // The master shows the advice of the first symptom, which may be any of these.
    expect(symptomsOf(world).map(({ id }) => id)).toContain('project/shop');
    for (const { advice } of symptomsOf(world)) expect(advice?.commands).toContain('mesoctl project start shop');
    expect(symptomsOf(world).at(-1)?.title).toMatch(/is stopped again/);
    expect(causeOf(world.summary)).toMatchObject({
      message: expect.stringMatching(/rolled back.*is stopped again/),
      try: expect.arrayContaining(['mesoctl project start shop']),
    });
    world.request({ action: 'start' });
    expect([world.finish(), world.commands]).toEqual(['succeeded', ['serve web']]);
  });

  test('does not advise starting a project that runs', () => {
    const world = rolledBack(false);
    expect(JSON.stringify([symptomsOf(world), causeOf(world.summary)])).not.toMatch(/project start|is stopped/);
  });
});

describe('a shared volume that does not fit on the agent of its services', () => {
  const move = (name: string) => `mesoctl volume export ${name} | mesoctl volume import ${name} --agent AGENT`;

  function blocked(wanted: ReturnType<typeof project>, first: typeof wanted) {
    const scenario = new VolumeScenario();
    scenario.deploy(first);
    scenario.request({ action: 'deploy', spec: wanted, prune: [] });
    scenario.rest();
    return scenario;
  }

  test('grows after the advised move of all volumes that are mounted with it', () => {
    const pinned = (name: string, volumes: string[]) =>
      sharing(name, volumes, { constraints: [['hostname', 'UNLIKE', 'a2']] });
    const services = [pinned('db', ['data']), pinned('web', ['data', 'files']), pinned('wiki', ['pages'])];
    const wanted = project(services, { data: 900, files: 50, pages: 500 });
    const scenario = blocked(wanted, project(services, { data: 100, files: 50, pages: 500 }));
    const { advice, try: commands } = scenario.world.summary.verdict;
    expect(advice).not.toContain('Upgrade');
    expect(commands).toEqual([
      'mesoctl agent list',
      'mesoctl project stop shop',
      move('shop:files'),
      move('shop:data'),
      'mesoctl project deploy',
    ]);
    expect(findAdviceActions(commands)).toEqual([]);
    scenario.world.addAgent('a3');
    expect(scenario.world.request({ action: 'stop' })).toMatchObject({ type: 'release' });
    scenario.world.finish();
    for (const name of ['files', 'data']) scenario.moveVolume(name, 'a3');
    scenario.deploy(wanted);
    expect([scenario.copyOf('data')?.size, scenario.tasks]).toEqual([900, ['db a3', 'web a3', 'wiki a1']]);
  });

  test('also gets that advice if it is new', () => {
    const wanted = project([sharing('db', ['data', 'wal'])], { data: 100, wal: 950 });
    const scenario = blocked(wanted, project([sharing('db', ['data'])], { data: 100 }));
    expect(scenario.world.summary.verdict.try).toContain(move('shop:data'));
  });

  test("moves with the services' own volumes", () => {
    const { sharedVolumes } = sharing('db', ['data']).spec as never;
    const file = (data: number) => project([owning('db', { log: 10 }, { sharedVolumes })], { data });
    const commands = blocked(file(5000), file(100)).world.summary.verdict.try;
    expect(commands.slice(2, -1)).toEqual([move('shop:data'), expect.stringMatching(/import shop\/db\/\w+ --agent/)]);
  });
});

test("an instance's volume that cannot grow gets the commands that move it", () => {
  const scenario = new VolumeScenario();
  scenario.deploy(project([owning('db', { data: 100 })]));
  scenario.request({ action: 'deploy', spec: project([owning('db', { data: 5000 })]), prune: [] });
  scenario.rest();
  expect(scenario.obstacleOf('db')?.advice?.commands).toEqual([
    'mesoctl agent list',
    'mesoctl app scale shop/db 0 --force',
    expect.stringMatching(/^mesoctl volume export (shop\/db\/\w+) \| mesoctl volume import \1 --agent AGENT$/),
    'mesoctl app scale shop/db 1',
  ]);
});

test('a lost volume that is excluded from the backup is imported, and the others are restored', () => {
  const scenario = new VolumeScenario();
  const backup = { secret: 'shop/backup', max_pause: '30s', exclude: ['cache'] };
  scenario.deploy({ ...project([sharing('db', ['data', 'cache'])], { data: 10, cache: 10 }), backup });
  scenario.world.markGone(scenario.copyOf('data')?.place.agentId ?? '');
  scenario.rest();
  expect(scenario.world.summary.verdict.try.filter((one) => one.includes(' volume '))).toEqual([
    'mesoctl volume restore shop:data --agent AGENT',
    'mesoctl volume import shop:cache FILE --agent AGENT',
  ]);
});
