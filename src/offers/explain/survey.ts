/**
 * Scans the agents and clients that an explain query covers. It produces one evaluation per agent, or per framework if
 * the query is about a single agent. Work is limited to `MAX_PAIRS` regardless of cluster size; beyond that, each agent
 * is evaluated for only one framework and the fair-share order is skipped. If the scan is sliced and the ledger changes
 * in between, `renewed` refreshes the result. Pure and read-only.
 */
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { type AgentState, Client } from '../allocator/allocator-state.js';
import { Resources } from '../resources/resources.js';
import { isStrictSubroleOf } from '../resources/roles.js';
import type { AbsentAgent, Code, Detail } from './answer.js';
import { type Inquiry, type Pair, wishOf } from './context.js';
import { detailOf } from './detail.js';
import { obstaclesOf, visibleIn } from './obstacles.js';
import { ServingOrder } from './serving-order.js';
import { fitOf } from './wish.js';

const DEFAULT_LISTED = 20;
/** Budget of agent-client pairs per query, roughly 100 ms of work. */
const MAX_PAIRS = 100_000;
const MAX_AHEAD = 5;
/** Number of skipped clients that cost as much as evaluating one pair. */
const SKIPS_PER_PAIR = 64;
/** Budget of pairs for re-evaluation in the last slice, roughly 5 ms of work. */
const MAX_RENEWED_PAIRS = 5_000;
/** Rounds of re-evaluating only the reported entries, after which all entries are re-evaluated. */
const MAX_ROUNDS = 8;

/** Reasons that block all offers to a framework, most important first. */
export const CLIENT_CODES: readonly Code[] = ['NOT_SUBSCRIBED', 'BACKPRESSURE', 'OFFER_LIMIT', 'SUPPRESSED'];

/**
 * How far each reason puts an agent from an offer. Transient reasons score low; those that need an operator score high.
 */
const DISTANCE: Readonly<Record<Code, number>> = {
  AVAILABLE: 0,
  DRF_ORDER: 1,
  FILTERED: 2,
  OFFERED: 3,
  PAUSED: 3,
  OFFER_LIMIT: 3,
  BACKPRESSURE: 4,
  SUPPRESSED: 4,
  IN_USE: 5,
  BELOW_MINIMUM: 5,
  HEADROOM: 8,
  QUOTA_LIMIT: 9,
  NOT_SUBSCRIBED: 9,
  MAINTENANCE: 10,
  DRAINING: 10,
  DEACTIVATED: 10,
  FULL: 10,
  INACTIVE: 10,
  WHITELIST: 10,
  UNREACHABLE: 12,
  CONSTRAINT: 20,
  RESERVED: 20,
  CAPABILITY: 30,
  OFFER_FRACTION: 40,
  REGION: 30,
  TOO_SMALL: 100,
  NO_AGENTS: 200,
};

/**
 * The evaluation of one agent for the client that is closest to an offer there. `pair` is undefined if the allocator
 * does not know the agent or there is no client.
 */
export interface Look {
  readonly pair: Pair | undefined;
  /** Set instead of `pair` if the agent is known but there is no client to evaluate. */
  readonly agent?: AgentState | undefined;
  readonly absent?: AbsentAgent | undefined;
  readonly codes: readonly Code[];
  readonly distance: number;
  /** True if the budget ran out, so the fair-share order was not checked. */
  readonly isCoarse?: boolean | undefined;
}

const ALL_CAPABILITIES = (
  [
    'MULTI_ROLE',
    'GPU_RESOURCES',
    'REGION_AWARE',
    'SHARED_RESOURCES',
    'REVOCABLE_RESOURCES',
    'RESERVATION_REFINEMENT',
  ] as const
).map((type) => ({ type }));

