/** What the tasks of a framework use in one role. Unlike the shares of DRF, this leaves out offers. */

import { backoffMs } from '../../base/backoff.js';
import type { Ledger } from '../allocator/ledger.js';
import { Quantities } from '../allocator/quantities.js';
import { STANDARD_RESOURCE_NAMES, STANDARD_SCALAR_COUNT } from '../resources/resource-kind.js';
import type { Resources } from '../resources/resources.js';
import { FORGIVEN_MS, GANG_REST_FACTOR, RECENT_MS } from '../timing.js';
import { Losses } from './losses.js';
import type { Loss } from './types.js';

/** The tolerance for rounding errors when shares are compared. */
export const EPSILON = 1e-9;

export const STANDARD_SCALARS = STANDARD_RESOURCE_NAMES.slice(0, STANDARD_SCALAR_COUNT);

/** The tasks that were started above the fair share, and not for lost ones. */
interface Extra {
  /** How many have not been given back. One offer may have room for several. */
  tasks: number;
  readonly kind: 'service' | 'gang' | 'other';
  readonly atMs: number;
  readonly forgivenAtMs: number;
  /** The number of earlier ones that were not given back. */
  readonly kept: number;
  /** When the next may start. */
  nextAtMs: number;
}

/** The tolerance for comparing a task's age, which follows the wall clock, with monotonic times. */
const CLOCK_TOLERANCE_MS = 1000;

export class Tenant {
  readonly used = new Quantities();
  /** The sum of the places that are kept for replacements. */
  readonly vacated = new Quantities();
  /** The largest amount of each standard scalar that one task has needed. */
  readonly largest = new Quantities();
  /** The number of tasks that are not known to be services. */
  batchTasks = 0;
  /** The age up to which its tasks are expected to finish. A service that has exited with status 0 does not raise it. */
  longestTaskMs = 0;
  /** Whether one of its tasks has finished without counting as lost. */
  isStream = false;
  readonly losses = new Losses();
  #extra: Extra | undefined;
  #recent = { share: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(
    private readonly ledger: Ledger,
    readonly frameworkId: string,
    readonly role: string,
  ) {}

  /** The dominant share of the tasks, and of the places of those that will be replaced. */
  get share(): number {
    return this.ledger.dominantShare((index) => this.used.get(index) + this.vacated.get(index));
  }

  /** The sum of the share and its moving average. The average lets two tenants alternate on room for one task. */
  get load(): number {
    return this.share + this.#recent.share;
  }

  sampleShare(nowMs: number): void {
    const weight = Math.exp((this.#recent.atMs - nowMs) / RECENT_MS);
    this.#recent = { share: weight * this.#recent.share + (1 - weight) * this.share, atMs: nowMs };
  }

  /** Returns the dominant share of the tasks without `leaving`. */
  usedShare(leaving: Resources): number {
    const { names } = this.ledger.names;
    return this.ledger.dominantShare((index) => this.used.get(index) - leaving.scalarMilli(names[index] ?? ''));
  }

  /** Whether `resources` are no larger than the largest task, by dominant share. */
  isWithinLargestTask(resources: Resources): boolean {
    const { ledger } = this;
    const share = ledger.dominantShare((index) => resources.scalarMilli(ledger.names.names[index] ?? ''));
    return share <= ledger.dominantShare((index) => this.largest.get(index));
  }

  noteSize(resources: Resources): void {
    for (let index = 0; index < STANDARD_SCALAR_COUNT; index++) {
      const milli = resources.scalarMilli(STANDARD_SCALARS[index] ?? '');
      if (milli > this.largest.get(index)) this.largest.set(index, milli);
    }
  }

  /** When the framework may start one task above its fair share, as an update does that stops nothing first. */
  get nextExtraAtMs(): number {
    return this.#extra?.nextAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Whether a replacement may be larger than its place. It may not while the framework has more than one extra task. */
  mayReplace(nowMs: number): boolean {
    return this.#countExtra(nowMs) <= 1;
  }

  takeExtra(kind: Extra['kind'], nowMs: number): void {
    const last = this.#extra;
    if (last !== undefined && this.#countExtra(nowMs) > 0) {
      last.tasks++;
      return;
    }
    const isRecent = last !== undefined && nowMs - last.forgivenAtMs < FORGIVEN_MS.max;
    const kept = isRecent ? last.kept + Number(last.tasks > 0) : 0;
    const forgivenAtMs =
      nowMs + (kind === 'service' ? backoffMs(FORGIVEN_MS.min, FORGIVEN_MS.max, kept) : FORGIVEN_MS.max);
    this.#extra = { tasks: 1, kind, atMs: nowMs, forgivenAtMs, kept, nextAtMs: forgivenAtMs };
  }

  /**
   * Records a lost task that has no place, or has lost that too. A killed one gives an extra task back instead, as at the
   * end of an update. So does any while the framework has more than one, so that failing on purpose gains it no task.
   */
  lose(loss: Loss, nowMs: number): void {
    if (this.#countExtra(nowMs) > (loss.cause === 'killed' ? 0 : 1)) this.#giveBack(nowMs);
    else this.losses.add(loss);
  }

  /**
   * Gives an extra task back for a task that has ended, and returns whether it did. A task that started before the extra
   * one does not count, because a stream would otherwise never shrink to its fair share.
   */
  giveBack(ranMs: number, nowMs: number): boolean {
    const extra = this.#extra;
    if (extra === undefined || extra.kind === 'service' || this.#countExtra(nowMs) === 0) return false;
    const isOlder = ranMs > nowMs - extra.atMs + CLOCK_TOLERANCE_MS;
    if (!isOlder) this.#giveBack(nowMs);
    return !isOlder;
  }

  #giveBack(nowMs: number): void {
    const extra = this.#extra;
    if (extra === undefined || --extra.tasks > 0) return;
    const restMs = extra.kind === 'gang' ? GANG_REST_FACTOR * (nowMs - extra.atMs) : 0;
    extra.nextAtMs = Math.min(extra.forgivenAtMs, nowMs + restMs);
  }

  #countExtra(nowMs: number): number {
    return this.#extra !== undefined && nowMs < this.#extra.forgivenAtMs ? this.#extra.tasks : 0;
  }
}

export class Tenants {
  readonly #byFramework = new Map<string, Map<string, Tenant>>();

  constructor(private readonly ledger: Ledger) {}

  of(frameworkId: string, role: string): Tenant {
    const known = this.#byFramework.get(frameworkId)?.get(role);
    if (known !== undefined) return known;
    const tenant = new Tenant(this.ledger, frameworkId, role);
    this.#byFramework.set(frameworkId, (this.#byFramework.get(frameworkId) ?? new Map()).set(role, tenant));
    return tenant;
  }

  remove(frameworkId: string): void {
    this.#byFramework.delete(frameworkId);
  }
}
