/**
 * A trial runs one event sequence on the allocator, on a second allocator with sliced runs, and on the reference. It
 * stops at the first disagreement or violated invariant, and reports the commands so far as a golden script with the
 * reference's output. Where the reference has no output, the script marks the actual output as wrong, so that it fails
 * until it is corrected.
 */
import * as fc from 'fast-check';
import { isRejection } from '../../src/base/rejection.js';
import type {
  AllocationResult,
  Allocator,
  AllocatorOptions,
  AllocatorSnapshot,
  InverseOfferDecision,
  OfferDecision,
} from '../../src/offers/allocator/allocator.js';
import { createAllocator } from '../../src/offers/allocator/hierarchical-allocator.js';
import { Interpreter } from '../golden/allocator/interpreter.js';
import { commandsOf, formatScript, type Step } from '../golden/allocator/script-text.js';
import { checkProperty, withoutBudget } from '../harness/random-budget.js';
import { type Kind, linesOf, type Move } from './events.js';
import {
  checkAccounting,
  checkDuplicateOffers,
  checkFairness,
  checkGuarantees,
  checkLeftovers,
  checkOffers,
  type InvariantViolations,
} from './invariants.js';
import { ReferenceAllocator } from './reference-allocator.js';
import { rolesOf } from './rules.js';
import type { Situation } from './situation.js';

/** A step and the kind of move that produced it. `kind` is undefined for the step that sets the options. */
export interface Played extends Step {
  readonly kind: Kind | undefined;
}

/** Which of the comparisons a trial makes. */
export interface TrialOptions {
  readonly create?: (options: AllocatorOptions) => Allocator;
  /** The `allocate` budget of the sliced allocator. Undefined if the trial has no sliced allocator. */
  readonly budget?: number | undefined;
  /**
   * What to compare. With `offers`, the reference also allocates. With `roles`, it only tracks state (as needed for
   * random sorters or events between slices), and the derived role data is compared. With `nothing`, only invariants
   * apply.
   */
  readonly compares: 'offers' | 'roles' | 'nothing';
  readonly checksInvariants: boolean;
  /** Options of the script, as its first line. */
  readonly options?: string | undefined;
}

export const MUST_NOT_BE = 'this is wrong:';
export const SCRIPT_FOLLOWS = 'As a golden script of the allocator:';

class Violation extends Error {
  override readonly name = 'Violation';

  constructor(
    readonly violations: InvariantViolations,
    readonly script: string,
  ) {
    super(`${violations.join('\n')}\n\n${SCRIPT_FOLLOWS}\n\n${script}`);
  }
}

/** Runs `moves` and returns the resulting script steps with their output. Throws a `Violation` if one occurs. */
export function play(moves: readonly Move[], terms: TrialOptions): readonly Played[] {
  const trial = new Trial(terms);
  if (terms.options !== undefined) trial.run(`options ${terms.options}`, undefined);
  for (const move of moves) for (const line of linesOf(move, trial.situation)) trial.run(line, move.kind);
  return trial.steps;
}

/** Replays a script that a failed trial produced. Throws a `Violation` if the failure still occurs. */
export function playScript(script: string, terms: TrialOptions): void {
  const trial = new Trial({ ...terms, options: undefined });
  for (const line of commandsOf(script)) trial.run(line, undefined);
}

export interface Search {
  readonly sequences: fc.Arbitrary<readonly Move[]>;
  readonly runs: number;
  readonly terms: (budget: number, seed: number) => TrialOptions;
  /** The fast-check seed. Undefined uses fast-check's default. */
  readonly seed?: number;
  /** Whether to shrink a failure to a minimal sequence. */
  readonly shrinks: boolean;
  /** Stops before `runs` when the CPU time budget of random tests is spent. */
  readonly hasBudget?: boolean;
}

