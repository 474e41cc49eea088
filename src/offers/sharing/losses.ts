/** Counts the tasks that a framework has lost and not replaced yet. It may replace them even above its fair share. */
import { getOrInsert } from '../../base/get-or-insert.js';
import { LOSS_MS, USUAL_FINISH } from '../timing.js';
import type { Loss } from './types.js';

export class Losses {
  /** The losses whose places are kept. Like the other sets, it has the earliest addition first. */
  readonly placed = new Set<Loss>();
  readonly #unplaced = new Set<Loss>();
  /** Indexes of the losses without places. A presumed loss has no name. */
  readonly #byName = new Map<string, Set<Loss>>();
  readonly #certain = new Set<Loss>();
  readonly #doubtful = new Set<Loss>();
  readonly #presumed = new Set<Loss>();
  #outages = 0;
  /** The latest tasks that have finished. */
  readonly #finished: { readonly atMs: number; readonly ranMs: number }[] = [];

  get unplaced(): ReadonlySet<Loss> {
    return this.#unplaced;
  }

  get count(): number {
    return this.placed.size + this.#unplaced.size;
  }

  /** The loss without a place that is replaced next. Doubtful ones come last. */
  get next(): Loss | undefined {
    return first(this.#certain) ?? first(this.#doubtful);
  }

  /** Whether a task without a place is missing although its framework did not end it. */
  get hasOutage(): boolean {
    return this.#outages > 0;
  }

  /** Adds a loss that has no place. */
  add(loss: Loss): void {
    this.#unplaced.add(loss);
    this.#setOf(loss).add(loss);
    if (loss.cause !== 'unknown') getOrInsert(this.#byName, loss.name, () => new Set<Loss>()).add(loss);
    this.#outages += Number(isOutage(loss));
  }

  /**
   * Counts a launch as the replacement of a lost task, and returns whether there was one. `placed` is the loss whose
   * place the task uses. A turn on another agent is not for a task whose place is still kept, which could start as well.
   */
  replace(placed: Loss | undefined, isInTurn: boolean, name: string): boolean {
    if (placed !== undefined && this.placed.delete(placed)) return true;
    const loss = first(this.#byName.get(name)) ?? this.next ?? (isInTurn ? first(this.#presumed) : undefined);
    if (loss !== undefined) this.#remove(loss);
    const oldest = isInTurn || loss !== undefined ? undefined : first(this.placed);
    if (oldest !== undefined) this.placed.delete(oldest);
    return (loss ?? oldest) !== undefined;
  }

  /** Forgets the loss of a task that its agent has reported again. */
  onReturned(name: string, agentId: string): void {
    const loss = this.#byName
      .get(name)
      ?.values()
      .find((one) => one.agentId === agentId);
    if (loss !== undefined) this.#remove(loss);
  }

  forgetOld(nowMs: number): void {
    for (const losses of [this.#certain, this.#doubtful, this.#presumed])
      for (const loss of losses) {
        if (nowMs - loss.atMs < LOSS_MS) break;
        this.#remove(loss);
      }
  }

  /** Records a task that has finished. Returns false if that is unusual, as for a service that exits with status 0. */
  noteFinish(ranMs: number, nowMs: number): boolean {
    const { belowMs, count, ratio, remembered, withinMs } = USUAL_FINISH;
    const similar = this.#finished.filter((other) => nowMs - other.atMs < withinMs && other.ranMs * ratio >= ranMs);
    if (this.#finished.push({ atMs: nowMs, ranMs }) > remembered) this.#finished.shift();
    return ranMs < belowMs || similar.length >= count || similar.some(({ atMs }) => atMs <= nowMs - ranMs);
  }

  #remove(loss: Loss): void {
    this.#unplaced.delete(loss);
    this.#setOf(loss).delete(loss);
    const named = this.#byName.get(loss.name);
    if (named?.delete(loss) === true && named.size === 0) this.#byName.delete(loss.name);
    this.#outages -= Number(isOutage(loss));
  }

  #setOf({ cause, isDoubtful }: Loss): Set<Loss> {
    if (cause === 'unknown') return this.#presumed;
    return isDoubtful ? this.#doubtful : this.#certain;
  }
}

function isOutage({ cause }: Loss): boolean {
  return cause === 'failed' || cause === 'removed';
}

function first(losses: ReadonlySet<Loss> | undefined): Loss | undefined {
  return losses?.values().next().value;
}
