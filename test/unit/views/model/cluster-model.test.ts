import { describe, expect, it } from 'vitest';
import type { ClusterModel } from '../../../../src/views/model/cluster-model.js';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { replaceControlChars } from '../../../../src/views/text/width.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { ClusterStream } from '../../../bench/cluster-stream.js';
import { info } from './fixtures.js';

const START = 1_790_000_000;

/** Drives a model with events and a manual clock. */
class ModelDriver {
  readonly model: ClusterModel = createClusterModel();
  now = START;

  send(event: Omit<api.Event, 'time'>): this {
    this.model.apply({ ...event, time: this.now }, this.now * 1000);
    return this;
  }

  sync(snapshot: api.Event_Snapshot = {}, more: Partial<api.Response_Info> = {}): this {
    this.send({ type: 'SUBSCRIBED', subscribed: { info: { ...info, ...more }, heartbeat_interval_seconds: 1 } });
    return this.send({ type: 'SNAPSHOT', snapshot }).send({ type: 'SNAPSHOT_END' });
  }

  tasks(...tasks: api.Task[]): this {
    return this.send({ type: 'TASKS_UPDATED', tasks_updated: tasks });
  }

  agent(reason: api.Event_AgentsUpdated_Reason, ...agents: api.Agent[]): this {
    return this.send({ type: 'AGENTS_UPDATED', agents_updated: { reason, agents } });
  }

  framework(reason: api.Event_FrameworksUpdated_Reason, ...frameworks: api.Framework[]): this {
    return this.send({ type: 'FRAMEWORKS_UPDATED', frameworks_updated: { reason, frameworks } });
  }

  after(seconds: number): this {
    this.now += seconds;
    this.model.tick(this.now * 1000);
    return this;
  }

  /** Returns the rows of a table that need attention, with their notes. */
  flagged(table: 'tasks' | 'offers' | 'roles'): readonly string[] {
    const view = this.model.tables[table].open({ filter: table === 'tasks' ? 'severity!=normal' : 'severity=bad' });
    const rows = view.window(0, view.size).map(({ key, note }) => `${key} ${note}`);
    view.close();
    return rows.sort();
  }

  log(): readonly string[] {
    return this.model.events.map(({ text }) => text);
  }
}

function agent(id: string, more: Partial<api.Agent> = {}): api.Agent {
  return { agent_id: { value: id }, state: 'ACTIVE', since: START, hostname: `host-${id}`, ...more };
}

function framework(id: string, more: Partial<api.Framework> = {}): api.Framework {
  return { framework_id: { value: id }, state: 'ACTIVE', since: START, name: `name-${id}`, ...more };
}

function task(id: string, state: mesos.TaskState, more: Partial<api.Task> = {}): api.Task {
  return {
    framework_id: { value: 'f1' },
    task_id: { value: id },
    state,
    since: START,
    agent_id: { value: 'a1' },
    ...more,
  };
}

function offer(id: string, more: Partial<api.Offer> = {}): api.Offer {
  return {
    offer_id: { value: id },
    framework_id: { value: 'f1' },
    agent_id: { value: 'a1' },
    role: 'web',
    made_at: START,
    ...more,
  };
}

describe('agent and framework names', () => {
  it('appear in task and offer rows once they are known', () => {
    const driver = new ModelDriver()
      .sync()
      .tasks(task('t1', 'TASK_RUNNING'))
      .send({ type: 'OFFERS_MADE', offers_made: [offer('o1')] });
    const row = () => driver.model.tables.tasks.get('f1/t1');
    expect(row()).toMatchObject({ frameworkName: 'f1', hostname: '' });
    driver.agent('REGISTERED', agent('a1')).framework('SUBSCRIBED', framework('f1'));
    expect(row()).toMatchObject({ frameworkName: 'name-f1', hostname: 'host-a1' });
    expect(driver.model.tables.offers.get('o1')).toMatchObject({ frameworkName: 'name-f1', hostname: 'host-a1' });
    expect(driver.model.totals.oldestOffer).toEqual({ madeAt: START, frameworkName: 'name-f1' });
  });

  it('leave unrelated rows untouched when they change', () => {
    const tasks = [task('t1', 'TASK_RUNNING'), task('t2', 'TASK_RUNNING', { agent_id: { value: 'a2' } })];
    const driver = new ModelDriver().sync({ agents: [agent('a1'), agent('a2')], tasks });
    const untouched = driver.model.tables.tasks.get('f1/t2');
    driver.agent('CHANGED', agent('a1', { hostname: 'other' }));
    expect(driver.model.tables.tasks.get('f1/t1')?.hostname).toBe('other');
    expect(driver.model.tables.tasks.get('f1/t2')).toBe(untouched);
  });

  it('are kept for a removed agent while a task refers to it', () => {
    const driver = new ModelDriver().sync({ agents: [agent('a1')], tasks: [task('t1', 'TASK_RUNNING')] });
    driver.send({ type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: 'a1' }, reason: 'GONE' } });
    driver.tasks(task('t1', 'TASK_GONE_BY_OPERATOR', { place: 'COMPLETED' }));
    expect(driver.model.tables.tasks.get('f1/t1')).toMatchObject({ hostname: 'host-a1', severity: 'unknown' });
  });
});

