/**
 * Measures agent reregistration with a new leader in one process, like Mesos'
 * AgentReregistrationDelay. Each agent has 10 tasks with 10 labels, from 10 of 200 subscribed frameworks. The time runs
 * from decoding the registry and agent frames to encoding the responses and offers. Frames contain no completed tasks
 * (link.proto, Reregister), so completed tasks add no work.
 * Run: npm run bench -- reregistration [RUNS] [AGENTS...]
 */
import { assert } from '../../src/base/assert.js';
import { shallowMerge } from '../../src/base/merged.js';
import { seededRandom } from '../../src/base/random.js';
import { isRejection, type Rejection } from '../../src/base/rejection.js';
import { BATCH_LIMIT } from '../../src/daemon/link/registration-queue.js';
import { createMasterCore } from '../../src/daemon/master/core/master-core.js';
import type { MasterEvent } from '../../src/daemon/master/core/protocol.js';
import { decodeRegistryState } from '../../src/daemon/master/registry/registry-codec.js';
import { applyOperation } from '../../src/daemon/master/registry/registry-machine.js';
import { ANONYMOUS_CALLER } from '../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../src/security/rules/approver.js';
import { decodeProtobuf, encodeProtobuf } from '../../src/wire/codec.js';
import * as link from '../../src/wire/gen/mesoctl-link.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import * as scheduler from '../../src/wire/gen/scheduler.js';
import { MemoryRegistryStore } from '../harness/memory-registry.js';
import { encodeRegistryState } from '../harness/registry-state.js';
import { DEFAULT_CONFIG } from '../unit/master/support/harness.js';
import { newAllocator, parsed } from './allocator/shapes.js';
import { mainThreadMs } from './process-usage.js';
import { printHeader, printRuns } from './report.js';

const [runs = 5, ...sizes] = process.argv.slice(2).map(Number);
const TASKS = 10;
const LABELS = 10;
const FORMER = '8f2c6d1e-5a0b-4b7e-9c3d-2f1a6b7c8d9e';
const TOTAL = parsed('cpus:24;mem:65536;disk:500000;ports:[31000-32000]').toWire();
const OF_TASK = parsed('cpus:0.5;mem:512;disk:1024').allocatedTo('*').toWire();
const ENVELOPE = { channel: 1, sequence: 1, term: 2 };

const frameworks = Array.from(
  { length: 200 },
  (_, at): mesos.FrameworkInfo => ({ id: { value: `${FORMER}-${at}` }, name: `framework-${at}`, user: 'nobody' }),
);

function agentInfo(at: number): mesos.AgentInfo {
  return { id: { value: `${FORMER}-S${at}` }, hostname: `node-${at}.example.com`, port: 5051, resources: TOTAL };
}

function taskOf(agent: number, at: number, framework_id: mesos.FrameworkID): mesos.Task {
  const [task_id, agent_id] = [{ value: `task-${agent}-${at}` }, { value: `${FORMER}-S${agent}` }];
  const labels = Array.from({ length: LABELS }, (_, label) => ({ key: `key-${label}`, value: `value-${label}` }));
  const state = 'TASK_RUNNING';
  const statuses = [{ task_id, agent_id, state, source: 'SOURCE_EXECUTOR', timestamp: 1.79e9 } as const];
  return { name: 'task', task_id, framework_id, agent_id, state, resources: OF_TASK, statuses, labels: { labels } };
}

function reportOf(agent: number): Uint8Array {
  const from = (agent * TASKS) % frameworks.length;
  const own = frameworks.slice(from, from + TASKS);
  const tasks = own.map(({ id = { value: '' } }, at) => taskOf(agent, at, id));
  const reregister = { agent_info: agentInfo(agent), version: '1.12.0', frameworks: own, tasks };
  return encodeProtobuf(link.LinkRecord, { agent: { ...ENVELOPE, reregister } });
}

