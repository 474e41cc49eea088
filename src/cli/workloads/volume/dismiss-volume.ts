/** Implements `volume dismiss`. */

import { volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { sendDismissal } from '../../../views/operations/volumes/dismissal.js';
import { requireOne } from '../../../views/operations/volumes/volume-reference.js';
import { type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

export function dismissVolume(reference: string, flags: VolumeFlags): Promise<void> {
  return withVolumeCatalog(flags, async (catalog) => {
    const { console } = catalog.cluster;
    const matches = await catalog.find(reference, { ...NON_DESTRUCTIVE, agent: flags.agent });
    const affected = matches.filter(({ isLeftBehind }) => isLeftBehind);
    const row = requireOne(affected.length > 0 ? affected : matches, reference);
    console.printMessage(await sendDismissal(row, catalog));
    if (flags.json) await console.print(`${JSON.stringify([volumeToJson({ ...row, isLeftBehind: undefined })])}\n`);
  });
}
