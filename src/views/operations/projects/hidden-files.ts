/** Finds the data that a release's new files would hide in the volumes of local directories. */
import { getErrorMessage } from '../../../base/error.js';
import type { ProjectChangeResponse } from '../../../services/api/changes.js';
import type { AppDocument, ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { LOCAL_VOLUME_PREFIX } from '../../../services/spec/project-spec.js';
import { type PlanLine, warningLine } from '../../fields/services/plan-lines.js';
import { toVolumeRows } from '../../fields/services/volume-rows.js';
import { AgentVolumes } from '../volumes/agent-volumes.js';
import type { VolumeCatalog } from '../volumes/volume-catalog.js';
import { isCurrent } from '../volumes/volume-reference.js';

/** Returns a warning for each new file that hides data. That loses nothing, because the data stays in the volume. */
export async function warnOfHiddenFiles(
  plan: ProjectChangeResponse,
  document: ProjectDocument | undefined,
  catalog: VolumeCatalog,
): Promise<readonly PlanLine[]> {
  const added = plan.services.flatMap(({ files, name: service }) => {
    const { volumes = {} } = (document?.services?.[service] ?? {}) as AppDocument;
    const innermostFirst = Object.entries(volumes).sort(([a], [b]) => b.length - a.length);
    return files.flatMap(({ change, path }) => {
      const [target = '', mount] = innermostFirst.find(([one]) => path.startsWith(`${one}/`)) ?? [];
      const volume = typeof mount === 'object' ? mount.name : mount;
      const isCandidate = change === 'create' && volume?.startsWith(LOCAL_VOLUME_PREFIX);
      return isCandidate ? { service, path, volume, inside: path.slice(target.length + 1) } : [];
    });
  });
  if (added.length === 0) return [];
  const report = await catalog.callServices((services, signal) => services.volumes(signal));
  const warnings: string[] = [];
  for (const row of toVolumeRows(report.volumes).filter(isCurrent)) {
    const files = added.filter(
      ({ service, volume }) =>
        row.appId === `/${plan.name}:${volume}` || (row.appId === `/${plan.name}/${service}` && row.name === volume),
    );
    if (files.length === 0) continue;
    const hiding: typeof files = [];
    try {
      const agent = await AgentVolumes.of(row, catalog);
      for (const file of files) if (await agent.hasData(row, file.inside)) hiding.push(file);
    } catch (error) {
      warnings.push(
        `the new files may hide data in ${row.reference}, which its agent cannot check: ${getErrorMessage(error)}`,
      );
    }
    const paths = [...new Set(hiding.map(({ path }) => path))].join(', ');
    if (hiding.length > 0)
      warnings.push(
        `a read-only copy would hide the data that ${row.reference} has at ${paths}. The data stays in the volume. To use it, deploy without that local file.`,
      );
  }
  return warnings.map(warningLine);
}
