/**
 * Keeps the volume identities, network mounts and CSI nodes that agents report, in memory only.
 * See src/runtime/volumes/identity/DESIGN.md.
 */
import type { Identities } from '../../../../wire/gen/mesoctl-volumes.js';
import { publishChange } from '../events/publish.js';
import type { AgentRecord } from '../model/agent.js';
import type { Context } from '../step/context.js';

export function handleVolumeReport(context: Context, agent: AgentRecord, report: Identities): void {
  const before = agent.volumeIdentities;
  agent.setVolumeIdentities(report);
  const after = agent.volumeIdentities;
  // CSI nodes belong to no role, and rarely change.
  if (JSON.stringify(before?.nodes ?? []) !== JSON.stringify(after?.nodes ?? []))
    publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
  const [old, current] = [rolesByEntry(before), rolesByEntry(after)];
  const roles = [...rolesMissingFrom(old, current), ...rolesMissingFrom(current, old)];
  if (roles.length > 0) publishChange(context, { type: 'agent-volumes-changed', agentId: agent.id, roles });
}

/** Maps each identity and mount to its role. The key changes whenever subscribers need an event. */
function rolesByEntry({ mounts = [], volumes = [] }: Identities = {}): ReadonlyMap<string, string> {
  return new Map([
    ...volumes.map(({ generation, id, role }) => [`${generation} ${role} ${id}`, role] as const),
    ...mounts.map((mount) => [JSON.stringify(mount), mount.role] as const),
  ]);
}

/** Returns the roles of the `entries` that are not in `others`. */
function rolesMissingFrom(
  others: ReadonlyMap<string, string>,
  entries: ReadonlyMap<string, string>,
): readonly string[] {
  return [...entries].filter(([key]) => !others.has(key)).map(([, role]) => role);
}
