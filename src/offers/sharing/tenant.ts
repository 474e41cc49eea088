/** What the tasks of a framework use in one role. Unlike the shares of DRF, this leaves out offers. */

import type { Ledger } from '../allocator/ledger.js';
import { Quantities } from '../allocator/quantities.js';
import { STANDARD_RESOURCE_NAMES, STANDARD_SCALAR_COUNT } from '../resources/resource-kind.js';
import type { Resources } from '../resources/resources.js';
import { FORGIVEN_MS, RECENT_MS, REST_FACTOR } from '../timing.js';

/** The tolerance for rounding errors when shares are compared. */
export const EPSILON = 1e-9;

export const STANDARD_SCALARS = STANDARD_RESOURCE_NAMES.slice(0, STANDARD_SCALAR_COUNT);

/** Returns the age up to which a task of the framework is expected to finish. It is 0 until one has finished. */
export function longestTaskMs({ frameworks }: Ledger, frameworkId: string): number {
  return 2 * (frameworks.get(frameworkId)?.longestFinishedMs ?? 0);
}

/** A task that was started above the fair share. */
interface Extra {
  /** The use before it. */
  readonly share: number;
  readonly atMs: number;
  readonly forgivenAtMs: number;
  /** The number of earlier ones that were not given back. */
  readonly kept: number;
  /** When the next may start, if this one has been given back. */
  nextAtMs?: number;
}

export class Tenant {
  readonly used = new Quantities();
  /** The sum of the places that are kept for replacements. */
  readonly vacated = new Quantities();
  /** The largest amount of each standard scalar that one task has needed. */
  readonly largest = new Quantities();
  /** The number of tasks that are not known to be services. */
  batchTasks = 0;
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

  /** Returns the dominant share of the tasks without `leaving`. */
  usedShare(leaving: Resources): number {
    const { names } = this.ledger.names;
    return this.ledger.dominantShare((index) => this.used.get(index) - leaving.scalarMilli(names[index] ?? ''));
  }

  /** The sum of the share and its moving average. The average lets two tenants alternate on room for one task. */
  get load(): number {
    return this.share + this.#recent.share;
  }

  get longestTaskMs(): number {
    return longestTaskMs(this.ledger, this.frameworkId);
  }

  /** Whether `resources` are no larger than the largest task, by dominant share. */
  hasRoomFor(resources: Resources): boolean {
    const { ledger } = this;
    const share = ledger.dominantShare((index) => resources.scalarMilli(ledger.names.names[index] ?? ''));
    return share <= ledger.dominantShare((index) => this.largest.get(index));
  }

  sampleShare(nowMs: number): void {
    const weight = Math.exp((this.#recent.atMs - nowMs) / RECENT_MS);
    this.#recent = { share: weight * this.#recent.share + (1 - weight) * this.share, atMs: nowMs };
  }

  noteSize(resources: Resources): void {
    for (let index = 0; index < STANDARD_SCALAR_COUNT; index++) {
      const milli = resources.scalarMilli(STANDARD_SCALARS[index] ?? '');
      if (milli > this.largest.get(index)) this.largest.set(index, milli);
    }
  }

  /** Whether the framework may start one task above its fair share, as an update does that stops nothing first. */
  mayTakeExtra(nowMs: number): boolean {
    if (this.#extra === undefined) return true;
    const { forgivenAtMs, nextAtMs = Infinity, share } = this.#extra;
    return nowMs >= forgivenAtMs || (nowMs >= nextAtMs && this.share <= share + EPSILON);
  }

  /** Call this before the task is counted as used. */
  takeExtra(isService: boolean, nowMs: number): void {
    const last = this.#extra;
    const isRecent = last !== undefined && nowMs - last.forgivenAtMs < FORGIVEN_MS.max;
    const kept = isRecent ? last.kept + Number(last.nextAtMs === undefined) : 0;
    const waitMs = Math.min(FORGIVEN_MS.max, isService ? FORGIVEN_MS.min * 2 ** kept : Infinity);
    this.#extra = { share: this.share, atMs: nowMs, forgivenAtMs: nowMs + waitMs, kept };
  }

  /** Notes whether a task that has ended gives the extra one back. `leaving` is still counted as used. */
  onTaskEnded(leaving: Resources, nowMs: number): void {
    const extra = this.#extra;
    if (extra === undefined || extra.nextAtMs !== undefined) return;
    if (this.usedShare(leaving) <= extra.share + EPSILON) extra.nextAtMs = nowMs + REST_FACTOR * (nowMs - extra.atMs);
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
