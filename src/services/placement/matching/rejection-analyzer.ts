/**
 * Explains why instances remain unplaced after a pass, by counting each offer's first rejection reason in Marathon's
 * order.
 */
import type { OfferRejectionCount, OfferRejectionReason } from '../../records/queues.js';
import { constraintValuesOf } from '../field-value.js';
import type { OpenOffer } from '../open-offer.js';
import type { PlacementInput, UnusedOffer } from '../placement.js';
import { offerRejectionReasonOf, type ResourceProfile } from '../resource-profile.js';
import type { ConstraintValues } from '../spread.js';
import type { QueueItem } from './queue-item.js';

/** The filters in order of application. Each sees only the offers that passed the previous ones. */
const REASONS: readonly OfferRejectionReason[] = [
  'UnfulfilledRole',
  'UnfulfilledConstraint',
  'NoCorrespondingReservationFound',
  'AgentMaintenance',
  'InsufficientCpus',
  'InsufficientMemory',
  'InsufficientDisk',
  'InsufficientGpus',
  'InsufficientPorts',
  'DeclinedScarceResources',
];

const NONE = Object.fromEntries(REASONS.map((reason) => [reason, 0])) as Record<OfferRejectionReason, number>;

/** Maximum number of sample offers per waiting app. It is small because ten thousand apps may be waiting. */
const MAX_EXAMPLES = 20;

type Reasons = readonly (OfferRejectionReason | undefined)[];

interface RejectionSummary {
  readonly summary: readonly OfferRejectionCount[];
  readonly examples: readonly UnusedOffer[];
  /** See `PlacementResult`. Undefined if there are no such agents. */
  readonly skippedForSpread?: ReadonlyMap<string, ConstraintValues> | undefined;
}

export class RejectionAnalyzer {
  readonly #offers: readonly OpenOffer[];
  readonly #pass: Pick<PlacementInput, 'at' | 'region'>;
  readonly #byProfile = new Map<string, { readonly reasons: Reasons; readonly analysis: RejectionSummary }>();

  constructor(offers: readonly OpenOffer[], pass: Pick<PlacementInput, 'at' | 'region'>) {
    this.#offers = offers;
    this.#pass = pass;
  }

  of({ counted, fields, profile }: QueueItem): RejectionSummary {
    const { analysis, reasons } = this.#analyzeProfile(profile);
    if (counted === undefined) return analysis;
    const skipped = new Map<string, ConstraintValues>();
    const ownReasons = this.#offers.map(({ agentId, agentProperties }, i) => {
      const reason = reasons[i];
      if (reason === 'UnfulfilledRole' || reason === 'UnfulfilledConstraint') return reason;
      const values = constraintValuesOf(agentProperties, fields);
      if (!counted.allow(values)) return 'UnfulfilledConstraint';
      // Spreading only delays a launch, so any other reason matters more to the operator.
      if (reason !== undefined || counted.accept(values)) return reason;
      skipped.set(agentId, values);
      return 'UnfulfilledConstraint';
    });
    return { ...this.#summarize(ownReasons), skippedForSpread: skipped.size > 0 ? skipped : undefined };
  }

  #analyzeProfile(profile: ResourceProfile) {
    const key = profile.key + (profile.uninterruptedMs ?? '');
    const known = this.#byProfile.get(key);
    if (known !== undefined) return known;
    const reasons = this.#offers.map((offer) => offerRejectionReasonOf(profile, offer, this.#pass.region));
    const found = { reasons, analysis: this.#summarize(reasons) };
    this.#byProfile.set(key, found);
    return found;
  }

  #summarize(reasons: Reasons): RejectionSummary {
    const examples: UnusedOffer[] = [];
    for (const [i, { offer }] of this.#offers.entries()) {
      const reason = reasons[i];
      if (reason !== undefined && examples.push({ offer, reason, at: this.#pass.at }) === MAX_EXAMPLES) break;
    }
    return { summary: summaryOf(reasons), examples };
  }
}

export function summarizeRejectedOffers(rejected: readonly UnusedOffer[]): RejectionSummary {
  return { summary: summaryOf(rejected.map(({ reason }) => reason)), examples: rejected.slice(0, MAX_EXAMPLES) };
}

function summaryOf(reasons: Reasons): readonly OfferRejectionCount[] {
  const counts: Record<OfferRejectionReason, number> = { ...NONE };
  for (const reason of reasons) if (reason !== undefined) counts[reason]++;
  let processed = reasons.length;
  return REASONS.map((reason) => {
    const declined = counts[reason];
    processed -= declined;
    return { reason, declined, processed: processed + declined };
  });
}
