/** The free resources of one agent over time. Amounts are thousandths, and times are Unix ms. */
import { SCALAR_NAMES } from '../capacity.js';
import type { ScalarMilliAmounts } from '../resource-profile.js';
import { GPU_RESERVE, UNLIMITED_MS } from '../scheduling-policy.js';

export interface Load {
  readonly amounts: ScalarMilliAmounts;
  /** True for a run that must not use the CPUs and memory that are kept for GPU work (`GPU_RESERVE`). */
  readonly sparesGpus?: boolean | undefined;
}

export interface Use extends Load {
  /** Infinity for an app's instances. */
  readonly endsAt: number;
  /** When a use without a limit began, if that is not `UNLIMITED_MS` before `endsAt`. */
  readonly since?: number;
  /** True for a use without a limit that may never end, so that a slot cannot count on its resources. */
  readonly mayBeService?: boolean;
}

/** What a load takes from a step. It is computed once for each search or reservation, which may visit hundreds of steps. */
interface Need extends ScalarMilliAmounts {
  readonly spareCpus: number;
  readonly spareMem: number;
  readonly sparesGpus: boolean;
}

/** The amounts that are free from `at` until the next step. */
interface Step {
  at: number;
  cpus: number;
  mem: number;
  disk: number;
  gpus: number;
  /** The CPUs and memory outside the GPU reserve that are still free. */
  spareCpus: number;
  spareMem: number;
  /** The number of slots that are restricted to `spareCpus` and `spareMem`. */
  sparing: number;
}

/** Whether a time depends only on tasks with time limits. */
export function isKnownTime(at: number, now: number): boolean {
  return at < now + UNLIMITED_MS / 2;
}

export function covers(free: ScalarMilliAmounts, { cpus, disk, gpus, mem }: ScalarMilliAmounts): boolean {
  const hasGpus = gpus === 0 || gpus <= free.gpus;
  const hasDisk = disk === 0 || disk <= free.disk;
  const hasCpusAndMem = cpus <= free.cpus && mem <= free.mem;
  return hasGpus && hasCpusAndMem && hasDisk;
}

export class Timeline {
  readonly #steps: [Step, ...Step[]];
  /** The start of the first slot that waits for a task without a limit, or 0. */
  #unknownStart = 0;
  /**
   * The earliest time at which a slot with an unknown start could become due. `#unlimitedFrom` is the earliest known
   * start of a task without a time limit.
   */
  #unknownFrom = Infinity;
  #unlimitedFrom: number | undefined;
  /** What that slot would need at `#unknownFrom`, and the sum of the tasks without a limit, whose end gives it a part. */
  #unknownNeed: ScalarMilliAmounts | undefined;
  readonly #unlimited = { cpus: 0, mem: 0, disk: 0, gpus: 0 };

