/** Dismisses the problem of a volume that has the only record of some writes. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import type { VolumeInventory } from '../volumes.js';

/** Returns a message for the user. Throws REFUSED for a volume of which the scheduler has no record. */
export async function sendDismissal(
  { host, id, instanceId, isPartial, reference, state }: VolumeRow,
  inventory: VolumeInventory,
): Promise<string> {
  if (instanceId === undefined)
    throw new MesoError('REFUSED', `cannot dismiss ${reference}: it belongs to another framework`);
  if (state === 'orphaned' && !isPartial)
    throw new MesoError('REFUSED', `cannot dismiss ${reference}: an orphan is a problem until it is deleted`, {
      suggestions: [sh`mesoctl volume export ${reference} FILE`, sh`mesoctl volume delete ${reference}`],
    });
  await inventory.callServices((services, signal) => services.dismissVolume(instanceId, id, 'dismissals', signal));
  return `Dismissed the writes that only ${reference} has. Its data stays on ${host}.`;
}