describe('finished tasks', () => {
  it('follow all live tasks in the default order, and are not counted in the totals', () => {
    const { model } = new ModelDriver().sync({
      tasks: [
        { ...task('finished', 'TASK_FINISHED'), place: 'COMPLETED' },
        { ...task('failed', 'TASK_FAILED'), place: 'COMPLETED' },
        task('running', 'TASK_RUNNING'),
        task('stopping', 'TASK_KILLING'),
      ],
    });
    const rows = model.tables.tasks.open({}).window(0, 4);
    expect(rows.map((row) => row.task.task_id.value)).toEqual(['stopping', 'running', 'failed', 'finished']);
    expect(model.totals.taskCount).toBe(2);
  });
});

describe('the name of a removed agent', () => {
  it("appears in the events of the agent's tasks", () => {
    const driver = new ModelDriver().sync({ agents: [agent('a1')], tasks: [task('t1', 'TASK_RUNNING')] });
    driver.send({ type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: 'a1' }, reason: 'GONE' } });
    driver.send({ type: 'TASKS_UPDATED', tasks_updated: [task('t1', 'TASK_LOST')] });
    expect(driver.model.events.find(({ kind }) => kind === 'task')?.text).toMatch(/ host-a1$/);
  });

  it('stays when the only row that shows it becomes a problem', () => {
    const driver = new ModelDriver().sync({ agents: [agent('a1')], offers: [offer('o1')], tasks: [] });
    driver.send({ type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: 'a1' }, reason: 'GONE' } });
    expect(driver.after(60).model.tables.offers.get('o1')).toMatchObject({ severity: 'bad', hostname: 'host-a1' });
  });
});

describe('a reconnection', () => {
  it('keeps the old rows until the new snapshot is complete', () => {
    const driver = new ModelDriver().sync({
      agents: [agent('a1')],
      tasks: [task('t1', 'TASK_RUNNING'), task('t2', 'TASK_RUNNING')],
    });
    const [kept, agentRow] = [driver.model.tables.tasks.get('f1/t1'), driver.model.tables.agents.get('a1')];
    const view = driver.model.tables.tasks.open();
    driver.model.disconnected({ reason: 'm2 refused', retryAtUnixMs: 1 }, driver.now * 1000 + 500);
    driver.model.disconnected({ reason: 'm3 refused', retryAtUnixMs: 2 }, driver.now * 1000 + 900);
    expect(driver.model.connection).toEqual({
      kind: 'stale',
      reason: 'm3 refused',
      sinceUnixMs: driver.now * 1000 + 500,
      retryAtUnixMs: 2,
    });
    expect(driver.model.masterTime(driver.now * 1000 + 7000)).toBe(driver.now + 7);
    expect(view.size).toBe(2);

    driver.after(3).send({
      type: 'SUBSCRIBED',
      subscribed: { info: { ...info, term: 15 }, heartbeat_interval_seconds: 1, tasks: 1 },
    });
    expect(driver.model.connection).toMatchObject({ kind: 'syncing', received: 0, expected: 1 });
    driver.send({ type: 'SNAPSHOT', snapshot: { tasks: [task('t1', 'TASK_RUNNING')], agents: [agent('a1')] } });
    expect(driver.model.connection).toMatchObject({ kind: 'syncing', received: 1, expected: 1 });
    expect(view.size).toBe(2);
    driver.send({ type: 'SNAPSHOT_END' });
    expect(driver.model.connection).toEqual({ kind: 'live', lastEventUnixMs: driver.now * 1000 });
    expect(view.window(0, 10)).toEqual([kept]);
    expect(view.window(0, 10)[0]).toBe(kept);
    expect(driver.model.tables.agents.get('a1')).toBe(agentRow);
    expect(driver.log()).toEqual([
      'new leader m2:5050, term 15',
      'connection lost: m2 refused',
      'connected to leader m2:5050, term 14',
    ]);
  });

  it('converges to the same state as a fresh subscription', () => {
    const cluster = new ClusterStream({
      seed: 7,
      agents: 60,
      tasks: 600,
      frameworks: 8,
      eventsPerSecond: 200,
      startUnixMs: START * 1000,
      unreachableEverySeconds: 5,
      completedTasks: 200,
    });
    const [model, fresh] = [createClusterModel(), createClusterModel()];
    let nowMs = START * 1000;
    const follow = (seconds: number, isHeard: boolean) => {
      for (let i = 0; i < seconds; i++) {
        nowMs += 1000;
        for (const event of cluster.advance(nowMs)) if (isHeard) model.apply(event, nowMs);
        model.tick(nowMs);
      }
    };
    for (const event of cluster.subscribe()) model.apply(event, nowMs);
    follow(40, true);
    model.disconnected({ reason: 'gone', retryAtUnixMs: nowMs }, nowMs);
    follow(40, false);
    for (const event of cluster.subscribe()) {
      model.apply(event, nowMs);
      fresh.apply(event, nowMs);
    }
    for (const table of ['agents', 'frameworks', 'tasks', 'offers'] as const) {
      const [seen, expected] = [model.tables[table].open(), fresh.tables[table].open()];
      expect(seen.size).toBeGreaterThan(0);
      expect(seen.window(0, 10_000)).toEqual(expected.window(0, 10_000));
    }
    expect(model.totals).toEqual(fresh.totals);
  });
});

