/**
 * Scans the agents and clients that an explain query covers. It produces one evaluation per agent, or per framework if
 * the query is about a single agent. Work is limited to `MAX_PAIRS` regardless of cluster size; beyond that, each agent
 * is evaluated for only one framework and the fair-share order is skipped. If the scan is sliced and the ledger changes
 * in between, `renewed` refreshes the result. Pure and read-only.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { type AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { canRunTask } from '../allocator/eligibility.js';
import { Resources } from '../resources/resources.js';
import { isSameRoleOrSubrole } from '../resources/roles.js';
import { findBlockingReasons, ownOfferedResources, visibleFreeResources } from './blocking-reasons.js';
import { type AgentClientPair, type ExplainQueryContext, resourceRequestForClient } from './context.js';
import { buildReasonDetail } from './detail.js';
import { FairShareOrder } from './fair-share-order.js';
import { requestFitRatio } from './resource-request.js';
import type { AbsentAgent, ExplainReasonCode, ExplainViewer, ReasonDetail } from './types.js';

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
export const FRAMEWORK_BLOCKING_CODES: readonly ExplainReasonCode[] = [
  'NOT_SUBSCRIBED',
  'BACKPRESSURE',
  'OFFER_LIMIT',
  'SUPPRESSED',
];

/**
 * How far each reason puts an agent from an offer. Transient reasons score low; those that need an operator score high.
 */
const DISTANCE: Readonly<Record<ExplainReasonCode, number>> = {
  AVAILABLE: 0,
  DRF_ORDER: 1,
  FILTERED: 2,
  NOT_REQUESTED: 2,
  OFFERED: 3,
  PAUSED: 3,
  OFFER_LIMIT: 3,
  BACKPRESSURE: 4,
  SUPPRESSED: 4,
  CLAIMED: 4,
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
  RESERVED: 20,
  CAPABILITY: 30,
  OFFER_FRACTION: 40,
  REGION: 30,
  TOO_SMALL: 100,
  NO_AGENTS: 200,
  // Exceeds any sum of an agent's other reasons, so that the agents that match the constraints come first.
  CONSTRAINT: 1_000,
};

/** From this distance on, an agent is not meant for the framework, and its reason does not explain a lack of offers. */
export const EXCLUDED_DISTANCE = DISTANCE.RESERVED;

/**
 * The evaluation of one agent for the client that is closest to an offer there. `pair` is undefined if the allocator
 * does not know the agent or there is no client.
 */
export interface AgentEvaluation {
  readonly pair: AgentClientPair | undefined;
  /** Set instead of `pair` if the agent is known but there is no client to evaluate. */
  readonly agent?: AgentState | undefined;
  readonly absent?: AbsentAgent | undefined;
  readonly codes: readonly ExplainReasonCode[];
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

export class ExplainScan {
  /** The clients that the query covers, active or not. */
  readonly clients: readonly FrameworkRoleClient[];
  evaluations: AgentEvaluation[] = [];
  /** True if the query names only an agent, so results are counted per framework. */
  readonly byFramework: boolean;
  readonly #context: ExplainQueryContext;
  /** The context for evaluating competing clients, which may accept any offer. */
  readonly #competitorQuery: ExplainQueryContext;
  readonly #order: FairShareOrder;
  /** Cached tie-break scores of the evaluations that may be the best for their code. */
  #scores = new Map<AgentEvaluation, number>();
  readonly #minDistance = new Map<ExplainReasonCode, number>();
  #pairsLeft = MAX_PAIRS;

  /** Prepares the scan. `visit` runs it. */
  constructor(context: ExplainQueryContext) {
    const { frameworkId, role, agentId } = context.query;
    this.#context = context;
    this.#competitorQuery = { ...context, constraints: undefined, query: { wanted: Resources.empty } };
    this.#order = new FairShareOrder(context);
    this.byFramework = agentId !== undefined && frameworkId === undefined && role === undefined;
    this.clients = this.#matchingClients();
  }