/** Runs random sequences until one fails, and returns the failure as a golden script. Returns undefined if all pass. */
export async function findViolation({
  sequences,
  runs,
  terms,
  seed,
  shrinks,
  hasBudget,
}: Search): Promise<string | undefined> {
  const property = fc.property(sequences, fc.integer({ min: 1, max: 9 }), fc.nat(1000), (moves, budget, ownSeed) => {
    play(moves, terms(budget, ownSeed));
  });
  const parameters = { numRuns: runs, endOnFailure: !shrinks, plugins: hasBudget === true ? [] : [withoutBudget] };
  const result = await checkProperty(property, seed === undefined ? parameters : { ...parameters, seed });
  if (!result.failed) return undefined;
  const told = result.errorInstance instanceof Error ? result.errorInstance.message : String(result.errorInstance);
  return `sequence ${result.numRuns} of ${runs} (seed ${result.seed}, path ${result.counterexamplePath}):\n${told}`;
}

class Trial {
  readonly steps: Played[] = [];
  readonly #interpreter: Interpreter;
  #side: SideBySide | undefined;

  constructor(private readonly terms: TrialOptions) {
    this.#interpreter = new Interpreter((options) => {
      this.#side = new SideBySide(options, terms);
      return this.#side.asAllocator();
    });
  }

  get situation(): Situation {
    const reference = this.#side?.reference;
    const { holdings } = this.#interpreter;
    return {
      agents: new Set(reference?.agents.keys() ?? []),
      frameworks: new Map([...(reference?.frameworks.values() ?? [])].map((f) => [f.id, rolesOf(f)] as const)),
      holdings,
      underMaintenance: [...(reference?.maintenance.scheduled.keys() ?? [])],
      get volumes() {
        const totals = [...(reference?.agents.values() ?? [])].flatMap(({ total }) => total.entries);
        return new Set(totals.flatMap(({ kind }) => kind.disk?.persistence?.id ?? []));
      },
    };
  }

  run(line: string, kind: Kind | undefined): void {
    let answer: readonly string[] = [];
    const violations: string[] = [];
    try {
      answer = this.#interpreter.run(line);
    } catch (error) {
      violations.push(error instanceof Error ? `${line}: ${error.message}` : String(error));
    }
    const side = this.#side;
    if (side !== undefined) {
      if (violations.length === 0 && this.terms.checksInvariants) violations.push(...this.#verifyAccounting(side));
      violations.push(...side.takeViolations());
    }
    const isWrong = violations.length > 0;
    this.steps.push({ line, kind, answer: isWrong ? (side?.rightAnswer ?? wrong(answer)) : answer });
    if (isWrong) throw new Violation(violations, formatScript(violations.join('\n'), this.steps));
  }

  #verifyAccounting(side: SideBySide): InvariantViolations {
    const { agents } = side.reference;
    return checkAccounting(side.fast.snapshot(), this.#interpreter.holdings, { agents, isRunOpen: side.isRunOpen });
  }
}

function wrong(answer: readonly string[]): readonly string[] {
  return (answer.length === 0 ? ['ok'] : answer).map((line) => `${MUST_NOT_BE} ${line}`);
}

/** Forwards every call to all allocators and returns the result of the allocator under test. */
class SideBySide {
  readonly fast: Allocator;
  readonly reference: ReferenceAllocator;
  readonly #sliced: Allocator | undefined;
  #violations: string[] = [];
  #rightAnswer: readonly string[] | undefined;
  #open: OpenRun | undefined;

  constructor(
    options: AllocatorOptions,
    private readonly terms: TrialOptions,
  ) {
    const create = terms.create ?? createAllocator;
    this.fast = create(options);
    this.#sliced = terms.budget === undefined ? undefined : create(options);
    this.reference = new ReferenceAllocator(options);
  }

  /** The reference's result for the last run, as script output. */
  get rightAnswer(): readonly string[] | undefined {
    return this.#rightAnswer;
  }

  /** True during an unfinished run, when the allocator may hold offers that it has not reported yet. */
  get isRunOpen(): boolean {
    return this.#open !== undefined;
  }

