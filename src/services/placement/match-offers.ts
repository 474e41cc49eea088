/**
 * One placement pass: assigns waiting instances to offers in priority order. Each offer takes a fair share per round,
 * which spreads the load, and rounds continue until nothing more fits. An instance is left over only if it fits no
 * offer or a launch limit was reached.
 */

import type { UnusedOffer } from '../core/view.js';
import { Contender } from './contender.js';
import { CountedConstraints, fieldsOf, hasCounted, type Values } from './counted-constraints.js';
import { valuesAt } from './field-value.js';
import { Homecoming } from './homecoming.js';
import { KnownValues } from './known-values.js';
import { launch } from './launch.js';
import { type OpenOffer, openOffer, use } from './open-offer.js';
import type { Demand, PassInput, PassResult, PlacedTask } from './placement.js';
import { RejectSurvey } from './reject-survey.js';
import { type Amounts, fits, leastOf, shapeOf } from './shape.js';
import { ShapeLine } from './shape-line.js';
import { TurnQueue } from './turn-queue.js';

const FEW = 100;
/** Number of offers examined per slice when collecting rejection reasons. */
const OFFERS_OF_A_SLICE = 500;

/**
 * Runs a placement pass in slices of about 50 µs each. What the caller does between slices does not affect the result.
 */
export function* matchInSlices(input: PassInput): Generator<undefined, PassResult, undefined> {
  const pass = new Pass(input);
  yield* pass.open();
  while (yield* pass.round());
  return yield* pass.result();
}

class Pass {
  readonly #input: PassInput;
  readonly #offers: OpenOffer[] = [];
  readonly #contenders: Contender[] = [];
  readonly #lines = new TurnQueue<ShapeLine>();
  readonly #placed: PlacedTask[] = [];
  readonly #counters = new Map<string, CountedConstraints>();
  #homecoming: Homecoming | undefined;
  /** Offers that may still fit an instance. */
  #open: readonly OpenOffer[] = [];
  /** The minimum requirement for each resource across all waiting apps. */
  #least: Amounts = leastOf([]);
  #left = 0;
  #underWay: number;
  /** Number of apps that still have waiting instances. */
  #waitingApps = 0;
  /** True if an app was skipped because of its per-app launch limit. */
  #hasHeldBack = false;

  constructor(input: PassInput) {
    this.#input = input;
    this.#underWay = input.underWay ?? input.demands.reduce((sum, { underWay }) => sum + underWay, 0);
  }

  *open(): Generator<undefined, void, undefined> {
    const { demands, offers } = this.#input;
    for (const offer of offers) {
      this.#offers.push(openOffer(offer, this.#input));
      yield;
    }
    yield* this.#bringHome();
    this.#open = [
      ...this.#offers.filter(({ isLastChoice }) => !isLastChoice),
      ...this.#offers.filter(({ isLastChoice }) => isLastChoice),
    ];
    const known = new KnownValues(this.#input, this.#offers);
    const lines = new Map<string, ShapeLine>();
    for (const demand of demands) {
      if (demand.waiting.length === 0) continue;
      this.#enter(demand, lines, known);
      yield;
    }
    for (const line of lines.values()) this.#lines.add(line);
    this.#least = leastOf([...lines.values()].map(({ shape }) => shape));
  }

  *#bringHome(): Generator<undefined, void, undefined> {
    for (const demand of this.#input.demands)
      for (const returning of demand.returning ?? []) {
        this.#homecoming ??= new Homecoming(this.#offers, this.#input);
        const placed = this.#homecoming.place(demand, returning);
        if (placed === undefined) continue;
        this.#placed.push(placed);
        this.#underWay++;
        yield;
      }
  }

  #enter(demand: Demand, lines: Map<string, ShapeLine>, known: KnownValues): void {
    const shape = shapeOf(demand.spec);
    const contender = new Contender(demand, this.#countersOf(demand, known));
    const line = lines.get(shape.key) ?? new ShapeLine(shape);
    lines.set(shape.key, line);
    line.apps.add(contender);
    this.#contenders.push(contender);
    this.#left += contender.left;
    this.#waitingApps++;
  }

