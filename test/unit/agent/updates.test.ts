import { describe, expect, test } from 'vitest';
import { detectAttributes } from '../../../src/daemon/agent/shell/agent-info.js';
import {
  AGENT_ID,
  CoreHarness,
  FRAMEWORK_ID,
  frameworkInfo,
  runTasks,
  statesOf,
  taskInfo,
  welcome,
} from './core-harness.js';

describe('status updates', () => {
  test('are sent one at a time, in order', () => {
    const agent = new CoreHarness();
    agent.terminate(agent.start('t1'), { waitStatus: 0 });
    const first = agent.takeUpdates();
    expect(statesOf(first)).toEqual(['TASK_STARTING']);
    for (const status of first) agent.acknowledge(status);
    expect(statesOf(agent.takeUpdates())).toEqual(['TASK_RUNNING']);
  });

  test("include the task's latest state", () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.sent = [];
    agent.advance(10_000);
    expect(agent.sent[0]?.status_update).toMatchObject({
      latest_state: 'TASK_RUNNING',
      status: { state: 'TASK_STARTING' },
    });
  });

  test('are retried with exponential backoff from 10 s to 10 min', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.takeUpdates();
    const sentAfter = (ms: number) => {
      agent.advance(ms - 1);
      const early = agent.takeUpdates().length;
      agent.advance(1);
      return [early, agent.takeUpdates().length];
    };
    for (const seconds of [10, 20, 40, 80, 160, 320, 600, 600]) {
      // Pings keep the link from timing out.
      agent.frame({ ping: { connected: true } });
      agent.core.step([], { monotonicMs: agent.monotonicMs, unixMs: agent.unixMs });
      expect([seconds, sentAfter(seconds * 1000)]).toEqual([seconds, [0, 1]]);
    }
  });

  test('reset the backoff for each new update', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.advance(30_000);
    const resent = agent.takeUpdates();
    expect(resent).toHaveLength(3);
    agent.acknowledge(resent[0] ?? { task_id: { value: '' }, state: 'TASK_LOST' });
    expect(statesOf(agent.takeUpdates())).toEqual(['TASK_RUNNING']);
    agent.advance(10_000);
    expect(statesOf(agent.takeUpdates())).toEqual(['TASK_RUNNING']);
  });

  test('are durable before they are sent', () => {
    const agent = new CoreHarness();
    agent.frame(runTasks([taskInfo('t1')]));
    const effects = agent.post({ kind: 'container-launched', containerId: agent.lastLaunch(), pid: 5 });
    const persisted = effects.filter((effect) => effect.type === 'persist');
    expect(persisted.some(({ change, durability }) => change.kind === 'put-update' && durability === 'machine')).toBe(
      true,
    );
    expect(effects.filter((effect) => effect.kind === 'send').map(({ type }) => type)).toEqual(['afterPersist']);
  });

  test('accept an acknowledgement only for the oldest pending update', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    const [starting] = agent.takeUpdates();
    if (starting === undefined) throw new Error('no update');
    agent.acknowledge({ ...starting, uuid: new Uint8Array(16) });
    agent.acknowledge({ ...starting, uuid: new Uint8Array() });
    agent.acknowledge(starting, 'other');
    expect(agent.takeUpdates()).toHaveLength(0);
    agent.acknowledge(starting);
    const [running] = agent.takeUpdates();
    expect(running?.state).toBe('TASK_RUNNING');
    agent.acknowledge(starting);
    expect(agent.core.view.pendingUpdates).toBe(1);
  });

  test('are counted until they are acknowledged', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.start('t2');
    expect(agent.core.view.pendingUpdates).toBe(4);
    for (const status of agent.takeUpdates()) agent.acknowledge(status);
    expect(agent.core.view.pendingUpdates).toBe(2);
  });

  test('pause while the agent is disconnected and resume on reregistration', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.takeUpdates();
    agent.post({ kind: 'link-lost' });
    agent.terminate(containerId, { waitStatus: 0 });
    agent.advance(3_600_000);
    expect(agent.takeUpdates()).toHaveLength(0);
    agent.join(2);
    expect(statesOf(agent.takeUpdates())).toEqual(['TASK_STARTING']);
    agent.advance(10_000);
    expect(statesOf(agent.takeUpdates())).toEqual(['TASK_STARTING']);
  });
});

