/** Keeps the volume identities that agents report, in memory only. See src/runtime/volumes/identity/DESIGN.md. */
import type { Identities, Identity } from '../../../../wire/gen/mesoctl-volumes.js';
import { publishChange } from '../events/publish.js';
import type { AgentRecord } from '../model/agent.js';
import type { Context } from '../step/context.js';

export function handleVolumeReport(context: Context, agent: AgentRecord, report: Identities): void {
  const before = agent.volumeIdentities?.volumes ?? [];
  agent.setVolumeIdentities(report);
  const after = agent.volumeIdentities?.volumes ?? [];
  const roles = [...rolesMissingFrom(before, after), ...rolesMissingFrom(after, before)];
  if (roles.length > 0) publishChange(context, { type: 'agent-volumes-changed', agentId: agent.id, roles });
}

/** Returns the roles of the `identities` that are not in `others`. */
function rolesMissingFrom(others: readonly Identity[], identities: readonly Identity[]): readonly string[] {
  const keyOf = ({ generation, id, role }: Identity) => `${generation} ${role} ${id}`;
  const keys = new Set(others.map(keyOf));
  return identities.filter((identity) => !keys.has(keyOf(identity))).map(({ role }) => role);
}
