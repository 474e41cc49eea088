/**
 * Tears down the framework of a killed `task launch --detach` task, so that nothing remains when the command exits. If
 * the task exits on its own, the master removes the framework later.
 *
 * Invariant: a framework is torn down only if it has the detached label, is disconnected and has no live task.
 */

import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isDetachedCliLaunch } from '../../../wire/launch-label.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import type { KillTarget } from './kill-targets.js';

const MAX_TASKS = 100;

/** Tears down the detached frameworks of the terminated tasks in `finished`. */
export async function tearDownDetachedFrameworks(
  finished: readonly KillTarget[],
  session: ClusterSession,
): Promise<void> {
  const ids = new Set(finished.map(({ task }) => task.framework_id.value));
  await withinTimeout(session.timeoutMs, 'the framework teardown', async (signal) => {
    for (const value of ids) await endIfDetached({ value }, session, signal);
  });
}

async function endIfDetached(id: mesos.FrameworkID, { client }: ClusterSession, signal: AbortSignal): Promise<void> {
  const { matches = [] } = await client.find({ kind: 'FRAMEWORKS', reference: id.value, limit: 1 }, { signal });
  const [match] = matches;
  if (match?.framework?.framework_id.value !== id.value || !isDetached(match)) return;
  const tasks = await client.find({ kind: 'TASKS', reference: '', framework_id: id, limit: MAX_TASKS }, { signal });
  // Live tasks are listed first, so a truncated result cannot hide them.
  const isIdle = (tasks.matches ?? []).every(({ task }) => task === undefined || isTerminalOrCompleted(task));
  if (isIdle) await client.teardown(id, { signal });
}

function isDetached({ framework, framework_detail }: Response_Match): boolean {
  const isOurs = isDetachedCliLaunch(framework_detail?.framework_info.labels);
  return isOurs && framework_detail?.connected === false && framework?.state !== 'COMPLETED';
}