describe('reconciliation', () => {
  const tasks = [
    { framework_id: { value: FRAMEWORK_ID }, task_id: { value: 't1' }, partition_aware: true },
    { framework_id: { value: 'fw2' }, task_id: { value: 'gone' }, partition_aware: true },
    { framework_id: { value: 'fw3' }, task_id: { value: 'lost' } },
  ];

  test('sends updates only for tasks that the agent does not know', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.takeUpdates();
    agent.frame({ reconcile_tasks: { tasks } });
    expect(agent.takeUpdates()).toMatchObject([
      { task_id: { value: 'gone' }, state: 'TASK_DROPPED', reason: 'REASON_RECONCILIATION', source: 'SOURCE_AGENT' },
      { task_id: { value: 'lost' }, state: 'TASK_LOST', message: 'Reconciliation: task unknown to the agent' },
    ]);
  });

  test('creates one update per task and retries it until it is acknowledged', () => {
    const agent = new CoreHarness();
    agent.frame({ reconcile_tasks: { tasks: tasks.slice(1, 2) } });
    const [first] = agent.takeUpdates();
    agent.frame({ reconcile_tasks: { tasks: tasks.slice(1, 2) } });
    expect(agent.takeUpdates()).toHaveLength(0);
    agent.advance(10_000);
    const [again] = agent.takeUpdates();
    expect(again?.uuid).toEqual(first?.uuid);
    if (again !== undefined) agent.acknowledge(again, 'fw2');
    agent.advance(60_000);
    expect(agent.takeUpdates()).toHaveLength(0);
  });
});

