/**
 * The master's in-memory state. Frameworks, agents, tasks and offers are indexed by id; the record classes document
 * their invariants.
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type { Caller } from '../../../../security/caller.js';
import type * as maintenance from '../../../../wire/gen/maintenance.js';
import type { ResolvedImage } from '../../../../wire/gen/mesoctl-images.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as quota from '../../../../wire/gen/quota.js';
import type { AgentCapabilities, AgentChannelRef, AgentRecord } from '../model/agent.js';
import type { ExecutorRecord } from '../model/agent-allocation.js';
import type { ClaimRecord } from '../model/claim.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { InverseOfferRecord } from '../model/inverse-offer.js';
import { MessageMemo, type ResourcesMemo } from '../model/message-memo.js';
import type { OfferRecord } from '../model/offer.js';
import { PagedMap } from '../model/paged.js';
import { PreemptionIndex } from '../model/preemption-index.js';
import { PrivatePortTable } from '../model/private-port-table.js';
import { RecoveredAgents } from '../model/recovered-agents.js';
import type { TaskRecord } from '../model/task.js';
import type { UnreachableAgentDetails } from '../model/view.js';
import type { AgentDeactivation, ConnectionId } from '../protocol.js';
import type { TaskNormalizer } from '../validation/normalization.js';
import type { ViewAuthorizer } from '../validation/view-authorizer.js';

/** The state of one channel of an agent link. */
export interface AgentChannelState {
  readonly link: AgentChannelRef;
  /** The agent registered on this channel, if any. */
  agentId: string | undefined;
  /** Whether a Register or Reregister frame on this channel is waiting for the registry. */
  registering: boolean;
  /** Whether the agent was already asked to re-register. Reset when it does. */
  reregistrationRequested: boolean;
}

/** Operator subscribers that share one heartbeat timer. */
export type HeartbeatGroup = Set<ConnectionId>;

