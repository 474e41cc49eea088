/** Finds the volumes that a reference names. */

import { workloadName } from '../../../base/text/format.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { toVolumeRows, type VolumeRow } from '../../fields/services/volume-rows.js';
import { deletedNameError, firstSegmentOf, type NameUse } from '../deleted-names.js';
import type { MasterSession } from '../session.js';
import { VolumeInventory } from '../volumes.js';
import { isNamedInFull, matchVolumes, outranksVolumes } from './volume-reference.js';

type CatalogSession = MasterSession<'accessToAgent' | 'call' | 'getAgents'>;

export abstract class VolumeCatalog<Session extends CatalogSession = CatalogSession> extends VolumeInventory<Session> {
  /** Resolves an agent's hostname or id. Throws NOT_FOUND or AMBIGUOUS. */
  abstract findAgent(reference: string, use: NameUse): Promise<Agent | undefined>;

  /** Returns the volumes that match, or all volumes without a reference. `agent` restricts them to one agent. */
  async find(
    reference: string | undefined,
    { agent, ...use }: NameUse & { readonly agent?: string | undefined },
  ): Promise<readonly VolumeRow[]> {
    const select = (rows: readonly VolumeRow[]) => (reference === undefined ? rows : matchVolumes(rows, reference));
    const report = await this.report();
    const ofApps = select(toVolumeRows(report?.volumes ?? []));
    // Listing all agents is expensive in a large cluster.
    const needsOthers = reference === undefined || ofApps.length === 0;
    const others = needsOthers ? select(await this.ofOtherFrameworks(report)) : [];
    const matches = [...ofApps, ...others];
    if (use.isDestructive && reference !== undefined && report !== undefined)
      await this.#refuseDeletedName(reference, matches);
    return this.#onAgent(matches, agent, use);
  }

  /** Applies the rule of `deleted-names.ts`. */
  async #refuseDeletedName(reference: string, matches: readonly VolumeRow[]): Promise<void> {
    const [first] = matches;
    if (first === undefined || matches.some((row) => isNamedInFull(row, reference))) return;
    const deletions = await this.callServices((services, signal) =>
      services.deletions(firstSegmentOf(reference), signal),
    );
    const found = deletions.find((one) => outranksVolumes(one, matches, reference));
    if (found === undefined) return;
    const deleted = `${found.kind === 'app' ? 'the app' : 'the volume of'} ${workloadName(found.name)}`;
    throw deletedNameError({ noun: 'volume', reference, deleted, at: found.at, near: first.reference });
  }

  async #onAgent(
    rows: readonly VolumeRow[],
    reference: string | undefined,
    use: NameUse,
  ): Promise<readonly VolumeRow[]> {
    if (reference === undefined) return rows;
    // The masters cannot resolve the agent of a lost volume.
    const exact = rows.filter(({ agentId, host }) => reference === agentId || reference === host);
    if (exact.length > 0) return exact;
    const agent = await this.findAgent(reference, use);
    return rows.filter(({ agentId }) => agentId === agent?.agent_id.value);
  }
}
