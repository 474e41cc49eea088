/** A project's service returns to the agents where it has written to host paths, or its move is a problem. */
import { describe, expect, test } from 'vitest';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import type { ApiRequest } from '../../../../src/services/http/api-request.js';
import { showApp } from '../../../../src/services/http/extension/apps.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { collectTaskWarnings } from '../../../../src/views/fields/services/task-warnings.js';
import { residentSpec } from '../resident-simulation.js';
import { app } from './project-simulation.js';
import { project, sharing, VolumeScenario } from './volume-scenario.js';

const STOP_FIRST = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
const START_FIRST = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
const pinnedTo = (hosts: string) => ({ constraints: [['hostname', 'LIKE', hosts]] }) as const;
const mounting = (hostPath: string, mode: 'RO' | 'RW' = 'RW') =>
  ({ container: { type: 'MESOS', volumes: [{ containerPath: '/data', hostPath, mode }] } }) as const;
const db = (given: Partial<AppSpec> = {}, name = 'db') =>
  app(name, 'serve', {}, { upgradeStrategy: STOP_FIRST, ...mounting('/srv/pg'), ...given });

function withOwnVolume(given: Partial<AppSpec> = {}) {
  const { container, unreachableStrategy } = residentSpec('/any', {}, { volumes: { wal: 10 } });
  const volumes = [...(container?.volumes ?? []), ...mounting('/srv/pg').container.volumes];
  return project([db({ container: { type: 'MESOS', volumes }, unreachableStrategy, ...given })]);
}

/** Starts the service on a2 without pinning it. Placement would otherwise prefer a1. */
function start(given: Partial<AppSpec> = {}): VolumeScenario {
  const scenario = new VolumeScenario();
  scenario.deploy(project([db({ ...given, ...pinnedTo('a2') })]));
  scenario.deploy(project([db(given)]));
  return scenario;
}

function problemOf({ world: { core, unixMs } }: VolumeScenario) {
  const found = core.view.apps.get('/shop/db');
  return found && appStatusOf(core.view, found, unixMs).problem;
}

/** Returns the lowest and the highest number of tasks during a deployment. */
function countTasksDuring(scenario: VolumeScenario, spec: ReturnType<typeof project>, prune: string[] = []) {
  const { world } = scenario;
  const counts: number[] = [];
  const accept = world.cluster.accept.bind(world.cluster);
  world.cluster.accept = (...args) => {
    counts.push(scenario.tasks.length);
    accept(...args);
    counts.push(scenario.tasks.length);
  };
  scenario.deploy(spec, { prune });
  return [Math.min(...counts), Math.max(...counts)];
}

