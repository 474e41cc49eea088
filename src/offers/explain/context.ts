/** The inputs of `explain`: the allocator's state, which is only read, and additional state from the master. */
import type { Instant } from '../../base/clock.js';
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import type { AgentPredicate } from '../allocator/offer-constraints.js';
import type { AllocationRunQuotaState } from '../allocator/quota-run.js';
import type { Hold } from '../claims/claim.js';
import type { Keep } from '../sharing/keeps.js';
import { buildResourceRequest, type ResourceRequest } from './resource-request.js';
import type { ExplainMasterState, ExplainQuery } from './types.js';

export interface ExplainContext {
  readonly ledger: Ledger;
  /** The cluster's default minimum offer size. */
  readonly minimum: MinAllocatable;
  /** Undefined if no role has quota. */
  readonly quota: AllocationRunQuotaState | undefined;
  /** If undefined, an offer may contain a whole agent. */
  readonly maxOfferFraction: number | undefined;
  readonly holds: ReadonlyMap<AgentState, Hold>;
  /** Whether the rules of sharing with batch work apply. */
  readonly isBatchWaiting: boolean;
  readonly keeps: ReadonlyMap<AgentState, readonly Keep[]>;
  readonly isPaused: boolean;
  readonly roleSorter: 'drf' | 'random';
  readonly frameworkSorter: 'drf' | 'random';
  /** The master's region. */
  readonly region: string | undefined;
  readonly now: Instant;
  readonly masterState: ExplainMasterState;
}

/** The context of one explain query, including its compiled constraints. */
export interface ExplainQueryContext extends ExplainContext {
  readonly query: ExplainQuery;
  readonly constraints: AgentPredicate | undefined;
}

export function resourceRequestForClient(
  { query, minimum }: ExplainQueryContext,
  client: FrameworkRoleClient,
): ResourceRequest {
  return buildResourceRequest(query.wanted, client.minAllocatable ?? minimum);
}

/** An agent and a client (a framework under one role) to evaluate together. */
export interface AgentClientPair {
  readonly agent: AgentState;
  readonly client: FrameworkRoleClient;
}
