/** The cost of deciding who is to blame for a failed launch. */
import { expect, it } from 'vitest';
import { LaunchFailures } from '../../../src/services/core/state/launch-failures.js';
import { ClusterCapacity } from '../../../src/services/placement/capacity.js';
import { resourceProfileOf } from '../../../src/services/placement/resource-profile.js';
import { appSpec } from '../../sim/services/specs.js';

it('reads all agents only for the first failed launch', () => {
  const read = new Set<string>();
  const total = { cpus: 8, mem: 4096, disk: 0, gpus: 0 };
  const agents = Array.from({ length: 100 }, (_, at) => ({
    id: `a${at}`,
    host: `a${at}`,
    attributes: [],
    total,
    get isDraining() {
      read.add(`a${at}`);
      return false;
    },
  }));
  const capacity = new ClusterCapacity(agents, undefined);
  const deps = { now: { monotonicMs: 0, unixMs: 0 }, after: () => {}, avoidanceChanged: () => {} };
  const launch = { agentId: 'a0', host: 'a0', message: '', role: '*', workId: 'web' };
  for (const count of [100, 2]) {
    read.clear();
    const usable = capacity.presentAgentIds(resourceProfileOf(appSpec('/web', {})), 0);
    const isBlamed = new LaunchFailures().failed(deps, launch, { hasStarted: true, nodes: 1, units: [], usable });
    expect([isBlamed, read.size]).toEqual([true, count]);
  }
});
