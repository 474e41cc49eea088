/** Adds the agents' last measurements to a list of volumes. */
import { Semaphore } from '../../../base/system/semaphore.js';
import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../deleted-names.js';
import { AgentVolumes } from './agent-volumes.js';
import type { VolumeCatalog } from './volume-catalog.js';

/** How long a list waits for all agents together. The use of the remaining volumes is left out. */
const USAGE_TIMEOUT_MS = 2_000;
const CONCURRENT_AGENTS = 32;

export async function withUsedBytes(rows: readonly VolumeRow[], catalog: VolumeCatalog): Promise<readonly VolumeRow[]> {
  const signal = removeListenerLimit(AbortSignal.timeout(USAGE_TIMEOUT_MS));
  const permits = new Semaphore(CONCURRENT_AGENTS);
  const used = new Map<string, number | undefined>();
  const query = async (agentId: string) => {
    const agent = await AgentVolumes.find(agentId, catalog, NON_DESTRUCTIVE);
    for (const { id, role, used_bytes } of await agent.list(signal)) used.set(`${agentId} ${role} ${id}`, used_bytes);
  };
  const agentIds = new Set(rows.map(({ agentId }) => agentId));
  await Promise.allSettled(Array.from(agentIds, (agentId) => permits.run(() => query(agentId), signal)));
  return rows.map((row) => ({ ...row, usedBytes: used.get(`${row.agentId} ${row.role} ${row.id}`) }));
}
