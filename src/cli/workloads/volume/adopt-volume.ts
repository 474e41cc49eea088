/** Implements `volume adopt`. A mistake can give a volume two writers, so the user must confirm by typing a name. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { isUnmounted, untilMounted } from '../../../views/operations/volumes/network-mounts.js';
import { chooseVolume, requireOne } from '../../../views/operations/volumes/volume-reference.js';
import { confirmationNameOf, volumeInUseError } from '../../../views/operations/volumes.js';
import { splitAssignment } from '../../shared/args/arguments.js';
import { confirmByName } from '../../shared/input/confirm.js';
import { type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

interface AdoptFlags extends VolumeFlags {
  readonly id: string;
  readonly 'volume-context'?: readonly string[] | undefined;
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
}

/** Returns the exit status. */
export function adoptVolume(reference: string, flags: AdoptFlags): Promise<number> {
  const providerId = flags.id;
  if (providerId === '') throw invalidFlagError('--id', 'must not be empty');
  const context = flags['volume-context'] && Object.fromEntries(flags['volume-context'].map(parseContextEntry));
  return withVolumeCatalog(flags, async (catalog) => {
    const { console } = catalog.cluster;
    const row = chooseVolume(await catalog.find(reference, { ...DESTRUCTIVE, agent: flags.agent }), reference);
    const { appId, instanceId, name, storage } = row;
    if (appId === undefined || instanceId === undefined || storage?.className === undefined)
      throw new MesoError(
        'REFUSED',
        `cannot adopt a volume for ${row.reference}: only a volume with a class can be replaced`,
        { suggestions: ['mesoctl volume list'] },
      );
    if (row.state === 'in-use') throw volumeInUseError(row);
    const replacedId = storage.providerId === providerId ? undefined : storage.providerId;
    const items = [
      `the machine that last had ${providerId} must be off, or must have unmounted it: two writers corrupt a volume`,
      ...(replacedId === undefined ? [] : [`${replacedId} is replaced, and stays at the provider`]),
    ];
    const prompt = { text: `Use the volume ${providerId} for ${row.reference}?`, items, name: confirmationNameOf(row) };
    const answers = { confirm: flags.confirm, noInput: flags['no-input'] };
    if (!(await confirmByName({ ...prompt, isFinal: false, hasDryRun: false }, answers, console))) return 1;
    await catalog.callServices((services, signal) =>
      services.adoptVolume(instanceId, { name, providerId, context }, signal),
    );
    // This precedes the wait, because the scheduler no longer has the ID if the mount fails.
    if (replacedId !== undefined)
      console.printMessage(`The replaced volume ${replacedId} stays at the provider until you delete it there.`);
    const rows = await untilMounted(
      async () => (await catalog.ofApp(appId)).filter((one) => one.instanceId === instanceId && one.name === name),
      {
        isPending: (one) =>
          isUnmounted(one) || one.storage?.providerId !== providerId || one.storage.isAdopted === true,
        earlierFailureAt: storage.failure?.since,
      },
    );
    const adopted = requireOne(rows, reference);
    console.printMessage(`${adopted.reference} now uses ${providerId}, which is mounted on ${adopted.host}.`);
    if (flags.json)
      await console.print(`${JSON.stringify({ volume: volumeToJson(adopted), replaced_id: replacedId ?? null })}\n`);
    return 0;
  });
}

function parseContextEntry(text: string): readonly [string, string] {
  const [key, value] = splitAssignment(text);
  if (key === '' || value === undefined) throw invalidFlagError('--volume-context', `"${text}" must be KEY=VALUE`);
  return [key, value];
}