export class Survey {
  /** The clients that the query covers, active or not. */
  readonly clients: readonly Client[];
  looks: Look[] = [];
  /** True if the query names only an agent, so results are counted per framework. */
  readonly byFramework: boolean;
  readonly #inquiry: Inquiry;
  /** The context for evaluating competing clients, which may accept any offer. */
  readonly #ofOthers: Inquiry;
  readonly #order: ServingOrder;
  /** Cached tie-break scores of the evaluations that may be the best for their code. */
  #worths = new Map<Look, number>();
  readonly #leastDistance = new Map<Code, number>();
  #pairsLeft = MAX_PAIRS;

  /** Prepares the scan. `visit` runs it. */
  constructor(inquiry: Inquiry) {
    const { frameworkId, role, agentId } = inquiry.question;
    this.#inquiry = inquiry;
    this.#ofOthers = { ...inquiry, constraints: undefined, question: { wanted: Resources.empty } };
    this.#order = new ServingOrder(inquiry);
    this.byFramework = agentId !== undefined && frameworkId === undefined && role === undefined;
    this.clients = this.#clientsMeant();
  }

  /** Evaluates all agents, yielding after every few pairs and after each absent agent. */
  *visit(): Generator<undefined, void> {
    const considered = this.#considered();
    for (const agent of this.#agents()) {
      if (!this.byFramework) this.#add(yield* this.#visitAgent(considered, agent));
      else for (const client of considered) this.#add(yield* this.#visitAgent([client], agent));
    }
    const { facts, question } = this.#inquiry;
    for (const absent of facts.absentAgents()) {
      if (question.agentId === undefined || question.agentId === absent.id)
        this.#add({ pair: undefined, absent, codes: [absent.code], distance: DISTANCE[absent.code] });
      yield;
    }
  }

  /** Runs `visit` to completion. */
  visitAll(): this {
    for (const _ of this.visit());
    return this;
  }

  /**
   * Returns a copy of the scan, refreshed after the ledger changed between slices. Reported entries are re-evaluated
   * until all of them are current, and removed agents are dropped. Other entries keep their earlier result. Once the
   * budget runs out, an agent is re-evaluated only for its previous best client.
   */
  renewed(inquiry: Inquiry): Survey {
    const next = new Survey(inquiry);
    next.#pairsLeft = MAX_RENEWED_PAIRS;
    next.#takeOver(this);
    // The queried agent was removed, so it may now be among the absent agents.
    if (next.looks.length === 0 && inquiry.question.agentId !== undefined) return next.visitAll();
    next.#lookAgain();
    return next;
  }

  /** Copies the evaluations of agents that still exist, and re-evaluates those whose client was removed. */
  #takeOver(former: Survey): void {
    const { ledger } = this.#inquiry;
    const considered = this.#considered();
    this.#worths = former.#worths;
    for (const look of former.looks) {
      const { pair, absent, agent = pair?.agent } = look;
      const isGone =
        absent === undefined
          ? agent === undefined || ledger.agents[agent.slot] !== agent
          : ledger.agentOfId.has(absent.id);
      if (isGone) continue;
      const isWhole =
        agent === undefined ||
        (pair !== undefined && (pair.client.slot < 0 || ledger.clients[pair.client.slot] === pair.client));
      if (isWhole) this.looks.push(look);
      else if (!this.byFramework) this.looks.push(this.#look(considered, agent));
    }
  }