  /** Evaluates all agents, yielding after every few pairs and after each absent agent. */
  *visit(): Generator<undefined, void> {
    const considered = this.#considered();
    for (const agent of this.#agents()) {
      if (!this.byFramework) this.#add(yield* this.#visitAgent(considered, agent));
      else for (const client of considered) this.#add(yield* this.#visitAgent([client], agent));
    }
    const { masterState, query } = this.#context;
    for (const absent of masterState.absentAgents()) {
      if (query.agentId === undefined || query.agentId === absent.id)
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
  renewed(context: ExplainQueryContext): ExplainScan {
    const next = new ExplainScan(context);
    next.#pairsLeft = MAX_RENEWED_PAIRS;
    next.#takeOver(this);
    // The queried agent was removed, so it may now be among the absent agents.
    if (next.evaluations.length === 0 && context.query.agentId !== undefined) return next.visitAll();
    next.#refreshReported();
    return next;
  }

  /** Copies the evaluations of agents that still exist, and re-evaluates those whose client was removed. */
  #takeOver(former: ExplainScan): void {
    const { ledger } = this.#context;
    const considered = this.#considered();
    this.#scores = former.#scores;
    for (const evaluation of former.evaluations) {
      const { pair, absent, agent = pair?.agent } = evaluation;
      const isGone =
        absent === undefined
          ? agent === undefined || ledger.agents[agent.slot] !== agent
          : ledger.agentOfId.has(absent.id);
      if (isGone) continue;
      const isWhole =
        agent === undefined ||
        (pair !== undefined && (pair.client.slot < 0 || ledger.clients[pair.client.slot] === pair.client));
      if (isWhole) this.evaluations.push(evaluation);
      else if (!this.byFramework) this.evaluations.push(this.#evaluate(considered, agent));
    }
  }

  #refreshReported(): void {
    const considered = this.#considered();
    const fresh = new Set<AgentEvaluation>();
    for (let round = 0; ; round++) {
      const reported = round < MAX_ROUNDS ? this.#reported() : this.evaluations;
      const stale = new Set(reported.filter((evaluation) => !fresh.has(evaluation)));
      if (stale.size === 0) return;
      this.evaluations = this.evaluations.map((evaluation) => {
        if (!stale.has(evaluation)) return evaluation;
        const again = this.#reevaluate(evaluation, considered);
        fresh.add(again);
        return again;
      });
    }
  }

  #reevaluate(evaluation: AgentEvaluation, considered: readonly FrameworkRoleClient[]): AgentEvaluation {
    const { pair, agent = pair?.agent } = evaluation;
    if (agent === undefined) return evaluation;
    const staysWithOne =
      pair !== undefined && (this.byFramework || evaluation.isCoarse === true || this.#pairsLeft <= 0);
    const again = this.#evaluate(staysWithOne ? [pair.client] : considered, agent, evaluation.isCoarse);
    // No budget remains to check the fair-share order, so keep the earlier result.
    const isUnsure = again.codes[0] === 'AVAILABLE' && again.isCoarse === true && evaluation.isCoarse !== true;
    return isUnsure && evaluation.codes[0] === 'DRF_ORDER'
      ? { ...again, codes: evaluation.codes, distance: evaluation.distance }
      : again;
  }

  /** Returns the evaluations that the result reports in detail rather than only counts. */
  #reported(): readonly AgentEvaluation[] {
    const bests = new Map<ExplainReasonCode, AgentEvaluation>();
    for (const evaluation of this.evaluations) {
      const code = evaluation.codes[0] ?? 'AVAILABLE';
      const best = bests.get(code);
      if (best === undefined || this.#isBetter(evaluation, best)) bests.set(code, evaluation);
    }
    return [...this.nearest(), ...bests.values()];
  }

  /** Groups the evaluations by their first blocking reason. */
  groups(): Map<ExplainReasonCode, AgentEvaluation[]> {
    const groups = new Map<ExplainReasonCode, AgentEvaluation[]>();
    for (const evaluation of this.evaluations) {
      const code = evaluation.codes[0] ?? 'AVAILABLE';
      getOrInsert(groups, code, () => []).push(evaluation);
    }
    return groups;
  }

  /**
   * Returns the evaluations to list, closest to an offer first. There are few distinct distances, so bucketing beats
   * sorting.
   */
  nearest(): readonly AgentEvaluation[] {
    const wanted = this.#context.query.listed ?? DEFAULT_LISTED;
    const byDistance = new Map<number, AgentEvaluation[]>();
    for (const evaluation of this.evaluations) {
      const equals = byDistance.get(evaluation.distance);
      if (equals === undefined) byDistance.set(evaluation.distance, [evaluation]);
      else if (equals.length < wanted) equals.push(evaluation);
    }
    const distances = [...byDistance.keys()].sort((a, b) => a - b);
    return distances.flatMap((distance) => byDistance.get(distance) ?? []).slice(0, wanted);
  }

  #add(evaluation: AgentEvaluation): void {
    this.evaluations.push(evaluation);
    const [code = 'AVAILABLE'] = evaluation.codes;
    if (evaluation.distance > (this.#minDistance.get(code) ?? Number.POSITIVE_INFINITY)) return;
    this.#minDistance.set(code, evaluation.distance);
    this.#score(evaluation);
  }

  /** Returns the clients to evaluate: those that can receive offers, otherwise the active ones, otherwise all. */
  #considered(): readonly FrameworkRoleClient[] {
    const open = this.clients.filter((client) => this.isOpen(client));
    const active = open.length > 0 ? open : this.clients.filter((client) => client.active);
    const considered = active.length > 0 ? active : this.clients;
    return this.byFramework && considered.length === 0 ? [this.#hypotheticalClient(DEFAULT_ROLE)] : considered;
  }

  /**
   * Returns the clients that match the query. A resource request without a matching framework gets a hypothetical
   * client.
   */
  #matchingClients(): readonly FrameworkRoleClient[] {
    const { ledger, query } = this.#context;
    const { frameworkId, role, agentId, viewer, wanted } = query;
    const isMatching = (client: FrameworkRoleClient): boolean =>
      (frameworkId === undefined || client.frameworkId === frameworkId) &&
      (role === undefined || isSameRoleOrSubrole(client.role.path, role)) &&
      viewer?.seesOffer({ frameworkId: client.frameworkId, role: client.role.path }) !== false &&
      ledger.frameworks.get(client.frameworkId)?.roles.has(client.role.path) === true;
    const isForAnyFramework = frameworkId === undefined && !wanted.isEmpty;
    if (isForAnyFramework || (role === undefined && frameworkId === undefined && agentId === undefined)) {
      const ofRole = role === undefined ? [] : this.#known().filter((client) => isMatching(client) && client.active);
      return ofRole.length > 0 ? ofRole : [this.#hypotheticalClient(role ?? DEFAULT_ROLE)];
    }
    return this.#known().filter(isMatching);
  }

  #known(): readonly FrameworkRoleClient[] {
    return this.#context.ledger.clients.filter((client): client is FrameworkRoleClient => client !== undefined);
  }

  /** Creates a hypothetical client with all capabilities and no allocations. */
  #hypotheticalClient(role: string): FrameworkRoleClient {
    const client = new FrameworkRoleClient(-1, '', this.#context.ledger.tree.findOrHypothetical(role));
    client.describe(
      {
        id: '',
        info: { user: '', name: '', roles: [role], capabilities: ALL_CAPABILITIES },
        roles: new Set([role]),
        suppressedRoles: new Set(),
        offerConstraints: undefined,
        active: true,
        backPressure: false,
        offers: 0,
        longestFinishedMs: 0,
      },
      this.#context.ledger.teams,
    );
    client.active = true;
    return client;
  }

  #agents(): readonly AgentState[] {
    const { ledger, query } = this.#context;
    if (query.agentId !== undefined) {
      const agent = ledger.agentOfId.get(query.agentId);
      return agent === undefined ? [] : [agent];
    }
    return ledger.agents.filter((agent): agent is AgentState => agent !== undefined);
  }

