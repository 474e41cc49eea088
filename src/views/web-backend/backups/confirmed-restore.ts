/** Checks a restore and describes it for its confirmation, and makes sure that the confirmed one is what runs. */
import { MesoError } from '../../../base/error.js';
import { formatBytes } from '../../../base/text/format.js';
import { shortInstanceId } from '../../fields/services/app-volumes.js';
import { instanceReference, type VolumeRow } from '../../fields/services/volume-rows.js';
import {
  listRestoreTargets,
  listRestoreWarnings,
  type PreparedRestore,
  restoreCommandOf,
} from '../../operations/volumes/restore-backups.js';
import type { RestorePlan } from '../../web/backups-protocol.js';
import { requireReadingAgent } from './job-repository.js';
import { findOperation, requireNoOperation } from './operation-tracker.js';
import { VolumeUsers } from './volume-users.js';
import type { WebVolumeCatalog } from './web-catalog.js';

/**
 * Returns the plan of a restore, or throws the refusal that it is known to meet.
 *
 * Invariant: nothing is stopped for a restore that is known to be refused. Only the users in this function's result are
 * ever stopped, so every check that does not need them stopped belongs here.
 */
export async function checkRestore(
  restore: PreparedRestore,
  catalog: WebVolumeCatalog,
  nowMs: number,
): Promise<RestorePlan> {
  const { request, scope } = restore;
  requireNoOperation(scope);
  const targets = listRestoreTargets(restore);
  const needsAgent = !(await checkAgents(restore, catalog));
  const users = new VolumeUsers(catalog);
  return {
    text: `Replace the data of ${scope.name} with backup ${request.id}? Everything written since that backup is lost.`,
    items: listItems(restore),
    name: scope.name,
    warnings: listRestoreWarnings(restore),
    targets: targets.map(({ host, reference }) => ({ host, reference })),
    mustStop: needsAgent ? [] : await users.listRunning(targets),
    leftStopped: await users.filterStopped(findOperation(targets, nowMs)?.stopped),
    needsAgent,
    command: restoreCommandOf(request),
  };
}

/** Returns false if the user has to choose an agent. Throws if an agent that gets data cannot import a backup. */
async function checkAgents(restore: PreparedRestore, catalog: WebVolumeCatalog): Promise<boolean> {
  const { request, steps } = restore;
  const isGone = ({ obstacle, state }: VolumeRow) => state === 'lost' || obstacle === 'away' || obstacle === 'absent';
  if (request.agent === undefined && listRestoreTargets(restore).some(isGone)) return false;
  const filled = steps.filter(({ snapshots }) => snapshots.size > 0);
  for (const name of new Set(filled.flatMap((step) => request.agent ?? (step.target ?? step.owner).agentId ?? []))) {
    const agent = await catalog.findAgent(name);
    if (request.agent === undefined && agent.state !== 'ACTIVE') return false;
    requireReadingAgent(agent, restoreCommandOf(request));
  }
  return true;
}

export function requireConfirmedItems(restore: PreparedRestore, confirmed: readonly string[]): void {
  const items = listItems(restore);
  if (items.join('\n') === confirmed.join('\n')) return;
  const message = `${restore.scope.name} was not restored, because the plan has changed. It is now: ${items.join(', ')}`;
  throw new MesoError('REFUSED', message);
}

function listItems({ request, steps }: PreparedRestore): readonly string[] {
  return steps.flatMap(({ owner, snapshots, target }) =>
    Array.from(snapshots, ([name, { backup, bytes, instance }]) => {
      const isShared = owner.app.includes(':');
      const isOwn = target?.instanceId !== undefined && shortInstanceId({ instanceId: target.instanceId }) === instance;
      const source = isShared || isOwn ? '' : ` of another instance, ${instance}`;
      const volume = isShared ? owner.app : `${target ? instanceReference(target) : owner.app}:${name}`;
      return `${volume} on ${request.agent ?? target?.host ?? 'a free agent'} gets ${formatBytes(bytes)} from backup ${backup}${source}`;
    }),
  );
}
