/**
 * Starts and ends *turns*, in which one agent's free and freed resources are collected for a framework that cannot claim.
 * The end of a task and a REVIVE start one at once. A turn that neither a lost task nor a REVIVE has caused is a guess.
 */
import { getOrInsert } from '../../base/get-or-insert.js';
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { FairShares } from '../allocator/fair-share.js';
import type { Claim } from '../claims/claim.js';
import { decide, type KeepBid, supersedes, wins } from '../precedence.js';
import { Resources } from '../resources/resources.js';
import { ANSWER_MS, EXTRA_AFTER_MS, HOLD_TIMEOUT, KEEP_MS, PIN_MS, WHOLE_TURNS } from '../timing.js';
import type { BatchAgents } from './batch-agents.js';
import { intersect, type Keep, type KeepContext, type Keeps, mayKeepOn } from './keeps.js';
import { Taker, Turn } from './taker.js';
import type { Tenant, Tenants } from './tenant.js';
import type { Loss, TurnState } from './types.js';

export class Turns {
  readonly #turns = new Map<AgentState, Turn>();
  readonly #takers = new WeakMap<FrameworkRoleClient, Taker>();
  /** The takers that had lost tasks without places at the last review. */
  #withLosses: readonly Taker[] = [];
  /** The events since the last `respond`: launches, REVIVE calls, ends of takers' tasks, and any task that finished. */
  readonly #used = new Set<Turn>();
  readonly #revived = new Set<Taker>();
  readonly #vacating = new Set<Taker>();
  readonly #finishedOn = new Set<AgentState>();
  /** Which gangs are about to start, by the standard of each taker. It is valid until the next `respond`. */
  readonly #startingGangs = new Map<Taker, Map<Claim, boolean>>();
  #waitingSinceMs: number | undefined;
  #nowMs = 0;

  constructor(
    private readonly context: KeepContext,
    private readonly keeps: Keeps,
    private readonly tenants: Tenants,
    private readonly batch: BatchAgents,
  ) {}

  // Events.

  onRevived(client: FrameworkRoleClient): void {
    if (!client.isBuiltInScheduler) this.#revived.add(this.#takerOf(client));
  }

  /** Records the end of one of the client's tasks. That ends its rest, and it may launch the next on `agent`. */
  onTaskEnded(client: FrameworkRoleClient, agent: AgentState | undefined): void {
    if (client.isBuiltInScheduler) return;
    const taker = this.#takerOf(client);
    taker.restsUntilMs = Number.NEGATIVE_INFINITY;
    if (agent === undefined || !this.keeps.isEnforced) return;
    taker.addVacated(agent);
    this.#vacating.add(taker);
  }

  /** Records that the client has lost a task, or the place of one. */
  onLoss(client: FrameworkRoleClient, loss: Loss): void {
    if (!client.isBuiltInScheduler) this.#takerOf(client).onLoss(loss);
  }

