/** Implements `mesoctl top --once`: prints the current overview. An unreachable master is an error in this mode. */

import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { findDisplayServicesClient } from '../../../views/control/display-services.js';
import { fetchServiceProblems } from '../../../views/control/service-problems.js';
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import { overviewLines } from '../../../views/plain/overview-lines.js';
import type { TopSettings } from './settings.js';

const SNAPSHOT_DEADLINE_MS = 30_000;
/**
 * Maximum number of healthy agents to fetch. They are needed only for display names; further agents are shown by
 * address.
 */
const MAX_HEALTHY = 500;

/**
 * Prints one snapshot of the cluster and returns the exit status. Throws NO_MASTER, NO_LEADER, CONNECTION_LOST or
 * TIMEOUT.
 */
export async function runOnce(settings: TopSettings): Promise<number> {
  const { access, masters } = settings;
  const client = new OperatorClient({ access, masters });
  try {
    const model = await readSnapshot(client, settings.context?.name);
    const connect = (signal: AbortSignal) => findDisplayServicesClient({ access, client, model }, signal);
    const source = { connect, clock: { unixMs, pause } };
    model.setServiceProblems(await fetchServiceProblems(source, AbortSignal.timeout(SNAPSHOT_DEADLINE_MS)));
    process.stdout.write(`${overviewLines(model, unixMs(), process.stdout.isTTY).join('\n')}\n`);
    return 0;
  } finally {
    client.close();
  }
}

async function readSnapshot(client: OperatorClient, knownAs: string | undefined): Promise<ClusterModel> {
  const model = createClusterModel(knownAs, 'display');
  const deadline = AbortSignal.timeout(SNAPSHOT_DEADLINE_MS);
  for await (const event of client.watch({ problems: true, snapshot_only: true, max_healthy: MAX_HEALTHY }, deadline)) {
    if (event.type === 'DISCONNECTED') throw event.error;
    model.apply(event, unixMs());
    if (event.type !== 'SNAPSHOT_END') continue;
    model.tick(unixMs());
    return model;
  }
  throw new MesoError(
    'TIMEOUT',
    `timed out after ${SNAPSHOT_DEADLINE_MS / 1000}s waiting for the state of the cluster`,
    {
      suggestions: ['retry the command'],
    },
  );
}

function unixMs(): number {
  return systemClock.now().unixMs;
}
