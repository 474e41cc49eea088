/**
 * Rule 2: a framework that cannot claim gets *turns*, in which one agent's free and freed resources are collected for it.
 * Only a launch shows that it wanted them, so each launch earns more turns, and an unused turn is followed by a rest.
 */

import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { findAgentClientMismatch } from '../allocator/eligibility.js';
import { FairShares } from '../allocator/fair-share.js';
import type { Claim } from '../claims/claim.js';
import { Piece } from '../claims/piece.js';
import { decide, type KeepBid } from '../precedence.js';
import { fromMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import { ANSWER_MS, DRAIN_DECAY, DRAIN_FACTOR, EXTRA_AFTER_MS, REST_FACTOR } from '../timing.js';
import { intersect, Keep, type KeepContext, type Keeps } from './keeps.js';
import { EPSILON, STANDARD_SCALARS, type Tenant, type Tenants } from './tenant.js';

/** The most agents with finishing tasks, and the most claimed agents, that one review considers. */
const MAX_CANDIDATES = 64;
const PORTS = 8;

class Turn extends Keep {
  completeAtMs: number | undefined;
  endsAtMs = Number.POSITIVE_INFINITY;

  constructor(
    agent: AgentState,
    readonly taker: Taker,
    readonly isExtra: boolean,
    readonly sinceMs: number,
    /** When the tasks that the turn waits for should have finished. */
    readonly drainedAtMs: number,
  ) {
    super(agent, taker.client, taker.tenant, 'turn');
  }
}

class Taker {
  readonly turns = new Set<Turn>();
  readonly triedAtMs = new WeakMap<AgentState, number>();
  /** The time of the last launch in a turn. */
  launchedAtMs = Number.NEGATIVE_INFINITY;
  /** The number of simultaneous turns that the framework has earned. */
  width = 1;
  restsUntilMs = Number.NEGATIVE_INFINITY;
  /** The rests that apply to one agent only. */
  agentRestsUntilMs: WeakMap<AgentState, number> | undefined;
  /** The time since which claims that are about to start have refused it a turn. */
  excludedSinceMs: number | undefined;

  constructor(
    readonly client: FrameworkRoleClient,
    readonly tenant: Tenant,
  ) {}
}

export class Turns {
  readonly #turns = new Map<AgentState, Turn>();
  readonly #takers = new WeakMap<FrameworkRoleClient, Taker>();
  /** The agents on which tasks have lately finished, the latest last. */
  readonly #draining = new Map<AgentState, { readonly atMs: number; readonly drainMs: number }>();
  #nextHold = 0;
  #waitingSinceMs: number | undefined;

  constructor(
    private readonly context: KeepContext,
    private readonly keeps: Keeps,
    private readonly tenants: Tenants,
  ) {}

  onTaskFinished(agent: AgentState, ranMs: number, nowMs: number): void {
    // The memory of a long task fades with each shorter one.
    const drainMs = Math.max(DRAIN_FACTOR * ranMs, DRAIN_DECAY * this.#drainMsOf(agent, nowMs));
    this.#draining.delete(agent);
    this.#draining.set(agent, { atMs: nowMs, drainMs });
    const [oldest] = this.#draining.size > MAX_CANDIDATES ? this.#draining.keys() : [];
    if (oldest !== undefined) this.#draining.delete(oldest);
  }

  /** Ends the turn that the task uses, if there is one. */
  onTaskAdded(agent: AgentState, tenant: Tenant, kind: 'replacement' | 'service' | 'other', nowMs: number): void {
    const turn = this.#turns.get(agent);
    if (turn?.taker.tenant !== tenant) return;
    if (turn.isExtra && kind !== 'replacement') tenant.takeExtra(kind === 'service', nowMs);
    turn.taker.width++;
    turn.taker.launchedAtMs = nowMs;
    this.drop(turn);
  }

  /** Whether the client is waiting for its next turn, and may get one now. */
  isDue(client: FrameworkRoleClient | undefined, nowMs: number): boolean {
    const taker = client && this.#takers.get(client);
    return taker !== undefined && taker.turns.size < taker.width && nowMs >= taker.restsUntilMs;
  }

  /** Ends the client's rest, because it has asked for offers or lost a task. */
  wake(client: FrameworkRoleClient): void {
    const taker = this.#takers.get(client);
    if (taker !== undefined) [taker.restsUntilMs, taker.agentRestsUntilMs] = [Number.NEGATIVE_INFINITY, undefined];
  }

  drop(keep: Keep): void {
    if (!(keep instanceof Turn)) return;
    this.#turns.delete(keep.agent);
    keep.taker.turns.delete(keep);
    this.keeps.remove(keep);
  }

  /** Ends the turns that are over, and starts those that are due. Returns whether any framework can get turns. */
  review(nowMs: number): boolean {
    for (const turn of this.#turns.values()) this.#advance(turn, nowMs);
    this.#waitingSinceMs = this.keeps.isEnforced ? (this.#waitingSinceMs ?? nowMs) : undefined;
    if (!this.keeps.isEnforced) return false;
    let hasTakers = false;
    let candidates: Set<AgentState> | undefined;
    const fairShares = new FairShares();
    for (const client of this.context.ledger.clients) {
      if (client?.active !== true) continue;
      const tenant = this.tenants.of(client.frameworkId, client.role.path);
      tenant.sampleShare(nowMs);
      if (client.isBuiltInScheduler || this.context.claims.hasClaims(client)) continue;
      hasTakers = true;
      const taker = this.#takers.get(client) ?? new Taker(client, tenant);
      this.#takers.set(client, taker);
      if (nowMs < taker.restsUntilMs || taker.turns.size >= taker.width) continue;
      candidates ??= this.#listCandidates(nowMs);
      this.#startTurns(taker, fairShares.ofClient(client), candidates, nowMs);
    }
    return hasTakers;
  }

  #advance(turn: Turn, nowMs: number): void {
    const { agent, client, taker } = turn;
    const { claims } = this.context;
    const hold = claims.holds.get(agent);
    const rule =
      hold && decide({ client, tenant: turn.tenant, isExtra: turn.isExtra, kind: 'reviewed turn' }, hold).name;
    if (rule === 'lower-stream') {
      this.drop(turn);
      return;
    }
    if (turn.completeAtMs === undefined && (nowMs >= turn.drainedAtMs || turn.wasFilled)) {
      turn.completeAtMs = nowMs;
      turn.endsAtMs = nowMs + ANSWER_MS.min;
    }
    if (turn.completeAtMs !== undefined && turn.offer !== undefined)
      turn.endsAtMs = Math.min(turn.completeAtMs + ANSWER_MS.max, nowMs + ANSWER_MS.held);
    this.keeps.touch(agent);
    const isEligible = client.active && !claims.hasClaims(client) && rule !== 'free-gang';
    if (nowMs < turn.endsAtMs && isEligible && this.keeps.isEnforced) return;
    if (turn.offer !== undefined && this.keeps.isEnforced) {
      // The filter of a decline would not block a larger offer, which the framework would then hold again.
      this.context.ledger.filters.add(client.slot, agent.slot, agent.total, nowMs + ANSWER_MS.min, undefined);
      this.context.setAside.rescind(agent, { declinedBy: client.frameworkId });
    }
    const restsUntilMs = nowMs + REST_FACTOR * (nowMs - turn.sinceMs);
    // A framework that has launched elsewhere meanwhile has demand, so only this agent did not suit it.
    if (taker.launchedAtMs > turn.sinceMs)
      taker.agentRestsUntilMs = (taker.agentRestsUntilMs ?? new WeakMap()).set(agent, restsUntilMs);
    else [taker.width, taker.restsUntilMs] = [1, restsUntilMs];
    this.drop(turn);
  }

  /** Returns agents that batch work is using or holding. Successive reviews see different claimed agents. */
  #listCandidates(nowMs: number): Set<AgentState> {
    const holds = [...this.context.claims.holds.values()].filter(
      ({ agent, isPaused, pinned }) =>
        !isPaused && pinned === 0 && agent.total.scalarMilli('cpus') > agent.occupied.scalarMilli('cpus'),
    );
    this.#nextHold = this.#nextHold + MAX_CANDIDATES < holds.length ? this.#nextHold + MAX_CANDIDATES : 0;
    const agents = [
      ...holds.slice(this.#nextHold, this.#nextHold + MAX_CANDIDATES).map(({ agent }) => agent),
      ...[...this.#draining.keys()].filter((agent) => this.#drainMsOf(agent, nowMs) > 0),
    ];
    const { ledger } = this.context;
    return new Set(agents.filter((one) => ledger.agents[one.slot] === one && one.active && !this.#turns.has(one)));
  }

  #startTurns(taker: Taker, fair: number, candidates: Set<AgentState>, nowMs: number): void {
    const { agentRestsUntilMs, client, tenant, triedAtMs, turns } = taker;
    const isExtra = tenant.share >= fair - EPSILON;
    const isEarly = nowMs - (this.#waitingSinceMs ?? nowMs) < EXTRA_AFTER_MS;
    if (isExtra && (isEarly || turns.size > 0 || !tenant.mayTakeExtra(nowMs))) return;
    const agents = [...candidates].filter(
      (agent) =>
        nowMs >= (agentRestsUntilMs?.get(agent) ?? nowMs) && findAgentClientMismatch(agent, client) === undefined,
    );
    const triedAt = (agent: AgentState) => triedAtMs.get(agent) ?? -1;
    agents.sort((a, b) => triedAt(a) - triedAt(b) || this.#cpusBesideOthers(b) - this.#cpusBesideOthers(a));
    const bid = { client, tenant, isExtra, nowMs, kind: 'new turn', startingGangs: new Map<Claim, boolean>() } as const;
    for (const agent of agents) {
      const size = turns.size < taker.width ? this.#sizeOf(taker, isExtra ? 0 : fair) : Resources.empty;
      if (size.isEmpty) return;
      if (!this.#mayTake(taker, bid, agent, nowMs)) continue;
      candidates.delete(agent);
      this.#start(new Turn(agent, taker, isExtra, nowMs, nowMs + this.#drainMsOf(agent, nowMs)), size);
    }
  }

  #start(turn: Turn, size: Resources): void {
    const { agent, client, taker } = turn;
    const unused = agent.total.subtract(agent.allocated.unallocated());
    const ports = new Piece(scalars([['ports', PORTS * 1000]]), client).take(unused, 1);
    turn.wanted = new Piece(size, client).take(agent.total, 1).add(ports);
    taker.turns.add(turn);
    taker.triedAtMs.set(agent, turn.sinceMs);
    this.#turns.set(agent, turn);
    this.keeps.add(turn);
    const notOffered = agent.available
      .add(agent.kept)
      .add(this.context.claims.holds.get(agent)?.held ?? Resources.empty);
    if (!notOffered.contains(intersect(turn.wanted, unused))) this.context.setAside.rescind(agent);
  }

  /**
   * Returns what the framework lacks for the share `fair`, beside its other turns. Like an offer under DRF, a turn has
   * room for a whole task even if that exceeds the share.
   */
  #sizeOf({ tenant, turns }: Taker, fair: number): Resources {
    const { totals } = this.context.ledger;
    const taken = Resources.sum(Array.from(turns, ({ wanted }) => wanted));
    const lacking = STANDARD_SCALARS.map((name, index) => {
      const used = tenant.used.get(index) + tenant.vacated.get(index) + taken.scalarMilli(name);
      return [name, Math.max(0, Math.floor(fair * totals.all.get(index)) - used)] as const;
    });
    const amounts = lacking.map(([name, milli], index) => [name, Math.max(milli, tenant.largest.get(index))] as const);
    const [cpus] = turns.size === 0 ? amounts : lacking;
    return cpus?.[1] === 0 ? Resources.empty : scalars(amounts);
  }

  /** Asks whether a new turn may take the agent, and records for how long claims have refused that. */
  #mayTake(taker: Taker, bid: KeepBid, agent: AgentState, nowMs: number): boolean {
    const hold = this.context.claims.holds.get(agent);
    if (hold === undefined) return true;
    const { name, winner } = decide({ ...bid, refusedMs: nowMs - (taker.excludedSinceMs ?? nowMs) }, hold);
    if (name === 'about-to-start') taker.excludedSinceMs ??= nowMs;
    if (name === 'refused-too-long') taker.excludedSinceMs = undefined;
    return winner === 'challenger';
  }

  /** Returns how long the agent's tasks should take to finish, or 0 if none has finished for that long. */
  #drainMsOf(agent: AgentState, nowMs: number): number {
    const { atMs = 0, drainMs = 0 } = this.#draining.get(agent) ?? {};
    return nowMs - atMs < drainMs ? drainMs : 0;
  }

  /** Returns the agent's CPUs that no framework except the built-in scheduler uses or holds. */
  #cpusBesideOthers({ allocations, total }: AgentState): number {
    const { clients } = this.context.ledger;
    const others = allocations.entries().filter(([slot]) => clients[slot]?.isBuiltInScheduler !== true);
    return others.reduce((cpus, [, charged]) => cpus - charged.scalarMilli('cpus'), total.scalarMilli('cpus'));
  }
}

function scalars(amounts: readonly (readonly [name: string, milli: number])[]): Resources {
  return Resources.of(amounts.map(([name, milli]) => ({ name, type: 'SCALAR', scalar: { value: fromMilli(milli) } })));
}