function storedRegistry(agents: number): Uint8Array {
  const store = new MemoryRegistryStore();
  for (let at = 0; at < agents; at++) applyOperation(store, { admit_agent: { agent_info: agentInfo(at) } });
  for (const framework_info of frameworks) applyOperation(store, { admit_framework: { framework_info } });
  return encodeRegistryState(store.state());
}

function read<T extends object>(decoded: T | Rejection): T {
  assert(!isRejection(decoded), 'the encoded message can be decoded');
  return decoded;
}

function subscription(framework_info: mesos.FrameworkInfo, id: number): MasterEvent {
  const call = { type: 'SUBSCRIBE', framework_id: framework_info.id, subscribe: { framework_info } } as const;
  return {
    kind: 'scheduler-subscribe',
    requestId: id,
    connectionId: -1 - id,
    streamId: `${id}`,
    caller: ANONYMOUS_CALLER,
    call,
  };
}

function frameEvent(bytes: Uint8Array, connectionId: number): MasterEvent {
  const { agent: frame = ENVELOPE } = read(decodeProtobuf(link.LinkRecord, bytes));
  return { kind: 'agent-frame', connectionId, channel: 1, remoteIp: '10.0.0.1', caller: ANONYMOUS_CALLER, frame };
}

/** Simulates one failover and returns its timings in ms, by name. */
function failOver(stored: Uint8Array, reports: readonly Uint8Array[]): Record<string, number> {
  const [startMs, startCpuMs] = [performance.now(), mainThreadMs(process.pid)];
  const now = () => ({ monotonicMs: performance.now() - startMs, unixMs: Date.now() });
  const core = createMasterCore({
    config: DEFAULT_CONFIG,
    masterInfo: { id: 'bench', ip: 1, port: 5050 },
    allocator: newAllocator(),
    approver: ALLOW_ALL_APPROVER,
    random: seededRandom(1),
    startedAt: now(),
  });
  let firstOfferMs: number | undefined;
  const step = (events: readonly MasterEvent[]) => {
    for (const effect of core.step(events, now())) {
      assert(effect.kind !== 'propose', 'reregistration needs no registry change');
      if (effect.kind === 'agent-message')
        encodeProtobuf(link.LinkRecord, { master: shallowMerge(effect.message, ENVELOPE) });
      if (effect.kind !== 'scheduler-event') continue;
      encodeProtobuf(scheduler.Event, effect.event);
      if (effect.event.type === 'OFFERS') firstOfferMs ??= now().monotonicMs;
    }
  };
  step([{ kind: 'elected', term: ENVELOPE.term, registry: read(decodeRegistryState(stored)) }]);
  step(frameworks.map(subscription));
  for (let from = 0; from < reports.length; from += BATCH_LIMIT.count)
    step(reports.slice(from, from + BATCH_LIMIT.count).map((bytes, at) => frameEvent(bytes, from + at)));
  const allBackMs = now().monotonicMs;
  const tasks = [...core.view.frameworks.values()].reduce((sum, framework) => sum + framework.tasks.size, 0);
  assert(
    tasks === reports.length * TASKS && core.view.recoveredAgents.size === 0,
    'all agents have reregistered with their tasks',
  );
  return {
    'first offer': firstOfferMs ?? Number.NaN,
    'all reregistered': allBackMs,
    'CPU time of the main thread': mainThreadMs(process.pid) - startCpuMs,
  };
}

printHeader(`agents with ${TASKS} tasks of ${LABELS} labels reregister with a new leader`);
for (const agents of sizes.length > 0 ? sizes : [1_000, 5_000, 10_000, 20_000, 40_000]) {
  const stored = storedRegistry(agents);
  const reports = Array.from({ length: agents }, (_, at) => reportOf(at));
  const all = Array.from({ length: runs }, () => failOver(stored, reports));
  for (const name of Object.keys(all[0] ?? {}))
    printRuns(
      `${agents} agents, ${name}`,
      all.map((figures) => figures[name] ?? Number.NaN),
      'ms',
    );
}
