import type { Rejection } from '../../../../base/rejection.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { sameMessage } from './equality.js';

const MAX_ENTRIES = 8;

/**
 * Remembers what was computed from the last few distinct messages. Thousands of agents and tasks report equal
 * resources, which are then parsed and stored once. Callers must not mutate the messages or the results.
 */
export class MessageMemo<Message, Result> {
  readonly #entries: { readonly message: Message; readonly result: Result }[] = [];

  get(message: Message, compute: (message: Message) => Result): Result {
    for (const entry of this.#entries) if (sameMessage(entry.message, message)) return entry.result;
    const result = compute(message);
    if (this.#entries.unshift({ message, result }) > MAX_ENTRIES) this.#entries.pop();
    return result;
  }
}

export interface ParsedResources {
  readonly wire: mesos.Resource[];
  readonly resources: Resources;
}

export type ResourcesMemo = MessageMemo<mesos.Resource[], ParsedResources | Rejection>;