  takeViolations(): InvariantViolations {
    const taken = this.#violations;
    this.#violations = [];
    return taken;
  }

  asAllocator(): Allocator {
    return new Proxy(this.fast, {
      get: (fast, name) => {
        if (name === 'allocate') return this.#allocate.bind(this);
        return (...args: unknown[]) => {
          this.#rightAnswer = undefined;
          const answer = invoke(fast, name, args);
          const ofSliced = invoke(this.#sliced, name, args);
          // The reference still sees the resources of unreported offers as free.
          const isRefused = isRejection(answer);
          const ofReference = isRefused && this.isRunOpen ? answer : invoke(this.reference, name, args);
          if (
            isRejection(ofReference) !== isRefused ||
            (this.#sliced !== undefined && isRejection(ofSliced) !== isRefused)
          )
            this.#violations.push(`${String(name)} is refused by some only`);
          return answer;
        };
      },
    });
  }

  #allocate(agentIds: ReadonlySet<string> | undefined, nowMs: number, budget?: number): AllocationResult {
    if (this.#open !== undefined || budget !== undefined) return this.#allocateSlice(agentIds, nowMs, budget);
    const { fast, reference, terms } = this;
    const whole = allSlices(fast, agentIds, nowMs, undefined);
    const ofSlices = this.#sliced === undefined ? whole : allSlices(this.#sliced, agentIds, nowMs, terms.budget);
    if (terms.checksInvariants) this.#violations.push(...checkOffers(reference, whole.offers, agentIds, nowMs));
    if (!areSame(whole, ofSlices))
      this.#violations.push(
        `in slices of ${terms.budget} the offers are ${formatDecisions(ofSlices).join(', ')}; at once ${formatDecisions(whole).join(', ')}`,
      );
    if (terms.compares === 'offers') this.#compare(whole, reference.allocate(agentIds, nowMs));
    else if (!reference.isPaused) this.#adoptRun(whole, agentIds, nowMs);
    if (terms.checksInvariants && this.#violations.length === 0)
      this.#violations.push(...checkFairness(reference, whole.offers));
    if (terms.compares !== 'nothing' && this.#violations.length === 0) this.#violations.push(...this.#compareRoles());
    return { ...whole, more: false };
  }

  /** Records a run that the reference does not repeat, and checks the invariants that hold in any order. */
  #adoptRun(whole: Decisions, agentIds: ReadonlySet<string> | undefined, nowMs: number): void {
    const { reference, terms } = this;
    reference.dropExpiredFilters(nowMs);
    const before = { required: reference.requiredHeadroom(), available: reference.availableHeadroom() };
    reference.adopt(whole.offers);
    if (terms.checksInvariants && this.#violations.length === 0) {
      const run = { agentIds, offers: whole.offers };
      this.#violations.push(...checkGuarantees(before, reference, run));
      this.#violations.push(...checkLeftovers(before.required, reference, run));
    }
    this.#compareInverse(whole.inverseOffers, reference.decideInverseOffers(agentIds, nowMs));
  }

  /** Runs one slice of an interrupted run, and checks it against the state at that time. */
  #allocateSlice(
    agentIds: ReadonlySet<string> | undefined,
    nowMs: number,
    budget: number | undefined,
  ): AllocationResult {
    const { fast, reference } = this;
    const result = fast.allocate(agentIds, nowMs, budget);
    if (reference.isPaused) {
      if (result.offers.length > 0) this.#violations.push('offers are made while paused');
      return result;
    }
    if (this.#open === undefined) reference.dropExpiredFilters(nowMs);
    const run = this.#open ?? { agentIds, offers: [] };
    const violations = [
      ...checkOffers(reference, result.offers, run.agentIds, nowMs),
      ...checkDuplicateOffers([...run.offers, ...result.offers]),
    ];
    this.#violations.push(...violations);
    reference.adopt(result.offers);
    this.#open = result.more ? { ...run, offers: [...run.offers, ...result.offers] } : undefined;
    if (!result.more) this.#compareInverse(result.inverseOffers, reference.decideInverseOffers(run.agentIds, nowMs));
    return result;
  }

  #compare(fast: Decisions, right: Decisions): void {
    this.#rightAnswer = formatDecisions(right);
    if (!areSame(fast, right))
      this.#violations.push(
        `the allocator offers ${formatDecisions(fast).join(', ')}; the reference offers ${formatDecisions(right).join(', ')}`,
      );
  }

