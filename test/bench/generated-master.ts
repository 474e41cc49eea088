/**
 * A master core populated with a generated cluster, for benchmarks too large for real agents. Agents reregister with
 * their tasks, from which the master recovers the frameworks. It uses the real core and allocator, a registry that
 * responds immediately, and no sockets.
 */

import { seededRandom } from '../../src/base/random.js';
import { systemClock } from '../../src/base/system/clock.js';
import { createMasterCore, type MasterCore } from '../../src/daemon/master/core/master-core.js';
import type { MasterEffect, MasterEvent } from '../../src/daemon/master/core/protocol.js';
import type { MasterHandlerContext } from '../../src/daemon/master/http/handler-context.js';
import { applyOperation } from '../../src/daemon/master/registry/registry-machine.js';
import type { ResponseCache } from '../../src/daemon/master/state-cache/response-cache.js';
import { SandboxFiles } from '../../src/runtime/sandbox/files.js';
import { ANONYMOUS_CALLER } from '../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../src/security/rules/approver.js';
import type * as link from '../../src/wire/gen/mesoctl-link.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { MemoryRegistryStore } from '../harness/memory-registry.js';
import { DEFAULT_CONFIG } from '../unit/master/support/harness.js';
import { realAllocator } from '../unit/master/support/real-allocator.js';
import { scalar } from './emulator.js';

const GENERATED_MASTER_INFO = { id: 'bench', ip: 1, port: 5050 };

export interface ClusterSize {
  readonly agents: number;
  readonly tasks: number;
  readonly frameworks: number;
}

/** Connection id of the first agent. Each agent has its own connection. */
const FIRST_AGENT = 1_000_000;

/** Drives the master core on the real clock. */
export class GeneratedMaster {
  readonly core: MasterCore;
  /** CPU time of each step, including its effects. */
  readonly stepsMs: number[] = [];
  onEffect: ((effect: MasterEffect) => void) | undefined;
  readonly #store = new MemoryRegistryStore();
  readonly #startedMs = performance.now();
  #nextId = 1;
  #aheadMs = 0;

