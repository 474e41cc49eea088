/**
 * Explains, with numbers, why resources are not offered for a framework, role, agent or requested task. It checks the
 * same conditions in the same order as the allocation run. It has no side effects: it draws no random numbers and
 * reorders no sorter.
 *
 * Each agent is counted under its first blocking reason. Reasons are sorted by how close their agents are to an offer,
 * so the first is the one to act on. A query without a request is about all offers, so there the reason that blocks the
 * most agents comes first.
 *
 * On a large cluster the scan can be split into slices. The ledger changes between slices and is not snapshotted, so
 * counts span the whole scan. Everything that the result names (best agents, listed entries, shares, amounts) is
 * re-evaluated in the last slice. See `ExplainScan.renewed`.
 */

import { assertPresent } from '../../base/assert.js';
import type { Instant } from '../../base/clock.js';
import { formatCountWithNoun } from '../../base/text/format.js';
import { labelFramework } from '../../wire/framework-names.js';
import type { FrameworkRoleClient } from '../allocator/allocator-state.js';
import { compileConstraintGroups } from '../allocator/offer-constraints.js';
import { ownOfferedResources, visibleFreeResources } from './blocking-reasons.js';
import type { ExplainContext, ExplainQueryContext } from './context.js';
import {
  capitalizeSentence,
  formatReason,
  formatResourceAmounts,
  REASON_LABELS,
  type ReasonMessageContext,
  recommendedStepFor,
} from './messages.js';
import { type AgentEvaluation, EXCLUDED_DISTANCE, ExplainScan, FRAMEWORK_BLOCKING_CODES } from './scan.js';
import type {
  ExplainEntry,
  ExplainQuery,
  ExplainReason,
  ExplainResult,
  IncrementalExplain,
  ReasonDetail,
} from './types.js';

const MAX_BLOCKED_ROLES = 5;

export function explain(context: ExplainContext, query: ExplainQuery): ExplainResult {
  const queryContext = queryContextOf(context, query);
  return new Report(queryContext, new ExplainScan(queryContext).visitAll()).answer();
}

/** Incremental form of `explain`. `contextAt` returns a context for the allocator's state at the time of the call. */
export function* explainInSlices(
  contextAt: (now: Instant) => ExplainContext,
  query: ExplainQuery,
  now: Instant,
): IncrementalExplain {
  const queryContext = queryContextOf(contextAt(now), query);
  const scan = new ExplainScan(queryContext);
  let resumedAt: Instant | undefined;
  for (const _ of scan.visit()) resumedAt = (yield) ?? resumedAt;
  if (resumedAt === undefined) return new Report(queryContext, scan).answer();
  const renewed = { ...queryContext, ...contextAt(resumedAt) };
  return new Report(renewed, scan.renewed(renewed)).answer();
}

function queryContextOf(context: ExplainContext, query: ExplainQuery): ExplainQueryContext {
  const constraints = query.constraints === undefined ? undefined : compileConstraintGroups(query.constraints);
  return { ...context, query, constraints };
}

interface Explained {
  readonly reason: ExplainReason;
  readonly messageContext: ReasonMessageContext;
  readonly isAbsent: boolean;
}

class Report {
  readonly #context: ExplainQueryContext;
  readonly #scan: ExplainScan;

  /** The scan must be complete. */
  constructor(queryContext: ExplainQueryContext, scan: ExplainScan) {
    this.#context = queryContext;
    this.#scan = scan;
  }

  answer(): ExplainResult {
    const { query } = this.#context;
    const { evaluations, byFramework } = this.#scan;
    const explained = this.#reasons();
    const first = assertPresent(explained[0], 'an explanation must have at least one reason');
    const step = recommendedStepFor(first.messageContext, query);
    const [next] = first.reason.behind;
    const isFree = ({ codes }: AgentEvaluation) => codes[0] === 'AVAILABLE' || codes[0] === 'DRF_ORDER';
    const available = evaluations.filter(isFree).length;
    return {
      summary: this.#summaryOf(first, explained.slice(1)),
      firstStep:
        next === undefined ? `${step.text}${this.#alternativeStep(explained)}` : `${step.text} Next blocker: ${next}.`,
      commands: step.commands,
      reasons: explained.map(({ reason }) => reason),
      findings: this.#scan.nearest().map((evaluation) => this.#entryOf(evaluation)),
      agents: byFramework ? Math.min(1, evaluations.length) : evaluations.length,
      available: byFramework ? Math.min(1, available) : available,
    };
  }

