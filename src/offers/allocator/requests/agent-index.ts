/**
 * Finds the candidates of offer requests, by load or by *term*: an agent's id, or one of its attributes with its value.
 * The index follows the ledger only when it is read, so a cluster without requests does not pay for it.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import type { OfferRequest } from '../../../wire/offer-requests.js';
import type { AgentState } from '../allocator-state.js';
import type { Ledger } from '../ledger.js';
import { type LoadCursor, LoadNode, LoadTree } from './load-tree.js';

interface AgentTerms {
  readonly agent: AgentState;
  readonly info: mesos.AgentInfo;
  readonly terms: readonly string[];
}

export class AgentIndex {
  readonly byLoad = new LoadTree();
  readonly #nodes = new Map<number, LoadNode | undefined>();
  readonly #terms = new Map<number, AgentTerms>();
  readonly #slotsByTerm = new Map<string, Set<number>>();

  constructor(private readonly ledger: Ledger) {}

  /** Applies the changes of one agent. Returns false if the index is up to date. */
  refreshOne(): boolean {
    const slot = this.ledger.changes.take();
    if (slot === undefined) return false;
    const agent = this.ledger.agents[slot];
    const before = this.#nodes.get(slot);
    if (before !== undefined) this.byLoad.delete(before);
    const node = agent !== undefined && this.ledger.freeAgents.has(slot) ? new LoadNode(agent) : undefined;
    this.#nodes.set(slot, node);
    if (node !== undefined) this.byLoad.add(node);
    if (agent === undefined) this.#forgetTerms(slot);
    else this.termsOf(agent);
    return true;
  }

  /** Returns the agent's terms, and indexes them if they are new. */
  termsOf(agent: AgentState): readonly string[] {
    const { info, slot } = agent;
    const known = this.#terms.get(slot);
    if (known?.agent === agent && known.info === info) return known.terms;
    this.#forgetTerms(slot);
    const terms = listTerms(agent);
    this.#terms.set(slot, { agent, info, terms });
    for (const term of terms) this.#slotsByTerm.set(term, (this.#slotsByTerm.get(term) ?? new Set<number>()).add(slot));
    return terms;
  }

  /** Returns the rarest terms of which every matching agent has one, or undefined if the request implies none. */
  requiredTerms({ agentIds, constraints }: OfferRequest): readonly string[] | undefined {
    if (agentIds !== undefined) return [...new Set(agentIds)].map((id) => `ID=${id}`);
    const terms = new Set<string>();
    for (const { attribute_constraints = [] } of constraints?.groups ?? [{}]) {
      const choices = attribute_constraints.map(termsOfConstraint).filter((choice) => choice.length > 0);
      const [rarest] = choices.sort((a, b) => this.count(a) - this.count(b));
      if (rarest === undefined) return undefined;
      for (const term of rarest) terms.add(term);
    }
    return [...terms];
  }

  /** Returns an upper bound on the number of agents that have one of the terms. */
  count(terms: readonly string[]): number {
    return terms.reduce((sum, term) => sum + (this.#slotsByTerm.get(term)?.size ?? 0), 0);
  }

  /** Returns the agents that have one of the terms and meet the cursor's conditions, the preferred one last. */
  lookUp(terms: readonly string[], cursor: LoadCursor): AgentState[] {
    const nodes = new Set<LoadNode>();
    for (const term of terms)
      for (const slot of this.#slotsByTerm.get(term) ?? []) {
        const node = this.#nodes.get(slot);
        if (node?.meets(cursor) === true) nodes.add(node);
      }
    return [...nodes].sort((a, b) => (b.key - a.key) * cursor.direction).map(({ agent }) => agent);
  }

  #forgetTerms(slot: number): void {
    for (const term of this.#terms.get(slot)?.terms ?? []) {
      const slots = this.#slotsByTerm.get(term);
      if (slots?.delete(slot) === true && slots.size === 0) this.#slotsByTerm.delete(term);
    }
    this.#terms.delete(slot);
  }
}

/** An attribute that is not text has a term without a value, because it satisfies every comparison. */
function listTerms({ id, info }: AgentState): string[] {
  const terms = [`ID=${id}`, `HOSTNAME=${info.hostname}`];
  const domain = info.domain?.fault_domain;
  if (domain !== undefined) terms.push(`REGION=${domain.region.name}`, `ZONE=${domain.zone.name}`);
  for (const { name, text, type } of info.attributes ?? [])
    terms.push(`has ${name}`, type === 'TEXT' ? `.${name}=${text?.value ?? ''}` : `.${name}`);
  return terms;
}

function termsOfConstraint({ predicate, selector }: scheduler.AttributeConstraint): string[] {
  const name = selector.attribute_name;
  const value = predicate.text_equals?.value;
  if (name === undefined) return value === undefined ? [] : [`${selector.pseudoattribute_type}=${value}`];
  if (value !== undefined) return [`.${name}=${value}`, `.${name}`];
  return (predicate.exists ?? predicate.text_matches) === undefined ? [] : [`has ${name}`];
}
