import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { Timers } from '../../../src/base/timers.js';
import { EmulatedAgent, type EmulatedAgentContext } from '../../../src/daemon/emulator/emulated-agent.js';
import type { AgentFrameBody } from '../../../src/daemon/link/link-protocol.js';
import type * as link from '../../../src/wire/gen/mesoctl-link.js';

const agent_id = { value: 'a1' };
const framework_id = { value: 'f1' };
const framework_info = { id: framework_id, name: 'f', user: 'u' };
const task_id = { value: 't1' };
const labels = { labels: [{ key: 'k', value: 'v' }] };

function start(settings: Partial<EmulatedAgentContext> = {}) {
  const world: EmulatedAgentContext = {
    resources: [],
    reportsStarting: true,
    random: seededRandom(1),
    frameworks: new Map(),
    unacknowledged: new Map(),
    ends: new Timers(),
    nowMs: () => 100,
    unixSeconds: () => 5,
    sharedFieldsOf: (task) => task,
    ...settings,
  };
  const sent: AgentFrameBody[] = [];
  const agent = new EmulatedAgent(world, 1, (frame) => sent.push(frame));
  const sendFrame = (frame: Partial<link.MasterFrame>) => agent.receive({ channel: 1, sequence: 1, term: 1, ...frame });
  const admit = () =>
    sendFrame({ registered: { agent_id, master_info: { id: 'm', ip: 0, port: 1 }, reregistered: false } });
  const updates = () => sent.flatMap(({ status_update }) => status_update?.status ?? []);
  const run = (value: string, fields = {}) => {
    const tasks = [{ name: 't', task_id, agent_id, command: { value }, labels, ...fields }];
    sendFrame({ run_tasks: { framework_info, tasks, group: false, launch_executor: true } });
  };
  const acknowledge = (uuid = updates().at(-1)?.uuid ?? new Uint8Array()) =>
    sendFrame({ acknowledge_update: { framework_id, task_id, uuid } });
  const comeBack = () => {
    agent.masterId = undefined;
    agent.register();
    return sent.at(-1)?.reregister;
  };
  admit();
  return {
    acknowledge,
    admit,
    agent,
    comeBack,
    run,
    sent,
    states: () => updates().map(({ state }) => state),
    sendFrame,
    updates,
    world,
  };
}

const disk = (value: number) => ({ name: 'disk', type: 'SCALAR' as const, scalar: { value } });
const reserved = { ...disk(10), reservations: [{ type: 'DYNAMIC' as const, role: 'db' }] };
const volume = {
  ...reserved,
  disk: { persistence: { id: 'v' }, volume: { container_path: 'data', mode: 'RW' as const } },
};
const RESERVE: link.ApplyOperation = {
  uuid: Uint8Array.of(1),
  info: { type: 'RESERVE', reserve: { resources: [reserved] } },
};
const CREATE: link.ApplyOperation = { uuid: Uint8Array.of(2), info: { type: 'CREATE', create: { volumes: [volume] } } };