  onTaskFinished(agent: AgentState): void {
    const turn = this.#turns.get(agent);
    if (turn !== undefined) turn.hasProgress = true;
    else if (this.#withLosses.length > 0 && this.#finishedOn.size < WHOLE_TURNS.max) this.#finishedOn.add(agent);
  }

  /** Records a launch, and returns the turn that it uses. That lasts for the other tasks of the same offer. */
  onTaskAdded(agent: AgentState, tenant: Tenant, resources: Resources): Turn | undefined {
    const turn = this.#turns.get(agent);
    if (turn?.tenant !== tenant) return undefined;
    turn.taker.lastLaunched = resources;
    this.#used.add(turn);
    return turn;
  }

  drop(keep: Keep): void {
    if (!(keep instanceof Turn)) return;
    this.#turns.delete(keep.agent);
    this.#used.delete(keep);
    keep.taker.turns.delete(keep);
    this.keeps.remove(keep);
  }

  describe(client: FrameworkRoleClient, nowMs: number): TurnState {
    const taker = this.#takers.get(client) ?? this.#createTaker(client);
    taker.fairShare = new FairShares().ofClient(client);
    const { fairShare, isAboveShare, restsUntilMs, tenant, turns } = taker;
    const needsExtra = isAboveShare && tenant.losses.unplaced.size === 0;
    const nextAtMs = Math.max(nowMs, restsUntilMs, needsExtra ? this.#extraAtMs(tenant, nowMs) : nowMs);
    return { fairShare, isAboveShare, nextTurnInMs: turns.size > 0 ? undefined : nextAtMs - nowMs };
  }

  // Turns for displaced tasks.

  get hasPinned(): boolean {
    return this.#turns.keys().some((agent) => this.isPinned(agent));
  }

  isPinned(agent: AgentState): boolean {
    return this.#nowMs < (this.#turns.get(agent)?.pinnedUntilMs ?? Number.NEGATIVE_INFINITY);
  }

  listPinned(client: FrameworkRoleClient): readonly AgentState[] {
    return Array.from(this.#takerOf(client).turns, ({ agent }) => agent).filter((agent) => this.isPinned(agent));
  }

  mayPin(client: FrameworkRoleClient, agent: AgentState): boolean {
    const { tenant } = this.#takerOf(client);
    const isTaken = this.isPinned(agent) && this.#turns.get(agent)?.client !== client;
    const bid: KeepBid = { client, tenant, kind: 'replacement', isAboveShare: false, isDoubtful: false };
    return (
      !isTaken && this.needsTurns(client) && mayKeepOn(agent, client) && wins(bid, this.context.claims.holds.get(agent))
    );
  }

  /** Starts or extends a turn, regardless of the client's rest and of its other turns. `mayPin` must hold. */
  pin(client: FrameworkRoleClient, agent: AgentState, nowMs: number): Keep {
    this.#nowMs = nowMs;
    const taker = this.#takerOf(client);
    let turn = this.#turns.get(agent);
    if (turn?.taker !== taker || turn.kind !== 'replacement') {
      if (turn?.taker === taker) this.drop(turn);
      else if (turn !== undefined) this.#end(turn);
      turn = new Turn(agent, taker, 'loss');
      turn.wanted = taker.sizeOf(turn);
      this.#start(turn);
    }
    turn.pinnedUntilMs = nowMs + PIN_MS;
    turn.hasProgress = true;
    return turn;
  }

  endUnpinned(client: FrameworkRoleClient): void {
    for (const turn of this.#takerOf(client).turns) if (!this.isPinned(turn.agent)) this.#end(turn);
  }

  // Decisions.

  /** Acts on the events since the last call, before a claim or a run can take the resources that they have freed. */
  respond(nowMs: number): void {
    this.#nowMs = nowMs;
    if (this.#startingGangs.size > 0) this.#startingGangs.clear();
    if (this.#used.size + this.#revived.size + this.#vacating.size + this.#finishedOn.size === 0) return;
    for (const turn of this.#used) this.#afterLaunch(turn);
    for (const taker of this.#revived) taker.onRevived(nowMs);
    for (const taker of this.#vacating.union(this.#revived)) {
      for (const agent of taker.vacatedAgents) this.#startOnVacated(taker, agent);
      taker.vacatedAgents.clear();
    }
    for (const agent of this.#finishedOn) this.#followFinish(agent);
    for (const events of [this.#used, this.#revived, this.#vacating, this.#finishedOn]) events.clear();
  }

  /** Ends the turns that are over, and starts those that are due. Returns whether any framework can get turns. */
  review(): boolean {
    const nowMs = this.#nowMs;
    for (const turn of this.#turns.values()) this.#advance(turn);
    this.#waitingSinceMs = this.keeps.isEnforced ? (this.#waitingSinceMs ?? nowMs) : undefined;
    const clients = this.keeps.isEnforced ? this.context.ledger.clients.filter((client) => client !== undefined) : [];
    for (const { frameworkId, role } of clients.filter(({ active }) => active))
      this.tenants.of(frameworkId, role.path).sampleShare(nowMs);
    // An agent has one turn at a time, so the framework that has waited longest chooses first.
    const takers = clients
      .filter((client) => this.#takesTurns(client))
      .map((client) => this.#takerOf(client))
      .sort((a, b) => a.lastTurnAtMs - b.lastTurnAtMs);
    const fairShares = new FairShares();
    let candidates: readonly AgentState[] | undefined;
    for (const taker of takers) {
      taker.fairShare = fairShares.ofClient(taker.client);
      taker.tenant.losses.forgetOld(nowMs);
      if (!taker.mayStartTurn(nowMs)) continue;
      candidates ??= this.batch.listCandidates(nowMs);
      for (const agent of taker.sort(candidates)) this.#tryStart(taker, agent);
    }
    this.#withLosses = takers.filter(({ tenant }) => tenant.losses.unplaced.size > 0);
    return takers.length > 0;
  }

  /** A launch ends its turn, unless another lost task could start there. It also ends the turns that are now obsolete. */
  #afterLaunch(turn: Turn): void {
    const { agent, reason, taker } = turn;
    taker.onTurnUsed(turn, this.#nowMs);
    const hasMore = reason === 'loss' && taker.lacksTaskFor(agent);
    if (hasMore && (this.isPinned(agent) || this.batch.hasRoomFor(agent, taker.neededSize))) this.#begin(turn);
    else this.drop(turn);
    for (const other of taker.turns) if (isObsolete(other)) this.#end(other);
  }

  /** A turn on the agent of a lost task lasts at least as long as a killed task's place, whatever the framework answers. */
  #startOnVacated(taker: Taker, agent: AgentState): void {
    const isLoss = taker.reasonFor(agent, this.#nowMs) === 'loss';
    const doubtful = taker.turns.values().find((other) => isLoss && other.isDoubtful && other.agent !== agent);
    const turn = this.#tryStart(taker, agent, doubtful) ?? this.#turns.get(agent);
    if (turn?.taker !== taker || turn.reason !== 'loss') return;
    this.#begin(turn);
    turn.hasProgress = true;
    turn.lastsUntilMs = this.#nowMs + KEEP_MS.killed;
  }

  /** Gives a lost task the agent on which a task has just finished, if need be in place of one where none has. */
  #followFinish(agent: AgentState): void {
    for (const taker of this.#withLosses) {
      if (taker.reasonFor(agent, this.#nowMs) !== 'loss' || !this.batch.hasRoomFor(agent, taker.neededSize)) continue;
      const stalled = [...taker.turns].find((turn) => !turn.hasProgress && !hasEnough(turn));
      const started = this.#tryStart(taker, agent, stalled);
      if (started !== undefined) started.hasProgress = true;
    }
  }

  #advance(turn: Turn): void {
    const { agent, client, taker } = turn;
    const nowMs = this.#nowMs;
    turn.updateIsDoubtful();
    const hasAgent = mayKeepOn(agent, client) && wins(turn, this.context.claims.holds.get(agent));
    // The framework has had no chance to use an agent that a claim takes, so that agent is not counted as tried.
    if (!hasAgent) taker.triedAtMs.delete(agent);
    if (!hasAgent || !this.#takesTurns(client) || isObsolete(turn)) {
      this.#end(turn);
      return;
    }
    if (turn.completeAtMs === undefined && this.#isComplete(turn)) {
      turn.completeAtMs = nowMs;
      turn.endsAtMs = nowMs + ANSWER_MS.min;
    }
    if (turn.completeAtMs !== undefined && turn.offer !== undefined)
      turn.endsAtMs = Math.min(turn.completeAtMs + ANSWER_MS.max, nowMs + ANSWER_MS.held);
    this.keeps.touch(agent);
    if (nowMs < Math.max(turn.endsAtMs, turn.lastsUntilMs) || this.isPinned(agent)) return;
    this.#end(turn);
    taker.onTurnUnused(turn, nowMs);
  }

  /** Whether the turn has all that it can expect. */
  #isComplete(turn: Turn): boolean {
    const waitedMs = this.#nowMs - turn.sinceMs;
    const isDrained = this.#nowMs >= turn.drainedAtMs;
    if (turn.wasFilled || turn.reason === 'guess') return turn.wasFilled || isDrained;
    // Runs of which none has finished yet get the time that a framework has to answer.
    if (isDrained) return !this.batch.hasRuns(turn.agent) || waitedMs >= ANSWER_MS.max;
    return hasEnough(turn) && waitedMs >= HOLD_TIMEOUT.firstMs;
  }

  /** Ends a turn without a launch, and takes its offer back. */
  #end(turn: Turn): void {
    const { agent, client } = turn;
    const { ledger, setAside } = this.context;
    if (turn.offer !== undefined && this.keeps.isEnforced) {
      // The filter of a decline would not block a larger offer, which the framework would then hold again.
      ledger.filters.add(client.slot, agent.slot, agent.total, this.#nowMs + ANSWER_MS.min, undefined);
      setAside.rescind(agent, { declinedBy: client.frameworkId });
    }
    this.drop(turn);
  }

  /** Starts a turn on the agent if the taker may have one there. If it has too many, this ends a guess or else `stalled`. */
  #tryStart(taker: Taker, agent: AgentState, stalled?: Turn): Turn | undefined {
    const nowMs = this.#nowMs;
    const isUsable = this.context.ledger.agents[agent.slot] === agent && mayKeepOn(agent, taker.client);
    if (!isUsable || !taker.mayStartTurn(nowMs) || !this.#takesTurns(taker.client)) return undefined;
    const turn = new Turn(agent, taker, taker.reasonFor(agent, nowMs));
    const present = this.#turns.get(agent);
    if (present !== undefined && !supersedes(turn, present)) return undefined;
    const others = [...taker.turns].filter((other) => other !== present && !this.isPinned(other.agent));
    const mayTakeExtra = nowMs >= this.#extraAtMs(taker.tenant, nowMs);
    const fitsWithout = (ended?: Turn) =>
      taker.mayHave(
        turn,
        others.filter((other) => other !== ended),
        mayTakeExtra,
        nowMs,
      );
    const guess = turn.reason === 'guess' ? undefined : others.find(({ reason }) => reason === 'guess');
    const replaced = fitsWithout() ? undefined : (guess ?? stalled);
    if (!fitsWithout(replaced)) return undefined;
    turn.wanted = taker.sizeOf(turn);
    if (turn.wanted.isEmpty || !this.#mayTake(turn)) return undefined;
    if (replaced !== undefined) {
      taker.triedAtMs.delete(replaced.agent);
      this.#end(replaced);
    }
    if (present?.taker === taker) this.drop(present);
    else if (present !== undefined) this.#end(present);
    this.#start(turn);
    return turn;
  }

  /** Asks whether a new turn may take its agent, and records for how long claims have refused that. */
  #mayTake({ agent, client, isAboveShare, isDoubtful, kind, taker, tenant }: Turn): boolean {
    const hold = this.context.claims.holds.get(agent);
    if (hold === undefined) return true;
    const nowMs = this.#nowMs;
    const startingGangs = getOrInsert(this.#startingGangs, taker, () => new Map());
    const request = { nowMs, refusedMs: nowMs - (taker.refusedSinceMs ?? nowMs), startingGangs };
    const { name, winner } = decide({ client, tenant, kind, isAboveShare, isDoubtful, request }, hold);
    if (name === 'about-to-start') taker.refusedSinceMs ??= nowMs;
    return winner === 'challenger';
  }

  #start(turn: Turn): void {
    const { agent, taker, wanted } = turn;
    taker.onTurnStarted(turn, this.#nowMs);
    this.#begin(turn);
    this.#turns.set(agent, turn);
    this.keeps.add(turn);
    const held = this.context.claims.holds.get(agent)?.held ?? Resources.empty;
    const notOffered = Resources.sum([agent.available, agent.kept, held]);
    if (!notOffered.contains(intersect(wanted, agent.unused))) this.context.setAside.rescind(agent);
  }

  /** Starts the turn's time, or starts it again. */
  #begin(turn: Turn): void {
    const nowMs = this.#nowMs;
    turn.sinceMs = nowMs;
    turn.updateIsDoubtful();
    turn.lastsUntilMs = nowMs + ANSWER_MS.held;
    turn.drainedAtMs = nowMs + this.batch.drainMsOf(turn.agent, nowMs);
    turn.completeAtMs = undefined;
    turn.endsAtMs = Number.POSITIVE_INFINITY;
    turn.taker.triedAtMs.set(turn.agent, nowMs);
  }

  // Lookups.

  /** Returns from when the tenant may have its extra task. */
  #extraAtMs(tenant: Tenant, nowMs: number): number {
    return Math.max(tenant.nextExtraAtMs, (this.#waitingSinceMs ?? nowMs) + EXTRA_AFTER_MS);
  }

  #takesTurns(client: FrameworkRoleClient): boolean {
    return this.keeps.isEnforced && this.needsTurns(client);
  }

  /** Whether the client wants offers, and has no claims to state its demand. */
  needsTurns(client: FrameworkRoleClient): boolean {
    return client.active && !client.isBuiltInScheduler && !this.context.claims.hasClaims(client);
  }

  #takerOf(client: FrameworkRoleClient): Taker {
    return getOrInsert(this.#takers, client, () => this.#createTaker(client));
  }

  #createTaker(client: FrameworkRoleClient): Taker {
    const tenant = this.tenants.of(client.frameworkId, client.role.path);
    const taker = new Taker(client, tenant, this.context.ledger, this.keeps, this.batch);
    taker.fairShare = new FairShares().ofClient(client);
    return taker;
  }
}

/** Whether the turn's lost task has been replaced elsewhere. */
function isObsolete({ agent, reason, taker }: Turn): boolean {
  return reason === 'loss' && !taker.lacksTaskFor(agent);
}

function hasEnough({ secured, taker }: Turn): boolean {
  return secured.scalarMilli('cpus') >= taker.neededSize.scalarMilli('cpus');
}
