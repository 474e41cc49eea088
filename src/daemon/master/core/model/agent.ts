/**
 * The record of an agent that is registered with this master. `link` is set exactly while it is connected. The record
 * is deleted when the agent becomes unreachable, is marked gone or is removed. Until then its tasks stay live, even
 * without a link (src/DESIGN.md#what-may-be-lost).
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type { AgentCapabilitySet } from '../../../../offers/allocator/allocator.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type { AgentFeatures } from '../../../../wire/agent-features.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { PrivatePortRules } from '../../../../wire/gen/mesoctl-scopes.js';
import type { Identities } from '../../../../wire/gen/mesoctl-volumes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AgentDeactivation, ConnectionId, RequestId } from '../protocol.js';
import type { AgentAllocation } from './agent-allocation.js';
import { AllocationOwner } from './allocation-owner.js';
import { flatMap } from './iteration.js';
import { LazyMap } from './lazy-map.js';
import type { OfferRecord } from './offer.js';
import type { OperationRecord } from './operation.js';
import type { TaskRecord } from './task.js';
import type { AgentView } from './view.js';

/** Identifies a channel within an agent connection. */
export interface AgentChannelRef {
  readonly connectionId: ConnectionId;
  readonly channel: number;
}

/** A resize request that is waiting for the agent's response. */
export interface PendingResize {
  readonly requestId: RequestId;
  readonly task: TaskRecord;
  /** The task's resources before the resize. */
  readonly before: Resources;
  /** The resources to check in a dry run. Undefined for a real resize. */
  readonly dryRunResources?: Resources | undefined;
  /** Set if the request only raises the task's time limit. */
  readonly timeLimitSeconds?: number | undefined;
  /** The link on which the request was sent. The response can arrive only on this link. */
  readonly link: AgentChannelRef;
}

export interface AgentCapabilities {
  readonly wire: readonly mesos.AgentInfo_Capability[];
  readonly types: AgentCapabilitySet;
}

export interface AgentDetails {
  readonly info: mesos.AgentInfo;
  readonly version: string;
  readonly mesoctlVersion: string | undefined;
  /** The machine's own host name, if `info.hostname` is an IP address. */
  readonly machineName?: string | undefined;
  readonly platform?: string | undefined;
  /** IP address of the agent's HTTP server, or of its link if the agent advertised none. */
  readonly ip: string;
  /** The address that NAT translates to `ip`, or else `ip`. Undefined if the agent cannot guard such addresses. */
  readonly localIp?: string | undefined;
  /**
   * `ip:port` of the agent's HTTP server. Undefined if it advertised none; such agents are never identified by address.
   */
  readonly address: string | undefined;
  /** Identifies the agent process. Undefined if the agent did not report it. */
  readonly instance: string | undefined;
  readonly capabilities: AgentCapabilities;
  readonly total: Resources;
  /** The resource that the machine has run out of, if any. While set, the agent accepts no tasks. */
  readonly full: string | undefined;
  /** Names of the agent's containerizers. Empty if it did not report them. */
  readonly containerizers: readonly string[];
  readonly features: AgentFeatures;
  /**
   * The private port rules that the agent reported when it registered. Undefined if it does not support private ports.
   */
  readonly reportedPortRules?: PrivatePortRules | undefined;
  /** The agent's latest report. Undefined if it sends none. */
  readonly volumeIdentities?: Identities | undefined;
}

export class AgentRecord extends AllocationOwner implements AgentView {
  #details: AgentDetails;
  readonly allocations = new Map<string, AgentAllocation>();
  held: Resources = Resources.empty;
  readonly offers = new LazyMap<string, OfferRecord>();
  link: AgentChannelRef | undefined;
  /** When the agent last connected or disconnected. */
  connectionSinceUnixMs: number;
  silentSinceUnixMs: number | undefined;
  reregisteredAtUnixMs: number | undefined;
  /** Pending and unacknowledged operations by `key`, in the order in which they were sent. */
  readonly operations = new LazyMap<string, OperationRecord>();
  /** Unanswered resize requests, by the `operationKey` of their uuid. */
  readonly resizes = new LazyMap<string, PendingResize>();
  /** Unconfirmed kills by framework id and task id. They are resent when the agent re-registers. */
  readonly pendingKills = new LazyMap<string, Map<string, Pick<link.KillTask, 'cause' | 'kill_policy'>>>();
  /** Set while the agent is deactivated or draining at an operator's request. */
  deactivation: AgentDeactivation | undefined;
  /** When the deactivation state last changed. Undefined if that was before the agent registered with this master. */
  deactivatedSinceUnixMs: number | undefined;
  /** When the machine ran out of a resource. Undefined while it has not. */
  fullSinceUnixMs: number | undefined;
  stuckSinceUnixMs: number | undefined;
  /** When the agent last completed a launch or a kill, on the monotonic clock. */
  lastCompletedMs = Number.NEGATIVE_INFINITY;
  abandonedWorkDirs: AgentView['abandonedWorkDirs'];
  unansweredPorts: AgentView['unansweredPorts'];
  firewallBlock: AgentView['firewallBlock'];
  limitReadings: AgentView['limitReadings'];
  /** The operator who asked this master to drain the agent. */
  drainedBy: string | undefined;
  /** When this master first sent the drain request. */
  drainStartUnixMs: number | undefined;
  /** Whether the agent was reactivated after a drain and must re-register before it accepts tasks. */
  awaitsReregistration = false;
  /** Maintenance schedule entry for the agent's machine. */
  machine: mesos.MachineInfo | undefined;
  /** Consecutive pings without an answer. */
  missedPings = 0;
  awaitsPong = false;
  /** Whether any message has arrived since the last ping. The pong itself may be queued behind others. */
  wasHeardSincePing = false;
  /** Whether the agent was pinged since it registered. That ping is never skipped, because it ends a cancelled drain. */
  wasPinged = false;
  /** When the last message was sent to the agent, on the monotonic clock. */
  lastSentMs = Number.NEGATIVE_INFINITY;
  /** When the last message was sent that the agent has confirmed. */
  lastConfirmedMs = Number.NEGATIVE_INFINITY;
  /** Number of pongs and re-registrations so far. A scheduled removal is cancelled if this has changed. */
  signsOfLife = 0;
  /** Whether the agent has left the cluster. It stays in its ping batch until that is due. */
  isRemoved = false;
  reregisterTimer: TimerHandle | undefined;
  /**
   * Callbacks of other processes that claim this agent id and wait to learn whether this one is alive; see
   * agents/duplicate-ids.ts.
   */
  duplicateChecks: Set<(isAlive: boolean) => void> | undefined;
  /** Whether the agent is waiting for a permit from the removal rate limiter. */
  awaitsRemoval = false;
  /** The id in wire format. All messages share this object, so it must not be mutated. */
  readonly wireId: mesos.AgentID;

