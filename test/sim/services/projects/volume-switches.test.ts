/** A service that a release moves off a volume stops before a job that it needs mounts that volume. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { pick } from '../operator/scenario.js';
import { app, job } from './project-simulation.js';
import { AFTER, BEFORE, COPY, copier, fileOf, MOVED_DB, NEW, OLD, SwitchScenario, server } from './switch-scenario.js';

const CRASH = 'crash 5 copy';

function play(file = AFTER, first = BEFORE, prune: string[] = []) {
  const shop = new SwitchScenario(first);
  shop.begin(file, prune);
  return { shop, state: shop.finish(), timeline: shop.timeline };
}

function whileCopying(file = AFTER, cmd = COPY): SwitchScenario {
  const shop = new SwitchScenario();
  shop.begin(file);
  shop.runUntilStarted(cmd);
  return shop;
}

describe('a service that moves off the volume of a job that it needs', () => {
  it('has exited before the job starts, and starts on the new volume after it', () => {
    expect(play()).toMatchObject({ state: 'succeeded', timeline: [OLD, COPY, NEW] });
  });

  it('is reported as stopped for the job, and not as modified', () => {
    const { modified, release } = whileCopying().world.summary;
    expect(modified).toBe(false);
    expect(release.services.find(({ name }) => name === 'db')?.message).toBe('shop/db is stopped for copy.');
  });

  it('serves until the job is due', () => {
    const prepare = copier('exit 5 prepare', 'prepare', {}, []);
    const { timeline } = play(fileOf([prepare, copier(COPY, 'copy', { prepare: 'succeeded' }), MOVED_DB]));
    expect(timeline).toEqual([OLD, `exit 5 prepare + ${OLD}`, OLD, COPY, NEW]);
  });

  it('stops for a job that it needs through another job', () => {
    const load = copier('exit 5 load', 'load', { copy: 'succeeded' }, ['new']);
    const { timeline } = play(fileOf([copier(), load, server('db', 'new', { load: 'succeeded' })]));
    expect(timeline).toEqual([OLD, COPY, 'exit 5 load', NEW]);
  });

  it('stops and waits for a job that it needs through an unchanged app', () => {
    const first = fileOf([app('gate', 'serve gate'), server('db', 'old')]);
    const gate = app('gate', 'serve gate', { copy: 'succeeded' });
    const shop = new SwitchScenario(first);
    shop.begin(fileOf([copier(), gate, server('db', 'new', { gate: 'ready' })]));
    shop.runUntilStarted(COPY);
    expect(shop.world.steps.db).toBe('waiting');
    expect(shop.finish()).toBe('succeeded');
    const { timeline } = shop;
    expect(timeline.flatMap((one) => one.split(' + serve gate')[0]).filter((one) => one !== 'serve gate')).toEqual([
      OLD,
      COPY,
      NEW,
    ]);
  });

  it('stops together with the other services that leave, while one that keeps the volume serves', () => {
    const first = fileOf(['db', 'keeper', 'standby'].map((name) => server(name, 'old')));
    const others = [server('keeper', 'old', { copy: 'succeeded' }), server('standby', 'new', { db: 'ready' })];
    const { state, timeline } = play(fileOf([copier(), MOVED_DB, ...others]), first);
    expect(state).toBe('succeeded');
    expect(timeline.filter((one) => one.includes(COPY))).toEqual([`${COPY} + serve keeper on old`]);
  });

  it('serves during a job that does not mount its old volume', () => {
    const { timeline } = play(fileOf([copier(COPY, 'copy', {}, ['new']), MOVED_DB]));
    expect(timeline).toEqual([OLD, `${COPY} + ${OLD}`, OLD, NEW]);
  });

  it('stops for a job that mounts the parent of its host path', () => {
    const mounting = (hostPath: string): Pick<AppSpec, 'container'> => ({
      container: { type: 'MESOS', volumes: [{ containerPath: '/data', hostPath, mode: 'RW' }] },
    });
    const copy = job('copy', COPY, {}, { run: { ...copier(COPY, 'copy', {}, []).spec.run, ...mounting('/srv/pg/') } });
    const first = fileOf([app('db', OLD, {}, mounting('/srv/pg/1'))]);
    const { timeline } = play(fileOf([copy, app('db', NEW, { copy: 'succeeded' }, mounting('/srv/pg/17'))]), first);
    expect(timeline).toEqual([OLD, COPY, NEW]);
  });

  it('stops under its old name if the release renames it', () => {
    const named = (name: string, volume: string, needs = {}) => {
      const sharedVolumes = [{ volume: `shop:${volume}`, containerPath: 'data', mode: 'RW' }] as const;
      const service = server(name, volume, needs, 'serve db');
      return { ...service, spec: { ...service.spec, sharedVolumes } } as typeof service;
    };
    const broken = app('web', 'no-image web', { db17: 'ready' });
    const file = fileOf([copier(), named('db17', 'new', { copy: 'succeeded' }), broken]);
    const { shop, timeline } = play(file, fileOf([named('db', 'old')]), ['db']);
    expect(timeline.slice(0, 3)).toEqual(['serve db', COPY, expect.stringContaining('serve db')]);
    // The rollback does not return to the data from before the switch.
    expect(shop.tasks).toHaveLength(1);
    expect(shop.world.steps).toMatchObject({ db17: 'kept', db: 'kept' });
  });

  it.each([
    ['before', 0],
    ['during', 2],
  ])('holds the job back if its agent becomes unreachable %s the stop', (_, seconds) => {
    const shop = new SwitchScenario(fileOf([copier(), server('db', 'old')]));
    const agentId = shop.copyOf('old')?.place.agentId ?? '';
    const lose = () => shop.world.cluster.loseAgent(agentId, 'unreachable');
    if (seconds === 0) lose();
    expect(shop.begin(AFTER)).toMatchObject({ type: 'release', isNew: true });
    shop.run(seconds);
    lose();
    shop.run(20);
    expect(shop.world.core.jobs.runsOf('shop.copy')).toEqual([]);
    expect(shop.world.summary.verdict.message).toContain('unreachable');
    shop.world.cluster.returnAgent(agentId);
    expect(shop.finish()).toBe('succeeded');
    expect(shop.timeline.filter((one) => one.includes(COPY) && one.includes(OLD))).toEqual([]);
  });
});

describe('a service that has stopped for a job', () => {
  it.each([
    ['rollback', 'rolled-back'],
    ['pause', 'failed'],
    ['none', 'failed'],
  ] as const)('returns to its old volume if the job fails with on_failure: %s', (onFailure, state) => {
    const result = play(fileOf([copier(CRASH), MOVED_DB], onFailure));
    expect(result).toMatchObject({ state, timeline: [OLD, CRASH, OLD] });
    expect(result.shop.world.summary.modified).toBe(false);
  });

  it('returns only after the job has ended if another service fails the release', () => {
    const shop = whileCopying(fileOf([copier('exit 25'), MOVED_DB, app('web', 'crash 1')], 'none'), 'exit 25');
    shop.runUntil(() => shop.world.summary.release.state === 'failed');
    expect(shop.world.commands).toContain('exit 25');
    shop.finish();
    expect(shop.timeline.filter((one) => one.includes('exit 25') && one.includes(OLD))).toEqual([]);
    expect(shop.world.commands).toContain(OLD);
  });

  it.each([
    ['an abort', { action: 'abort' }],
    ['a rollback', { action: 'rollback', acceptsDataRisk: false }],
    ['a restart', { action: 'restart' }],
    ['the earlier file', { action: 'deploy', spec: BEFORE, prune: ['copy'], isStopped: false }],
  ] as const)('returns after the job has ended when %s interrupts the release', (_, request) => {
    const shop = whileCopying();
    expect(shop.request(request)).toMatchObject({ type: 'release' });
    shop.finish();
    expect(shop.timeline).toEqual([OLD, COPY, OLD]);
  });

  it.each([
    [false, /restarts automatically/],
    [true, /irreversible/],
  ])('gets no advice to scale it up, with irreversible: %s', (isIrreversible, advice) => {
    const { services } = whileCopying(fileOf([{ ...copier(), isIrreversible }, MOVED_DB])).world.summary;
    expect(services.find(({ name }) => name === 'db')?.verdict).toMatchObject({
      advice: expect.stringMatching(advice),
      try: ['mesoctl why project shop'],
    });
  });

  it.each([
    ['rollback', 'rolled-back'],
    ['none', 'failed'],
  ] as const)('keeps its old volume if it is scaled up during the job, with on_failure: %s', (onFailure, state) => {
    const file = fileOf([copier(), MOVED_DB], onFailure);
    const shop = whileCopying(file);
    const db = shop.world.core.view.apps.get('/shop/db');
    const change = { id: '/shop/db', spec: { ...(db?.spec as AppSpec), instances: 1 }, basedOn: db?.version };
    expect(shop.ask({ type: 'apps', apps: [change], force: false }).type).toBe('deployed');
    expect(shop.finish()).toBe(state);
    expect(shop.world.summary.release.verdict.message).toContain('shop/db was started on shop:old');
    expect(shop.world.started).not.toContain(NEW);
    shop.begin(file);
    expect([shop.finish(), ...shop.timeline.slice(-3)]).toEqual(['succeeded', OLD, COPY, NEW]);
  });

  it('stays stopped with its project, and starts with it', () => {
    const shop = whileCopying();
    shop.request({ action: 'stop' });
    shop.finish();
    expect(shop.world.commands).toEqual([]);
    shop.request({ action: 'start' });
    shop.finish();
    expect(shop.timeline).toEqual([OLD, COPY, OLD]);
  });

  it('uses the results of the job in a release that supersedes the first', () => {
    const shop = whileCopying();
    shop.begin({ ...AFTER, labels: { try: '2' } });
    expect([shop.finish(), ...shop.timeline]).toEqual(['succeeded', OLD, COPY, NEW]);
    expect(shop.world.started.filter((one) => one === COPY)).toHaveLength(1);
  });

  it('gets new results from each job if it has served from its old volume since they ran', () => {
    const load = (cmd: string) => copier(cmd, 'load', { copy: 'succeeded' }, ['new']);
    const file = fileOf([copier(), load('exit 5 load'), server('db', 'new', { load: 'succeeded' })]);
    const shop = whileCopying(file, 'exit 5 load');
    shop.request({ action: 'abort' });
    shop.finish();
    shop.begin(file);
    shop.finish();
    expect(shop.timeline).toEqual([OLD, COPY, 'exit 5 load', OLD, COPY, 'exit 5 load', NEW]);
  });

  it('gets new results if it has served since the run, and has then stopped for another version of the job', () => {
    const shop = whileCopying();
    shop.request({ action: 'abort' });
    shop.finish();
    shop.begin(fileOf([copier(CRASH), MOVED_DB]));
    shop.begin(AFTER);
    shop.finish();
    expect(shop.timeline).toEqual([OLD, COPY, OLD, COPY, NEW]);
  });

  it('returns to what it wrote on the new volume without another run, after the earlier file was deployed', () => {
    const { shop } = play();
    for (const file of [BEFORE, AFTER]) {
      shop.begin(file);
      shop.finish();
    }
    expect(shop.timeline).toEqual([OLD, COPY, NEW, OLD, NEW]);
  });

  it.each(['rollback', 'none'] as const)(
    'stays stopped after an indirect irreversible job with on_failure: %s, until the risk is accepted',
    (onFailure) => {
      const load = copier('exit 5 load', 'load', { copy: 'succeeded' }, ['new']);
      const db = server('db', 'new', { load: 'succeeded' });
      const { shop, state } = play(fileOf([{ ...copier(CRASH), isIrreversible: true }, load, db], onFailure));
      shop.request({ action: 'rollback', acceptsDataRisk: false });
      shop.finish();
      expect([state, ...shop.timeline]).toEqual(['failed', OLD, CRASH]);
      shop.request({ action: 'rollback', release: 1, acceptsDataRisk: true });
      expect([shop.finish(), ...shop.timeline]).toEqual(['succeeded', OLD, CRASH, OLD]);
    },
  );
});

describe.each([
  [COPY, 'rollback', NEW],
  [CRASH, 'none', OLD],
] as const)('a switch by the job "%s" with on_failure: %s', (cmd, onFailure, last) => {
  it('has the same course if the scheduler crashes before any one effect', () => {
    for (let effects = 1, hasCrashed = true; hasCrashed; effects++) {
      let left = Number.POSITIVE_INFINITY;
      const crashes = ({ kind }: { kind: string }) => kind !== 'log' && kind !== 'publish' && --left === 0;
      const shop = new SwitchScenario(BEFORE, { crashes });
      left = effects;
      shop.begin(fileOf([copier(cmd), MOVED_DB], onFailure));
      shop.finish();
      expect(shop.timeline, `crash before effect ${effects}`).toEqual([OLD, cmd, last]);
      hasCrashed = left <= 0;
    }
  });
});

it('never runs the job next to the database, or the new database on outdated results, under random requests', () => {
  for (let seed = 1; seed <= Number(process.env.MESOCTL_SEEDS ?? 30); seed++) {
    const random = seededRandom(seed);
    const onFailure = pick(random, ['rollback', 'none'] as const);
    const shop = new SwitchScenario();
    const deploy = (cmd: string) => () => shop.begin(fileOf([copier(cmd), MOVED_DB], onFailure));
    const actions = [
      ...[COPY, COPY, CRASH].map(deploy),
      ...(['abort', 'restart', 'stop', 'start'] as const).map((action) => () => shop.request({ action })),
      () => shop.request({ action: 'rollback', acceptsDataRisk: false }),
      () => shop.begin(BEFORE, ['copy']),
      () => shop.world.restart(),
    ];
    for (let left = 12; left > 0 && !shop.world.started.includes(NEW); left--) {
      pick(random, actions)();
      shop.world.settle();
      shop.run(pick(random, [0, 1, 2, 4, 6, 9]));
    }
    deploy(COPY)();
    expect(shop.finish(), `seed ${seed}`).toBe('succeeded');
    const course = shop.timeline.slice(
      0,
      shop.timeline.findIndex((one) => one.includes(NEW)),
    );
    expect(
      course.filter((one) => one.includes(' + ')),
      `seed ${seed}`,
    ).toEqual([]);
    expect(course.slice(course.lastIndexOf(OLD)), `seed ${seed}`).toContain(COPY);
    expect(shop.world.commands, `seed ${seed}`).toEqual([NEW]);
  }
});
