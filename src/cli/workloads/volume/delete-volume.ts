/** Implements `volume delete`. This is irreversible, so the user must confirm by typing a name. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { instanceReference, type VolumeRow, volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { requireOne } from '../../../views/operations/volumes/volume-reference.js';
import {
  deletionUnitOf,
  describeDeletionOutcome,
  isDeletedWith,
  sendVolumeDeletion,
  volumeDeletionPrompt,
  volumeInUseError,
} from '../../../views/operations/volumes.js';
import { confirmByName } from '../../shared/input/confirm.js';
import { type CliVolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

interface DeleteFlags extends VolumeFlags {
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
}

/** Returns the exit status. */
export function deleteVolume(reference: string, flags: DeleteFlags): Promise<number> {
  return withVolumeCatalog(flags, async (catalog) => {
    const { console } = catalog.cluster;
    const { first, rows } = await findDeletable(reference, flags, catalog);
    const { shown, warning, ...question } = volumeDeletionPrompt(first, rows);
    const prompt = { ...question, hasDryRun: false };
    if (!(await confirmByName(prompt, { confirm: flags.confirm, noInput: flags['no-input'] }, console))) return 1;
    // A task may have started on the volume while the prompt was open.
    if (flags.confirm === undefined) await findDeletable(shown, { agent: first.agentId }, catalog);
    await sendVolumeDeletion(first, catalog);
    console.printMessage(
      (first.state === 'lost' && first.storage === undefined) ||
        (first.state === 'orphaned' && first.obstacle === 'absent')
        ? `${shown} is removed from the cluster. If the disk of ${first.host} returns, the volume becomes an orphan.`
        : describeDeletionOutcome(shown, first, rows),
    );
    if (first.framework !== undefined)
      console.printMessage(`Its reservation stays. See: ${sh`mesoctl framework reservations ${first.framework.id}`}`);
    if (warning !== undefined) console.printMessage(warning);
    if (flags.json) await console.print(`${JSON.stringify(rows.map(volumeToJson))}\n`);
    return 0;
  });
}

/** Returns the volumes to delete. Throws unless the reference names exactly one deletion unit that no task uses. */
async function findDeletable(
  reference: string,
  { agent }: Pick<VolumeFlags, 'agent'>,
  catalog: CliVolumeCatalog,
): Promise<{ readonly first: VolumeRow; readonly rows: readonly VolumeRow[] }> {
  const rows = await catalog.find(reference, { ...DESTRUCTIVE, agent });
  const outermost = rows.filter(
    (row) => !row.isPartial || !rows.some((one) => !one.isPartial && isDeletedWith(one, row)),
  );
  const first = requireOne([...new Map(outermost.map((row) => [deletionUnitOf(row), row])).values()], reference);
  if (first.state === 'in-use') throw volumeInUseError(first);
  const siblings = first.appId === undefined ? rows : await catalog.ofApp(first.appId);
  if (siblings.filter((row) => deletionUnitOf(row) === deletionUnitOf(first)).length > outermost.length)
    throw new MesoError(
      'REFUSED',
      `cannot delete ${first.reference} alone: an instance's volumes are deleted together`,
      {
        suggestions: [sh`mesoctl volume delete ${instanceReference(first)}`],
      },
    );
  return {
    first,
    rows: [...outermost, ...siblings.filter((row) => !first.isPartial && row.isPartial && isDeletedWith(first, row))],
  };
}