  constructor(
    readonly id: string,
    details: AgentDetails,
    readonly registeredAtUnixMs: number,
    /** The scheme of the agent's URL. */
    readonly scheme: string,
  ) {
    super();
    this.wireId = { value: id };
    this.#details = details;
    this.connectionSinceUnixMs = registeredAtUnixMs;
  }

  update(details: AgentDetails): void {
    const { instance, volumeIdentities } = this.#details;
    this.#details = details;
    if (volumeIdentities !== undefined && instance === details.instance) this.setVolumeIdentities(volumeIdentities);
  }

  /** Keeps the later of two reports of one process, because a registration can be applied after a later report. */
  setVolumeIdentities(report: Identities): void {
    if ((report.sequence ?? 0) > (this.#details.volumeIdentities?.sequence ?? -1))
      this.#details = { ...this.#details, volumeIdentities: report };
  }

  setFull(full: string | undefined): void {
    this.#details = { ...this.#details, full };
  }

  setTotal(total: Resources): void {
    this.#details = { ...this.#details, total };
  }

  get info(): mesos.AgentInfo {
    return this.#details.info;
  }
  get version(): string {
    return this.#details.version;
  }
  get mesoctlVersion(): string | undefined {
    return this.#details.mesoctlVersion;
  }
  get platform(): string | undefined {
    return this.#details.platform;
  }

  get machineName(): string | undefined {
    return this.#details.machineName;
  }
  get ip(): string {
    return this.#details.ip;
  }
  get localIp(): string | undefined {
    return this.#details.localIp;
  }
  /** The addresses from which the agent's tasks connect to private ports. */
  get sourceIps(): readonly string[] {
    const { ip, localIp = ip } = this.#details;
    return localIp === ip ? [ip] : [ip, localIp];
  }
  get address(): string | undefined {
    return this.#details.address;
  }

  get instance(): string | undefined {
    return this.#details.instance;
  }
  get port(): number {
    return this.#details.info.port ?? 5051;
  }
  get pid(): string {
    return `slave(1)@${this.ip}:${this.port}`;
  }
  get capabilities(): readonly mesos.AgentInfo_Capability[] {
    return this.#details.capabilities.wire;
  }
  get capabilitySet(): AgentCapabilitySet {
    return this.#details.capabilities.types;
  }
  get total(): Resources {
    return this.#details.total;
  }
  get full(): string | undefined {
    return this.#details.full;
  }
  get features(): AgentFeatures {
    return this.#details.features;
  }
  get containerizers(): readonly string[] {
    return this.#details.containerizers;
  }
  get reportedPortRules(): PrivatePortRules | undefined {
    return this.#details.reportedPortRules;
  }
  get volumeIdentities(): Identities | undefined {
    return this.#details.volumeIdentities;
  }
  get connected(): boolean {
    return this.link !== undefined;
  }
  get deactivated(): boolean {
    return this.deactivation !== undefined;
  }
  get active(): boolean {
    const isWanted = !this.deactivated && !this.awaitsReregistration && this.machine?.mode !== 'DOWN';
    return this.connected && isWanted && this.full === undefined && this.stuckSinceUnixMs === undefined;
  }
  get unavailability(): mesos.Unavailability | undefined {
    return this.machine?.unavailability;
  }

  get tasks(): Iterable<TaskRecord> {
    return flatMap(this.allocations.values(), (allocation) => allocation.tasks.values());
  }

  /** Returns the unallocated resources, including offered ones and all shared volumes. O(frameworks on the agent). */
  unused(): Resources {
    return this.total.subtract(this.allocated().unallocated().nonShared());
  }
}
