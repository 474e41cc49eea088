/** Fills and offers the *keeps*: the places of places.ts and the turns of turns.ts. */

import { getOrInsert } from '../../base/get-or-insert.js';
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { findAgentClientMismatch, findOfferBlocker, isResourceVisible } from '../allocator/eligibility.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import { limitToOfferFraction } from '../allocator/offer-fraction.js';
import { CONSTANT_RANDOM } from '../allocator/shrink.js';
import type { ClaimTable } from '../claims/claim-table.js';
import { type KeepBid, wins } from '../precedence.js';
import { Resources } from '../resources/resources.js';
import { SetAside, type SetAsideLedger } from '../set-aside.js';
import { OFFER_ANSWER_MS } from '../timing.js';
import type { Tenant } from './tenant.js';
import type { OfferLookup } from './types.js';

/** The most keeps that one pass offers. The rest follow in the next passes. */
const MAX_OFFERS_PER_PASS = 1000;

export class Keep extends SetAside implements KeepBid {
  /** The untagged resources to keep. */
  wanted = Resources.empty;
  /** Whether the framework's offers on the agent are being rescinded, to be replaced by one that includes `held`. */
  isRescinding = false;
  /** Whether it has ever had all of `wanted`, or all that quota allows. A decline does not reset this. */
  wasFilled = false;
  readonly isAboveShare: boolean = false;
  isDoubtful = false;

  constructor(
    agent: AgentState,
    client: FrameworkRoleClient,
    readonly tenant: Tenant,
    readonly kind: KeepBid['kind'],
  ) {
    super(agent, client);
  }
}

export interface KeepContext {
  readonly ledger: Ledger;
  readonly setAside: SetAsideLedger;
  readonly claims: ClaimTable;
  readonly minimum: MinAllocatable;
  readonly maxOfferFraction: number | undefined;
}

export class Keeps {
  /** The keeps of each agent, with those for replacements first. */
  readonly byAgent = new Map<AgentState, readonly Keep[]>();
  readonly byClient = new WeakMap<FrameworkRoleClient, Set<Keep>>();
  readonly #toFill = new Set<AgentState>();
  readonly #toOffer = new Set<Keep>();
  /** Each client's keeps that a pass could not offer. */
  readonly #unoffered = new WeakMap<FrameworkRoleClient, Set<Keep>>();
  #isEnforced = false;
  /** See `AllocatorSharing.findOffersWith`. */
  hasOffer: OfferLookup = () => false;

  constructor(private readonly context: KeepContext) {}

  get isEnforced(): boolean {
    return this.#isEnforced;
  }