describe('registration', () => {
  test('an upgraded agent reports gpu_model under its old ID, and its checkpoint stays valid for a downgrade', () => {
    const gpus = ['Tesla T4', 'NVIDIA A100-SXM4-80GB', 'Tesla T4'].map((model) => ({ model }));
    const detectedAttributes = detectAttributes({ hostname: 'h1' }, gpus);
    const agent = new CoreHarness().restart({ joined: false, detectedAttributes });
    agent.post({ kind: 'link-up', welcome: welcome(9) });
    agent.advance(0);
    const attributes = [{ name: 'gpu_model', text: { value: 'A100-SXM4-80GB/Tesla-T4' } }];
    expect(agent.sent).toMatchObject([{ reregister: { agent_info: { id: { value: AGENT_ID }, attributes } } }]);
    expect(agent.store.read().agent?.highest_term).toBe(9);
    expect(agent.store.read().agent?.agent_info.attributes).toBeUndefined();
    expect(detectAttributes({ hostname: 'h1', attributes: detectedAttributes }, gpus)).toEqual([]);
  });

  test('obtains an agent ID and reuses it after a restart', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'link-up', welcome: welcome(3) });
    agent.advance(0);
    expect(agent.sent).toMatchObject([
      { register: { agent_info: { hostname: 'h1' }, ip: '10.0.0.7', version: '1.12.0' } },
    ]);
    expect(agent.store.read().agent).toMatchObject({ highest_term: 3 });
    agent.frame({ registered: { agent_id: { value: 'S7' }, master_info: welcome().master_info, reregistered: false } });
    expect(agent.take('admitted')).toMatchObject([{ type: 'afterPersist', agentId: 'S7' }]);
    expect(agent.sent.at(-1)).toMatchObject({ update_agent: { total_resources: [{ name: 'cpus' }] } });
    expect(agent.store.read().agent).toMatchObject({ agent_info: { id: { value: 'S7' } }, cluster_id: 'cluster' });
    const next = agent.restart({ joined: false });
    next.post({ kind: 'link-up', welcome: welcome(3) });
    next.advance(0);
    expect(next.sent).toMatchObject([{ reregister: { agent_info: { id: { value: 'S7' } } } }]);
  });

  test('reports all frameworks and all live or unacknowledged tasks', () => {
    const agent = new CoreHarness();
    agent.start('t1', { labels: { labels: [{ key: 'a' }] } });
    agent.terminate(agent.start('t2'), { waitStatus: 0 });
    agent.drain();
    agent.terminate(agent.start('t3'), { waitStatus: 0 });
    agent.takeUpdates();
    agent.start('t4');
    const [head] = agent.takeUpdates();
    agent.sent = [];
    agent.join(2);
    const reregister = agent.sent[0]?.reregister;
    expect(reregister?.frameworks).toEqual([frameworkInfo()]);
    expect(reregister?.tasks?.map((task) => [task.task_id.value, task.state, task.status_update_state])).toEqual([
      ['t1', 'TASK_RUNNING', undefined],
      ['t3', 'TASK_FINISHED', 'TASK_STARTING'],
      ['t4', 'TASK_RUNNING', 'TASK_STARTING'],
    ]);
    expect(reregister?.tasks?.[2]?.status_update_uuid).toEqual(head?.uuid);
    expect(reregister?.tasks?.[0]).toMatchObject({ user: 'root', labels: { labels: [{ key: 'a' }] } });
    expect(reregister?.tasks?.[0]).not.toHaveProperty('executor_id');
  });

  test('is retried with exponential backoff', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'link-up', welcome: { ...welcome(), total_ping_timeout_seconds: 1e6 } });
    const times: number[] = [];
    const startMs = agent.monotonicMs;
    while (times.length < 9) {
      agent.advance(100);
      if (agent.sent.splice(0).some((message) => message.register !== undefined))
        times.push(agent.monotonicMs - startMs);
    }
    const pauses = times.slice(1).map((time, i) => time - (times[i] ?? 0));
    pauses.forEach((pause, i) => {
      const boundMs = Math.min(60_000, 1_000 * 2 ** (i + 1));
      expect(pause).toBeGreaterThanOrEqual(boundMs / 2 - 100);
      expect(pause).toBeLessThanOrEqual(boundMs + 100);
    });
  });

  test('is delayed by the jitter that the master requests', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'link-up', welcome: { ...welcome(), reregister_jitter_ms: 1e9 } });
    agent.advance(1_000);
    expect(agent.sent).toHaveLength(0);
  });

  test('does not follow a leader of a lower term', () => {
    const agent = new CoreHarness();
    agent.join(5);
    agent.sent = [];
    agent.post({ kind: 'link-up', welcome: welcome(4) });
    agent.advance(120_000);
    expect(agent.take('reconnect')).toHaveLength(1);
    expect(agent.sent).toHaveLength(0);
    expect(agent.restart({ joined: false }).core.view.highestTerm).toBe(5);
  });

  test('is repeated after a ping that reports the agent as disconnected', () => {
    const agent = new CoreHarness();
    agent.sent = [];
    agent.frame({ ping: { connected: true } });
    expect(agent.sent).toEqual([{ pong: {} }]);
    agent.frame({ ping: { connected: false } });
    agent.advance(0);
    expect(agent.sent.slice(1)).toMatchObject([
      { pong: {} },
      { reregister: { agent_info: { id: { value: AGENT_ID } } } },
    ]);
    expect(agent.core.view.registered).toBe(false);
    agent.frame({ kill_task: { framework_id: { value: 'f' }, task_id: { value: 't' } } });
  });

  test.each([{ ping: { connected: true } }, { reconcile_tasks: {} }])(
    'reconnects when the ping timeout passes after the frame %j',
    (frame) => {
      const agent = new CoreHarness();
      agent.advance(74_999);
      agent.frame(frame);
      agent.advance(74_999);
      expect(agent.take('reconnect')).toHaveLength(0);
      agent.advance(1);
      expect(agent.take('reconnect')).toHaveLength(1);
    },
  );

  test('is fatal if the master assigns a different agent ID', () => {
    const agent = new CoreHarness();
    agent.frame({ registered: { agent_id: { value: 'S9' }, master_info: welcome().master_info, reregistered: true } });
    expect(agent.take('end')).toMatchObject([{ end: { kind: 'failed' } }]);
  });

  test('reports and checkpoints a new address of the host', () => {
    const agent = new CoreHarness();
    agent.post({ kind: 'link-lost' });
    agent.take('send');
    agent.post({ kind: 'link-up', welcome: welcome(), address: { ip: '10.0.0.9', hostname: '10.0.0.9' } });
    agent.advance(5_000);
    expect(
      agent.take('send').flatMap(({ frame }) => ('reregister' in frame ? [frame.reregister] : []))[0],
    ).toMatchObject({
      ip: '10.0.0.9',
      agent_info: { hostname: '10.0.0.9', id: { value: AGENT_ID } },
    });
    expect(agent.store.read().agent?.agent_info.hostname).toBe('10.0.0.9');
  });

  test('kills nothing when rejected, and stops the agent only if it is a duplicate process', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.post({ kind: 'link-lost' });
    agent.post({ kind: 'link-up', welcome: welcome() });
    agent.frame({ turned_away: { message: 'no --domain', is_duplicate: false } });
    expect(agent.take('end')).toEqual([]);
    agent.frame({ turned_away: { message: 'another process', is_duplicate: true } });
    expect(agent.take('end')).toMatchObject([{ end: { kind: 'duplicate', message: 'another process' } }]);
    expect([...agent.take('terminate-container'), ...agent.take('destroy-container')]).toEqual([]);
    const tasks = [...agent.core.view.frameworks.values()].flatMap((framework) => [...framework.tasks.values()]);
    expect(tasks).toMatchObject([{ container: { id: containerId }, state: 'TASK_RUNNING' }]);
  });

  test('must complete before the agent accepts tasks', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'link-up', welcome: welcome() });
    agent.frame(runTasks([taskInfo('t1')]));
    expect(agent.launches).toHaveLength(0);
  });
});