describe('totals of the generated cluster', () => {
  it('equal the sums of its tasks and offers once usage is reported', () => {
    const cluster = new ClusterStream({
      seed: 3,
      agents: 200,
      tasks: 800,
      frameworks: 5,
      eventsPerSecond: 100,
      startUnixMs: START * 1000,
      unreachableEverySeconds: 0,
    });
    const model = createClusterModel();
    for (const event of cluster.subscribe()) model.apply(event, START * 1000);
    for (const event of cluster.advance(START * 1000 + 60_000)) model.apply(event, START * 1000 + 60_000);
    for (const event of cluster.subscribe()) model.apply(event, START * 1000 + 60_000);
    const live = model.tables.tasks
      .open()
      .window(0, 10_000)
      .filter(({ task }) => task.place !== 'COMPLETED');
    const offers = model.tables.offers.open().window(0, 10_000);
    const cpus = (all: readonly (api.Amounts | undefined)[]) => all.reduce((sum, one) => sum + (one?.cpus ?? 0), 0);
    expect(model.totals.taskCount).toBe(live.length);
    expect(live.length).toBe(cluster.liveTasks);
    expect(model.totals.allocated.cpus).toBeCloseTo(cpus(live.map(({ task }) => task.resources)), 6);
    expect(model.totals.offered.cpus).toBeCloseTo(cpus(offers.map(({ offer }) => offer.resources)), 6);
    expect(offers.length).toBeGreaterThan(0);
  });
});

describe('retention limits', () => {
  it('keep the newest 10,000 completed tasks, 1,000 events and 120 history points', () => {
    const driver = new ModelDriver().sync();
    for (let i = 0; i < 10_050; i++)
      driver.tasks(task(`t${i}`, 'TASK_FAILED', { place: 'COMPLETED', since: START + i }));
    expect(driver.model.tables.tasks.size).toBe(10_000);
    expect(driver.model.tables.tasks.get('f1/t49')).toBeUndefined();
    expect(driver.model.tables.tasks.get('f1/t50')).toBeDefined();
    for (let i = 0; i < 700; i++) driver.after(1).tasks(task(`r${i}`, 'TASK_RUNNING'));
    expect(driver.model.events.length).toBe(1000);
    const sequences = driver.model.events.map(({ sequence }) => sequence);
    expect(sequences).toEqual(sequences.toSorted((a, b) => b - a));
    for (let i = 0; i < 200; i++) driver.after(5);
    expect(driver.model.history.cpus.length).toBe(120);
    expect(driver.model.history.launchesPerSecond.length).toBe(120);
  });

  it('do not let routine events evict the event of a lost agent', () => {
    const driver = new ModelDriver().sync({
      agents: [agent('a1', { usage: { agent_id: { value: 'a1' }, tasks: 31 } })],
    });
    driver.agent('UNREACHABLE', agent('a1', { state: 'UNREACHABLE' }));
    for (let i = 0; i < 3000; i++) driver.tasks(task(`t${i}`, 'TASK_RUNNING'));
    expect(driver.log()).toContain('agent host-a1 UNREACHABLE, 31 tasks');
  });

  it('drop routine events that arrive too fast to read', () => {
    const driver = new ModelDriver().sync();
    const routine = () => driver.log().filter((text) => text.startsWith('task ')).length;
    for (let i = 0; i < 500; i++) driver.tasks(task(`t${i}`, 'TASK_RUNNING'));
    expect(routine()).toBe(30);
    driver.after(10).tasks(task('t501', 'TASK_RUNNING'));
    expect(routine()).toBe(30);
    driver.after(20).tasks(task('t502', 'TASK_RUNNING'));
    expect(routine()).toBe(31);
  });
});