export class MasterState {
  term = 0;
  electedAtUnixMs: number | undefined;
  readonly frameworks = new Map<string, FrameworkRecord>();
  /** The most recently removed frameworks, oldest first. */
  readonly completedFrameworks = new Map<string, FrameworkRecord>();
  /** Ids of the most recently removed frameworks, oldest first. They cannot subscribe again. */
  readonly tombstones = new Set<string>();
  /** Mirror of the registry's framework records. `disconnected` is true if a disconnection time is stored. */
  readonly registeredFrameworks = new Map<
    string,
    { readonly info: mesos.FrameworkInfo; readonly disconnected: boolean }
  >();
  readonly agents = new PagedMap<AgentRecord>();
  readonly recoveredAgents = new RecoveredAgents();
  /** When a recovered agent last re-registered, on the monotonic clock. */
  lastReregistrationMs = Number.NEGATIVE_INFINITY;
  readonly agentResources: ResourcesMemo = new MessageMemo();
  readonly agentCapabilities = new MessageMemo<mesos.AgentInfo_Capability[], AgentCapabilities>();
  /** The normalizer of each framework's last ACCEPT. */
  readonly taskNormalizers = new WeakMap<FrameworkRecord, TaskNormalizer>();
  readonly unreachableAgents = new Map<string, mesos.TimeInfo>();
  /** Last known details of a limited number of unreachable agents, oldest first. */
  readonly lostAgents = new Map<string, UnreachableAgentDetails>();
  readonly goneAgents = new Map<string, mesos.TimeInfo>();
  /** Positive weights by role. The default is 1. */
  readonly weights = new Map<string, number>();
  /** Deactivated and draining agents by id, whether registered, recovered or unreachable. */
  readonly deactivatedAgents = new Map<string, AgentDeactivation>();
  /** Agents whose drain may be complete. They are checked at the end of the step. */
  readonly maybeDrained = new Set<string>();
  readonly privatePorts = new PrivatePortTable();
  /** Agents with a pending `mark_agent_gone` registry operation. */
  readonly markingGone = new Set<string>();
  /** The machines in the maintenance schedule, by `machineKey`. Each is DRAINING or DOWN. */
  readonly machines = new Map<string, mesos.MachineInfo>();
  /** Undefined if no maintenance is scheduled. */
  maintenanceSchedule: maintenance.Schedule | undefined;
  /** Set while offers are paused after an election, until `expected` agents have re-registered. */
  offerHold: { readonly expected: number; readonly timeout: TimerHandle } | undefined;
  /** Quotas by role. A role without an entry has no quota. */
  readonly quotas = new Map<string, quota.QuotaConfig>();
  /** Agent ids, keyed by the `ip:port` of the agent's HTTP server. */
  readonly agentsByAddress = new Map<string, string>();
  readonly offers = new Map<string, OfferRecord>();
  readonly inverseOffers = new Map<string, InverseOfferRecord>();
  /** Connected frameworks, keyed by the connection id of their stream. */
  readonly frameworksByStream = new Map<ConnectionId, FrameworkRecord>();
  /**
   * Streams that closed while their SUBSCRIBE was waiting for the registry. The value is the close event's `overflow`
   * flag.
   */
  readonly closedWhileWaiting = new Map<ConnectionId, boolean>();
  /** Streams whose SUBSCRIBE waits for the registry. */
  readonly waitingStreams = new Set<ConnectionId>();
  readonly channels = new Map<ConnectionId, Map<number, AgentChannelState>>();
  /** Subscribers of the operator stream, oldest first. */
  readonly operators = new Map<ConnectionId, HeartbeatGroup>();
  /** View authorizers of the operator subscribers with restricted visibility. */
  readonly operatorAuthorizers = new Map<ConnectionId, ViewAuthorizer>();
  /** Heartbeat batches by their offset within the interval, in multiples of `HEARTBEAT_GROUP_WINDOW_MS`. */
  readonly heartbeatRounds = new Map<number, HeartbeatGroup>();
  /** Operators that subscribed during this step. They get their initial snapshot at the end of the step. */
  readonly newOperators = new Map<ConnectionId, Caller>();
  /** The unreachable tasks of all frameworks by agent. */
  readonly unreachableTasksByAgent = new Map<string, Set<TaskRecord>>();
  /** Number of live tasks in each state. */
  readonly taskCounts = new Map<mesos.TaskState, number>();
  /** The callbacks of RESOLVE_IMAGE calls that await an agent's response, keyed by agent id and request id. */
  readonly imageLookups = new Map<string, (image: ResolvedImage) => void>();
  /** All claims, oldest first. Each is also in its framework's record. */
  readonly claims = new Set<ClaimRecord>();
  readonly preemption = new PreemptionIndex();
  /** Whether a timer will start the run that the allocator's sharing rules need each second. */
  isSharingRunScheduled = false;
  /** Number of changes to the preemptible roles that `preemption` does not fully reflect yet. */
  pendingReindexes = 0;
  liveTaskCount = 0;
  #nextFramework = 0;
  #nextAgent = 0;
  #nextOffer = 0;

  constructor(readonly masterId: string) {}

  countTask(state: mesos.TaskState, by: 1 | -1): void {
    this.liveTaskCount += by;
    this.taskCounts.set(state, (this.taskCounts.get(state) ?? 0) + by);
  }

  /** Returns undefined for a command task. */
  findExecutorOf(task: TaskRecord): ExecutorRecord | undefined {
    const id = task.executorId;
    return id && this.agents.get(task.agentId)?.allocations.get(task.frameworkId)?.executors.get(id.value);
  }

  /** Returns the executor's tasks that hold resources. */
  listTasksOf({ agentId, frameworkId, id }: ExecutorRecord): readonly TaskRecord[] {
    const tasks = this.agents.get(agentId)?.allocations.get(frameworkId)?.tasks.values() ?? [];
    return [...tasks].filter((task) => task.holdsResources && task.executorId?.value === id);
  }

  newFrameworkId(): string {
    return `${this.masterId}-${String(this.#nextFramework++).padStart(4, '0')}`;
  }
  newAgentId(): string {
    return `${this.masterId}-S${this.#nextAgent++}`;
  }
  newOfferId(): string {
    return this.offerIdOf(this.#nextOffer++);
  }
  offerIdOf(offer: number): string {
    return `${this.masterId}-O${offer}`;
  }
  /** Extracts the sequence number from an offer id that this master issued. */
  offerNumberOf(offerId: string): number {
    return Number(offerId.slice(this.masterId.length + 2));
  }
}