describe('an emulated agent', () => {
  it('registers with the address, resources, attributes and domain of its machine', () => {
    const info = {
      resources: [disk(5)],
      attributes: [{ name: 'rack', type: 'TEXT' as const, text: { value: 'r1' } }],
      domain: { fault_domain: { region: { name: 'r' }, zone: { name: 'z' } } },
    };
    const { comeBack } = start({ machineOf: (number) => ({ ...info, address: `127.1.0.${number}` }) });
    expect(comeBack()).toMatchObject({ ip: '127.1.0.1', agent_info: { ...info, hostname: '127.1.0.1' } });
  });

  it('reregisters with its volumes, and resends only the unacknowledged operation results', () => {
    const { admit, comeBack, sendFrame, sent } = start({ resources: [disk(10)] });
    sendFrame({ apply_operation: RESERVE });
    sendFrame({ apply_operation: CREATE });
    sendFrame({ acknowledge_operation: { operation_uuid: RESERVE.uuid, status_uuid: new Uint8Array() } });
    expect(comeBack()).toMatchObject({
      agent_info: { resources: [disk(10)] },
      capabilities: expect.arrayContaining([{ type: 'AGENT_OPERATION_FEEDBACK' }]),
      checkpointed_resources: [volume],
      operations: [{ info: CREATE.info }],
    });
    sent.length = 0;
    admit();
    expect(sent).toMatchObject([
      { update_agent: { total_resources: [volume] } },
      { operation_update: { uuid: CREATE.uuid, status: { state: 'OPERATION_FINISHED' }, total_resources: [volume] } },
    ]);
  });

  it('fails an operation that does not fit, and reports an unknown one as dropped', () => {
    const { sendFrame, sent } = start({ resources: [disk(5)] });
    sendFrame({ apply_operation: RESERVE });
    sendFrame({ reconcile_operations: { operations: [RESERVE, CREATE] } });
    expect(sent.flatMap(({ operation_update }) => operation_update ?? [])).toMatchObject([
      { uuid: RESERVE.uuid, status: { state: 'OPERATION_ERROR' }, total_resources: [disk(5)] },
      { uuid: CREATE.uuid, status: { state: 'OPERATION_DROPPED' } },
    ]);
  });

  it.each([
    [0.4, ['TASK_RUNNING', 'TASK_FINISHED']],
    [0.6, ['TASK_FAILED']],
  ])('delays a start, and with a failure share of %d reports %j', (failureShare, expected) => {
    const seen: string[] = [];
    const { agent, run, world } = start({
      random: { next: () => 0.5 },
      starts: { maxDelayMs: 200, failureShare },
      onTaskState: ({ state }) => seen.push(state),
    });
    run('sleep 1');
    expect([seen.splice(0), world.ends.nextDeadlineMs()]).toEqual([['TASK_STARTING'], 200]);
    for (let task = world.ends.pop(2000); task; task = world.ends.pop(2000)) agent.advance(task);
    expect(seen).toEqual(expected);
  });

  it('reports a checked task as healthy, also to a new leader', () => {
    const { acknowledge, comeBack, run, updates } = start();
    run('serve', { health_check: { type: 'COMMAND' } });
    for (let i = 0; i < 3; i++) acknowledge();
    expect(updates().map(({ healthy }) => healthy)).toEqual([undefined, undefined, true]);
    expect(comeBack()?.tasks?.[0]?.statuses?.at(-1)?.healthy).toBe(true);
  });

  it('keeps the tasks of two frameworks apart that have the same id', () => {
    const { agent, run, sendFrame } = start();
    const other = { ...framework_info, id: { value: 'f2' } };
    const tasks = [{ name: 't', task_id, agent_id }];
    const held = () => [...agent.tasks()].map(({ framework, state }) => `${framework.id?.value} ${state}`);
    run('serve');
    sendFrame({ run_tasks: { framework_info: other, tasks, group: false, launch_executor: true } });
    sendFrame({ kill_task: { framework_id: other.id, task_id } });
    expect(held()).toEqual(['f1 TASK_RUNNING', 'f2 TASK_KILLED']);
    sendFrame({ shutdown_framework: { framework_id: other.id } });
    expect(held()).toEqual(['f1 TASK_RUNNING']);
  });

  it('has no tasks and sends nothing once it is lost', () => {
    const { agent, run, sendFrame, sent, world } = start();
    run('sleep 5');
    sent.length = 0;
    agent.lose();
    sendFrame({ ping: { connected: false } });
    run('serve');
    agent.register();
    expect([sent, [...agent.tasks()], world.unacknowledged.size]).toEqual([[], [], 0]);
    expect(world.ends.nextDeadlineMs()).toBeUndefined();
  });

  it('sends status updates one at a time, and removes the task after the last acknowledgement', () => {
    const { acknowledge, agent, comeBack, run, states, world } = start();
    run('sleep 1.5');
    expect(world.ends.nextDeadlineMs()).toBe(1600);
    agent.report(world.ends.pop(1600) as never, 'TASK_FINISHED');
    acknowledge(new Uint8Array(16));
    expect(states()).toEqual(['TASK_STARTING']);
    for (let i = 0; i < 3; i++) acknowledge();
    expect(states()).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_FINISHED']);
    expect([world.unacknowledged.size, comeBack()?.tasks]).toEqual([0, []]);
  });

  it('reregisters with its tasks and resends the unacknowledged update', () => {
    const { admit, comeBack, run, updates } = start();
    run('./serve');
    const [first] = updates();
    expect(comeBack()).toMatchObject({
      agent_info: { id: agent_id },
      frameworks: [framework_info],
      tasks: [
        {
          task_id,
          labels,
          state: 'TASK_RUNNING',
          status_update_state: 'TASK_STARTING',
          status_update_uuid: first?.uuid,
        },
      ],
    });
    admit();
    expect(updates()).toEqual([first, first]);
  });

  it('reports a killed task once and cancels its finish timer', () => {
    const { acknowledge, run, states, sendFrame, world } = start({ reportsStarting: false });
    run('sleep 9');
    acknowledge();
    sendFrame({ kill_task: { framework_id, task_id } });
    sendFrame({ kill_task: { framework_id, task_id } });
    expect([states(), world.ends.size]).toEqual([['TASK_RUNNING', 'TASK_KILLED'], 0]);
  });

  it('supports preemption', () => {
    const { acknowledge, comeBack, run, sendFrame, updates } = start({ reportsStarting: false });
    run('./serve');
    acknowledge();
    sendFrame({ kill_task: { framework_id, task_id, preemption: { message: 'for web', max_grace_ms: 0 } } });
    expect(updates().at(-1)).toMatchObject({ reason: 'REASON_CONTAINER_PREEMPTED', message: 'for web' });
    expect(comeBack()).toMatchObject({ preempts_tasks: true });
  });

  it('kills and rejects tasks while draining, until a new leader does not repeat the drain', () => {
    const { acknowledge, admit, comeBack, run, sendFrame, updates } = start({ reportsStarting: false });
    run('./serve');
    acknowledge();
    sendFrame({ drain_agent: { config: {} } });
    acknowledge();
    run('./serve');
    acknowledge();
    expect(comeBack()).toMatchObject({ tasks: [], drain_config: {} });
    admit();
    run('./serve');
    expect(updates().map(({ reason, state }) => [state, reason])).toEqual([
      ['TASK_RUNNING', undefined],
      ['TASK_KILLED', 'REASON_AGENT_DRAINING'],
      ['TASK_LOST', 'REASON_AGENT_DRAINING'],
      ['TASK_RUNNING', undefined],
    ]);
  });

  it('ignores a duplicate launch', () => {
    const { run, states, world } = start({ reportsStarting: false });
    run('sleep 9');
    run('sleep 9');
    expect([states(), world.ends.size]).toEqual([['TASK_RUNNING'], 1]);
  });

  it('reports unknown tasks as TASK_DROPPED during reconciliation', () => {
    const { run, sendFrame, updates } = start({ reportsStarting: false });
    run('sleep 9');
    const unknown = { framework_id, task_id: { value: 't2' }, partition_aware: true };
    sendFrame({ reconcile_tasks: { tasks: [{ framework_id, task_id }, unknown] } });
    expect(updates().slice(1)).toMatchObject([{ task_id: { value: 't2' }, state: 'TASK_DROPPED', uuid: undefined }]);
  });

  it('removes all state of a framework that is shut down', () => {
    const { comeBack, run, sendFrame, world } = start();
    run('sleep 9');
    sendFrame({ shutdown_framework: { framework_id } });
    expect([world.ends.size, world.unacknowledged.size, world.frameworks.size, comeBack()?.tasks]).toEqual([
      0,
      0,
      0,
      [],
    ]);
  });
});
