/** Describes how to copy the data of an app that `app import --await-data` has left stopped. Pure. */

import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { labelOf } from '../../../services/records/reservations.js';
import { instanceIdPrefix } from '../../../services/spec/app-id.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { fixedHostPortsOf, persistentVolumesOf } from '../../../services/spec/app-traits.js';
import type { VolumeRow } from '../../../views/fields/services/volume-rows.js';
import { INSTANCE_LABEL } from '../../../wire/app-reservations.js';

/** `instances` is the app's number in the source, and `foreign` has the volumes of other frameworks in this cluster. */
export function describeCopySteps(spec: AppSpec, instances: number, foreign: readonly VolumeRow[]): string {
  const [app, prefix] = [workloadName(spec.id), instanceIdPrefix(spec.id)];
  const names = persistentVolumesOf(spec).map(({ containerPath }) => containerPath);
  // Marathon keeps the volumes of an instance that it has scaled down, so there can be more sets than instances.
  const found = groupByInstance(foreign.filter(({ id }) => id.startsWith(`${prefix}#`)));
  const sets = found.length > 0 ? found : Array.from({ length: Math.max(1, instances) }, () => []);
  const copies = sets.flatMap((rows, index) =>
    names.map((name) => {
      const row = rows.find((one) => one.name === name);
      const file = [prefix, sets.length > 1 && index + 1, names.length > 1 && name].filter(Boolean).join('-');
      const tar = `${file}.tar`;
      const flags = `${index > 0 ? ' --new-instance' : ''}${names.length > 1 && name === names.at(-1) ? ' --finish' : ''}`;
      const directory = `WORK_DIR/volumes/roles/ROLE/${prefix}#${name}#UUID`;
      return {
        exported: row ? sh`mesoctl volume export ${row.id} ${tar}` : sh`ssh OLD_AGENT tar -C ${directory} -c . >${tar}`,
        imported: `${sh`mesoctl volume import ${names.length > 1 ? `${app}:${name}` : app} ${tar} --agent ${row?.host ?? 'AGENT'}`}${flags}`,
      };
    }),
  );
  const ports = found.length > 0 ? fixedHostPortsOf(spec) : [];
  const exports = copies.map(({ exported }) => exported);
  const imports = [
    ...copies.map(({ imported }) => imported),
    sh`mesoctl app scale ${app} ${String(instances || sets.length)}`,
  ];
  // If a command fails, the app must not start on an empty volume.
  const chain = (commands: readonly string[]) => commands.join(' &&\n  ');
  const conflict = `# Marathon keeps port ${ports.join(' and ')} reserved: check the export, then delete ${app} in Marathon.`;
  return [
    `${app} stays stopped until you have copied the data of ${formatCountWithNoun(sets.length, 'instance')}. Scale it to 0 in Marathon, then run:`,
    ...(instances > 0 && sets.length > instances
      ? [`# Marathon runs only ${instances}. Volumes in use come first; omit those of instances that you do not need.`]
      : []),
    ...(ports.length > 0 ? [chain(exports), conflict, chain(imports)] : [chain([...exports, ...imports])]),
  ].join('\n  ');
}

/** Returns the volumes of each instance, starting with those that are in use. */
function groupByInstance(rows: readonly VolumeRow[]): readonly (readonly VolumeRow[])[] {
  const instanceOf = ({ id, resource }: VolumeRow) => (resource && labelOf(resource, INSTANCE_LABEL)) ?? id;
  const instances = new Set([...rows.filter(({ state }) => state === 'in-use'), ...rows].map(instanceOf));
  return Array.from(instances, (instance) => rows.filter((row) => instanceOf(row) === instance));
}