describe('a shutdown of the machine', () => {
  const grace = (seconds: number) => ({ kill_policy: { grace_period: { nanoseconds: seconds * 1e9 } } });
  const destroyed = (agent: CoreHarness) => agent.take('destroy-container').map(({ containerId }) => containerId);

  test('gives each task its own grace period, and keeps the agent ID', () => {
    const agent = new CoreHarness();
    const [short, long] = [agent.start('short', grace(10)), agent.start('long', grace(120))];
    agent.drain();
    agent.post({ kind: 'stop-tasks' });
    expect(agent.take('terminate-container')).toHaveLength(2);
    agent.advance(10_000);
    expect(destroyed(agent)).toEqual([short]);
    agent.terminate(short, { waitStatus: 9 });
    agent.drain();
    agent.advance(109_000);
    expect([destroyed(agent), agent.take('end')]).toEqual([[], []]);
    agent.terminate(long, { waitStatus: 0 });
    expect(agent.take('end')).toEqual([]);
    // The exit status 0 must not look like a finished job.
    expect(agent.drain()).toMatchObject([{ state: 'TASK_FAILED', reason: 'REASON_AGENT_RESTARTED' }]);
    expect(agent.take('end')).toMatchObject([{ type: 'afterPersist', end: { kind: 'stopped' } }]);
    expect(agent.store.read().agent?.agent_info.id).toEqual({ value: AGENT_ID });
  });

  test('stops offers and rejects new tasks, even after a check of the host', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.post({ kind: 'stop-tasks' }, { kind: 'resource-pressure', full: undefined });
    expect(agent.sent.flatMap(({ update_agent }) => update_agent ?? []).at(-1)?.full).toBe(
      'the machine is shutting down',
    );
    agent.frame(runTasks([taskInfo('t2')]));
    expect(agent.launches).toHaveLength(1);
  });

  test('leaves a kill in progress its result', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.kill('t1', 60_000);
    agent.post({ kind: 'stop-tasks' });
    agent.advance(59_000);
    expect([destroyed(agent), agent.take('end')]).toEqual([[], []]);
    agent.terminate(containerId, { waitStatus: 15 });
    expect(agent.drain().at(-1)?.state).toBe('TASK_KILLED');
  });

  test('does not wait for a master, and the next agent process reports the task', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.drain();
    agent.post({ kind: 'link-lost' }, { kind: 'stop-tasks' });
    agent.terminate(containerId, { waitStatus: 15 });
    expect(agent.take('end')).toHaveLength(1);
    expect(agent.restart().drain()).toMatchObject([{ state: 'TASK_FAILED', reason: 'REASON_AGENT_RESTARTED' }]);
  });

  test.each([
    { what: 'a scheduler that does not acknowledge', exits: true, waitMs: 5_000 },
    { what: 'a container that SIGKILL does not end', exits: false, waitMs: 33_000 },
  ])('waits $waitMs ms for $what', ({ exits, waitMs }) => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.post({ kind: 'stop-tasks' });
    if (exits) agent.terminate(containerId, { waitStatus: 15 });
    agent.advance(waitMs - 1);
    expect(agent.take('end')).toEqual([]);
    agent.advance(1);
    expect(agent.take('end')).toHaveLength(1);
  });
});

