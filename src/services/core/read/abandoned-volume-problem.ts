/** Reports an app that runs on an empty or an earlier volume in place of the one that it last wrote. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { App } from '../../records/apps.js';
import type { ServiceProblem } from '../../records/problems.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { findService } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import { findMountOf, formatVolumeName, hasStartedWithout, listAbandonedVolumes } from '../state/abandoned-volumes.js';

export function diagnoseAbandonedVolume(view: ServicesView, { spec: { id } }: App) {
  const name = projectNameOf(id) ?? '';
  const project = view.projects.get(name);
  if (!project?.[0].abandonedVolumes?.some(({ used }) => used.appId === id)) return undefined;
  const found = listAbandonedVolumes(view, project).find(
    (one) => one.used.appId === id && hasStartedWithout(project, one),
  );
  if (found === undefined) return undefined;
  const [left, used] = [formatVolumeName(found.left), formatVolumeName(found.used)];
  const target = project.find(({ plan, state }) => {
    const spec = findService(plan.spec, found.left.appId)?.spec;
    return state === 'succeeded' && findMountOf(spec, found.left) && !findMountOf(spec, found.used);
  });
  const back = target ? sh`mesoctl project rollback ${name} ${String(target.number)} --accept-data-risk` : undefined;
  // A driver volume has no copy to dismiss. The deployment is not listed, because it would undo the rollback before it.
  const dismiss = found.left.kind === 'driver volume' ? undefined : sh`mesoctl volume dismiss ${left}`;
  const keep = dismiss ? `run the ${back ? 'second ' : ''}command` : 'deploy the current file with --accept-data-risk';
  const text = `To return to ${left}, ${back ? 'roll back' : 'deploy the file that mounts it'}. The writes since then stay only in ${used}. To keep using ${used}, ${keep}.`;
  return {
    code: 'volume-abandoned',
    summary: `runs without its data in ${left}`,
    cause: `a deployment started it on the ${found.wasEmpty ? 'empty' : 'abandoned'} volume ${used}, in place of the volume that it last wrote`,
    since: found.at,
    advice: { text, commands: [back ?? [], dismiss ?? []].flat() },
  } satisfies Partial<ServiceProblem>;
}