  constructor(
    private readonly total: ScalarMilliAmounts,
    private readonly uses: readonly Use[],
    private readonly now: number,
  ) {
    const { cpus, disk, gpus, mem } = total;
    const spareCpus = cpus * (1 - GPU_RESERVE);
    const spareMem = mem * (1 - GPU_RESERVE);
    const step = { at: now, cpus, mem, disk, gpus, spareCpus, spareMem, sparing: 0 };
    const later: Step[] = [];
    for (const use of uses.toSorted((a, b) => b.endsAt - a.endsAt || 0)) {
      if (use.endsAt < (later.at(-1)?.at ?? Infinity)) later.push(copyStep(step, use.endsAt));
      take(step, this.#needOf(use), 1);
      if (use.endsAt < Infinity && !isKnownTime(use.endsAt, now))
        this.#addUnlimited(use, now, use.mayBeService ? 0 : 1);
    }
    this.#steps = [step, ...later.reverse()];
  }

  get freeNow(): ScalarMilliAmounts {
    return this.#steps[0];
  }

  /** Returns the first start from `from` to `latest` at which the load fits for its duration, or infinity. */
  earliest(load: Load, durationMs: number, from: number, latest: number): number {
    const steps = this.#steps;
    const need = this.#needOf(load);
    let start = from;
    for (let i = 0, step: Step | undefined = steps[0]; step !== undefined && start <= latest; step = steps[++i]) {
      const until = steps[i + 1]?.at ?? Infinity;
      if (until <= start) continue;
      const isLate = Math.min(until, start + durationMs) > this.#unknownFrom && isKnownTime(step.at, this.now);
      if (!holds(step, need) || (isLate && !this.#leavesUnknownNeed(step, need))) start = until;
      // A slot with an unknown start may be due at any time, so the load must also fit beside it.
      else if (until >= start + durationMs && (until > this.#unknownStart || start + durationMs <= this.#unknownFrom))
        return start;
    }
    return Infinity;
  }

  fits(load: Load, start: number, end: number): boolean {
    return this.earliest(load, end - start, start, start) === start;
  }

  /** Whether the load fits beside the apps and the tasks without a limit that were launched before `launchedAt`. */
  fitsBesideOlder(load: Load, launchedAt: number): boolean {
    const { now, total, uses } = this;
    const stays = ({ endsAt, since = endsAt - UNLIMITED_MS }: Use) =>
      endsAt === Infinity || (!isKnownTime(endsAt, now) && since < launchedAt);
    return new Timeline(total, uses.filter(stays), now).fits(load, now, now);
  }

  /**
   * Adds a slot, or with a `count` of -1 removes one that has a known start. A slot with an unknown start cannot become
   * due before `notBefore`.
   */
  reserve(load: Load, start: number, end: number, count = 1, notBefore = 0): void {
    if (!isKnownTime(start, this.now)) {
      this.#unknownStart = Math.min(start, this.#unknownStart || start);
      const from = Math.max(notBefore, this.#unlimitedFrom ?? this.now);
      const soonest = from < this.#unknownFrom ? this.soonestFor(load, from) : Infinity;
      if (soonest < this.#unknownFrom) [this.#unknownFrom, this.#unknownNeed] = [soonest, load.amounts];
    } else if (!isKnownTime(end, this.now)) this.#addUnlimited(load, start, end < Infinity ? count : 0);
    const need = this.#needOf(load);
    for (const step of this.#steps.slice(this.#split(start), this.#split(end))) {
      take(step, need, count);
      if (need.sparesGpus) step.sparing += count;
    }
  }

  /** Returns the first time from `from` at which the running tasks with time limits leave room for the load. */
  soonestFor({ amounts }: Load, from: number): number {
    const limited = this.uses.filter(({ endsAt }) => isKnownTime(endsAt, this.now));
    return new Timeline(this.total, limited, this.now).earliest({ amounts }, 0, from, Infinity);
  }

  /**
   * Returns the index of the step that begins at `at`, creating the step if necessary. Returns 0 for a time before the
   * first step, and the number of steps for Infinity.
   */
  #split(at: number): number {
    if (at === Infinity) return this.#steps.length;
    const index = this.#steps.findLastIndex((step) => step.at <= at);
    const step = this.#steps[index];
    if (step === undefined || step.at === at) return Math.max(0, index);
    this.#steps.splice(index + 1, 0, copyStep(step, at));
    return index + 1;
  }

  #addUnlimited({ amounts }: Load, start: number, count: number): void {
    this.#unlimitedFrom = Math.min(start, this.#unlimitedFrom ?? start);
    for (const name of SCALAR_NAMES) this.#unlimited[name] += count * amounts[name];
  }

  /**
   * Whether the slot with an unknown start would still fit if the tasks without a limit ended. Each of many small tasks
   * may fit beside it, and together they could otherwise postpone it forever.
   */
  #leavesUnknownNeed(step: Step, amounts: ScalarMilliAmounts): boolean {
    const need = this.#unknownNeed;
    return SCALAR_NAMES.every(
      (name) => amounts[name] === 0 || amounts[name] + (need?.[name] ?? 0) <= step[name] + this.#unlimited[name],
    );
  }

  #needOf(load: Load): Need {
    const { cpus, disk, gpus, mem } = load.amounts;
    const spareCpus = this.#beyondReserve(load, 'cpus');
    const spareMem = this.#beyondReserve(load, 'mem');
    return { cpus, mem, disk, gpus, spareCpus, spareMem, sparesGpus: load.sparesGpus === true };
  }

  /**
   * Returns how much the load takes from outside the GPU reserve, capped at the size of that part so that a larger load
   * can still run alone. Returns 0 on an agent without GPUs, and for a load with neither GPUs nor `sparesGpus`.
   */
  #beyondReserve({ amounts, sparesGpus }: Load, name: 'cpus' | 'mem'): number {
    const { total } = this;
    if (total.gpus === 0 || (amounts.gpus === 0 && sparesGpus !== true)) return 0;
    const own = Math.ceil((total[name] * GPU_RESERVE * amounts.gpus) / total.gpus);
    return Math.max(0, Math.min(total[name] * (1 - GPU_RESERVE), amounts[name] - own));
  }
}

function holds(step: Step, need: Need): boolean {
  if (!covers(step, need)) return false;
  if (!need.sparesGpus && step.sparing === 0) return true;
  return need.spareCpus <= Math.max(0, step.spareCpus) && need.spareMem <= Math.max(0, step.spareMem);
}

function take(step: Step, need: Need, count: number): void {
  step.cpus -= count * need.cpus;
  step.mem -= count * need.mem;
  step.disk -= count * need.disk;
  step.gpus -= count * need.gpus;
  step.spareCpus -= count * need.spareCpus;
  step.spareMem -= count * need.spareMem;
}

function copyStep({ cpus, disk, gpus, mem, spareCpus, spareMem, sparing }: Step, at: number): Step {
  return { at, cpus, mem, disk, gpus, spareCpus, spareMem, sparing };
}
