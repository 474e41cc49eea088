/**
 * Rule 2: a framework that cannot claim gets *turns*, in which one agent's free and freed resources are collected for it.
 * The end of a task and a REVIVE are evidence of demand, and start a turn at once. Without evidence, a turn is a guess.
 */
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { FairShares } from '../allocator/fair-share.js';
import { isWithinGuarantee } from '../claims/admission.js';
import type { Claim } from '../claims/claim.js';
import { isClaimable, Piece } from '../claims/piece.js';
import { decide, type KeepBid, wins } from '../precedence.js';
import { fromMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import { ANSWER_MS, EXTRA_AFTER_MS, HOLD_TIMEOUT, KEEP_MS, REST_MS, TURNS_FOR_LOSSES } from '../timing.js';
import type { BatchAgents } from './batch-agents.js';
import { intersect, Keep, type KeepContext, type Keeps, mayKeepOn } from './keeps.js';
import { EPSILON, STANDARD_SCALARS, type Tenant, type Tenants } from './tenant.js';
import type { TurnState } from './types.js';

/** The number of ports in a guess. */
const PORTS = 8;

/** A turn for a `loss` or for other `evidence` collects its whole agent, because the next task's size is unknown. */
type Reason = 'loss' | 'evidence' | 'guess';

class Turn extends Keep {
  override isDoubtful = this.tenant.losses.isDoubtful;
  sinceMs = 0;
  /** When the tasks that the turn waits for should have finished. */
  drainedAtMs = 0;
  completeAtMs: number | undefined;
  endsAtMs = Number.POSITIVE_INFINITY;
  /** Whether a task has ended on the agent during the turn, or has caused it. */
  hasProgress = false;
  /** It lasts at least until then, because the framework may not be ready or may have a filter. */
  lastsUntilMs = 0;

  constructor(
    agent: AgentState,
    readonly taker: Taker,
    readonly reason: Reason,
    override readonly isAboveShare: boolean,
  ) {
    super(agent, taker.client, taker.tenant, reason === 'loss' ? 'replacement' : 'turn');
  }

  /** An agent has one turn. A replacement goes before any other, and evidence before the same framework's guess. */
  supersedes(other: Turn): boolean {
    if (this.kind === 'replacement' && other.kind === 'turn' && !this.isDoubtful) return true;
    return (
      this.taker === other.taker && other.reason !== 'loss' && this.reason !== 'guess' && this.reason !== other.reason
    );
  }
}

class Taker {
  readonly turns = new Set<Turn>();
  readonly triedAtMs = new WeakMap<AgentState, number>();
  fairShare = 0;
  /** The number of simultaneous turns that the framework may have. */
  width = 1;
  restsUntilMs = Number.NEGATIVE_INFINITY;
  restsAfter: Reason = 'guess';
  /** The times of the last loss, of other evidence that no turn has followed yet, and of the last launch in a turn. */
  lostAtMs = Number.NEGATIVE_INFINITY;
  evidenceAtMs = Number.NEGATIVE_INFINITY;
  launchedAtMs = Number.NEGATIVE_INFINITY;
  /** The time since which claims that are about to start have refused it a turn. */
  refusedSinceMs: number | undefined;

  constructor(
    readonly client: FrameworkRoleClient,
    readonly tenant: Tenant,
  ) {}
}

export class Turns {
  readonly #turns = new Map<AgentState, Turn>();
  readonly #takers = new WeakMap<FrameworkRoleClient, Taker>();
  /** The takers that had lost tasks at the last review. */
  #withLosses: readonly Taker[] = [];
  /** The events since the last `respond`: launches in turns, REVIVE calls, ends of takers' tasks, and any task that finished. */
  readonly #used = new Set<Turn>();
  readonly #revived = new Set<Taker>();
  readonly #endedOn = new Map<AgentState, Taker>();
  readonly #finishedOn = new Set<AgentState>();
  /** Which gangs are about to start, by the standard of each taker. It is valid for one call of `respond` and `review`. */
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

  /** Records a REVIVE. It ends the rest after a guess, but repeating it does not renew a turn that it has caused. */
  onRevived(client: FrameworkRoleClient): void {
    if (!client.isBuiltInScheduler) this.#revived.add(this.#takerOf(client));
  }

  /** Records the end of one of the client's tasks, which ends its rest. `agent` is where it may launch the next. */
  onTaskEnded(client: FrameworkRoleClient, agent: AgentState | undefined, nowMs: number): void {
    if (client.isBuiltInScheduler) return;
    const taker = this.#takerOf(client);
    taker.evidenceAtMs = nowMs;
    taker.restsUntilMs = Number.NEGATIVE_INFINITY;
    if (agent !== undefined && this.keeps.isEnforced) this.#endedOn.set(agent, taker);
  }

  /** Records that the client has lost a task, or the place of one. Each such task may have a turn of its own. */
  onLoss(client: FrameworkRoleClient, nowMs: number): void {
    if (client.isBuiltInScheduler) return;
    const taker = this.#takerOf(client);
    const max = Math.max(TURNS_FOR_LOSSES.min, this.#maxWidth);
    const present = [...taker.turns].filter(({ reason }) => reason === 'loss').length;
    const wanted = Math.max(taker.tenant.losses.count, present + 1);
    taker.width = Math.max(taker.width, Math.min(max, wanted));
    taker.lostAtMs = nowMs;
    taker.restsUntilMs = Number.NEGATIVE_INFINITY;
  }

  onTaskFinished(agent: AgentState): void {
    const turn = this.#turns.get(agent);
    if (turn !== undefined) turn.hasProgress = true;
    else if (this.#withLosses.length > 0) this.#finishedOn.add(agent);
  }

  /** Records a launch. Returns undefined if it uses no turn, and otherwise whether it is above the fair share. */
  onTaskAdded(agent: AgentState, tenant: Tenant): { readonly isAboveShare: boolean } | undefined {
    const turn = this.#turns.get(agent);
    if (turn?.tenant !== tenant) return undefined;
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
    const taker = this.#takers.get(client) ?? new Taker(client, this.tenants.of(client.frameworkId, client.role.path));
    taker.fairShare = new FairShares().ofClient(client);
    const isAboveShare = this.#isAboveShare(taker);
    const { fairShare, restsUntilMs, tenant, turns } = taker;
    const needsExtra = isAboveShare && tenant.losses.unplaced.size === 0;
    const extraAtMs = Math.max(tenant.nextExtraAtMs, (this.#waitingSinceMs ?? nowMs) + EXTRA_AFTER_MS);
    const nextAtMs = Math.max(nowMs, restsUntilMs, needsExtra ? extraAtMs : nowMs);
    return { fairShare, isAboveShare, nextTurnInMs: turns.size > 0 ? undefined : nextAtMs - nowMs };
  }

  // Decisions.

  /** Acts on the events since the last call, before a claim or a run can take the resources that they have freed. */
  respond(nowMs: number): void {
    this.#nowMs = nowMs;
    if (this.#startingGangs.size > 0) this.#startingGangs.clear();
    if (this.#used.size + this.#revived.size + this.#endedOn.size + this.#finishedOn.size === 0) return;
    for (const turn of this.#used) this.#afterLaunch(turn);
    for (const taker of this.#revived) this.#afterRevive(taker);
    for (const [agent, taker] of this.#endedOn) {
      const turn = this.#turns.get(agent);
      const current = this.#tryStart(taker, agent) ?? (turn?.taker === taker ? turn : undefined);
      if (current?.reason !== 'loss') continue;
      this.#begin(current);
      current.hasProgress = true;
      current.lastsUntilMs = nowMs + KEEP_MS.killed;
    }
    for (const agent of this.#finishedOn) this.#followFinish(agent);
    for (const events of [this.#used, this.#revived, this.#endedOn, this.#finishedOn]) events.clear();
  }

  /** Ends the turns that are over, and starts those that are due. Returns whether any framework can get turns. */
  review(): boolean {
    for (const turn of this.#turns.values()) this.#advance(turn);
    this.#waitingSinceMs = this.keeps.isEnforced ? (this.#waitingSinceMs ?? this.#nowMs) : undefined;
    const fairShares = new FairShares();
    const takers = (this.keeps.isEnforced ? this.context.ledger.clients : [])
      .filter((client) => client !== undefined)
      .filter((client) => this.#takesTurns(client))
      .map((client) => this.#takerOf(client));
    let candidates: readonly AgentState[] | undefined;
    for (const taker of takers) {
      taker.fairShare = fairShares.ofClient(taker.client);
      taker.tenant.losses.forgetOld(this.#nowMs);
      if (this.#nowMs < taker.restsUntilMs) continue;
      const isFull = taker.turns.size >= taker.width && !this.#hasEvidence(taker) && taker.tenant.losses.count === 0;
      if (isFull) continue;
      candidates ??= this.batch.listCandidates(this.#nowMs);
      for (const agent of this.#sort(taker, candidates)) this.#tryStart(taker, agent);
    }
    this.#withLosses = takers.filter(({ tenant }) => tenant.losses.unplaced.size > 0);
    return takers.length > 0;
  }

  /** A launch earns one more simultaneous turn. It ends its own turn, unless that is needed for another lost task. */
  #afterLaunch(turn: Turn): void {
    const { taker, tenant } = turn;
    taker.launchedAtMs = this.#nowMs;
    if (turn.reason !== 'loss') taker.width++;
    const hasMore = tenant.losses.unplaced.size > 0 || this.#hasPlace(taker, turn.agent);
    const isUseful = turn.reason === 'loss' && hasMore && this.batch.hasRoomFor(turn.agent, this.#neededSize(taker));
    if (isUseful) this.#begin(turn);
    else this.drop(turn);
    for (const other of taker.turns) if (this.#isObsolete(other)) this.#end(other);
  }

  /** A framework that revives may have been waiting to replace its lost tasks, so their agents come first. */
  #afterRevive(taker: Taker): void {
    taker.evidenceAtMs = this.#nowMs;
    if (taker.restsAfter === 'guess') taker.restsUntilMs = Number.NEGATIVE_INFINITY;
    const { placed, unplaced } = taker.tenant.losses;
    for (const losses of this.keeps.isEnforced ? [placed, unplaced] : [])
      for (const { agentId } of losses.values().take(taker.width)) {
        const agent = this.context.ledger.agentOfId.get(agentId);
        if (agent !== undefined && this.#turns.get(agent)?.reason !== 'loss') this.#endedOn.set(agent, taker);
      }
  }

  /** Gives a lost task the agent on which a task has just finished, if need be in place of one where none has. */
  #followFinish(agent: AgentState): void {
    for (const taker of this.#withLosses) {
      const size = this.#neededSize(taker);
      if (this.#reasonFor(taker, agent) !== 'loss' || !this.batch.hasRoomFor(agent, size)) continue;
      const isStalled = (turn: Turn) =>
        !turn.hasProgress && turn.secured.scalarMilli('cpus') < size.scalarMilli('cpus');
      const started = this.#tryStart(taker, agent, [...taker.turns].find(isStalled));
      if (started !== undefined) started.hasProgress = true;
    }
  }

  #advance(turn: Turn): void {
    const { agent, client, taker } = turn;
    const nowMs = this.#nowMs;
    turn.isDoubtful = turn.tenant.losses.isDoubtful;
    const isDisplaced = !mayKeepOn(agent, client) || !wins(turn, this.context.claims.holds.get(agent));
    if (isDisplaced || !this.keeps.isEnforced || !this.#takesTurns(client) || this.#isObsolete(turn)) {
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
    if (nowMs < Math.max(turn.endsAtMs, turn.lastsUntilMs)) return;
    this.#end(turn);
    // A framework that has launched elsewhere meanwhile has demand, so only this agent did not suit it.
    if (taker.launchedAtMs > turn.sinceMs || taker.lostAtMs > turn.sinceMs) return;
    taker.restsAfter = turn.reason;
    taker.restsUntilMs = nowMs + Math.max(REST_MS, turn.isAboveShare ? nowMs - turn.sinceMs : 0);
    taker.width = turn.tenant.losses.hasOutage ? Math.min(2 * taker.width, this.#maxWidth) : 1;
  }

  /** Whether the turn has all that it can expect. */
  #isComplete(turn: Turn): boolean {
    const waitedMs = this.#nowMs - turn.sinceMs;
    const isDrained = this.#nowMs >= turn.drainedAtMs;
    if (turn.wasFilled || turn.reason === 'guess') return turn.wasFilled || isDrained;
    // Runs of which none has finished yet get the time that a framework has to answer.
    if (isDrained) return !this.batch.hasRuns(turn.agent) || waitedMs >= ANSWER_MS.max;
    const hasEnough = turn.secured.scalarMilli('cpus') >= this.#neededSize(turn.taker).scalarMilli('cpus');
    return hasEnough && waitedMs >= HOLD_TIMEOUT.firstMs;
  }

  /** Whether the turn's lost task has been replaced elsewhere. */
  #isObsolete({ agent, reason, taker }: Turn): boolean {
    return reason === 'loss' && taker.tenant.losses.unplaced.size === 0 && !this.#hasPlace(taker, agent);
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

  /** Starts a turn on the agent if the taker may have one there. A guess, or else `stalled`, makes way for evidence. */
  #tryStart(taker: Taker, agent: AgentState, stalled?: Turn): Turn | undefined {
    const { client, turns } = taker;
    const isKnown = this.context.ledger.agents[agent.slot] === agent;
    if (!isKnown || this.#nowMs < taker.restsUntilMs || !this.#takesTurns(client) || !mayKeepOn(agent, client)) return;
    const reason = this.#reasonFor(taker, agent);
    const present = this.#turns.get(agent);
    const isAboveShare = this.#isAboveShare(taker);
    const turn = new Turn(agent, taker, reason, isAboveShare);
    if (present !== undefined && !turn.supersedes(present)) return;
    const guess = reason === 'guess' ? undefined : [...turns].find((turn) => turn.reason === 'guess');
    const hasRoom = (others: readonly Turn[]) =>
      others.length < taker.width && (!isAboveShare || this.#mayExceedShare(taker, agent, reason, others));
    const others = [...turns].filter((turn) => turn !== present);
    const replaced = hasRoom(others) ? undefined : (guess ?? stalled);
    if (!hasRoom(others.filter((turn) => turn !== replaced))) return;
    const wanted = this.#wantedOn(agent, taker, reason, isAboveShare);
    if (wanted.isEmpty || !this.#mayTake(turn)) return;
    if (replaced !== undefined) {
      taker.triedAtMs.delete(replaced.agent);
      this.#end(replaced);
    }
    if (present?.taker === taker) this.drop(present);
    else if (present !== undefined) this.#end(present);
    this.#start(turn, wanted);
    return turn;
  }

  /** Each agent is collected whole once after a loss, and one agent after other evidence. */
  #reasonFor(taker: Taker, agent: AgentState): Reason {
    const isUntried = (taker.triedAtMs.get(agent) ?? Number.NEGATIVE_INFINITY) < taker.lostAtMs;
    const hasEnded = this.#endedOn.get(agent) === taker;
    const isLacking = taker.tenant.losses.unplaced.size > 0 || this.#hasPlace(taker, agent);
    if (isLacking && (isUntried || hasEnded)) return 'loss';
    return this.#hasEvidence(taker) ? 'evidence' : 'guess';
  }

  #hasEvidence(taker: Taker): boolean {
    return this.#nowMs - taker.evidenceAtMs < EXTRA_AFTER_MS;
  }

  /** Above its fair share, a framework may enlarge its places, and has a turn for each other lost task or its extra one. */
  #mayExceedShare(taker: Taker, agent: AgentState, reason: Reason, others: readonly Turn[]): boolean {
    const { tenant } = taker;
    const nowMs = this.#nowMs;
    if (reason === 'loss' && this.#hasPlace(taker, agent)) return tenant.mayReplace(nowMs);
    const elsewhere = others.filter((turn) => !this.#hasPlace(taker, turn.agent)).length;
    if (elsewhere < tenant.losses.unplaced.size) return true;
    const isEarly = nowMs - (this.#waitingSinceMs ?? nowMs) < EXTRA_AFTER_MS;
    return others.length === 0 && !isEarly && nowMs >= tenant.nextExtraAtMs;
  }

  /** Asks whether a new turn may take its agent, and records for how long claims have refused that. */
  #mayTake({ agent, client, isAboveShare, isDoubtful, kind, taker, tenant }: Turn): boolean {
    const hold = this.context.claims.holds.get(agent);
    if (hold === undefined) return true;
    const nowMs = this.#nowMs;
    const startingGangs = this.#startingGangs.getOrInsertComputed(taker, () => new Map());
    const request = { nowMs, refusedMs: nowMs - (taker.refusedSinceMs ?? nowMs), startingGangs };
    const bid: KeepBid = { client, tenant, kind, isAboveShare, isDoubtful, request };
    const { name, winner } = decide(bid, hold);
    if (name === 'about-to-start') taker.refusedSinceMs ??= nowMs;
    return winner === 'challenger';
  }

  #start(turn: Turn, wanted: Resources): void {
    const { agent, taker } = turn;
    turn.wanted = wanted;
    taker.refusedSinceMs = undefined;
    if (turn.reason !== 'guess') taker.evidenceAtMs = Number.NEGATIVE_INFINITY;
    this.#begin(turn);
    taker.turns.add(turn);
    this.#turns.set(agent, turn);
    this.keeps.add(turn);
    const held = this.context.claims.holds.get(agent)?.held ?? Resources.empty;
    const notOffered = Resources.sum([agent.available, agent.kept, held]);
    if (!notOffered.contains(intersect(wanted, unusedOn(agent)))) this.context.setAside.rescind(agent);
  }

  #begin(turn: Turn): void {
    const nowMs = this.#nowMs;
    turn.sinceMs = nowMs;
    turn.isDoubtful = turn.tenant.losses.isDoubtful;
    turn.lastsUntilMs = nowMs + ANSWER_MS.held;
    turn.drainedAtMs = nowMs + this.batch.drainMsOf(turn.agent, nowMs);
    turn.completeAtMs = undefined;
    turn.endsAtMs = Number.POSITIVE_INFINITY;
    turn.taker.triedAtMs.set(turn.agent, nowMs);
  }

  // Sizes and agents.

  /**
   * A guess takes what the framework lacks for its fair share, beside its other turns. Like an offer under DRF, it has
   * room for a whole task even if that exceeds the share.
   */
  #wantedOn(agent: AgentState, { client, fairShare, tenant, turns }: Taker, reason: Reason, isAboveShare: boolean) {
    if (reason !== 'guess') return agent.total.filter((entry) => !entry.kind.shared && isClaimable(client, entry));
    const { totals } = this.context.ledger;
    const taken = Resources.sum(Array.from(turns, ({ wanted }) => wanted));
    const lacking = STANDARD_SCALARS.map((name, index) => {
      const used = tenant.used.get(index) + tenant.vacated.get(index) + taken.scalarMilli(name);
      return isAboveShare ? 0 : Math.max(0, Math.floor(fairShare * totals.all.get(index)) - used);
    });
    const amounts = lacking.map((milli, index) => Math.max(milli, tenant.largest.get(index)));
    const [cpus] = turns.size === 0 || tenant.losses.hasOutage ? amounts : lacking;
    if (cpus === 0) return Resources.empty;
    const ports = new Piece(scalars(['ports'], [PORTS * 1000]), client).take(unusedOn(agent), 1);
    return new Piece(scalars(STANDARD_SCALARS, amounts), client).take(agent.total, 1).add(ports);
  }

  /** Returns the size of the earliest lost task without a place, or else that of the largest task. */
  #neededSize({ tenant }: Taker): Resources {
    const [loss] = tenant.losses.unplaced;
    return loss?.resources.isEmpty === false ? loss.resources : largestOf(tenant);
  }

  /** Prefers the agents that have room for the needed task, then the least recently tried, then those with most room. */
  #sort(taker: Taker, candidates: readonly AgentState[]): readonly AgentState[] {
    const size = this.#neededSize(taker);
    return candidates
      .map((agent) => ({
        agent,
        fits: Number(this.batch.hasRoomFor(agent, size)),
        triedAtMs: taker.triedAtMs.get(agent) ?? -1,
        cpus: this.batch.roomOn(agent, 0),
      }))
      .sort((a, b) => b.fits - a.fits || a.triedAtMs - b.triedAtMs || b.cpus - a.cpus)
      .map(({ agent }) => agent);
  }

  // Lookups.

  #takerOf(client: FrameworkRoleClient): Taker {
    let taker = this.#takers.get(client);
    if (taker === undefined) {
      taker = new Taker(client, this.tenants.of(client.frameworkId, client.role.path));
      taker.fairShare = new FairShares().ofClient(client);
      this.#takers.set(client, taker);
    }
    return taker;
  }

  #takesTurns(client: FrameworkRoleClient): boolean {
    return client.active && !client.isBuiltInScheduler && !this.context.claims.hasClaims(client);
  }

  /** A framework whose guarantee has room for another task counts as below its share. Offers do not meet a guarantee. */
  #isAboveShare({ client, fairShare, tenant }: Taker): boolean {
    if (tenant.share < fairShare - EPSILON) return false;
    const { ledger } = this.context;
    return ledger.tree.quota.isEmpty || !isWithinGuarantee(ledger, client.role, largestOf(tenant));
  }

  #hasPlace({ tenant }: Taker, agent: AgentState): boolean {
    const keeps = this.keeps.byAgent.get(agent) ?? [];
    return tenant.losses.placed.size > 0 && keeps.some((keep) => keep.kind === 'place' && keep.tenant === tenant);
  }

  get #maxWidth(): number {
    return Math.ceil(this.context.ledger.agentOfId.size * TURNS_FOR_LOSSES.partOfAgents);
  }
}

function unusedOn({ allocated, total }: AgentState): Resources {
  return total.subtract(allocated.unallocated());
}

function largestOf({ largest }: Tenant): Resources {
  return scalars(STANDARD_SCALARS, largest.values);
}

function scalars(names: readonly string[], milli: ArrayLike<number>): Resources {
  return Resources.of(names.map((name, i) => ({ name, type: 'SCALAR', scalar: { value: fromMilli(milli[i] ?? 0) } })));
}