  #lookAgain(): void {
    const considered = this.#considered();
    const fresh = new Set<Look>();
    for (let round = 0; ; round++) {
      const told = round < MAX_ROUNDS ? this.#told() : this.looks;
      const stale = new Set(told.filter((look) => !fresh.has(look)));
      if (stale.size === 0) return;
      this.looks = this.looks.map((look) => {
        if (!stale.has(look)) return look;
        const again = this.#again(look, considered);
        fresh.add(again);
        return again;
      });
    }
  }

  #again(look: Look, considered: readonly Client[]): Look {
    const { pair, agent = pair?.agent } = look;
    if (agent === undefined) return look;
    const staysWithOne = pair !== undefined && (this.byFramework || look.isCoarse === true || this.#pairsLeft <= 0);
    const again = this.#look(staysWithOne ? [pair.client] : considered, agent, look.isCoarse);
    // No budget remains to check the fair-share order, so keep the earlier result.
    const isUnsure = again.codes[0] === 'AVAILABLE' && again.isCoarse === true && look.isCoarse !== true;
    return isUnsure && look.codes[0] === 'DRF_ORDER' ? { ...again, codes: look.codes, distance: look.distance } : again;
  }

  /** Returns the evaluations that the result reports in detail rather than only counts. */
  #told(): readonly Look[] {
    const bests = new Map<Code, Look>();
    for (const look of this.looks) {
      const code = look.codes[0] ?? 'AVAILABLE';
      const best = bests.get(code);
      if (best === undefined || this.#isBetter(look, best)) bests.set(code, look);
    }
    return [...this.nearest(), ...bests.values()];
  }

  /** Groups the evaluations by their first blocking reason. */
  groups(): Map<Code, Look[]> {
    const groups = new Map<Code, Look[]>();
    for (const look of this.looks) {
      const code = look.codes[0] ?? 'AVAILABLE';
      const group = groups.get(code);
      if (group === undefined) groups.set(code, [look]);
      else group.push(look);
    }
    return groups;
  }

  /**
   * Returns the evaluations to list, closest to an offer first. There are few distinct distances, so bucketing beats
   * sorting.
   */
  nearest(): readonly Look[] {
    const wanted = this.#inquiry.question.listed ?? DEFAULT_LISTED;
    const byDistance = new Map<number, Look[]>();
    for (const look of this.looks) {
      const equals = byDistance.get(look.distance);
      if (equals === undefined) byDistance.set(look.distance, [look]);
      else if (equals.length < wanted) equals.push(look);
    }
    const distances = [...byDistance.keys()].sort((a, b) => a - b);
    return distances.flatMap((distance) => byDistance.get(distance) ?? []).slice(0, wanted);
  }

  #add(look: Look): void {
    this.looks.push(look);
    const [code = 'AVAILABLE'] = look.codes;
    if (look.distance > (this.#leastDistance.get(code) ?? Number.POSITIVE_INFINITY)) return;
    this.#leastDistance.set(code, look.distance);
    this.#worth(look);
  }

  /** Returns the clients to evaluate: those that can receive offers, otherwise the active ones, otherwise all. */
  #considered(): readonly Client[] {
    const open = this.clients.filter((client) => this.isOpen(client));
    const active = open.length > 0 ? open : this.clients.filter((client) => client.active);
    const considered = active.length > 0 ? active : this.clients;
    return this.byFramework && considered.length === 0 ? [this.#newcomer(DEFAULT_ROLE)] : considered;
  }

  /**
   * Returns the clients that match the query. A resource request without a matching framework gets a hypothetical
   * client.
   */
  #clientsMeant(): readonly Client[] {
    const { ledger, question } = this.#inquiry;
    const { frameworkId, role, agentId, wanted } = question;
    const isMeant = (client: Client): boolean =>
      (frameworkId === undefined || client.frameworkId === frameworkId) &&
      (role === undefined || client.role.path === role || isStrictSubroleOf(client.role.path, role)) &&
      ledger.frameworks.get(client.frameworkId)?.roles.has(client.role.path) === true;
    const isForAnybody = frameworkId === undefined && !wanted.isEmpty;
    if (isForAnybody || (role === undefined && frameworkId === undefined && agentId === undefined)) {
      const ofRole = role === undefined ? [] : this.#known().filter((client) => isMeant(client) && client.active);
      return ofRole.length > 0 ? ofRole : [this.#newcomer(role ?? DEFAULT_ROLE)];
    }
    return this.#known().filter(isMeant);
  }

  #known(): readonly Client[] {
    return this.#inquiry.ledger.clients.filter((client): client is Client => client !== undefined);
  }

  /** Creates a hypothetical client with all capabilities and no allocations. */
  #newcomer(role: string): Client {
    const client = new Client(-1, '', this.#inquiry.ledger.tree.imagine(role));
    client.describe({
      id: '',
      info: { user: '', name: '', roles: [role], capabilities: ALL_CAPABILITIES },
      roles: new Set([role]),
      suppressedRoles: new Set(),
      offerConstraints: undefined,
      active: true,
      backPressure: false,
      offers: 0,
    });
    client.active = true;
    return client;
  }

  #agents(): readonly AgentState[] {
    const { ledger, question } = this.#inquiry;
    if (question.agentId !== undefined) {
      const agent = ledger.agentOfId.get(question.agentId);
      return agent === undefined ? [] : [agent];
    }
    return ledger.agents.filter((agent): agent is AgentState => agent !== undefined);
  }

  /** Evaluates one agent without yielding. */
  #look(clients: readonly Client[], agent: AgentState, isCoarse = false): Look {
    const pairsLeft = this.#pairsLeft;
    if (isCoarse) this.#pairsLeft = 0;
    const visit = this.#visitAgent(clients, agent);
    let next = visit.next();
    while (next.done !== true) next = visit.next();
    if (isCoarse) this.#pairsLeft = pairsLeft;
    return next.value;
  }

  /**
   * Evaluates an agent for the client closest to an offer, or only for the first client once the budget has run out.
   */
  *#visitAgent(clients: readonly Client[], agent: AgentState): Generator<undefined, Look> {
    let nearest: Look | undefined;
    for (const client of clients) {
      yield;
      // Stop if the agent was removed. Constraint results are cached by slot and would wrongly apply to the slot's next
      // agent.
      if (this.#inquiry.ledger.agents[agent.slot] !== agent) break;
      if (nearest !== undefined && this.#pairsLeft <= 0) break;
      if (client.slot >= 0 && this.#inquiry.ledger.clients[client.slot] !== client) continue;
      this.#pairsLeft--;
      const pair = { agent, client };
      const codes = this.#codesOf(pair);
      const distance = codes.reduce((sum, code) => sum + DISTANCE[code], 0);
      const isCoarse = this.#pairsLeft <= 0;
      if (nearest === undefined || distance < nearest.distance) nearest = { pair, codes, distance, isCoarse };
      if (distance === 0) break;
    }
    return nearest ?? { pair: undefined, agent, codes: ['NOT_SUBSCRIBED'], distance: DISTANCE.NOT_SUBSCRIBED };
  }

  #codesOf(pair: Pair): readonly Code[] {
    const codes = obstaclesOf(this.#inquiry, pair, wishOf(this.#inquiry, pair.client));
    if (codes.length > 0) return codes;
    const ofClient = this.clientObstacle(pair.client);
    if (ofClient !== undefined) return [ofClient];
    if (this.#inquiry.isPaused) return ['PAUSED'];
    return this.#rivals(pair, 1).length > 0 ? ['DRF_ORDER'] : ['AVAILABLE'];
  }

  /** Whether the client is active and below its offer limit. */
  isOpen({ slot, active }: Client): boolean {
    return slot < 0 ? active : this.#inquiry.ledger.isOpen(slot);
  }

  /** Returns the reason that blocks all offers to the client, if any. */
  clientObstacle({ frameworkId, role, active, slot }: Client): Code | undefined {
    if (slot < 0) return this.byFramework ? 'NOT_SUBSCRIBED' : undefined;
    if (active) return this.#inquiry.ledger.isOpen(slot) ? undefined : 'OFFER_LIMIT';
    const framework = this.#inquiry.ledger.frameworks.get(frameworkId);
    if (framework?.active !== true) return 'NOT_SUBSCRIBED';
    if (framework.backPressure) return 'BACKPRESSURE';
    return framework.suppressedRoles.has(role.path) ? 'SUPPRESSED' : 'NOT_SUBSCRIBED';
  }

  /**
   * Returns up to `limit` clients that come earlier in the fair-share order and would be offered the agent's free
   * resources.
   */
  #rivals({ agent, client }: Pair, limit: number): readonly Client[] {
    const rivals: Client[] = [];
    const { order, count } = this.#order.before(client);
    for (let at = 0; at < count; at++) {
      const other = order[at] as Client;
      if (rivals.length >= limit || this.#pairsLeft <= 0) break;
      this.#pairsLeft -= 1 / SKIPS_PER_PAIR;
      // The cached order may come from an earlier slice.
      if (!other.active || agent.isSettled(other.slot) || !this.isOpen(other)) continue;
      this.#pairsLeft--;
      const inquiry = this.#ofOthers;
      if (obstaclesOf(inquiry, { agent, client: other }, wishOf(inquiry, other)).length === 0) rivals.push(other);
    }
    return rivals;
  }

  // Details for the result.

  clientDetail(code: Code, { frameworkId, role, slot }: Client): Detail {
    if (slot < 0) return { code };
    if (code === 'OFFER_LIMIT') return this.#limitDetail(frameworkId, role.path);
    const state = code === 'NOT_SUBSCRIBED' ? this.#inquiry.facts.findFrameworkState(frameworkId) : undefined;
    return {
      code,
      role: role.path,
      state: code === 'NOT_SUBSCRIBED' ? (state?.state ?? 'DISCONNECTED') : undefined,
      sinceUnixMs: state?.sinceUnixMs,
    };
  }

  #limitDetail(frameworkId: string, role: string): Detail {
    const { ledger, facts } = this.#inquiry;
    return {
      code: 'OFFER_LIMIT',
      role,
      outstanding: ledger.frameworks.get(frameworkId)?.offers,
      maxOffers: ledger.maxOffers,
      sinceUnixMs: facts.findOldestOffer(frameworkId),
    };
  }

  /** Returns the evaluation closest to an offer. On a tie, the agent that covers most of the request wins. */
  bestOf(group: readonly Look[]): Look {
    let best = group[0] as Look;
    for (const look of group) if (this.#isBetter(look, best)) best = look;
    return best;
  }

  #isBetter(look: Look, best: Look): boolean {
    if (look.distance !== best.distance) return look.distance < best.distance;
    return look !== best && this.#worth(look) > this.#worth(best);
  }

  /** Returns the cached tie-break score. Among filtered agents, the earliest filter expiry scores highest. */
  #worth(look: Look): number {
    const known = this.#worths.get(look);
    if (known !== undefined) return known;
    const worth = this.#findWorth(look);
    this.#worths.set(look, worth);
    return worth;
  }

  #findWorth(look: Look): number {
    const { pair, codes } = look;
    if (pair === undefined) return -1;
    if (codes[0] === 'FILTERED') return -(this.detailOf('FILTERED', look).untilUnixMs ?? Number.POSITIVE_INFINITY);
    const wish = wishOf(this.#inquiry, pair.client);
    return fitOf(wish, codes[0] === 'TOO_SMALL' ? pair.agent.total : visibleIn(this.#inquiry, pair));
  }

  detailOf(code: Code, look: Look): Detail {
    if (look.absent !== undefined) return look.absent;
    const { pair } = look;
    if (pair === undefined) return { code };
    if (code === 'DRF_ORDER') return this.#orderDetail(pair);
    if (CLIENT_CODES.includes(code)) return this.clientDetail(code, pair.client);
    return detailOf(this.#inquiry, code, pair);
  }

  #orderDetail(pair: Pair): Detail {
    const rivals = this.#rivals(pair, MAX_AHEAD);
    const compared = rivals.map((rival) => this.#order.compared(pair.client, rival));
    return {
      code: 'DRF_ORDER',
      ahead: compared.map(({ other }) => other),
      own: compared[0]?.own,
      ...(this.#order.isDrawn ? { isDrawn: true } : {}),
    };
  }
}