describe('a service with a writable host path', () => {
  test.each<[string, (scenario: VolumeScenario) => void]>([
    ['a restart', (scenario) => scenario.release({ action: 'restart' })],
    ['a crash', ({ world }) => world.cluster.update(world.taskIds[0] ?? '', 'TASK_FAILED')],
    [
      'a stop and a takeover',
      (scenario) => {
        scenario.release({ action: 'stop' });
        scenario.world.restart();
        scenario.release({ action: 'start' });
      },
    ],
    [
      'the deletion of its project',
      (scenario) => {
        scenario.request({ action: 'delete', deletesVolumes: false });
        scenario.rest();
        scenario.world.restart();
        scenario.deploy(project([db()]));
      },
    ],
    [
      'a scale-up, a crash of the first instance and a scale-down',
      (scenario) => {
        const [first = ''] = scenario.world.taskIds;
        scenario.deploy(project([db({ instances: 2 })]));
        scenario.world.cluster.update(first, 'TASK_FAILED');
        scenario.rest();
        expect(scenario.tasks).toEqual(['db a1', 'db a2']);
        scenario.deploy(project([db()]));
      },
    ],
    [
      'the addition of a shared volume',
      (scenario) => scenario.deploy(project([sharing('db', ['wal'], mounting('/srv/pg'))], { wal: 10 })),
    ],
    ['the addition of a per-instance volume', (scenario) => scenario.deploy(withOwnVolume())],
  ])('stays on its agent after %s', (_, act) => {
    const scenario = start();
    act(scenario);
    scenario.rest();
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a2'], undefined]);
  });

  test.each([mounting('/srv/pg', 'RO'), mounting('/var/run/docker.sock'), mounting('/etc/localtime')])(
    'differs from one with %j, which may move',
    (mount) => {
      const scenario = start(mount);
      expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a1'], undefined]);
    },
  );

  test('keeps each replica on its agent, unless a new constraint forbids that', () => {
    const scenario = start({ instances: 2 });
    expect(scenario.tasks).toEqual(['db a2', 'db a2']);
    scenario.deploy(project([db({ instances: 2, constraints: [['hostname', 'UNIQUE']] })]));
    expect(scenario.tasks).toEqual(['db a1', 'db a2']);
  });

  test.each([
    { cpus: 1, counts: [1, 2] },
    { cpus: 3, counts: [0, 1] },
  ])('stops its predecessor first only if both do not fit: $cpus CPUs', ({ counts, cpus }) => {
    const given = { cpus, upgradeStrategy: START_FIRST };
    const scenario = start(given);
    expect(countTasksDuring(scenario, project([db({ ...given, cmd: 'serve 2' })]))).toEqual(counts);
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a2'], undefined]);
  });

  test('hands the path to its new name, and stops first', () => {
    const scenario = start();
    expect(countTasksDuring(scenario, project([db({}, 'pg')]), ['db'])).toEqual([0, 1]);
    expect(scenario.tasks).toEqual(['pg a2']);
  });

  test('returns to a machine that has a new agent id', () => {
    const scenario = start();
    scenario.world.markGone('a2');
    scenario.world.run(20);
    expect(scenario.obstacleOf('db')?.cause).toContain('for a2, where its host path');
    scenario.world.cluster.addAgent('a3', 4);
    scenario.world.tellOf('a3', { host: 'a2' });
    scenario.rest();
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a3'], undefined]);
  });

  test('moves without a problem if the operator pins it elsewhere', () => {
    const scenario = start();
    scenario.deploy(project([db(pinnedTo('a1'))]));
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a1'], undefined]);
  });

  test('has a problem if another constraint excludes its agent', () => {
    const scenario = start();
    scenario.deploy(project([db({ constraints: [['@agent', 'UNLIKE', 'a2']] })]));
    expect([scenario.tasks, problemOf(scenario)?.code]).toEqual([['db a1'], 'data-left-behind']);
  });

  test('moves if its agent is gone, which is a problem until its next release', () => {
    const scenario = start();
    scenario.world.markGone('a2');
    scenario.rest();
    scenario.world.restart();
    scenario.deploy(project([db(), app('web', 'serve')]));
    expect(scenario.tasks).toEqual(['db a1', 'web a1']);
    expect(problemOf(scenario)).toMatchObject({
      code: 'data-left-behind',
      cause: expect.stringMatching(/^a2 .* on a1 .*\/srv\/pg/),
    });
    scenario.release({ action: 'restart' });
    expect(problemOf(scenario)).toBeUndefined();
  });

  test('warns that its stop is unconfirmed until its agent returns', () => {
    const scenario = start();
    const { world } = scenario;
    const listWarnings = () => {
      const request = { permissions: { maySee: () => true }, services: world.core } as unknown as ApiRequest;
      return collectTaskWarnings(JSON.parse(String(showApp(request, '/shop/db').body))).map(({ message }) => message);
    };
    world.cluster.loseAgent('a2', 'unreachable');
    world.tellOf('a2', { isAway: true, isUnreachable: true });
    scenario.release({ action: 'stop' });
    expect(listWarnings()).toEqual([expect.stringMatching(/^The stop is unconfirmed: a task may still run on a2,/)]);
    world.tellOf('a2');
    world.cluster.returnAgent('a2');
    scenario.rest();
    expect(listWarnings()).toEqual([]);
  });

  test('creates the volumes of all its replicas on their agent', () => {
    const scenario = start({ instances: 2 });
    scenario.deploy(withOwnVolume({ instances: 2 }));
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a2', 'db a2'], undefined]);
  });

  test('moves with a problem if its agent has no room for it and a new volume', () => {
    const scenario = start();
    scenario.world.addAgent('a3', 8);
    scenario.deploy(withOwnVolume({ cpus: 6 }));
    expect([scenario.tasks, problemOf(scenario)?.code]).toEqual([['db a3'], 'data-left-behind']);
  });

  test('moves if its agent has no room, and does not return to the outdated directory', () => {
    const scenario = start();
    scenario.world.addAgent('a3', 8);
    scenario.deploy(project([db({ cpus: 6 })]));
    expect([scenario.tasks, problemOf(scenario)?.code]).toEqual([['db a3'], 'data-left-behind']);
    scenario.deploy(project([db()]));
    expect(scenario.tasks).toEqual(['db a3']);
  });
});