  /** Evaluates one agent without yielding. */
  #evaluate(clients: readonly FrameworkRoleClient[], agent: AgentState, isCoarse = false): AgentEvaluation {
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
  *#visitAgent(clients: readonly FrameworkRoleClient[], agent: AgentState): Generator<undefined, AgentEvaluation> {
    let nearest: AgentEvaluation | undefined;
    for (const client of clients) {
      yield;
      // Stop if the agent was removed. Constraint results are cached by slot and would wrongly apply to the slot's next
      // agent.
      if (this.#context.ledger.agents[agent.slot] !== agent) break;
      if (nearest !== undefined && this.#pairsLeft <= 0) break;
      if (client.slot >= 0 && this.#context.ledger.clients[client.slot] !== client) continue;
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

  #codesOf(pair: AgentClientPair): readonly ExplainReasonCode[] {
    const codes = findBlockingReasons(this.#context, pair, resourceRequestForClient(this.#context, pair.client));
    if (codes.length > 0) return codes;
    const ofClient = this.clientBlocker(pair.client);
    if (ofClient !== undefined) return [ofClient];
    if (this.#context.isPaused) return ['PAUSED'];
    return this.#competitors(pair, 1).length > 0 ? ['DRF_ORDER'] : ['AVAILABLE'];
  }

  /** Whether the client is active and below its offer limit. A spent budget is ignored, because the framework can renew it. */
  isOpen({ active, frameworkId, slot }: FrameworkRoleClient): boolean {
    const { ledger } = this.#context;
    if (slot < 0 || !active) return active;
    return ledger.isOpen(slot) || (ledger.frameworks.get(frameworkId)?.offers ?? 0) < ledger.maxOffers;
  }

  /** Returns the reason that blocks all offers to the client, if any. */
  clientBlocker(client: FrameworkRoleClient): ExplainReasonCode | undefined {
    const { frameworkId, role, active, slot } = client;
    if (slot < 0) return this.byFramework ? 'NOT_SUBSCRIBED' : undefined;
    if (active) return this.isOpen(client) ? undefined : 'OFFER_LIMIT';
    const framework = this.#context.ledger.frameworks.get(frameworkId);
    if (framework?.active !== true) return 'NOT_SUBSCRIBED';
    if (framework.backPressure) return 'BACKPRESSURE';
    return framework.suppressedRoles.has(role.path) ? 'SUPPRESSED' : 'NOT_SUBSCRIBED';
  }

  /**
   * Returns up to `limit` clients that come earlier in the fair-share order and would be offered the agent's free
   * resources.
   */
  #competitors({ agent, client }: AgentClientPair, limit: number): readonly FrameworkRoleClient[] {
    const competitors: FrameworkRoleClient[] = [];
    const { order, count } = this.#order.before(client);
    for (let at = 0; at < count; at++) {
      const other = order[at] as FrameworkRoleClient;
      if (competitors.length >= limit || this.#pairsLeft <= 0) break;
      this.#pairsLeft -= 1 / SKIPS_PER_PAIR;
      // The cached order may come from an earlier slice.
      if (!other.active || agent.isSkipped(other.slot) || !this.isOpen(other)) continue;
      this.#pairsLeft--;
      const context = this.#competitorQuery;
      if (findBlockingReasons(context, { agent, client: other }, resourceRequestForClient(context, other)).length === 0)
        competitors.push(other);
    }
    return competitors;
  }

  // Details for the result.

  clientDetail(code: ExplainReasonCode, { frameworkId, role, slot }: FrameworkRoleClient): ReasonDetail {
    if (slot < 0) return { code };
    if (code === 'OFFER_LIMIT') return this.#limitDetail(frameworkId, role.path);
    const state = code === 'NOT_SUBSCRIBED' ? this.#context.masterState.findFrameworkState(frameworkId) : undefined;
    return {
      code,
      role: role.path,
      state: code === 'NOT_SUBSCRIBED' ? (state?.state ?? 'DISCONNECTED') : undefined,
      sinceUnixMs: state?.sinceUnixMs,
    };
  }

  #limitDetail(frameworkId: string, role: string): ReasonDetail {
    const { ledger, masterState } = this.#context;
    return {
      code: 'OFFER_LIMIT',
      role,
      outstanding: ledger.frameworks.get(frameworkId)?.offers,
      maxOffers: ledger.maxOffers,
      sinceUnixMs: masterState.findOldestOffer(frameworkId),
    };
  }

  /** Returns the evaluation closest to an offer. On a tie, the agent that covers most of the request wins. */
  bestOf(group: readonly AgentEvaluation[]): AgentEvaluation {
    let best = group[0] as AgentEvaluation;
    for (const evaluation of group) if (this.#isBetter(evaluation, best)) best = evaluation;
    return best;
  }

  #isBetter(evaluation: AgentEvaluation, best: AgentEvaluation): boolean {
    if (evaluation.distance !== best.distance) return evaluation.distance < best.distance;
    return evaluation !== best && this.#score(evaluation) > this.#score(best);
  }

  /** Returns the cached tie-break score. Among filtered agents, the earliest filter expiry scores highest. */
  #score(evaluation: AgentEvaluation): number {
    return getOrInsert(this.#scores, evaluation, () => this.#computeScore(evaluation));
  }

  #computeScore(evaluation: AgentEvaluation): number {
    const { pair, codes } = evaluation;
    if (pair === undefined) return -1;
    if (codes[0] === 'FILTERED')
      return -(this.detailOf('FILTERED', evaluation).untilUnixMs ?? Number.POSITIVE_INFINITY);
    const request = resourceRequestForClient(this.#context, pair.client);
    const free = codes[0] === 'TOO_SMALL' ? pair.agent.total : visibleFreeResources(this.#context, pair);
    // The advice is about the best agent, so prefer an offer on which a task can start.
    const offer = codes[0] === 'OFFERED' ? ownOfferedResources(this.#context, pair) : codes[0] === 'AVAILABLE' && free;
    return requestFitRatio(request, free) + Number(offer !== false && canRunTask(offer));
  }

  detailOf(code: ExplainReasonCode, evaluation: AgentEvaluation): ReasonDetail {
    if (evaluation.absent !== undefined) return evaluation.absent;
    const { pair } = evaluation;
    if (pair === undefined) return { code };
    if (FRAMEWORK_BLOCKING_CODES.includes(code)) return this.clientDetail(code, pair.client);
    const detail = code === 'DRF_ORDER' ? this.#orderDetail(pair) : buildReasonDetail(this.#context, code, pair);
    return visibleDetail(detail, this.#context.query.viewer);
  }

  #orderDetail(pair: AgentClientPair): ReasonDetail {
    const competitors = this.#competitors(pair, MAX_AHEAD);
    const compared = competitors.map((competitor) => this.#order.compared(pair.client, competitor));
    return {
      code: 'DRF_ORDER',
      ahead: compared.map(({ other }) => other),
      own: compared[0]?.own,
      ...(this.#order.isDrawn ? { isDrawn: true } : {}),
    };
  }
}

/**
 * Removes information about other teams from a blocking reason before it is formatted. What remains is the state of
 * agents, which every account may view, and the amounts of the viewer's own roles.
 */
function visibleDetail(detail: ReasonDetail, viewer: ExplainViewer | undefined): ReasonDetail {
  if (viewer === undefined) return detail;
  const holders = detail.holders?.filter(({ frameworkId, role }) =>
    frameworkId === undefined ? viewer.seesRole(role) : viewer.seesOffer({ frameworkId, role }),
  );
  switch (detail.code) {
    case 'OFFERED':
      return { ...detail, holders, sinceUnixMs: holders?.[0]?.sinceUnixMs };
    case 'HEADROOM':
      return { ...detail, holders: holders?.filter(({ role }) => viewer.seesQuota(role)) };
    case 'QUOTA_LIMIT':
      // Hide the limit and consumption unless the viewer may see the limiting role. That role can be an ancestor, whose
      // consumption includes other subroles.
      return detail.role === undefined || (viewer.seesRole(detail.role) && viewer.seesQuota(detail.role))
        ? detail
        : { ...detail, shortages: detail.shortages?.map(({ limit: _, consumed: __, ...shortage }) => shortage) };
    case 'DRF_ORDER':
      return { code: detail.code, isDrawn: detail.isDrawn };
    default:
      return holders === undefined ? detail : { ...detail, holders };
  }
}