describe('agent shutdown', () => {
  test('by SIGUSR1: the agent unregisters first, then kills its tasks and reports nothing about them', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.drain();
    agent.post({ kind: 'unregister' });
    expect(agent.sent.at(-1)).toEqual({ unregister: {} });
    expect(agent.take('terminate-container')).toHaveLength(1);
    agent.frame(runTasks([taskInfo('t2')]));
    expect(agent.launches).toHaveLength(1);
    expect(agent.take('end')).toHaveLength(0);
    agent.terminate(containerId, { waitStatus: 15 });
    expect(agent.takeUpdates()).toEqual([]);
    expect(agent.take('end')).toMatchObject([{ type: 'afterPersist', end: { kind: 'unregistered' } }]);
    expect(agent.store.read().agent).toBeUndefined();
  });

  test('by SIGUSR1: the agent does not register again while its tasks are being killed', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.post({ kind: 'unregister' });
    agent.post({ kind: 'link-lost' });
    agent.post({ kind: 'link-up', welcome: welcome() });
    agent.advance(2_000);
    expect(agent.sent.at(-1)).toEqual({ unregister: {} });
  });

  test('by SIGUSR1 while disconnected: tasks keep running until the agent has reregistered', () => {
    const agent = new CoreHarness();
    agent.start('t1');
    agent.drain();
    agent.post({ kind: 'link-lost' });
    agent.post({ kind: 'unregister' });
    expect(agent.take('terminate-container')).toHaveLength(0);
    agent.join(1);
    expect(agent.sent.at(-1)).toEqual({ unregister: {} });
    expect(agent.take('terminate-container')).toHaveLength(1);
  });

  test('by SIGUSR1 during registration: the agent unregisters once it is registered', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'link-up', welcome: welcome() });
    agent.advance(1_000);
    expect(agent.sent.at(-1)).toHaveProperty('register');
    agent.post({ kind: 'unregister' });
    expect(agent.take('end')).toHaveLength(0);
    agent.frame({ registered: { agent_id: { value: 'A1' }, master_info: welcome().master_info, reregistered: false } });
    expect(agent.sent.at(-1)).toEqual({ unregister: {} });
    expect(agent.take('end')).toHaveLength(1);
  });

  test('by SIGUSR1 before any registration attempt: the agent exits immediately', () => {
    const agent = new CoreHarness({ joined: false });
    agent.post({ kind: 'unregister' });
    expect(agent.take('end')).toHaveLength(1);
  });

  test('by SIGUSR1 without a master: the tasks are killed after five seconds', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.post({ kind: 'link-lost' });
    agent.post({ kind: 'unregister' });
    agent.advance(4_999);
    expect(agent.take('terminate-container')).toHaveLength(0);
    agent.advance(1);
    expect(agent.take('terminate-container')).toHaveLength(1);
    agent.terminate(containerId, { waitStatus: 15 });
    expect(agent.take('end')).toHaveLength(1);
  });

  test('by the master: TASK_KILLED is not sent, because it could overtake TASK_LOST', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.drain();
    agent.frame({ shutdown: { message: 'its machine is down' } });
    agent.terminate(containerId, { waitStatus: 15 });
    expect(agent.takeUpdates()).toEqual([]);
  });

  test('by the master: tasks are killed and the checkpoint is cleared', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.frame({ shutdown: { message: 'marked gone' } });
    agent.advance(3_000);
    expect(agent.take('destroy-container')).toHaveLength(1);
    agent.terminate(containerId, { waitStatus: 9 });
    expect(agent.take('end')).toMatchObject([{ end: { kind: 'shut-down', message: 'marked gone' } }]);
    expect(agent.store.read()).toMatchObject({ tasks: [], frameworks: [], updates: [] });
    expect(agent.restart({ joined: false }).core.view.agentInfo.id).toBeUndefined();
  });
});
