/** Loads a cluster snapshot into the model that `top` uses, so that all views report the same numbers. */
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import type { Call_Subscribe, Kind } from '../../../wire/gen/mesoctl-api.js';
import { type ClusterSession, withinTimeout } from './session.js';

/** Loads the given `kinds`, or everything if the list is empty. Rejects if no master responds, or with TIMEOUT. */
export async function loadModel(
  { client, timeoutMs, nowMs }: ClusterSession,
  kinds: readonly Kind[],
  what: string,
  limits: Pick<Call_Subscribe, 'max_healthy'> = {},
): Promise<ClusterModel> {
  const model = createClusterModel();
  await withinTimeout(timeoutMs, what, async (signal) => {
    // The client reconnects automatically until the deadline.
    for await (const event of client.watch({ kinds: [...kinds], snapshot_only: true, ...limits }, signal))
      if (event.type !== 'DISCONNECTED') model.apply(event, nowMs());
    signal.throwIfAborted();
  });
  model.tick(nowMs());
  return model;
}