  constructor(
    readonly size: ClusterSize,
    approver = ALLOW_ALL_APPROVER,
  ) {
    this.core = createMasterCore({
      config: { ...DEFAULT_CONFIG, agentPingTimeoutMs: 3_600_000 },
      masterInfo: GENERATED_MASTER_INFO,
      allocator: realAllocator(),
      approver,
      random: seededRandom(1),
      startedAt: this.now(),
    });
    this.run({ kind: 'elected', term: 1, registry: this.#store.state() });
  }

  now() {
    const monotonicMs = performance.now() - this.#startedMs + this.#aheadMs;
    return { monotonicMs, unixMs: 1_700_000_000_000 + monotonicMs };
  }

  newId(): number {
    return this.#nextId++;
  }

  /** Returns a partial handler context that is sufficient for read-only routes. */
  site(responseCache: ResponseCache): MasterHandlerContext {
    return {
      config: { flags: { port: '5050' } },
      clock: systemClock,
      masterInfo: GENERATED_MASTER_INFO,
      productVersion: '1.0.0',
      files: new SandboxFiles(),
      responseCache,
      visibilityFilters: { of: () => undefined },
      leader: () => ({ kind: 'leading', term: 1, clusterId: 'bench' }),
      view: () => this.core.view,
      metrics: () => new Map(),
    } as unknown as MasterHandlerContext;
  }

  /** Advances the clock by `ms`. */
  skip(ms: number): void {
    this.#aheadMs += ms;
  }

  /** Steps the core until it is idle. */
  run(...events: readonly MasterEvent[]): void {
    let pending: readonly MasterEvent[] = events;
    for (;;) {
      const startedMs = cpuMs();
      const effects = this.core.step(pending, this.now());
      const answers = effects.flatMap((effect) => this.#perform(effect));
      this.stepsMs.push(cpuMs() - startedMs);
      pending = answers;
      if (answers.length === 0 && !effects.some(({ kind }) => kind === 'continue')) return;
    }
  }

  #perform(effect: MasterEffect): MasterEvent[] {
    this.onEffect?.(effect);
    if (effect.kind !== 'propose') return [];
    const results = effect.operations.map((operation) => applyOperation(this.#store, operation));
    return [{ kind: 'registry-applied', changeId: effect.changeId, results }];
  }

  /** Builds task `i`. Tasks are spread so that every agent runs tasks of many frameworks. */
  taskOf(i: number): mesos.Task {
    const framework = this.#frameworkOf(i);
    const taskId = `service-${i % 500}.${(i * 2654435761).toString(16)}-${i}`;
    return {
      name: `service-${i % 500}`,
      task_id: { value: taskId },
      framework_id: { value: frameworkIdOf(framework) },
      agent_id: { value: agentIdOf(i % this.size.agents) },
      state: 'TASK_RUNNING',
      resources: [scalar('cpus', 0.1), scalar('mem', 64), scalar('disk', 10)].map((one) => ({
        ...one,
        allocation_info: { role: `team-${framework}` },
      })),
      statuses: [
        {
          task_id: { value: taskId },
          state: 'TASK_RUNNING',
          timestamp: 1_699_999_000,
          source: 'SOURCE_EXECUTOR',
          container_status: { network_infos: [{ ip_addresses: [{ ip_address: '10.1.2.3' }] }] },
        },
      ],
    };
  }

  /** Builds a status update for task `i`. `sequence` is the sequence number of the agent's frame. */
  updateOf(i: number, sequence: number, change: Partial<mesos.TaskStatus>): MasterEvent {
    const { task_id, framework_id } = this.taskOf(i);
    const status = { task_id, state: 'TASK_RUNNING' as const, timestamp: 1, ...change };
    const status_update = { framework_id, status, latest_state: status.state };
    return this.frameOf(i % this.size.agents, { channel: 1, sequence, term: 1, status_update });
  }

  frameOf(agent: number, frame: link.AgentFrame): MasterEvent {
    return {
      kind: 'agent-frame',
      connectionId: FIRST_AGENT + agent,
      channel: 1,
      remoteIp: '127.0.0.1',
      caller: ANONYMOUS_CALLER,
      frame,
    };
  }

  fill(): void {
    const { agents, tasks } = this.size;
    for (let agent = 0; agent < agents; agent++) {
      const own: mesos.Task[] = [];
      for (let task = agent; task < tasks; task += agents) own.push(this.taskOf(task));
      const frameworks = [...new Set(own.map((_task, i) => this.#frameworkOf(agent + i * agents)))].map(frameworkInfo);
      const reregister = {
        agent_info: {
          id: { value: agentIdOf(agent) },
          hostname: `node-${agent}.example`,
          port: 5051,
          resources: [scalar('cpus', 16), scalar('mem', 65_536), scalar('disk', 100_000)],
          attributes: [{ name: 'rack', type: 'TEXT' as const, text: { value: `r${agent % 40}` } }],
        },
        version: '1.12.0',
        capabilities: [{ type: 'MULTI_ROLE' as const }, { type: 'HIERARCHICAL_ROLE' as const }],
        tasks: own,
        frameworks,
        ip: '10.0.0.1',
      };
      this.run(this.frameOf(agent, { channel: 1, sequence: 1, term: 1, reregister }));
    }
  }

  #frameworkOf(task: number): number {
    return (task + Math.floor(task / this.size.agents)) % this.size.frameworks;
  }
}

/** Returns this process's CPU time in ms, including garbage collection. Other processes do not affect it. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function agentIdOf(agent: number): string {
  return `3f1f0c8e-2a3d-4c52-9d51-0123456789ab-S${agent}`;
}

function frameworkIdOf(framework: number): string {
  return `framework-${String(framework).padStart(4, '0')}`;
}

function frameworkInfo(framework: number): mesos.FrameworkInfo {
  return {
    user: 'root',
    name: `framework ${framework}`,
    id: { value: frameworkIdOf(framework) },
    roles: [`team-${framework}`],
    capabilities: [{ type: 'MULTI_ROLE' }],
  };
}
