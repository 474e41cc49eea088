/** What `why app` and the problem list say about a service that has a volume on each of three machines. */
import { describe, expect, test } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { buildAppReport, buildInstanceReports } from '../../../../src/services/http/extension/apps.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { httpCheck } from '../specs.js';
import { ProjectSimulation } from './project-simulation.js';
import { owning, project } from './volume-scenario.js';

const CHECK = httpCheck({ protocol: 'COMMAND', command: { value: 'true' }, maxConsecutiveFailures: 0 });

function file(given: Partial<AppSpec> = {}) {
  const keys = { instances: 3, constraints: [['hostname', 'UNIQUE']], healthChecks: [CHECK] } as const;
  return project([owning('db', { data: 100 }, { ...keys, ...given })]);
}

function start(given: Partial<AppSpec> = {}, agents = ['a2', 'a3'], restMs = 600_000) {
  const world = new ProjectSimulation();
  for (const id of agents) world.addAgent(id);
  // A new term gets the whole list of agents.
  world.restart();
  world.deploy(file(given));
  world.run(60);
  world.advance(restMs);
  const instanceOn = (host: string) =>
    assertPresent(
      [...world.core.view.instancesOf('/shop/db').values()].find(({ place }) => place?.host === host),
      host,
    );
  const report = () => {
    const { view } = world.core;
    const app = assertPresent(view.apps.get('/shop/db'), 'the app');
    return { ...buildAppReport(view, app, world.unixMs), instances: buildInstanceReports(view, app, world.unixMs) };
  };
  return {
    world,
    instanceOn,
    report,
    why: () => explainAppState(report()),
    symptom: () =>
      [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)].find((one) => one?.id === 'app/shop/db'),
    cutOff(host: string) {
      world.tellOf(host, { isAway: true });
      world.cluster.loseAgent(host, 'unreachable');
      world.advance(30_000);
    },
    failCheck(host: string) {
      world.cluster.update(taskIdOf(instanceOn(host)), 'TASK_RUNNING', { healthy: false });
      world.settle();
    },
    /** Stops the task, and loses the KILL, as a machine without power does. */
    killWithoutEffect(host: string) {
      const { id } = instanceOn(host);
      const { cluster } = world;
      const update = cluster.update.bind(cluster);
      cluster.update = (taskId, ...rest) => (taskId.startsWith(id) ? undefined : update(taskId, ...rest));
      world.ask({ type: 'kill', instances: [id], scale: false, wipe: false, force: false });
      world.settle();
    },
    drain(host: string) {
      const taskId = taskIdOf(instanceOn(host));
      world.tellOf(host, { isDraining: true });
      world.settle();
      world.cluster.update(taskId, 'TASK_KILLED', { reason: 'REASON_AGENT_DRAINING' });
      world.advance(120_000);
    },
  };
}

describe('a lost instance', () => {
  test('gets no command that stops or deletes anything while others are ready', () => {
    const { cutOff, why } = start();
    cutOff('a3');
    expect(why().commands).toEqual(['mesoctl agent show a3']);
    expect(why().first_step).toMatch(
      /2 other instances are ready.*"mesoctl agent gone a3" and "mesoctl volume delete shop\/db\/\w+".*stop the app, and import/,
    );
  });

  test('is restored with the app scaled to 0 if no other is ready', () => {
    const { cutOff, why } = start();
    for (const host of ['a1', 'a2', 'a3']) cutOff(host);
    expect(why().commands).toContain('mesoctl app scale shop/db 0');
  });

  test.each([1, 3])('of %i has a problem that names the restore and the deletion after agent gone', (instances) => {
    const { report, symptom, world } = start({ instances });
    world.markGone(report().instances[0]?.place?.agentId ?? '');
    world.advance(30_000);
    expect(symptom()?.advice?.text).toMatch(/^(?=.*import a backup)(?=.*volume delete shop\/db\/)(?!.*agent gone)/);
    expect(symptom()?.advice?.commands).toEqual(['mesoctl why app shop/db']);
  });

  test('stays in the explanation after a release has failed because of it', () => {
    const { cutOff, why, world } = start();
    cutOff('a3');
    expect(world.release(file({ cmd: 'serve new' }))).not.toBe('succeeded');
    expect(why().summary).toContain('its volumes are on a3, which is unreachable');
    expect(why().first_step).toContain('2 other instances are ready');
  });
});

