/**
 * Measures the memory and CPU time that the master's core needs for each agent and task, and the CPU time of LIST.
 * Each agent runs ten tasks, each from its own offer. All messages are encoded and decoded, but there are no sockets.
 * Run: node --expose-gc --max-semi-space-size=32 --import tsx test/bench/task-cost.ts [AGENTS] [FRAMEWORKS]
 */
import { randomUUID } from 'node:crypto';
import { assert } from '../../src/base/assert.js';
import { isRejection } from '../../src/base/rejection.js';
import type { MasterEvent } from '../../src/daemon/master/core/protocol.js';
import { toApiTask } from '../../src/daemon/master/core/read/extension.js';
import { evaluateList } from '../../src/daemon/master/views/list-query.js';
import { ANONYMOUS_CALLER as caller } from '../../src/security/caller.js';
import { decodeProtobuf, encodeProtobuf } from '../../src/wire/codec.js';
import * as api from '../../src/wire/gen/mesoctl-api.js';
import * as link from '../../src/wire/gen/mesoctl-link.js';
import * as mesos from '../../src/wire/gen/mesos.js';
import * as scheduler from '../../src/wire/gen/scheduler.js';
import type { MessageType } from '../../src/wire/schema.js';
import { scalar } from './emulator.js';
import { cpuMs, GeneratedMaster } from './generated-master.js';

const [agents = 5_000, frameworks = 50] = process.argv.slice(2).map(Number);
const tasks = 10 * agents;
const master = new GeneratedMaster({ agents, tasks: 0, frameworks });
const { view } = master.core;
const pending: MasterEvent[] = [];
let launched = 0;

function received<T extends object>(type: MessageType<T>, message: T): T {
  const decoded = decodeProtobuf(type, encodeProtobuf(type, message));
  assert(!isRejection(decoded), 'the encoded message can be decoded');
  return decoded;
}

function post(sent: scheduler.Call): void {
  const call = received(scheduler.Call, sent);
  pending.push({ kind: 'scheduler-call', requestId: master.newId(), streamId: 'stream', caller, call });
}

function launch({ id, agent_id, framework_id }: mesos.Offer): void {
  if (launched++ >= tasks) return;
  const task_id = { value: `web.${randomUUID()}` };
  const resources = [scalar('cpus', 1.6), scalar('mem', 6553)];
  const task_infos = [{ name: 'web', task_id, agent_id, resources, command: { value: 'serve' } }];
  const operations = [{ type: 'LAUNCH' as const, launch: { task_infos } }];
  post({ type: 'ACCEPT', framework_id, accept: { offer_ids: [id], operations, filters: { refuse_seconds: 0 } } });
  report(framework_id, task_id, agent_id, 'TASK_STARTING');
  report(framework_id, task_id, agent_id, 'TASK_RUNNING');
}

function report(
  framework_id: mesos.FrameworkID,
  task_id: mesos.TaskID,
  agent_id: mesos.AgentID,
  state: mesos.TaskState,
) {
  const uuid = new Uint8Array(16);
  const network_infos = [{ ip_addresses: [{ ip_address: '10.1.2.3' }] }];
  const container_status = { container_id: { value: task_id.value.slice(4) }, network_infos };
  const status = {
    task_id,
    agent_id,
    executor_id: task_id,
    state,
    uuid,
    container_status,
    timestamp: Date.now() / 1000,
  };
  const frame = { channel: 1, sequence: 1, term: 1, status_update: { framework_id, status, latest_state: state } };
  pending.push(master.frameOf(Number(agent_id.value.split('-S')[1]), received(link.AgentFrame, frame)));
  post({ type: 'ACKNOWLEDGE', framework_id, acknowledge: { agent_id, task_id, uuid } });
  if (pending.length >= 64) master.run(...pending.splice(0));
}

function launchAll(): void {
  for (let number = 0; number < frameworks; number++) {
    const call = { type: 'SUBSCRIBE', subscribe: { framework_info: { name: `${number}`, user: 'nobody' } } } as const;
    const id = master.newId();
    pending.push({ kind: 'scheduler-subscribe', requestId: id, connectionId: id, streamId: 'stream', caller, call });
  }
  while (launched < tasks) {
    master.run(...pending.splice(0));
    master.skip(1_000);
    master.run();
    for (const { message } of [...view.offers.values()]) launch(message);
  }
  master.run(...pending.splice(0));
  assert(view.taskCounts.get('TASK_RUNNING') === tasks, 'all tasks are running');
}

function liveTasks() {
  return [...view.frameworks.values()].flatMap((framework) => [...framework.tasks.values()]);
}

function finishAll(): void {
  for (const value of view.frameworks.keys()) post({ type: 'SUPPRESS', framework_id: { value } });
  for (const { frameworkId, id, agentId } of liveTasks())
    report({ value: frameworkId }, { value: id }, { value: agentId }, 'TASK_FINISHED');
  master.run(...pending.splice(0));
}

function memory(): NodeJS.MemoryUsage {
  assert(globalThis.gc !== undefined, 'the benchmark needs --expose-gc');
  master.stepsMs.length = 0;
  globalThis.gc();
  globalThis.gc();
  return process.memoryUsage();
}

/** Prints the CPU time of `run`, and the memory that is retained beyond `baseline`, for each of `count` objects. */
function measure(name: string, count: number, run: () => unknown, baseline?: NodeJS.MemoryUsage): void {
  const startMs = cpuMs();
  run();
  console.log(`${name}: ${(((cpuMs() - startMs) * 1000) / count).toFixed(1)} us`);
  if (baseline === undefined) return;
  const now = memory();
  const grown = (key: 'heapUsed' | 'arrayBuffers') => Math.round((now[key] - baseline[key]) / count);
  console.log(`${name}: ${grown('heapUsed')} bytes of heap, ${grown('arrayBuffers')} bytes outside`);
}

measure('agent', agents, () => master.fill(), memory());
const withoutTasks = memory();
measure('running task', tasks, launchAll, withoutTasks);
for (const filter of ['', '', 'state=running', 'no-such-word']) {
  const query = { call: { kind: 'TASKS', limit: 20, sort: 'worst', filter }, now: 0, hasTime: () => true } as const;
  measure(`task in LIST with the filter "${filter}"`, tasks, () => evaluateList(view, query).next());
}
measure('task in a snapshot', tasks, () => liveTasks().every((task) => encodeProtobuf(api.Task, toApiTask(task))));
measure('task in GET_TASKS', tasks, () => liveTasks().every(({ message }) => encodeProtobuf(mesos.Task, message)));
measure('finished task', tasks, finishAll, withoutTasks);
