/**
 * Maintains the rows of outstanding and recently ended offers, and each framework's oldest outstanding offer.
 * Re-evaluates an offer once it is held too long. Pure.
 */
import type * as api from '../../wire/gen/mesoctl-api.js';
import { assessOfferHealth } from '../fields/health/health.js';
import { type OfferRow, taskRowKey } from '../fields/rows.js';
import { DueQueue } from './due-queue.js';
import type { ModelState } from './model-state.js';
import { deepEqualIgnoringUndefined } from './same-value.js';

const MAX_ENDED_OFFERS = 1000;
const ENDED = { severity: 'normal', note: '' } as const;

export class OfferRowTracker {
  /** Offers ordered by the time at which they will have been held too long. */
  readonly #held = new DueQueue();
  /** Each framework's offers, ordered by creation time. */
  readonly #byFramework = new Map<string, DueQueue>();
  /** The keys of the ended offers, oldest first. */
  readonly #ended: string[] = [];
  #lastAccepted = '';

  /** `onOldestChanged` is called when a framework's oldest offer may have changed. */
  constructor(
    private readonly state: ModelState,
    private readonly onOldestChanged: (frameworkId: string) => void,
  ) {}

  put(offer: api.Offer): void {
    const { offers } = this.state.tables;
    const old = offers.get(offer.offer_id.value);
    const row = this.#rowOf(old !== undefined && deepEqualIgnoringUndefined(old.offer, offer) ? old.offer : offer, old);
    if (row !== old) this.#track(old, row);
    offers.put(row, this.state.generation);
  }

  /** Records an offer's outcome, and evicts the oldest ended offer if there are too many. */
  end({ offer_id: { value: key }, outcome }: api.Event_OfferEnded, at: number): void {
    if (outcome === 'ACCEPTED') this.#lastAccepted = key;
    const old = this.state.tables.offers.get(key);
    if (old === undefined) return;
    const row = { ...old, ...ENDED, end: { outcome, at, tasks: 0 } };
    this.#track(old, row);
    this.state.tables.offers.replace(row);
    if (this.#ended.push(key) > MAX_ENDED_OFFERS) this.remove(this.#ended.shift() ?? '');
  }

  /**
   * Counts the tasks that were launched on the last accepted offer. The master publishes them in the same step as the
   * offer's end, and omits those that it refused or that the subscriber may not see.
   */
  countLaunches(updated: readonly api.Task[], at: number): void {
    const { offers, tasks: known } = this.state.tables;
    const row = offers.get(this.#lastAccepted);
    if (row?.end?.at !== at) return;
    const { end, offer } = row;
    const launched = updated.filter(
      ({ agent_id, framework_id, launched_at, task_id }) =>
        launched_at === at &&
        framework_id.value === offer.framework_id.value &&
        agent_id?.value === offer.agent_id.value &&
        known.get(taskRowKey(framework_id.value, task_id.value))?.task.launched_at !== at,
    );
    if (launched.length > 0) offers.replace({ ...row, end: { ...end, tasks: end.tasks + launched.length } });
  }

  remove(key: string): void {
    const old = this.state.tables.offers.remove(key);
    if (old !== undefined) this.#track(old, undefined);
  }

  /** Recomputes the derived fields of an offer row: framework name, hostname and severity. */
  refresh(key: string): void {
    const old = this.state.tables.offers.get(key);
    if (old === undefined) return;
    const row = this.#rowOf(old.offer, old);
    if (row === old) return;
    this.#track(old, row);
    this.state.tables.offers.replace(row);
  }

  /** Flags offers that have now been held too long. Returns whether any row changed. */
  tick(): boolean {
    const { now } = this.state.clock;
    let changed = false;
    for (let key = this.#held.popDue(now); key !== undefined; key = this.#held.popDue(now)) {
      this.refresh(key);
      changed = true;
    }
    return changed;
  }

  oldestOf(frameworkId: string): number | undefined {
    return this.#byFramework.get(frameworkId)?.first?.at;
  }

  /** Builds the current row for `offer`. Returns `old` if nothing changed. */
  #rowOf(offer: api.Offer, old: OfferRow | undefined): OfferRow {
    const end = old?.end;
    const { severity, note } = end ? ENDED : assessOfferHealth(offer, this.state.clock.now);
    const frameworkName = this.state.frameworkName(offer.framework_id.value);
    const hostname = this.state.agentNames.nameOf(offer.agent_id.value);
    const agentName = this.state.agentNames.displayNameOf(offer.agent_id.value);
    const isSame =
      old?.offer === offer &&
      old.severity === severity &&
      old.frameworkName === frameworkName &&
      old.hostname === hostname &&
      old.agentName === agentName;
    return isSame ? old : { key: offer.offer_id.value, severity, note, offer, frameworkName, hostname, agentName, end };
  }

  /** Updates all derived data for a row change. `old` is undefined for an insert, and `row` for a removal. */
  #track(old: OfferRow | undefined, row: OfferRow | undefined): void {
    this.#trackReferences(old, row);
    if (old !== undefined && old.end === undefined) this.#trackGone(old);
    if (row !== undefined && row.end === undefined) this.#trackNew(row);
    const [before, after] = [old?.offer.framework_id.value, row?.offer.framework_id.value];
    if (before !== undefined) this.onOldestChanged(before);
    if (after !== undefined && after !== before) this.onOldestChanged(after);
  }

  /** Updates only the name references that changed. Removing and re-adding the last reference would lose the name. */
  #trackReferences(old: OfferRow | undefined, row: OfferRow | undefined): void {
    const { agentNames, frameworkNames } = this.state;
    const key = (row ?? old)?.key ?? '';
    const agents = [old?.offer.agent_id.value, row?.offer.agent_id.value] as const;
    const frameworks = [old?.offer.framework_id.value, row?.offer.framework_id.value] as const;
    for (const [names, [before, after]] of [[agentNames, agents] as const, [frameworkNames, frameworks] as const]) {
      if (before === after) continue;
      if (before !== undefined) names.removeOffer(before, key);
      if (after !== undefined) names.addOffer(after, key);
    }
  }

  #trackGone({ key, offer }: OfferRow): void {
    const frameworkId = offer.framework_id.value;
    this.state.totals.removeOffer(key);
    this.#held.delete(key);
    const ofFramework = this.#byFramework.get(frameworkId);
    ofFramework?.delete(key);
    if (ofFramework?.size === 0) this.#byFramework.delete(frameworkId);
  }

  #trackNew({ key, offer }: OfferRow): void {
    const frameworkId = offer.framework_id.value;
    this.state.totals.addOffer(key, offer.made_at);
    const { dueAt } = assessOfferHealth(offer, this.state.clock.now);
    if (dueAt !== undefined) this.#held.set(key, dueAt);
    const ofFramework = this.#byFramework.get(frameworkId) ?? new DueQueue();
    this.#byFramework.set(frameworkId, ofFramework);
    ofFramework.set(key, offer.made_at);
  }
}