describe('history', () => {
  it('derives rates from counter differences and resets for a new leader', () => {
    const driver = new ModelDriver().sync({ counts: { tasks_launched: 1000, offers_sent: 50, tasks_failed: 5 } });
    for (let i = 1; i <= 10; i++)
      driver.after(1).send({
        type: 'COUNTED',
        counted: {
          tasks_launched: 1000 + 12 * i,
          offers_sent: 50 + 3 * i,
          tasks_failed: 5 + i,
          tasks_error: 1,
          offers_accepted: i,
        },
      });
    expect(driver.model.history.now).toEqual({ launchesPerSecond: 12, offersPerSecond: 3 });
    expect(driver.model.history.last5Minutes).toEqual({
      seconds: 10,
      finished: 0,
      failed: 11,
      lost: 0,
      accepted: 10,
      declined: 0,
    });
    driver.sync({ counts: { tasks_launched: 1, offers_sent: 1 } }, { term: 15 });
    expect(driver.model.history.now).toEqual({ launchesPerSecond: 0, offersPerSecond: 0 });
    expect(driver.model.history.last5Minutes).toMatchObject({ failed: 0, seconds: 0 });
  });

  it('drops counts older than 5 minutes and shows a rate of 0 without new counts', () => {
    const driver = new ModelDriver().sync({ counts: { tasks_finished: 0, tasks_launched: 0 } });
    driver.after(1).send({ type: 'COUNTED', counted: { tasks_finished: 7, tasks_launched: 7 } });
    expect(driver.model.history.last5Minutes.finished).toBe(7);
    expect(driver.model.history.now.launchesPerSecond).toBe(7);
    driver.after(10);
    expect(driver.model.history.now.launchesPerSecond).toBe(0);
    driver.after(295).send({ type: 'COUNTED', counted: { tasks_finished: 8, tasks_launched: 7 } });
    expect(driver.model.history.last5Minutes).toMatchObject({ finished: 1, seconds: 300 });
  });

  it('adds no points while disconnected', () => {
    const driver = new ModelDriver().sync().after(5).after(5);
    const points = driver.model.history.cpus.length;
    driver.model.disconnected({ reason: 'gone', retryAtUnixMs: 0 }, driver.now * 1000);
    driver.after(60);
    expect(driver.model.history.cpus.length).toBe(points);
  });
});

