/** Counts the tasks that a framework has lost and not replaced yet. It may replace them even above its fair share. */
import type { Resources } from '../resources/resources.js';
import { LOSS_MS, USUAL_FINISH } from '../timing.js';
import type { LossCause } from './types.js';

export interface Loss {
  readonly name: string;
  readonly agentId: string;
  readonly cause: LossCause;
  /** The untagged resources that the task had, with those of its executor. */
  readonly resources: Resources;
  readonly atMs: number;
  /**
   * Whether the framework may well not want it back once it has no place: it was killed, as in a scale-down, it finished
   * while it was too young to be told from a batch task, or it is only presumed.
   */
  readonly isDoubtful: boolean;
}

export class Losses {
  /** The losses whose places are kept, and the others. Both have the earliest addition first. */
  readonly placed = new Set<Loss>();
  readonly unplaced = new Set<Loss>();
  /** The latest tasks that have finished. */
  readonly #finished: { readonly atMs: number; readonly ranMs: number }[] = [];

  get count(): number {
    return this.placed.size + this.unplaced.size;
  }

  get isDoubtful(): boolean {
    return this.placed.size === 0 && this.unplaced.values().every(({ isDoubtful }) => isDoubtful);
  }

  /** Whether a task without a place is missing although its framework did not end it. */
  get hasOutage(): boolean {
    return this.unplaced.values().some(({ cause }) => cause === 'failed' || cause === 'removed');
  }

  /**
   * Counts a new task as the replacement of a lost one, and returns whether there was one. `placed` is the loss whose
   * place the task uses. A turn on another agent is not for a task whose place is still kept, which could start as well.
   */
  replace(placed: Loss | undefined, isInTurn: boolean, name: string): boolean {
    if (placed !== undefined && this.placed.delete(placed)) return true;
    for (const loss of this.unplaced)
      if (loss.name === name && loss.cause !== 'unknown') return this.unplaced.delete(loss);
    for (const loss of this.unplaced) if (isInTurn || loss.cause !== 'unknown') return this.unplaced.delete(loss);
    const [oldest] = isInTurn ? [] : this.placed;
    return oldest !== undefined && this.placed.delete(oldest);
  }

  forgetOld(nowMs: number): void {
    for (const loss of this.unplaced) {
      if (nowMs - loss.atMs < LOSS_MS[loss.cause === 'unknown' ? 'unknown' : 'known']) break;
      this.unplaced.delete(loss);
    }
  }

  /** Records a task that has finished. Returns false if that is unusual, as for a service that exits with status 0. */
  noteFinish(ranMs: number, nowMs: number): boolean {
    const { belowMs, count, ratio, remembered, withinMs } = USUAL_FINISH;
    const similar = this.#finished.filter((other) => nowMs - other.atMs < withinMs && other.ranMs * ratio >= ranMs);
    if (this.#finished.push({ atMs: nowMs, ranMs }) > remembered) this.#finished.shift();
    return ranMs < belowMs || similar.length >= count || similar.some(({ atMs }) => atMs <= nowMs - ranMs);
  }
}
