/** One offer request in the allocator: which offers match it, and what earlier searches have ruled out. */
import type { OfferRequest } from '../../../wire/offer-requests.js';
import { STANDARD_RESOURCE_NAMES, STANDARD_SCALAR_COUNT } from '../../resources/resource-kind.js';
import { toMilli } from '../../resources/resource-value.js';
import type { Resources } from '../../resources/resources.js';
import type { AgentState } from '../allocator-state.js';
import { type AgentPredicate, compileConstraintGroups } from '../offer-constraints.js';
import type { RefuseFilters } from '../refuse-filters.js';
import { SlotSet } from '../slot-set.js';
import { type Amounts, covers } from './load-tree.js';

const STANDARD_SCALARS: readonly string[] = STANDARD_RESOURCE_NAMES.slice(0, STANDARD_SCALAR_COUNT);

export class RequestState {
  readonly id: number;
  /** The number of offers that are still wanted. */
  count: number;
  priority: number;
  readonly direction: 1 | -1;
  readonly withoutGpus: boolean;
  readonly amounts: Readonly<Record<string, number>>;
  readonly minimum: Amounts;
  /** The minimum of the other resources, in thousandths. */
  readonly otherMinimum: readonly (readonly [name: string, milli: number])[];
  /** Invariant: no agent matches whose last change has at most this number. */
  testedUpTo = 0;
  /** The same for the agents up to a position in the order by load, which searches have passed since then. */
  testedPrefix: { readonly position: number; readonly upTo: number } | undefined;
  /** Whether `testedUpTo` relies on quota leaving the GPUs in an offer. */
  hasSkippedGpus = false;
  /** The slots of the agents that are known to fail the constraints or the lists of agents. */
  rejected: SlotSet | undefined;
  readonly #constraints: AgentPredicate | undefined;
  readonly #agentIds: ReadonlySet<string> | undefined;
  readonly #excludedAgentIds: ReadonlySet<string> | undefined;

  /**
   * @param terms See `AgentIndex.requiredTerms`.
   * @param slot The client number under which `filters` has the request's declines.
   */
  constructor(
    request: OfferRequest,
    readonly terms: readonly string[] | undefined,
    readonly filters: RefuseFilters,
    readonly slot: number,
  ) {
    const { agentIds, constraints, excludedAgentIds, minimum = {} } = request;
    const milliOf = (name: string) => toMilli(minimum[name] ?? 0);
    this.id = request.id;
    this.count = request.count;
    this.priority = request.priority;
    this.direction = request.prefers === 'empty' ? 1 : -1;
    this.withoutGpus = request.withoutGpus === true;
    this.amounts = minimum;
    this.minimum = { cpus: milliOf('cpus'), mem: milliOf('mem'), disk: milliOf('disk'), gpus: milliOf('gpus') };
    this.otherMinimum = Object.keys(minimum)
      .filter((name) => !STANDARD_SCALARS.includes(name) && milliOf(name) > 0)
      .map((name) => [name, milliOf(name)]);
    this.#constraints = constraints && compileConstraintGroups(constraints);
    this.#agentIds = agentIds && new Set(agentIds);
    this.#excludedAgentIds = excludedAgentIds && new Set(excludedAgentIds);
  }

  get namesAgents(): boolean {
    return this.#agentIds !== undefined;
  }

  forgetTests(): void {
    this.testedUpTo = 0;
    this.testedPrefix = undefined;
  }

  precedes(other: RequestState): boolean {
    return this.priority === other.priority ? this.id < other.id : this.priority > other.priority;
  }

  /** Whether the agent passes the constraints and the lists of agents. */
  selects({ id, info, slot }: AgentState): boolean {
    if (this.rejected?.has(slot) === true) return false;
    const isListed = this.#agentIds?.has(id) !== false && this.#excludedAgentIds?.has(id) !== true;
    if (isListed && this.#constraints?.matches(info) !== false) return true;
    this.rejected ??= new SlotSet();
    this.rejected.set(slot, true);
    return false;
  }

  /** Whether the untagged resources reach the minimum and have not been declined. No subset does if they do not. */
  isEnough(agent: AgentState, offer: Resources, amounts: Amounts): boolean {
    if (!covers(amounts, this.minimum)) return false;
    for (const [name, milli] of this.otherMinimum) if (offer.quantityMilli(name) < milli) return false;
    return !this.filters.blocks(this.slot, agent.slot, offer);
  }

  matches(agent: AgentState, offer: Resources, amounts: Amounts): boolean {
    if (!covers(amounts, this.minimum) || (this.withoutGpus && amounts.gpus > 0)) return false;
    return this.selects(agent) && this.isEnough(agent, offer, amounts);
  }
}