describe('flagged rows', () => {
  it('include tasks that have not started after 60 s, without a further event', () => {
    const driver = new ModelDriver().sync({ frameworks: [framework('f1')] });
    driver.tasks(
      task('t1', 'TASK_STAGING'),
      task('t2', 'TASK_STAGING', { since: START - 5 }),
      task('t3', 'TASK_RUNNING'),
    );
    const view = driver.model.tables.tasks.open();
    const version = view.version;
    driver.after(54);
    expect([driver.flagged('tasks'), view.version]).toEqual([[], version]);
    driver.after(6);
    expect(driver.flagged('tasks')).toEqual(['f1/t1 not started', 'f1/t2 not started']);
    expect(view.window(0, 1)[0]).toMatchObject({ severity: 'waiting', note: 'not started' });
    driver.tasks(task('t1', 'TASK_RUNNING'), task('t2', 'TASK_RUNNING'));
    expect(driver.flagged('tasks')).toEqual([]);
  });

  it('include offers that are held too long', () => {
    const driver = new ModelDriver().sync({
      frameworks: [framework('f1')],
      offers: [offer('o1'), offer('o2', { made_at: START + 30 })],
    });
    expect(driver.after(59).flagged('offers')).toEqual([]);
    expect(driver.after(1).flagged('offers')).toEqual(['o1 held']);
    expect(driver.model.tables.offers.get('o1')).toMatchObject({ severity: 'bad', note: 'held' });
    expect(driver.model.tables.frameworks.get('f1')?.oldestOfferAt).toBe(START);
    const ended = { offer_id: { value: 'o1' }, framework_id: { value: 'f1' }, agent_id: { value: 'a1' } };
    driver.send({ type: 'OFFERS_ENDED', offers_ended: [{ ...ended, outcome: 'DECLINED' }] });
    expect(driver.flagged('offers')).toEqual([]);
    expect(driver.model.tables.frameworks.get('f1')?.oldestOfferAt).toBe(START + 30);
  });

  it('include roles starved for 60 s, whose subtree is sorted first', () => {
    const driver = new ModelDriver().sync({ roles: [{ name: 'dev' }, { name: 'web' }, { name: 'web/front' }] });
    const view = driver.model.tables.roles.open();
    expect(view.window(0, 9).map(({ key }) => key)).toEqual(['dev', 'web', 'web/front']);
    const below: api.Role = {
      name: 'web/front',
      frameworks: 1,
      fair_share: 0.5,
      guarantee: { cpus: 10 },
      allocated: { cpus: 3 },
    };
    driver.send({ type: 'ROLES_UPDATED', roles_updated: { roles: [below] } });
    expect(view.window(0, 9).map(({ key }) => key)).toEqual(['web', 'web/front', 'dev']);
    expect(driver.after(59).flagged('roles')).toEqual([]);
    expect(driver.after(1).flagged('roles')).toEqual(['web/front starved']);
    driver.send({ type: 'ROLES_UPDATED', roles_updated: { roles: [{ ...below, allocated: { cpus: 10 } }] } });
    expect(driver.flagged('roles')).toEqual([]);
  });

  it('are logged without terminal control characters', () => {
    const driver = new ModelDriver().sync({ agents: [agent('a1', { hostname: 'evil\u001b[2J' })] });
    driver.agent('UNREACHABLE', agent('a1', { hostname: 'evil\u001b[2J', state: 'UNREACHABLE' }));
    driver.tasks(task('t\u202e1', 'TASK_FAILED'));
    for (const text of driver.log()) expect(text).toBe(replaceControlChars(text));
  });
});

describe("the master's clock", () => {
  it('is tracked regardless of the local clock and is not set back by a late event', () => {
    const model = createClusterModel();
    const event = (time: number): api.Event => ({ type: 'HEARTBEAT', time });
    model.apply(event(START), 5_000_000);
    expect(model.masterTime(5_001_000)).toBe(START + 1);
    model.apply(event(START + 1), 5_003_000);
    expect(model.masterTime(5_003_000)).toBe(START + 3);
    // One of the clocks was stepped.
    model.apply(event(START - 100), 5_004_000);
    expect(model.masterTime(5_004_000)).toBe(START - 100);
  });
});

const BUILT_IN = 'services-0123456789ab';

it('names the app of a failed task', () => {
  const driver = new ModelDriver().sync({ agents: [agent('a1')], frameworks: [framework(BUILT_IN)] });
  const instance = 'shop_web.instance-7f3a2c91-0000-4000-8000-000000000001';
  const framework_id = { value: BUILT_IN };
  driver.tasks(...[1, 2].map((number) => ({ ...task(`${instance}._app.${number}`, 'TASK_FAILED'), framework_id })));
  expect(driver.log()[0]).toMatch(/^app \/shop\/web instance 7f3a2c91 FAILED/);
});

it('counts neither the built-in scheduler nor a removed framework as another framework', () => {
  const driver = new ModelDriver().sync({ frameworks: [framework(BUILT_IN)] });
  expect(driver.model.hasOtherFrameworks).toBe(false);
  expect(driver.framework('SUBSCRIBED', framework('f2', { name: 'marathon' })).model.hasOtherFrameworks).toBe(true);
  driver.send({
    type: 'FRAMEWORK_REMOVED',
    framework_removed: { framework_id: { value: 'f2' }, reason: 'FAILOVER_TIMEOUT' },
  });
  expect(driver.model.hasOtherFrameworks).toBe(false);
});