  /** The resources and attributes of an absent agent are unknown, so bringing it back may not help. */
  #alternativeStep([first, ...others]: readonly Explained[]): string {
    const other = first?.isAbsent ? others.find(({ isAbsent }) => !isAbsent) : undefined;
    if (other === undefined) return '';
    return ` That helps only if the task fits there. For the other agents: ${recommendedStepFor(other.messageContext, this.#context.query).text}`;
  }

  #reasons(): readonly Explained[] {
    const groups = this.#scan.groups();
    const general = this.#generalDetails().map((detail) => {
      const group = groups.get(detail.code) ?? [];
      groups.delete(detail.code);
      return this.#reasonOf(detail, group, group.length === 0 ? undefined : this.#scan.bestOf(group));
    });
    const particular = Array.from(groups, ([code, group]) => {
      const best = this.#scan.bestOf(group);
      return { best, ...this.#reasonOf(this.#scan.detailOf(code, best), group, best) };
    });
    const rankOf = ({ best, reason }: (typeof particular)[number]) => {
      if (!this.#context.query.wanted.isEmpty || this.#scan.byFramework) return best.distance;
      const isBlocked = reason.code !== 'AVAILABLE' && reason.code !== 'DRF_ORDER';
      return isBlocked && best.distance < EXCLUDED_DISTANCE ? EXCLUDED_DISTANCE - 1 : best.distance;
    };
    particular.sort(
      (a, b) => rankOf(a) - rankOf(b) || b.reason.agents - a.reason.agents || a.best.distance - b.best.distance,
    );
    return [
      ...general,
      ...particular,
      ...this.#blockedRoleDetails().map((detail) => this.#reasonOf(detail, [], undefined)),
    ];
  }

  /** Returns the reasons that apply regardless of the agent, most important first. */
  #generalDetails(): readonly ReasonDetail[] {
    const { query, isPaused } = this.#context;
    const { evaluations, clients, byFramework } = this.#scan;
    const details: ReasonDetail[] = [];
    if (clients.length === 0 && !byFramework) details.push(this.#noClients());
    if (clients.length > 0 && !clients.some((client) => this.#scan.isOpen(client)) && !byFramework)
      for (const code of FRAMEWORK_BLOCKING_CODES) {
        const client = clients.find((candidate) => this.#scan.clientBlocker(candidate) === code);
        if (client !== undefined) details.push(this.#scan.clientDetail(code, client));
      }
    if (isPaused) details.push({ code: 'PAUSED' });
    if (evaluations.length === 0 && query.agentId === undefined) details.push({ code: 'NO_AGENTS' });
    return details;
  }

  /** Returns reasons for the framework's blocked roles, if it has other roles that can receive offers. */
  #blockedRoleDetails(): readonly ReasonDetail[] {
    const { clients } = this.#scan;
    if (this.#context.query.frameworkId === undefined || !clients.some((client) => this.#scan.isOpen(client)))
      return [];
    return clients
      .flatMap((client) => {
        const code = this.#scan.clientBlocker(client);
        return code === undefined ? [] : [this.#scan.clientDetail(code, client)];
      })
      .slice(0, MAX_BLOCKED_ROLES);
  }

  #noClients(): ReasonDetail {
    const { query, masterState } = this.#context;
    const state = query.frameworkId === undefined ? undefined : masterState.findFrameworkState(query.frameworkId);
    // A connected framework without a client is one that is not subscribed to the role.
    const isInactive = state !== undefined && state.state !== 'ACTIVE';
    return {
      code: 'NOT_SUBSCRIBED',
      role: query.role,
      ...(isInactive ? { state: state.state, sinceUnixMs: state.sinceUnixMs } : {}),
    };
  }

  #reasonOf(detail: ReasonDetail, group: readonly AgentEvaluation[], best: AgentEvaluation | undefined): Explained {
    const { byFramework } = this.#scan;
    const agent = best?.pair?.agent;
    const reason = {
      ...withoutIdentity(detail),
      agents: byFramework ? Math.min(1, group.length) : group.length,
      frameworks: byFramework
        ? group.filter(({ pair }) => pair !== undefined && pair.client.slot >= 0).length
        : undefined,
      bestAgentId: agent?.id ?? best?.absent?.id,
      bestHostname: agent?.info.hostname ?? best?.absent?.hostname,
      bestAvailable: best?.pair === undefined ? undefined : visibleFreeResources(this.#context, best.pair),
      behind: best?.codes.slice(1) ?? [],
    };
    const isOwn = ({ pair }: AgentEvaluation) =>
      pair !== undefined && !ownOfferedResources(this.#context, pair).isEmpty;
    const ownOffers = detail.code === 'OFFERED' ? group.filter(isOwn).length : 0;
    const messageContext = { ...this.#messageContextOf(detail, group.length, best), ownOffers };
    return {
      reason: { ...reason, message: formatReason(messageContext) },
      messageContext,
      isAbsent: best?.absent !== undefined,
    };
  }

  #messageContextOf(
    detail: ReasonDetail,
    count: number,
    evaluation: AgentEvaluation | undefined,
  ): ReasonMessageContext {
    const { byFramework } = this.#scan;
    const agent = evaluation?.pair?.agent;
    return {
      detail,
      agents: count,
      frameworks: byFramework ? count : undefined,
      isSingle: count <= 1 || byFramework,
      best: agent?.info.hostname ?? evaluation?.absent?.hostname ?? evaluation?.absent?.id ?? 'an agent',
      nowUnixMs: this.#context.now.unixMs,
      ...this.#subjectName(byFramework ? evaluation?.pair?.client : undefined),
    };
  }

  /** Returns the display name and id of the queried framework or role. */
  #subjectName(client?: FrameworkRoleClient): Pick<ReasonMessageContext, 'subjectName' | 'frameworkId' | 'isRole'> {
    const { query, masterState } = this.#context;
    const frameworkId = client?.frameworkId ?? query.frameworkId;
    if (frameworkId !== undefined && frameworkId !== '')
      return {
        subjectName: labelFramework(frameworkId, masterState.findFrameworkName(frameworkId) ?? frameworkId),
        frameworkId,
      };
    const isRole = query.role !== undefined;
    return { subjectName: isRole ? `role ${query.role}` : 'the framework', frameworkId: undefined, isRole };
  }

  #entryOf(evaluation: AgentEvaluation): ExplainEntry {
    const { byFramework } = this.#scan;
    const { pair, absent, codes } = evaluation;
    const [code = 'AVAILABLE', ...behind] = codes;
    const client = byFramework && pair !== undefined && pair.client.slot >= 0 ? pair.client : undefined;
    return {
      agentId: pair?.agent.id ?? absent?.id ?? evaluation.agent?.id ?? '',
      hostname: pair?.agent.info.hostname ?? absent?.hostname ?? evaluation.agent?.info.hostname,
      frameworkId: client?.frameworkId,
      frameworkName: client === undefined ? undefined : this.#context.masterState.findFrameworkName(client.frameworkId),
      role: client?.role.path,
      code,
      message: formatReason(this.#messageContextOf(this.#scan.detailOf(code, evaluation), 1, evaluation)),
      behind,
    };
  }

  /** Builds the one-sentence summary: the request, the main reason, and agent counts for the other reasons. */
  #summaryOf({ reason, messageContext }: Explained, others: readonly Explained[]): string {
    const { byFramework, evaluations } = this.#scan;
    const counted = others.filter((other) => other.reason.agents > 0 && !byFramework);
    const rest = counted.flatMap(({ messageContext: { ownOffers = 0, subjectName }, reason: { code, agents } }) => [
      ...(ownOffers > 0 ? [`${ownOffers} offered to ${subjectName}`] : []),
      ...(agents > ownOffers ? [`${agents - ownOffers} ${REASON_LABELS[code] ?? code}`] : []),
    ]);
    const of =
      rest.length === 0
        ? ''
        : ` (${formatCountWithNoun(evaluations.length, 'agent')} in total; others: ${rest.join(', ')})`;
    return `${capitalizeSentence(`${this.#subject(reason)}${reason.message}`, messageContext)}${of}.`;
  }

  #subject({ code }: ExplainReason): string {
    const { wanted } = this.#context.query;
    if (wanted.isEmpty) return '';
    return `${code === 'AVAILABLE' ? 'an' : 'no'} offer of ${formatResourceAmounts(wanted)}: `;
  }
}

/** Strips an absent agent's id and hostname, which are reported in other fields. */
function withoutIdentity(
  detail: ReasonDetail & { readonly id?: string; readonly hostname?: string | undefined },
): ReasonDetail {
  const { id: _id, hostname: _hostname, ...rest } = detail;
  return rest;
}
