/** The core context plus the update streams and operations, used by the modules that manage tasks. */

import type { Operations } from '../operations/operations.js';
import type { Context } from '../step/context.js';
import type { UpdateStreams } from '../updates/update-streams.js';

export interface TaskContext extends Context {
  readonly streams: UpdateStreams;
  readonly operations: Operations;
}