  /** Each run of a job is a demand of its own. The runs share their counters, so that they see each other within a pass. */
  #countersOf(demand: Demand, known: KnownValues): CountedConstraints | undefined {
    const { departing, placed, spec, spreadOver, version, waiting } = demand;
    const { constraints } = spec;
    if (!hasCounted(constraints)) return undefined;
    const key = JSON.stringify([spec.id, version, constraints]);
    const total = Math.max(spec.instances, placed.length + waiting.length);
    const candidates = () => spreadOver ?? known.of(shapeOf(spec), fieldsOf(constraints));
    const counters =
      this.#counters.get(key) ?? new CountedConstraints(constraints, { placed, departing, total, candidates });
    this.#counters.set(key, counters);
    return counters;
  }

  get #isOver(): boolean {
    return this.#left === 0 || this.#underWay >= this.#input.mostUnderWay;
  }

  /** Runs one round over all open offers. Returns whether another round may place more. */
  *round(): Generator<undefined, boolean, undefined> {
    const before = this.#placed.length;
    // Spread a few instances over different agents. With many, put more into each ACCEPT.
    const share = this.#left / Math.max(1, this.#open.length);
    const most = Math.ceil(this.#left <= FEW ? share : 2 * share);
    const full = new Set<OpenOffer>();
    for (const offer of this.#open) {
      if (this.#isOver) break;
      if (!this.#fill(offer, most)) full.add(offer);
      yield;
    }
    this.#open = this.#open.filter((offer) => !full.has(offer));
    return !this.#isOver && this.#placed.length > before;
  }

  /** Places up to `most` instances on the offer. Returns whether it may take more in a later round. */
  #fill(offer: OpenOffer, most: number): boolean {
    const { cpus, mem } = offer.room.free();
    if (cpus < this.#least.cpus || mem < this.#least.mem) return false;
    const passedOver = new Set<ShapeLine>();
    let count = 0;
    for (; count < most && !this.#isOver; count++) {
      const line = this.#nextFor(offer, passedOver);
      if (line === undefined) break;
      this.#place(offer, line);
    }
    for (const line of passedOver) {
      line.apps.takeBack();
      this.#lines.raise(line);
    }
    this.#lines.takeBack();
    return count > 0 || passedOver.size > 0;
  }

  /**
   * Returns the queue headed by the highest-priority app that fits the offer. Queues in which an app was skipped are
   * added to `passedOver`.
   */
  #nextFor(offer: OpenOffer, passedOver: Set<ShapeLine>): ShapeLine | undefined {
    for (;;) {
      const line = this.#lines.first;
      const contender = line?.apps.first;
      if (line === undefined || contender === undefined) return undefined;
      if (!fits(line.shape, offer, this.#input.region)) this.#lines.setFirstAside();
      else if (this.#suits(contender, offer)) return line;
      else {
        passedOver.add(line);
        line.apps.setFirstAside();
        this.#lines.removeFirst();
        if (line.apps.first === undefined) this.#lines.setAside(line);
        else this.#lines.add(line);
      }
    }
  }

  #suits(contender: Contender, { agentId, spot }: OpenOffer): boolean {
    if (contender.demand.shunned?.has(agentId) === true) return false;
    if (this.#waitingApps > 1 && contender.underWay >= this.#input.mostUnderWay / 2) {
      this.#hasHeldBack = true;
      return false;
    }
    return !contender.isCounting || contender.accepts(valuesAt(spot, contender.fields));
  }

  #place(offer: OpenOffer, line: ShapeLine): void {
    this.#lines.removeFirst();
    const contender = line.apps.removeFirst();
    if (contender === undefined) return;
    const values = valuesAt(offer.spot, contender.fields);
    use(offer);
    this.#placed.push(launch(contender, offer, values, this.#input));
    contender.place(values);
    this.#underWay++;
    this.#left--;
    if (contender.left > 0) line.apps.add(contender);
    else this.#waitingApps--;
    if (line.apps.first !== undefined) this.#lines.add(line);
    else this.#lines.setAside(line);
  }

  *result(): Generator<undefined, PassResult, undefined> {
    const isHeld = this.#left > 0 && (this.#isOver || this.#hasHeldBack);
    const kept = new Set(isHeld ? this.#open : []);
    const unused = this.#offers.filter((offer) => offer.taken === 0 && !kept.has(offer));
    const survey = new RejectSurvey(this.#offers, this.#input);
    const examples = new Map<string, readonly UnusedOffer[]>();
    const rejects = new Map(this.#homecoming?.rejects);
    const skippedForSpread = new Map<string, ReadonlyMap<string, Values>>();
    for (const contender of this.#contenders) {
      if (contender.left === 0) continue;
      const found = survey.of(contender);
      rejects.set(contender.demand.id, found.summary);
      examples.set(contender.demand.id, found.examples);
      if (found.skippedForSpread !== undefined) skippedForSpread.set(contender.demand.id, found.skippedForSpread);
      for (let seen = 0; seen < this.#offers.length; seen += OFFERS_OF_A_SLICE) yield;
    }
    return { placed: this.#placed, unused: unused.map(({ id }) => id), rejects, examples, skippedForSpread };
  }
}
