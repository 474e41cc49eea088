/** Read-only view of the runs that wait, for `job queue` and `why job`. All values are plain JSON; times are Unix ms. */

import type { QueuedRun } from '../api/records/queues.js';

export interface QueueView {
  /** Returns the waiting runs by role. Those with a position come first, in that order. */
  list(role?: string): readonly QueuedRun[];
  /** Returns undefined if no task of the run waits. */
  find(runId: string): QueuedRun | undefined;
}
