/** What the master knows of the demand of a framework that cannot claim, and which turns that demand earns. */

import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import { isWithinGuarantee } from '../claims/admission.js';
import { isClaimable, Piece } from '../claims/piece.js';
import { fromMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import { DECLINED_GUESS_FACTOR, REST_MS, REVIVED_MS, WHOLE_TURNS } from '../timing.js';
import type { BatchAgents } from './batch-agents.js';
import { Keep, type Keeps } from './keeps.js';
import { EPSILON, STANDARD_SCALARS, type Tenant } from './tenant.js';
import type { Loss } from './types.js';

/** The number of ports in a guess. */
const PORTS = 8;

/** A turn after a `loss` or a `revive` collects its whole agent, because the next task's size is unknown. */
type Reason = 'loss' | 'revive' | 'guess';

export class Turn extends Keep {
  override readonly isAboveShare: boolean;
  /** Whether it is the first turn on the agent of a task that was just lost. */
  readonly isFirstForLoss: boolean;
  sinceMs = 0;
  /** When the tasks that the turn waits for should have finished. */
  drainedAtMs = 0;
  completeAtMs: number | undefined;
  endsAtMs = Number.POSITIVE_INFINITY;
  /** The earliest end, because the framework may not be ready yet or may have a filter. */
  lastsUntilMs = 0;
  /** Until then, the turn collects room for displaced tasks, and neither expires nor moves. */
  pinnedUntilMs = Number.NEGATIVE_INFINITY;
  /** Whether a task has ended on the agent during the turn, or has caused it. */
  hasProgress = false;

  constructor(
    agent: AgentState,
    readonly taker: Taker,
    readonly reason: Reason,
  ) {
    super(agent, taker.client, taker.tenant, reason === 'loss' ? 'replacement' : 'turn');
    this.isAboveShare = taker.isAboveShare;
    this.isFirstForLoss = reason === 'loss' && taker.vacatedAgents.has(agent) && taker.isUntried(agent);
    this.updateIsDoubtful();
  }

  updateIsDoubtful(): void {
    this.isDoubtful = this.reason === 'loss' && !this.taker.isCertainOn(this.agent);
  }
}

export class Taker {
  readonly turns = new Set<Turn>();
  readonly triedAtMs = new WeakMap<AgentState, number>();
  /** The agents on which its tasks have just ended. They are tried at once. */
  readonly vacatedAgents = new Set<AgentState>();
  /** The task that it has launched in its last turn. Undefined after an unused turn or a REVIVE. */
  lastLaunched: Resources | undefined;
  fairShare = 0;
  lastTurnAtMs = -1;
  restsUntilMs = Number.NEGATIVE_INFINITY;
  /** The time since which claims that are about to start have refused it a turn. */
  refusedSinceMs: number | undefined;
  /** The number of simultaneous turns that it may have. */
  #maxTurns = 1;
  #restsAfter: Reason = 'guess';
  #guessFactor = 1;
  /** The times of the last loss, of a REVIVE that no turn has followed yet, and of the last launch in a turn. */
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #revivedAtMs = Number.NEGATIVE_INFINITY;
  #launchedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    readonly client: FrameworkRoleClient,
    readonly tenant: Tenant,
    private readonly ledger: Ledger,
    private readonly keeps: Keeps,
    private readonly batch: BatchAgents,
  ) {}

  // Evidence.

  /**
   * Allows a turn for each lost task. Killed and presumed ones share one until a launch shows demand, because a scale-down
   * or a failover would otherwise stop all batch work in a small cluster.
   */
  onLoss({ atMs, cause }: Loss): void {
    if (cause !== 'killed' && cause !== 'unknown') {
      const present = [...this.turns].filter(({ reason }) => reason === 'loss').length;
      const wanted = Math.max(this.tenant.losses.count, present + 1);
      this.#maxTurns = Math.max(this.#maxTurns, Math.min(wanted, this.#maxWholeTurns));
    }
    this.#lostAtMs = Math.max(this.#lostAtMs, atMs);
    this.restsUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * A REVIVE ends only the rest after a guess, so that repeating it cannot keep an agent idle. The framework may have
   * been waiting to replace its lost tasks, so their agents come first.
   */
  onRevived(nowMs: number): void {
    this.#revivedAtMs = nowMs;
    this.lastLaunched = undefined;
    if (this.#restsAfter === 'guess') this.restsUntilMs = Number.NEGATIVE_INFINITY;
    const hasTurn = (agent: AgentState) =>
      [...this.turns].some((turn) => turn.agent === agent && turn.reason === 'loss');
    for (const losses of [this.tenant.losses.placed, this.tenant.losses.unplaced])
      for (const { agentId } of losses.values().take(this.#maxWholeTurns)) {
        const agent = this.ledger.agentOfId.get(agentId);
        if (agent !== undefined && !hasTurn(agent)) this.addVacated(agent);
      }
  }

  /** Records an agent to be tried at once, unless there are already more than could get turns. */
  addVacated(agent: AgentState): void {
    if (this.vacatedAgents.size < WHOLE_TURNS.max) this.vacatedAgents.add(agent);
  }

  onTurnStarted(turn: Turn, nowMs: number): void {
    this.turns.add(turn);
    this.lastTurnAtMs = nowMs;
    this.refusedSinceMs = undefined;
    if (turn.reason !== 'guess') this.#revivedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** A launch earns one more simultaneous turn, so that a real demand reaches many agents quickly. */
  onTurnUsed({ reason }: Turn, nowMs: number): void {
    this.#launchedAtMs = nowMs;
    const max = reason === 'loss' ? this.tenant.losses.count : Number.POSITIVE_INFINITY;
    if (this.#maxTurns < max) this.#maxTurns++;
  }

  /** Starts a rest, unless it is likely that only this agent did not suit the framework. */
  onTurnUnused({ isAboveShare, isFirstForLoss, offer, reason, sinceMs }: Turn, nowMs: number): void {
    this.lastLaunched = undefined;
    // A decline may mean that the offer was too small. A framework that holds a larger one would only idle more.
    this.#guessFactor = offer === undefined ? DECLINED_GUESS_FACTOR : 1;
    if (isFirstForLoss || Math.max(this.#launchedAtMs, this.#lostAtMs) > sinceMs) return;
    this.#restsAfter = reason;
    this.restsUntilMs = nowMs + Math.max(REST_MS, isAboveShare ? nowMs - sinceMs : 0);
    this.#maxTurns = this.tenant.losses.hasOutage ? Math.min(2 * this.#maxTurns, this.#partOfAgents) : 1;
  }

  // The turns that it may have.

  /** A framework whose guarantee has room for another task counts as below its share. Offers do not meet a guarantee. */
  get isAboveShare(): boolean {
    const { client, ledger, tenant } = this;
    if (tenant.share < this.fairShare - EPSILON) return false;
    return ledger.tree.quota.isEmpty || !isWithinGuarantee(ledger, client.role, this.#largest);
  }

  /** False if no agent could get it another turn now. */
  mayStartTurn(nowMs: number): boolean {
    const hasDemand = this.#isRevived(nowMs) || this.tenant.losses.count > 0;
    return nowMs >= this.restsUntilMs && (hasDemand || this.turns.size < this.#maxTurns);
  }

  /** Whether it has a lost task that could start on the agent. One that has a place waits for that. */
  lacksTaskFor(agent: AgentState): boolean {
    return this.tenant.losses.unplaced.size > 0 || this.#hasPlaceOn(agent);
  }

  /** Whether a lost task that could start on the agent is not doubtful. */
  isCertainOn(agent: AgentState): boolean {
    return this.#hasPlaceOn(agent) || this.tenant.losses.next?.isDoubtful === false;
  }

  /** Each agent is collected whole once after a loss, and one agent after a REVIVE. */
  reasonFor(agent: AgentState, nowMs: number): Reason {
    if (this.lacksTaskFor(agent) && (this.isUntried(agent) || this.vacatedAgents.has(agent))) return 'loss';
    return this.#isRevived(nowMs) && this.#mayCollectWhole([...this.turns]) ? 'revive' : 'guess';
  }

  /**
   * Whether it may have `turn` beside `others`. Above its fair share, it may enlarge its places, and has one turn for
   * each other lost task, or one for its extra task.
   */
  mayHave(turn: Turn, others: readonly Turn[], mayTakeExtra: boolean, nowMs: number): boolean {
    if (others.length >= this.#maxTurns || (turn.reason !== 'guess' && !this.#mayCollectWhole(others))) return false;
    if (!turn.isAboveShare) return true;
    if (turn.reason === 'loss' && this.#hasPlaceOn(turn.agent)) return this.tenant.mayReplace(nowMs);
    const elsewhere = others.filter(({ agent }) => !this.#hasPlaceOn(agent));
    return elsewhere.length < this.tenant.losses.unplaced.size || (mayTakeExtra && others.length === 0);
  }

  // Sizes and agents.

  /** The size of the next lost task without a place, or else that of the largest task. */
  get neededSize(): Resources {
    const loss = this.tenant.losses.next;
    return loss?.resources.isEmpty === false ? loss.resources : this.#largest;
  }

  /**
   * Returns what the turn collects. A guess takes what the framework lacks for its fair share, beside its other turns.
   * Like an offer under DRF, it has room for a whole task even if that exceeds the share.
   */
  sizeOf({ agent, isAboveShare, reason }: Turn): Resources {
    const { client, ledger, tenant, turns } = this;
    if (reason !== 'guess') return agent.total.filter((entry) => !entry.kind.shared && isClaimable(client, entry));
    const taken = Resources.sum(Array.from(turns, ({ wanted }) => wanted));
    const lacking = STANDARD_SCALARS.map((name, index) => {
      const used = tenant.used.get(index) + tenant.vacated.get(index) + taken.scalarMilli(name);
      return isAboveShare ? 0 : Math.max(0, Math.floor(this.fairShare * ledger.totals.all.get(index)) - used);
    });
    const amounts = lacking.map((milli, index) => Math.max(milli, this.#guessFactor * tenant.largest.get(index)));
    const [cpus] = turns.size === 0 || tenant.losses.hasOutage ? amounts : lacking;
    if (cpus === 0) return Resources.empty;
    const ports = new Piece(scalars(['ports'], [PORTS * 1000]), client).take(agent.unused, 1);
    return new Piece(scalars(STANDARD_SCALARS, amounts), client).take(agent.total, 1).add(ports);
  }

  /**
   * Prefers the agents that have room for a lost task and were not tried for it, then the least recently tried, then
   * those with most room.
   */
  sort(agents: readonly AgentState[]): readonly AgentState[] {
    const size = this.neededSize;
    return this.#withoutTooSmall(agents)
      .map((agent) => ({
        agent,
        fits: Number(this.isUntried(agent) && this.lacksTaskFor(agent) && this.batch.hasRoomFor(agent, size)),
        triedAtMs: this.triedAtMs.get(agent) ?? -1,
        cpus: this.batch.roomOn(agent, 0),
      }))
      .sort((a, b) => b.fits - a.fits || a.triedAtMs - b.triedAtMs || b.cpus - a.cpus)
      .map(({ agent }) => agent);
  }

  /**
   * While the framework launches, a turn on an agent that is too small for such a task would only delay the next one.
   * Otherwise no agent is left out, because its next task may be smaller than any so far.
   */
  #withoutTooSmall(agents: readonly AgentState[]): readonly AgentState[] {
    const size = this.tenant.losses.count === 0 ? this.lastLaunched : undefined;
    const suitable = size === undefined ? [] : agents.filter((agent) => this.batch.hasRoomFor(agent, size));
    return suitable.length > 0 ? suitable : agents;
  }

  /** Whether the agent has had no turn since the last loss. */
  isUntried(agent: AgentState): boolean {
    return (this.triedAtMs.get(agent) ?? Number.NEGATIVE_INFINITY) < this.#lostAtMs;
  }

  #isRevived(nowMs: number): boolean {
    return nowMs - this.#revivedAtMs < REVIVED_MS;
  }

  #hasPlaceOn(agent: AgentState): boolean {
    const { keeps, tenant } = this;
    const isPlace = (keep: Keep) => keep.kind === 'place' && keep.tenant === tenant;
    return tenant.losses.placed.size > 0 && keeps.byAgent.get(agent)?.some(isPlace) === true;
  }

  #mayCollectWhole(others: readonly Turn[]): boolean {
    return others.filter(({ reason }) => reason !== 'guess').length < this.#maxWholeTurns;
  }

  get #maxWholeTurns(): number {
    return Math.max(WHOLE_TURNS.min, this.#partOfAgents);
  }

  get #partOfAgents(): number {
    return Math.min(WHOLE_TURNS.max, Math.ceil(this.ledger.agentOfId.size * WHOLE_TURNS.partOfAgents));
  }

  get #largest(): Resources {
    return scalars(STANDARD_SCALARS, this.tenant.largest.values);
  }
}

function scalars(names: readonly string[], milli: ArrayLike<number>): Resources {
  return Resources.of(names.map((name, i) => ({ name, type: 'SCALAR', scalar: { value: fromMilli(milli[i] ?? 0) } })));
}
