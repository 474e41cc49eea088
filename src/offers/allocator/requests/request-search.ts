/**
 * Searches for the agents that match one request, in its preferred order. Agents change while a search is under way, so
 * each *pass* is followed by another over the agents that have changed, until there are none.
 */
import { Resources } from '../../resources/resources.js';
import type { AllocationRun, RunContext } from '../allocation-run.js';
import type { AgentState, FrameworkRoleClient } from '../allocator-state.js';
import { findAgentClientMismatch, resourcesVisibleToClient } from '../eligibility.js';
import { isAllocatable } from '../min-allocatable.js';
import { limitToOfferFraction } from '../offer-fraction.js';
import { CONSTANT_RANDOM, shrinkQuotaResources } from '../shrink.js';
import type { AgentIndex } from './agent-index.js';
import {
  amountsOf,
  covers,
  EXEMPT_FROM_QUOTA,
  type LoadCursor,
  NO_UNRESERVED_GPUS,
  NOT_STANDARD,
} from './load-tree.js';
import type { RequestState } from './request.js';

export interface SearchContext extends RunContext {
  readonly index: AgentIndex;
  /** The number of agents that searches have looked up or tested. */
  examined: number;
}

interface Pass extends LoadCursor {
  /** The number of the latest change of an agent when the pass began. */
  readonly startedAt: number;
  /** The remaining candidates, if they are few enough to be looked up. */
  listed: AgentState[] | undefined;
}

export class RequestSearch {
  /** Whether an agent would have matched without quota. */
  isBlockedByQuota = false;
  isFinished = false;
  #pass: Pass | undefined;

  constructor(
    private readonly context: SearchContext,
    private readonly client: FrameworkRoleClient,
    private readonly request: RequestState,
  ) {}

  restart(): void {
    this.#pass = undefined;
    this.isBlockedByQuota = false;
  }

  /** Tests the next candidate, and lets `run` allocate it if it matches. The index must be up to date. */
  advance(run: AllocationRun): void {
    const { context, request } = this;
    const allowance = run.allowanceOf(this.client);
    const flags = this.#requiredFlags(allowance);
    this.#pass ??= this.#startPass(request.testedUpTo, flags);
    const pass = this.#pass;
    pass.flags = flags;
    const agent = pass.listed === undefined ? this.#nextByLoad(pass) : pass.listed.pop();
    if (agent === undefined) {
      if (!this.isBlockedByQuota) [request.testedUpTo, request.testedPrefix] = [pass.startedAt, undefined];
      this.isFinished = pass.startedAt === context.ledger.changes.latest;
      if (!this.isFinished) this.#pass = this.#startPass(pass.startedAt, flags);
      return;
    }
    if (pass.listed === undefined) context.examined++;
    // The next pass covers this agent, unless it has been removed or has nothing free.
    if (agent.changedAt > pass.startedAt && pass.listed !== undefined) return;
    const outcome = this.#test(agent, allowance);
    if (outcome === 'match') run.visit(agent);
    else if (outcome === 'quota') this.isBlockedByQuota = true;
    if (!this.isBlockedByQuota && pass.position >= (request.testedPrefix?.position ?? -Number.MAX_VALUE))
      request.testedPrefix = { position: pass.position, upTo: pass.startedAt };
  }

  #nextByLoad(pass: Pass): AgentState | undefined {
    const { byLoad } = this.context.index;
    const { rejected, testedPrefix } = this.request;
    if (testedPrefix !== undefined && pass.position < testedPrefix.position) {
      const cursor = { ...pass, changedAfter: Math.max(pass.changedAfter, testedPrefix.upTo) };
      const agent = byLoad.next(cursor, rejected);
      const isWithin = agent !== undefined && cursor.position <= testedPrefix.position;
      pass.position = isWithin ? cursor.position : testedPrefix.position;
      if (isWithin) return agent;
    }
    return byLoad.next(pass, rejected);
  }

  #startPass(changedAfter: number, flags: number): Pass {
    const { index, ledger } = this.context;
    const { count, direction, minimum, namesAgents, terms } = this.request;
    const startedAt = ledger.changes.latest;
    const pass: Pass = { direction, position: -Infinity, minimum, flags, changedAfter, startedAt, listed: undefined };
    // A lookup examines all n agents with the terms. The order by load has one of them among every (agents / n).
    if (terms !== undefined && (namesAgents || index.count(terms) ** 2 <= count * ledger.agentOfId.size)) {
      pass.listed = index.lookUp(terms, pass);
      this.context.examined += pass.listed.length;
    }
    return pass;
  }

  #requiredFlags(allowance: Float64Array | undefined): number {
    const { request } = this;
    const skipsGpus = request.withoutGpus && allowance?.[this.context.ledger.names.indexOf('gpus')] !== 0;
    if (request.hasSkippedGpus && !skipsGpus) {
      request.forgetTests();
      this.restart();
    }
    request.hasSkippedGpus = skipsGpus;
    const needsExempt = this.isBlockedByQuota && allowance !== undefined && !this.#allowsMinimum(allowance);
    const needsCustom = request.otherMinimum.some(([name]) => name !== 'ports');
    return (
      (skipsGpus ? NO_UNRESERVED_GPUS : 0) | (needsExempt ? EXEMPT_FROM_QUOTA : 0) | (needsCustom ? NOT_STANDARD : 0)
    );
  }

  /** Whether quota leaves enough for the request's minimum and for the minimum offer size. */
  #allowsMinimum(allowance: Float64Array): boolean {
    const { names } = this.context.ledger.names;
    const allows = ([name, milli]: readonly [string, number]) => (allowance[names.indexOf(name)] ?? milli) >= milli;
    const [cpus = 0, mem = 0, disk = 0, gpus = 0] = allowance;
    const sizes = this.client.minAllocatable ?? this.context.minimum;
    if (sizes.length > 0 && !sizes.some((all) => all.every(allows))) return false;
    return covers({ cpus, mem, disk, gpus }, this.request.minimum) && this.request.otherMinimum.every(allows);
  }

  #test(agent: AgentState, allowance: Float64Array | undefined): 'match' | 'no-match' | 'quota' {
    const { client, request } = this;
    if (!request.selects(agent) || findAgentClientMismatch(agent, client) !== undefined) return 'no-match';
    const { ledger, maxOfferFraction, minimum } = this.context;
    const isEnough = (offer: Resources) =>
      request.isEnough(agent, offer, amountsOf(offer)) && isAllocatable(offer, client.minAllocatable ?? minimum);
    const fraction = { maxOfferFraction, minimum, names: ledger.names, random: CONSTANT_RANDOM };
    const visible = resourcesVisibleToClient(agent, client, agent.traits(minimum), undefined);
    const part = limitToOfferFraction(fraction, { agent, client }, visible, Resources.empty);
    if (!isEnough(part)) return 'no-match';
    const offer = allowance === undefined ? part : shrinkQuotaResources(part, allowance, ledger.names);
    if (request.withoutGpus && offer.scalarMilli('gpus') > 0) return 'no-match';
    return offer === part || isEnough(offer) ? 'match' : 'quota';
  }
}