  #compareInverse(fast: readonly InverseOfferDecision[], right: readonly InverseOfferDecision[]): void {
    const [some, others] = [fast, right].map((inverseOffers) => ({ offers: [], inverseOffers }));
    if (some !== undefined && others !== undefined && !areSame(some, others))
      this.#violations.push(
        `the inverse offers are ${formatDecisions(some).join(', ')}; of the reference ${formatDecisions(others).join(', ')}`,
      );
  }

  #compareRoles(): InvariantViolations {
    return compareRoles(this.fast.snapshot().roles, this.reference.snapshot().roles);
  }
}

/** An unfinished run: its agents and its offers so far. */
interface OpenRun {
  readonly agentIds: ReadonlySet<string> | undefined;
  readonly offers: readonly OfferDecision[];
}

type Decisions = Pick<AllocationResult, 'offers' | 'inverseOffers'>;

function compareRoles(fast: AllocatorSnapshot['roles'], reference: AllocatorSnapshot['roles']): InvariantViolations {
  const tellRoles = (roles: AllocatorSnapshot['roles']): string =>
    Array.from(
      roles,
      ([role, { weight, dominantShare, frameworkIds }]) =>
        `${role} weight ${weight} share ${dominantShare} frameworks ${[...frameworkIds].sort()}`,
    )
      .sort()
      .join('; ');
  const [ofFast, ofReference] = [tellRoles(fast), tellRoles(reference)];
  return ofFast === ofReference ? [] : [`the roles of the allocator are ${ofFast}; of the reference ${ofReference}`];
}

function allSlices(
  allocator: Allocator,
  agentIds: ReadonlySet<string> | undefined,
  nowMs: number,
  budget: number | undefined,
): Decisions {
  const offers: OfferDecision[] = [];
  const inverseOffers: InverseOfferDecision[] = [];
  for (let more = true; more;) {
    const result = allocator.allocate(agentIds, nowMs, budget);
    offers.push(...result.offers);
    inverseOffers.push(...result.inverseOffers);
    more = result.more;
  }
  return { offers, inverseOffers };
}

/** Formats decisions like the output of the interpreter's `allocate`. */
function formatDecisions({ offers, inverseOffers }: Decisions): readonly string[] {
  const lines = offers.map(
    ({ agentId, frameworkId, role, resources }) => `${agentId} -> ${frameworkId} (${role}): ${resources.unallocated()}`,
  );
  const inverse = inverseOffers.map(
    ({ agentId, frameworkId, unavailability }) =>
      `${agentId} wanted back from ${frameworkId} at ${unavailability.start.nanoseconds}`,
  );
  return lines.length + inverse.length === 0 ? ['no offers'] : [...lines, ...inverse].sort();
}

/** Compares decisions, ignoring the order of offers and of the resources within an offer. */
function areSame(some: Decisions, others: Decisions): boolean {
  const inOrder = (decisions: Decisions): string =>
    formatDecisions(decisions)
      .map((line) =>
        line
          .split(/(?<=\):) |; /)
          .sort()
          .join(),
      )
      .sort()
      .join();
  return inOrder(some) === inOrder(others);
}

function invoke(target: object | undefined, name: string | symbol, args: readonly unknown[]): unknown {
  const method: unknown = target === undefined ? undefined : Reflect.get(target, name);
  return typeof method === 'function' ? Reflect.apply(method, target, args) : method;
}