  /** While keeps are not enforced, they hold nothing. */
  enforce(isEnforced: boolean): void {
    if (isEnforced === this.#isEnforced) return;
    this.#isEnforced = isEnforced;
    for (const agent of this.byAgent.keys()) this.#toFill.add(agent);
  }

  add(keep: Keep): void {
    const others = this.byAgent.get(keep.agent) ?? [];
    this.byAgent.set(keep.agent, keep.kind === 'place' ? [keep, ...others] : [...others, keep]);
    getOrInsert(this.byClient, keep.client, () => new Set<Keep>()).add(keep);
    this.touch(keep.agent);
  }

  remove(keep: Keep): void {
    this.byClient.get(keep.client)?.delete(keep);
    const others = this.byAgent.get(keep.agent)?.filter((other) => other !== keep) ?? [];
    if (others.length === 0) this.byAgent.delete(keep.agent);
    else this.byAgent.set(keep.agent, others);
    this.#release(keep, keep.held);
    this.#toOffer.delete(keep);
    this.#unoffered.get(keep.client)?.delete(keep);
    this.#publish(keep.agent);
  }

  /** Makes the next pass fill and offer the agent's keeps. */
  touch(agent: AgentState): void {
    if (this.#isEnforced && this.byAgent.has(agent)) this.#toFill.add(agent);
  }

  /** Makes the next pass offer what the client's filters or its inactivity have blocked. */
  onRevived(client: FrameworkRoleClient): void {
    for (const keep of this.#unoffered.get(client) ?? []) if (!keep.held.isEmpty) this.#toOffer.add(keep);
    this.#unoffered.delete(client);
  }

  /** Frees the agent's kept resources until the next slice, so that the ledger can change them. */
  suspend(agent: AgentState): void {
    for (const keep of this.byAgent.get(agent) ?? []) this.#release(keep, keep.held);
    this.touch(agent);
  }

  onOfferEnded(frameworkId: string, agent: AgentState, resources: Resources): void {
    for (const keep of this.byAgent.get(agent) ?? []) {
      if (keep.client.frameworkId !== frameworkId) continue;
      keep.endOffer(frameworkId, resources);
      keep.isRescinding = false;
      this.#toFill.add(agent);
    }
  }

  /** Holds what the keeps of changed agents lack. Returns whether there were any. */
  fill(): boolean {
    const isChanged = this.#toFill.size > 0;
    for (const agent of this.#toFill) {
      for (const keep of this.byAgent.get(agent) ?? []) this.#fill(keep);
      this.#publish(agent);
    }
    this.#toFill.clear();
    return isChanged;
  }

  /** Offers what `fill` has held. */
  serve(nowMs: number): void {
    let left = Math.min(MAX_OFFERS_PER_PASS, this.#toOffer.size);
    for (const keep of this.#toOffer) {
      if (left-- === 0) break;
      this.#toOffer.delete(keep);
      if (!keep.held.isEmpty) this.#offer(keep, nowMs);
      if (!keep.held.isEmpty)
        this.#unoffered.set(keep.client, (this.#unoffered.get(keep.client) ?? new Set<Keep>()).add(keep));
    }
  }

  #fill(keep: Keep): void {
    const { claims, setAside } = this.context;
    const { agent, client } = keep;
    const mayKeep = this.#isEnforced && mayKeepOn(agent, client) && wins(keep, claims.holds.get(agent));
    // The offer becomes an ordinary one, which a claim may rescind.
    if (!mayKeep) keep.offer = undefined;
    const wanted = mayKeep ? keep.wanted.subtract(keep.offer?.held ?? Resources.empty) : Resources.empty;
    this.#release(keep, keep.held.subtract(wanted));
    const lacking = wanted.subtract(keep.held);
    if (!intersect(lacking.subtract(agent.available), claims.holds.get(agent)?.held ?? Resources.empty).isEmpty)
      claims.suspend(agent);
    const isWithinQuota = setAside.take(keep, intersect(lacking, agent.available));
    keep.wasFilled ||= !isWithinQuota || keep.secured.contains(keep.wanted);
    if (!keep.held.isEmpty) this.#toOffer.add(keep);
  }

  /**
   * Makes one ordinary offer of the free resources and of all that is held for the client on the agent, because few
   * frameworks combine two offers. What the client declines is held again.
   */
  #offer(keep: Keep, nowMs: number): void {
    const { ledger, maxOfferFraction, minimum, setAside } = this.context;
    const { agent, client } = keep;
    const own = this.byAgent.get(agent)?.filter((other) => other.client === client) ?? [];
    const offered = own.find(({ offer }) => offer !== undefined)?.offer;
    if (
      offered !== undefined ||
      (!client.isBuiltInScheduler && this.hasOffer(client.frameworkId, client.role.path, agent.id))
    ) {
      const mayBeLaunching = offered !== undefined && nowMs - offered.madeAtMs < OFFER_ANSWER_MS;
      if (mayBeLaunching || keep.isRescinding) return;
      setAside.rescind(agent);
      keep.isRescinding = true;
      return;
    }
    if (!ledger.isOpen(client.slot)) {
      // The keep stays in line, so that ordinary offers cannot use up the framework's offer limit again before it.
      if (client.active) this.#toOffer.add(keep);
      return;
    }
    const held = Resources.sum(own.map((one) => one.held));
    const fraction = { maxOfferFraction, minimum, names: ledger.names, random: CONSTANT_RANDOM };
    const free = agent.available.filter((entry) => isResourceVisible(client, entry));
    const extras = setAside.withinQuota(client.role, limitToOfferFraction(fraction, keep, free, held));
    const offer = held.add(extras);
    if (findOfferBlocker(agent, client, offer, { minimum, filters: ledger.filters }) !== undefined) return;
    setAside.offer([keep, ...own.filter((other) => other !== keep && !other.held.isEmpty)], extras, nowMs);
  }

  #release(keep: Keep, resources: Resources): void {
    this.context.setAside.release(keep, resources);
    if (!resources.isEmpty) this.context.claims.onFreed(keep.agent, true);
  }

  /** Updates `agent.kept`, which claims read, and `agent.keptFor`, which allocation runs read. */
  #publish(agent: AgentState): void {
    const keeps = (this.byAgent.get(agent) ?? []).filter(({ secured }) => !secured.isEmpty);
    agent.kept = Resources.sum(keeps.map(({ secured }) => secured));
    const clients = keeps.map(({ client }) => client).filter(({ isBuiltInScheduler }) => !isBuiltInScheduler);
    agent.keptFor = clients.length === 0 ? undefined : clients;
  }
}

export function mayKeepOn(agent: AgentState, client: FrameworkRoleClient): boolean {
  const isUsable = agent.active && agent.whitelisted && !agent.overcommitted;
  return isUsable && findAgentClientMismatch(agent, client) === undefined;
}

export function intersect(a: Resources, b: Resources): Resources {
  return a.subtract(a.subtract(b));
}
