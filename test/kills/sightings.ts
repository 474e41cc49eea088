/** What has been seen of each sequence, and who waits to see it. Whoever asks late hears at once. */
import { type Deferred, deferred } from '../../src/runtime/util/deferred.js';

export type Sight =
  | 'ordered'
  | 'fetching'
  /** Its container is there and waits for "go". */
  | 'made'
  | 'subscribing'
  | 'began'
  | 'resizing'
  | 'asked'
  | 'ended'
  /** Its scheduler knows how all of its tasks ended. */
  | 'told';

export class Sightings {
  readonly #seen = new Map<string, Deferred<void>>();

  report(sequence: string, sight: Sight): void {
    this.#at(sequence, sight).resolve();
  }

  of(sequence: string, sight: Sight): Promise<void> {
    return this.#at(sequence, sight).promise;
  }

  #at(sequence: string, sight: Sight): Deferred<void> {
    const key = `${sequence} ${sight}`;
    const known = this.#seen.get(key) ?? deferred<void>();
    this.#seen.set(key, known);
    return known;
  }
}

/** Tasks and executors are named after their sequence: `12`, `12.1`, `12.2`. */
export function sequenceOf(id: string): string {
  return id.split('.')[0] ?? id;
}
