/** Draining agents, the go-to search for workloads, host names and omitted events in `top`. */
import { assert, describe, expect, it } from 'vitest';
import type { WorkloadMatch } from '../../../src/views/control/ui-commands.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import type { BackgroundDrain } from '../../../src/views/operations/agents/agent-changer.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { Driver } from './driver.js';
import { agentId, infoOf, mockupModel, NOW_MS } from './mockup-cluster.js';

describe('the actions of an agent', () => {
  const preview = {
    name: 'node-20',
    outages: ['db will be down.'],
    warnings: [],
    steps: ['2 tasks will be moved.'],
    waits: true,
    cannotMoveApps: false,
  };

  function choose(keys: string, options = {}) {
    const driver = new Driver(mockupModel(), options).press(':').type('agent S20').press('enter');
    driver.takeCommands();
    return driver.press(keys);
  }

  function requestOf(driver: Driver) {
    const [command, ...others] = driver.takeCommands();
    assert(command?.kind === 'preview-agent-change' && others.length === 0);
    return command.request;
  }

  it('drains only after the plan was shown and confirmed', () => {
    const driver = choose('a d y');
    const request = requestOf(driver);
    driver.ui.onAgentPreview(request, preview);
    for (const text of [
      'OUTAGE: db will be down.',
      '2 tasks will be moved.',
      'If you quit top',
      `mesoctl agent drain ${agentId(20)}`,
    ])
      expect(driver.text()).toContain(text);
    expect(driver.press('y').takeCommands()).toEqual([
      { kind: 'change-agent', request: { agentId: agentId(20), kind: 'drain', acceptsUnmovedApps: false } },
    ]);
  });

  it('shows why the master would refuse, and offers no confirmation', () => {
    const driver = choose('a n');
    const request = requestOf(driver);
    expect(request.now).toBe(true);
    driver.ui.onAgentPreview(request, 'Permission denied \u001b[2J');
    expect(driver.text()).toContain('Permission denied');
    expect(driver.text()).not.toContain('\u001b');
    expect(driver.press('y').takeCommands()).toEqual([]);
  });

  it('is disabled in a read-only context', () => {
    expect(choose('a', { readonlyReason: 'read-only' }).status).toBe('! read-only');
  });

  it('shows the progress and the obstacles of a drain on every screen, until it ends', () => {
    const driver = new Driver(mockupModel());
    const awaited = [{ id: '/web', state: 'moving', cause: 'too few cpus' }] as const;
    const deadlineAtMs = NOW_MS + 60_000;
    const drain: BackgroundDrain = { agentId: agentId(61), name: 'node-61', deadlineAtMs, awaited, warnings: [] };
    driver.ui.onDrain(drain);
    for (const screen of ['1', '5'])
      expect(driver.press(screen).text()).toContain(
        '~ Draining node-61: waiting for 1 instance to move, 60s left\n  web has no ready replacement: too few cpus\n',
      );
    driver.ui.onDrain({ ...drain, end: { atMs: NOW_MS, state: 'failed', error: new Error('no leader') } });
    expect(driver.text()).toContain('! The drain of node-61 failed: no leader');
    driver.ui.onDrain({ ...drain, end: { atMs: NOW_MS, state: 'cancelled' } });
    expect(driver.press('2').text()).not.toContain('Draining node-61');
  });
});

describe('go to', () => {
  const project: WorkloadMatch = { kind: 'project', id: 'web', name: 'web', rank: 0 };
  const job: WorkloadMatch = { kind: 'job', id: 'web.report', name: 'web/report', rank: 2 };
  const topicOf = (driver: Driver) => driver.takeCommands().find(({ kind }) => kind === 'follow-services');

  it('lists projects, apps and jobs before the other matches', () => {
    const driver = new Driver(mockupModel()).press(':').type('web');
    expect(driver.takeCommands().at(-1)).toEqual({ kind: 'search-workloads', text: 'web' });
    driver.ui.onWorkloadsFound({ text: 'web', matches: [job, project] });
    expect(driver.text()).toMatch(/Go to -+\n {2}web +project\n {2}web\/report +job\n {2}web +role/);
    expect(topicOf(driver.press('tab tab enter'))).toMatchObject({ topic: { kind: 'job', id: 'web.report' } });
  });

  it('waits for the search of the whole text if Enter is pressed early', () => {
    const driver = new Driver(mockupModel()).press(':').type('web').press('enter');
    driver.ui.onWorkloadsFound({ text: 'we', matches: [job] });
    expect(driver.status).toContain('go to: web');
    driver.ui.onWorkloadsFound({ text: 'web', matches: [job, project] });
    driver.frame();
    expect(topicOf(driver)).toMatchObject({ topic: { kind: 'project', id: 'web' } });
  });

  it('still finds agents if the scheduler cannot be searched', () => {
    const driver = new Driver(mockupModel()).press(':').type('node-17');
    driver.ui.onWorkloadsFound({ text: 'node-17', matches: [], failure: 'timed out' });
    expect(driver.text()).toContain('Cannot search projects, apps and jobs: timed out');
    expect(driver.press('enter').frame()[0]).toContain('node-17');
  });
});

describe('a busy cluster at 80 columns', () => {
  function busyModel(hostname: string) {
    const model = createClusterModel(undefined, 'display');
    const time = NOW_MS / 1000;
    const agent_id = { value: agentId(1) };
    const taskOf = (index: number): api.Task => ({
      framework_id: { value: 'F' },
      task_id: { value: `a-task-with-a-rather-long-name-${index}` },
      agent_id,
      state: 'TASK_RUNNING',
      since: time,
    });
    const events: readonly api.Event[] = [
      { type: 'SUBSCRIBED', time, subscribed: { info: infoOf(), heartbeat_interval_seconds: 1 } },
      { type: 'SNAPSHOT', time, snapshot: { agents: [{ agent_id, hostname, state: 'ACTIVE' }] } },
      { type: 'SNAPSHOT_END', time },
      { type: 'TASKS_UPDATED', time, tasks_updated: Array.from({ length: 100 }, (_, index) => taskOf(index)) },
    ];
    for (const event of events) model.apply(event, NOW_MS);
    return model;
  }

  it.each([
    ['emulated-217.invalid', 'emulated-217'],
    ['192.168.100.217', '192.168.100.217'],
  ])('keeps the host %s readable', (hostname, shown) => {
    expect(new Driver(busyModel(hostname)).press('5').selected).toContain(` ${shown} `);
  });

  it('says how many routine events it has omitted', () => {
    expect(new Driver(busyModel('oak')).press('7').text()).toContain('70 routine events omitted');
  });
});
