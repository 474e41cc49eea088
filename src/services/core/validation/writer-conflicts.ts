/** Refuses a change that lets two apps write to one driver volume, if either protects it. Pure. */

import { writtenDriverVolumesOf } from '../../spec/app-traits.js';
import { listWritingInstances } from '../decisions/driver-writers.js';
import type { ServicesView } from '../model/view.js';
import type { AppChange } from '../protocol/protocol.js';

/** Returns an error message, or undefined. An app that the request deletes is ignored, because it stops first. */
export function findWriterConflict(view: ServicesView, changes: readonly AppChange[]): string | undefined {
  const writing = changes.flatMap(({ spec }) => (spec?.instances && writtenDriverVolumesOf(spec).length ? spec : []));
  if (writing.length === 0) return undefined;
  const changed = new Map(changes.map(({ id, spec }) => [id, spec]));
  const others = [...new Set([...view.apps.keys(), ...changed.keys()])].flatMap((id) => {
    const spec = changed.has(id) ? changed.get(id) : view.apps.get(id)?.spec;
    return spec ? writtenDriverVolumesOf(spec).map((volume) => ({ spec, volume })) : [];
  });
  for (const spec of writing)
    for (const own of writtenDriverVolumesOf(spec)) {
      const other = others.find(
        ({ spec: { id, instances }, volume }) =>
          id !== spec.id &&
          volume.id === own.id &&
          (own.protect === true || volume.protect === true) &&
          (instances > 0 || listWritingInstances(view, id, own).length > 0),
      )?.spec;
      if (other === undefined) continue;
      const name = other.role === spec.role ? other.id : 'an app of another role';
      if (own.accessMode !== undefined)
        return `cannot deploy ${spec.id}: ${name} also uses the CSI volume ${own.name}, and its access mode forbids a second task. First stop that app, and wait until its task has ended`;
      return `cannot deploy ${spec.id}: the volume ${own.name} is protected, and ${name} also writes to it. Mount it read-only in one of them, or first stop that app and wait until its task has ended`;
    }
  return undefined;
}
