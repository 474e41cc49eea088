/**
 * Explains why instances remain unplaced after a pass, by counting each offer's first rejection reason in Marathon's
 * order.
 */
import type { Reject, RejectReason, UnusedOffer } from '../core/view.js';
import type { Contender } from './contender.js';
import type { Values } from './counted-constraints.js';
import { valuesAt } from './field-value.js';
import type { OpenOffer } from './open-offer.js';
import type { PassInput } from './placement.js';
import { reasonAgainst, type Shape, shapeOf } from './shape.js';

/** The filters in order of application. Each sees only the offers that passed the previous ones. */
const REASONS: readonly RejectReason[] = [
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

const NONE = Object.fromEntries(REASONS.map((reason) => [reason, 0])) as Record<RejectReason, number>;

/** Maximum number of sample offers per waiting app. It is small because ten thousand apps may be waiting. */
const MOST_EXAMPLES = 20;

type Reasons = readonly (RejectReason | undefined)[];

interface Finding {
  readonly summary: readonly Reject[];
  readonly examples: readonly UnusedOffer[];
  /** See `PassResult`. Undefined if there are no such agents. */
  readonly skippedForSpread?: ReadonlyMap<string, Values> | undefined;
}

export class RejectSurvey {
  readonly #offers: readonly OpenOffer[];
  readonly #pass: Pick<PassInput, 'at' | 'region'>;
  readonly #ofShapes = new Map<string, { readonly reasons: Reasons; readonly finding: Finding }>();

  constructor(offers: readonly OpenOffer[], pass: Pick<PassInput, 'at' | 'region'>) {
    this.#offers = offers;
    this.#pass = pass;
  }

  of(contender: Contender): Finding {
    const { finding, reasons } = this.#ofShape(shapeOf(contender.demand.spec));
    if (!contender.isCounting) return finding;
    const skipped = new Map<string, Values>();
    const ownReasons = this.#offers.map(({ agentId, spot }, i) => {
      const reason = reasons[i];
      if (reason === 'UnfulfilledRole' || reason === 'UnfulfilledConstraint') return reason;
      const values = valuesAt(spot, contender.fields);
      if (!contender.allows(values)) return 'UnfulfilledConstraint';
      // Spreading only delays a launch, so any other reason matters more to the operator.
      if (reason !== undefined || contender.accepts(values)) return reason;
      skipped.set(agentId, values);
      return 'UnfulfilledConstraint';
    });
    return { ...this.#findingOf(ownReasons), skippedForSpread: skipped.size > 0 ? skipped : undefined };
  }

  #ofShape(shape: Shape) {
    const known = this.#ofShapes.get(shape.key);
    if (known !== undefined) return known;
    const reasons = this.#offers.map((offer) => reasonAgainst(shape, offer, this.#pass.region));
    const found = { reasons, finding: this.#findingOf(reasons) };
    this.#ofShapes.set(shape.key, found);
    return found;
  }

  #findingOf(reasons: Reasons): Finding {
    const examples: UnusedOffer[] = [];
    for (const [i, { offer }] of this.#offers.entries()) {
      const reason = reasons[i];
      if (reason !== undefined && examples.push({ offer, reason, at: this.#pass.at }) === MOST_EXAMPLES) break;
    }
    return { summary: summaryOf(reasons), examples };
  }
}

function summaryOf(reasons: Reasons): readonly Reject[] {
  const counts: Record<RejectReason, number> = { ...NONE };
  for (const reason of reasons) if (reason !== undefined) counts[reason]++;
  let processed = reasons.length;
  return REASONS.map((reason) => {
    const declined = counts[reason];
    processed -= declined;
    return { reason, declined, processed: processed + declined };
  });
}