describe('a lost member', () => {
  const MEMBERS = { hasMembers: true } as const;

  test('is replaced under its name by the advised commands', () => {
    const { cutOff, instanceOn, report, symptom, why, world } = start(MEMBERS);
    const { id } = instanceOn('a3');
    const member = report().instances.find((one) => one.id === id)?.member ?? '';
    const remove = `mesoctl volume delete shop/db/${member.at(-1)}`;
    cutOff('a3');
    expect(why().first_step).toMatch(new RegExp(`^2 other members are ready, and ${member} is(?!.*(restore|import))`));
    expect(why().commands).toEqual(['mesoctl agent show a3', 'mesoctl agent gone a3', remove]);
    world.markGone('a3');
    world.advance(30_000);
    expect(why().commands).toEqual([remove]);
    expect(symptom()?.advice).toEqual({ text: expect.stringContaining(remove), commands: ['mesoctl why app shop/db'] });
    expect(report().instances.find((one) => one.member === member)?.phase).toBe('waiting');
    world.addAgent('a4');
    world.ask({ type: 'kill', instances: [id], scale: false, wipe: true, force: false });
    world.run(60);
    expect(report().instances.find((one) => one.member === member)).toMatchObject({
      isReady: true,
      place: { host: 'a4' },
    });
  });

  test('is restored if no other is ready', () => {
    const { cutOff, why } = start(MEMBERS);
    for (const host of ['a1', 'a2', 'a3']) cutOff(host);
    expect(why().commands?.join()).toMatch(/^(?!.*volume delete).*volume import/);
  });

  test('that has no third machine is listed, and waits because of "unique"', () => {
    const { report, why } = start(MEMBERS, ['a2'], 0);
    expect(
      report()
        .instances.map(({ member, phase }) => `${member} ${phase}`)
        .sort(),
    ).toEqual(['db-0 running', 'db-1 running', 'db-2 waiting']);
    expect(why().summary).toContain('"unique: hostname"');
  });
});

describe('the start of a problem', () => {
  test('is the first loss while the app is degraded, and the last one once it is down', () => {
    const { failCheck, report, world } = start();
    const times = ['a1', 'a2', 'a3'].map((host) => {
      world.advance(60_000);
      const at = world.unixMs;
      failCheck(host);
      world.advance(45_000);
      return { at, since: report().problem?.since };
    });
    expect(times.map(({ since }) => since)).toEqual([times[0]?.at, times[0]?.at, times[2]?.at]);
  });

  test('is the disconnection of the agent, also after its task has become unreachable', () => {
    const { cutOff, report, world } = start();
    const since = world.unixMs;
    world.tellOf('a3', { isAway: true });
    world.advance(60_000);
    cutOff('a3');
    expect(report().problem).toMatchObject({ since });
  });
});

describe('a task whose stop does not finish', () => {
  test('is the cause of the problem, which begins with the stop', () => {
    const { instanceOn, killWithoutEffect, report, symptom, world } = start();
    const since = world.unixMs;
    killWithoutEffect('a3');
    world.advance(45_000);
    expect(instanceOn('a3').phase).toBe('stopping');
    expect(report().problem).toMatchObject({ since, cause: expect.stringContaining('on a3 is being stopped') });
    expect(symptom()).toBeUndefined();
    world.advance(20_000);
    expect(symptom()).toMatchObject({ agent_ids: ['a3'], advice: { text: expect.stringContaining('that machine') } });
  });

  test('is attributed to its agent once that is disconnected', () => {
    const { killWithoutEffect, symptom, world } = start();
    killWithoutEffect('a3');
    world.tellOf('a3', { isAway: true });
    world.advance(20_000);
    expect(symptom()).toMatchObject({ agent_ids: ['a3'], reason: 'its volumes are on a3, which is unreachable' });
  });
});

describe('a service with two of three machines drained', () => {
  test('is critical once the third instance fails too', () => {
    const { drain, failCheck, symptom } = start();
    drain('a1');
    drain('a2');
    expect(symptom()).toMatchObject({ code: 'degraded', severity: 'WARNING', planned: true });
    failCheck('a3');
    expect(symptom()).toMatchObject({ code: 'down', severity: 'CRITICAL', planned: undefined });
  });

  test('names the agent of an instance that waits to restart, so that the master does not exempt it either', () => {
    const { drain, instanceOn, symptom, world } = start();
    drain('a1');
    drain('a2');
    world.cluster.update(taskIdOf(instanceOn('a3')), 'TASK_FAILED');
    world.settle();
    expect(symptom()?.agent_ids?.toSorted()).toEqual(['a1', 'a2', 'a3']);
  });

  test('raises no alarm while an instance starts after the drain', () => {
    const { drain, symptom, world } = start();
    drain('a1');
    world.advance(3_600_000);
    world.tellOf('a1');
    world.run(2);
    expect(world.taskIds).toHaveLength(3);
    expect(symptom()).toBeUndefined();
  });
});
