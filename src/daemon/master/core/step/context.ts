/**
 * The state and services that all functions of the core share. There is one per core, and `now` is the time of the
 * current step.
 */

import type { Instant } from '../../../../base/clock.js';
import type { Random } from '../../../../base/random.js';
import { type TimerHandle, Timers } from '../../../../base/timers.js';
import { AllocationSchedule } from '../../../../offers/allocator/allocation-schedule.js';
import type { Allocator } from '../../../../offers/allocator/allocator.js';
import type { Approver } from '../../../../security/rules/approver.js';
import { NO_TEAMS } from '../../../../security/rules/teams.js';
import type { RunLimits } from '../../../../wire/gen/mesoctl-claims.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { MAX_DECODED_TASKS } from '../limits.js';
import { Counters } from '../metrics/counters.js';
import { EventCounters } from '../metrics/event-counters.js';
import type { AgentRecord } from '../model/agent.js';
import { TaskEvidence } from '../model/task-evidence.js';
import type { MasterCoreConfig, MasterCoreOptions } from '../options.js';
import type { ProblemLister } from '../protocol.js';
import { NO_SECRETS, type Secrets } from '../secrets.js';
import { IncrementalWork } from './incremental-work.js';
import { KeyedQueue } from './keyed-queue.js';
import { Outbox } from './outbox.js';
import { PendingRegistryChanges } from './registry-changes.js';
import { AgentRemovalRateLimiter } from './removal-limiter.js';
import { MasterState } from './state.js';
import { Watchers } from './watchers.js';

export class Context {
  readonly config: MasterCoreConfig;
  readonly agentScheme: string;
  readonly masterInfo: mesos.MasterInfo;
  readonly allocator: Allocator;
  readonly approver: Approver;
  readonly secrets: Secrets;
  readonly driverVolumes: MasterCoreOptions['driverVolumes'];
  readonly images: MasterCoreOptions['images'];
  readonly teamPlanner: MasterCoreOptions['teamPlanner'];
  readonly random: Random;
  readonly maxDecodedTasks: number;
  readonly state: MasterState;
  readonly timers = new Timers<() => void>();
  /** The agents whose next ping is due at each monotonic time. Each batch has one timer. */
  readonly pingBatches = new Map<number, AgentRecord[]>();
  readonly outbox = new Outbox();
  readonly registry = new PendingRegistryChanges(this.outbox);
  readonly changeQueue = new KeyedQueue();
  readonly work = new IncrementalWork();
  readonly counters = new Counters();
  readonly eventCounters = new EventCounters();
  readonly taskEvidence = new TaskEvidence();
  readonly stuckAgents = new Set<AgentRecord>();
  isStuckCheckArmed = false;
  readonly watchers = new Watchers();
  readonly allocation: AllocationSchedule;
  readonly removals: AgentRemovalRateLimiter;
  readonly inputDelayMs: () => number;
  readonly #ownerOf: MasterCoreOptions['ownerOf'];
  now: Instant;
  teams = NO_TEAMS;
  runLimits: readonly RunLimits[] = [];
  deletedAccounts: readonly string[] = [];
  listProblems: ProblemLister = () => ({ total: 0 });

  constructor(options: MasterCoreOptions) {
    this.config = options.config;
    this.agentScheme = options.agentScheme ?? 'http';
    this.masterInfo = options.masterInfo;
    this.allocator = options.allocator;
    this.approver = options.approver;
    this.secrets = options.secrets ?? NO_SECRETS;
    this.driverVolumes = options.driverVolumes;
    this.images = options.images;
    this.teamPlanner = options.teamPlanner;
    this.random = options.random;
    this.maxDecodedTasks = options.maxDecodedTasks ?? MAX_DECODED_TASKS;
    this.now = options.startedAt;
    this.inputDelayMs = options.inputDelayMs ?? (() => 0);
    this.#ownerOf = options.ownerOf;
    this.state = new MasterState(options.masterInfo.id);
    this.allocation = new AllocationSchedule(this.timers, options.config.allocationIntervalMs);
    this.removals = new AgentRemovalRateLimiter(this.timers, options.config.agentRemovalRateLimit);
  }

  /** Returns whether the node may register under this agent id: it owns the id, or the id has no owner. */
  mayUseAgentId(nodeId: string | undefined, agentId: string): boolean {
    const owner = this.#ownerOf?.(agentId);
    return owner === undefined || owner === nodeId;
  }

  /** Arms a timer `delayMs` from now. */
  after(delayMs: number, run: () => void): TimerHandle {
    return this.timers.arm(this.now.monotonicMs + delayMs, run);
  }
}
