/**
 * An agent that registered with this master. `link` is set exactly while it is connected. Removed from the state when it
 * becomes unreachable, gone or leaves; until then its tasks stay live whatever happens to its link
 * (docs/architecture.md#what-may-be-lost).
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ConnectionId, Deactivation, RequestId } from '../protocol.js';
import { Holder } from './holder.js';
import type { Holding } from './holding.js';
import { flatten } from './iteration.js';
import type { OfferRecord } from './offer.js';
import type { OperationRecord } from './operation.js';
import type { TaskRecord } from './task.js';
import type { AgentView } from './view.js';

/** One channel of one connection. */
export interface AgentLink {
  readonly connectionId: ConnectionId;
  readonly channel: number;
}

/** Somebody waits for the answer of the agent. */
export interface PendingResize {
  readonly requestId: RequestId;
  readonly task: TaskRecord;
  /** What the task had. */
  readonly before: Resources;
  /** Only whether it could have that; undefined: it is to have other resources from then on. */
  readonly trial?: Resources | undefined;
  /** On which it was told; the answer comes there or never. */
  readonly link: AgentLink;
}

export interface AgentFacts {
  readonly info: mesos.AgentInfo;
  readonly version: string;
  readonly mesoctlVersion: string | undefined;
  /** Of the agent's HTTP server; the address of the link when the agent did not say. */
  readonly ip: string;
  /** `ip:port`, undefined when the agent announced no HTTP server: such agents are never told apart by address. */
  readonly address: string | undefined;
  /** Of its process; undefined: it did not say. */
  readonly instance: string | undefined;
  readonly capabilities: readonly mesos.AgentInfo_Capability[];
  readonly total: Resources;
  /** What its machine has run out of: it takes no tasks. */
  readonly full: string | undefined;
  /** Of all of them, those it refused included. Agents of earlier versions run none and say nothing. */
  readonly tellsExecutorEnds: boolean;
  /** Agents of earlier versions do not know the order. */
  readonly resizesTasks: boolean;
  /** Who makes containers there; empty: it did not say. */
  readonly containerizers: readonly string[];
  /** Whether the agent honours the labels of wire/docker-semantics.ts. */
  readonly hasDockerSemantics: boolean;
}

export class AgentRecord extends Holder implements AgentView {
  #facts: AgentFacts;
  #capabilitySet: ReadonlySet<mesos.AgentInfo_Capability_Type>;
  readonly holdings = new Map<string, Holding>();
  readonly offers = new Map<string, OfferRecord>();
  link: AgentLink | undefined;
  /** Since when it is connected, or is not. */
  connectionSinceUnixMs: number;
  reregisteredAtUnixMs: number | undefined;
  /** Under way, or ended and not acknowledged, in the order they were sent; by `key`. */
  readonly operations = new Map<string, OperationRecord>();
  /** Orders to resize a task that it has not answered, by `operationKey` of their uuid. */
  readonly resizes = new Map<string, PendingResize>();
  /** Kills asked for and not yet seen done: sent again when the agent re-registers. Framework id -> task id. */
  readonly pendingKills = new Map<string, Map<string, mesos.KillPolicy | undefined>>();
  /** Set while an operator wants nothing of it to be offered. */
  deactivation: Deactivation | undefined;
  /** Since when; undefined: since before it registered with this master. */
  deactivatedSinceUnixMs: number | undefined;
  /** Since when its machine is full, if it is. */
  fullSinceUnixMs: number | undefined;
  /** When this master first told it to drain. */
  drainStartUnixMs: number | undefined;
  /** It was drained and has to register again before it takes tasks. */
  awaitsReturn = false;
  /** The entry of its machine in the maintenance schedule. */
  machine: mesos.MachineInfo | undefined;
  /** Consecutive pings without an answer. */
  missedPings = 0;
  awaitsPong = false;
  /** Counts answers and re-registrations: a removal decided before the last one is void. */
  signsOfLife = 0;
  pingTimer: TimerHandle | undefined;
  reregisterTimer: TimerHandle | undefined;
  /** Of processes that say to be this agent, too, until it is known whether it is there; see agents/rivals.ts. */
  readonly rivals = new Set<(isThere: boolean) => void>();
  /** In line for a permit of the removal rate limiter. */
  awaitsRemoval = false;
  /** Its id as messages carry it: one object for all of them. Nobody changes it. */
  readonly wireId: mesos.AgentID;

  constructor(
    readonly id: string,
    facts: AgentFacts,
    readonly registeredAtUnixMs: number,
  ) {
    super();
    this.wireId = { value: id };
    this.#facts = facts;
    this.#capabilitySet = capabilityTypes(facts.capabilities);
    this.connectionSinceUnixMs = registeredAtUnixMs;
  }

  update(facts: AgentFacts): void {
    this.#facts = facts;
    this.#capabilitySet = capabilityTypes(facts.capabilities);
  }

  setFull(full: string | undefined): void {
    this.#facts = { ...this.#facts, full };
  }

  setTotal(total: Resources): void {
    this.#facts = { ...this.#facts, total };
  }

  get info(): mesos.AgentInfo {
    return this.#facts.info;
  }
  get version(): string {
    return this.#facts.version;
  }
  get mesoctlVersion(): string | undefined {
    return this.#facts.mesoctlVersion;
  }
  get ip(): string {
    return this.#facts.ip;
  }
  get address(): string | undefined {
    return this.#facts.address;
  }

  get instance(): string | undefined {
    return this.#facts.instance;
  }
  get port(): number {
    return this.#facts.info.port ?? 5051;
  }
  get pid(): string {
    return `slave(1)@${this.ip}:${this.port}`;
  }
  get capabilities(): readonly mesos.AgentInfo_Capability[] {
    return this.#facts.capabilities;
  }
  get capabilitySet(): ReadonlySet<mesos.AgentInfo_Capability_Type> {
    return this.#capabilitySet;
  }
  get total(): Resources {
    return this.#facts.total;
  }
  get full(): string | undefined {
    return this.#facts.full;
  }
  get tellsExecutorEnds(): boolean {
    return this.#facts.tellsExecutorEnds;
  }
  get resizesTasks(): boolean {
    return this.#facts.resizesTasks;
  }
  get containerizers(): readonly string[] {
    return this.#facts.containerizers;
  }
  get hasDockerSemantics(): boolean {
    return this.#facts.hasDockerSemantics;
  }
  get connected(): boolean {
    return this.link !== undefined;
  }
  get deactivated(): boolean {
    return this.deactivation !== undefined;
  }
  get active(): boolean {
    const isWanted = !this.deactivated && !this.awaitsReturn && this.machine?.mode !== 'DOWN';
    return this.connected && isWanted && this.full === undefined;
  }
  get unavailability(): mesos.Unavailability | undefined {
    return this.machine?.unavailability;
  }

  get tasks(): Iterable<TaskRecord> {
    return flatten(this.holdings.values(), (holding) => holding.tasks.values());
  }

  /** Of the total, offered or not. Shared volumes are never used up. O(frameworks on the agent). */
  unused(): Resources {
    return this.total.subtract(this.allocated().unallocated().nonShared());
  }
}

function capabilityTypes(
  capabilities: readonly mesos.AgentInfo_Capability[],
): ReadonlySet<mesos.AgentInfo_Capability_Type> {
  const types = new Set<mesos.AgentInfo_Capability_Type>();
  for (const { type } of capabilities) if (type !== undefined) types.add(type);
  return types;
}
