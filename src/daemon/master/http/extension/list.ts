/** Runs the LIST calls of the extension API in time slices, so that scanning a large cluster does not block the core. */
import { setImmediate as nextTick } from 'node:timers/promises';
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterHandlerContext } from '../handler-context.js';

/** The time per event-loop tick that all running queries share. */
const SLICE_MS = 16;
const MAX_QUERIES = 16;
/** Shorter than the 5 s after which clients try another master. */
const DEADLINE_MS = 4_000;

const BUSY = reject('unavailable', `Too many running LIST queries (limit ${MAX_QUERIES}): try again later`);
/** Not a 503, because a retry would take as long. */
const TIMED_OUT = reject('conflict', `LIST took longer than ${DEADLINE_MS / 1000} s: use SUBSCRIBE with snapshot_only`);

export class ListQueries {
  #running = 0;

  /** `call` has passed validation (wire/validation/extension-call). */
  async run(
    context: Pick<MasterHandlerContext, 'clock' | 'view'>,
    call: api.Call_List,
  ): Promise<api.Response_List | Rejection> {
    if (this.#running >= MAX_QUERIES) return BUSY;
    this.#running++;
    try {
      const { clock } = context;
      const view = context.view();
      // The main thread needs the code of the views for nothing else.
      const { evaluateList } = await import('../../views/list-query.js');
      const start = clock.now();
      let resumedMs = start.monotonicMs;
      const hasTime = () => clock.now().monotonicMs - resumedMs < SLICE_MS / this.#running;
      const scan = evaluateList(view, { call, now: start.unixMs / 1000, hasTime });
      while (resumedMs - start.monotonicMs < DEADLINE_MS) {
        const step = scan.next();
        if (step.done === true) return step.value;
        await nextTick();
        resumedMs = clock.now().monotonicMs;
      }
      return TIMED_OUT;
    } finally {
      this.#running--;
    }
  }
}