describe('a service that ran on a2 after a restored snapshot', () => {
  const onA2 = project([db(pinnedTo('a2'))]);

  function restore(inSnapshot: typeof onA2 | undefined, later = (scenario: VolumeScenario) => scenario.deploy(onA2)) {
    const scenario = new VolumeScenario();
    const { world } = scenario;
    world.clusterId = 'first';
    world.restart();
    world.settle();
    if (inSnapshot !== undefined) scenario.deploy(inSnapshot);
    const snapshot = new Map(world.stored);
    later(scenario);
    world.stored.clear();
    for (const [key, record] of snapshot) world.stored.set(key, record);
    world.clusterId = 'second';
    world.restoreCount++;
    world.restart();
    scenario.rest();
    // The next scheduler no longer finds the tasks.
    world.restart();
    return scenario;
  }

  test.each([
    ['no project', undefined],
    ['no instance', project([db({ instances: 0 })])],
    ['no host path', project([db(mounting('/srv/pg', 'RO'))])],
    ['another home', project([db()])],
  ])('returns there without a problem if the snapshot has %s', (_, inSnapshot) => {
    const scenario = restore(inSnapshot);
    scenario.deploy(project([db()]));
    expect([scenario.tasks, problemOf(scenario)?.summary]).toEqual([['db a2'], undefined]);
    expect(scenario.world.core.view.hasForgottenTask('/shop/db')).toBe(false);
  });

  test('gets its first shared volume there', () => {
    const scenario = restore(undefined);
    scenario.deploy(project([sharing('db', ['wal'], mounting('/srv/pg'))], { wal: 10 }));
    expect(scenario.tasks).toEqual(['db a2']);
  });

  test('starts on another host that the operator names', () => {
    const scenario = restore(project([db()]));
    scenario.deploy(project([db(pinnedTo('a1'))]));
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a1'], undefined]);
  });

  test('keeps its first home if that task was a second instance', () => {
    const scenario = restore(project([db()]), (one) => one.deploy(project([db({ instances: 2 })])));
    scenario.deploy(project([db({ cpus: 0.2 })]));
    expect([scenario.tasks, problemOf(scenario)]).toEqual([['db a1'], undefined]);
  });

  test('reports its data there if the agent returns too late', () => {
    const scenario = restore(undefined, (one) => {
      one.deploy(onA2);
      one.world.cluster.loseAgent('a2', 'unreachable');
    });
    scenario.deploy(project([db()]));
    scenario.world.cluster.returnAgent('a2');
    scenario.rest();
    expect([scenario.tasks, problemOf(scenario)?.summary]).toEqual([['db a1'], 'has moved away from its data on a2']);
  });
});
