/** Selects and formats the containers of a pod. */

import { MesoError } from '../../../base/error.js';
import { formatMegabytes, formatScalar, shortImageName, workloadName } from '../../../base/text/format.js';
import type { AppReport, InstanceReport } from '../../../services/api/reports.js';
import { formatContainerTaskId } from '../../../services/records/instance-id.js';
import { findContainerStatus, liveContainerNames } from '../../../services/records/instances.js';
import type { PodSpec } from '../../../services/spec/pod-spec.js';
import { type DetailSection, tableSection } from '../details/details.js';

/** Throws NOT_FOUND if the app has no container called `wanted`. */
export function refuseUnknownContainer({ id, spec }: Pick<AppReport, 'id' | 'spec'>, wanted: string | undefined): void {
  const names = spec.pod?.containers.map(({ name }) => name);
  if (wanted === undefined || names?.includes(wanted) === true) return;
  const has = names === undefined ? 'it is not a pod' : `its containers are ${names.join(', ')}`;
  throw new MesoError('NOT_FOUND', `${workloadName(id)} has no container "${wanted}": ${has}`);
}

/** Returns an instance's task ID. For a pod, `container` selects the task and defaults to the first live container. */
export function instanceTaskId(instance: InstanceReport, container: string | undefined): string {
  const { id: instanceId, incarnation } = instance;
  return formatContainerTaskId({ instanceId, incarnation }, container ?? liveContainerNames(instance)[0]);
}

/** Returns an instance's containers as specified by docs/schemas/app-show.json. */
export function podContainersToJson(instance: InstanceReport) {
  const { ends, place } = instance;
  return (place?.containers ?? []).map((name) => {
    const status = findContainerStatus(instance, name);
    return {
      name,
      task: instanceTaskId(instance, name),
      state: (ends?.find((end) => end.name === name) ?? status)?.state ?? null,
      healthy: status?.isHealthy ?? null,
    };
  });
}

function wordOf(state: string | null): string {
  return state?.slice('TASK_'.length).toLowerCase() ?? 'unreported';
}

/** Formats a table of the pod's containers with their states across all instances, such as `2 running, 1 unhealthy`. */
export function podContainerSection({ containers }: PodSpec, instances: readonly InstanceReport[]): DetailSection {
  const records = instances.flatMap(podContainersToJson);
  const rows = containers.map(({ exec, image, name, resources }) => {
    const counts = new Map<string, number>();
    for (const { healthy, state } of records.filter((record) => record.name === name)) {
      const word = healthy === false && state === 'TASK_RUNNING' ? 'unhealthy' : wordOf(state);
      counts.set(word, (counts.get(word) ?? 0) + 1);
    }
    const states = Array.from(counts, ([word, count]) => `${count} ${word}`).join(', ');
    const command = exec?.command.shell ?? exec?.command.argv?.join(' ');
    const runs = [image && shortImageName(image.id), command].filter(Boolean).join(': ');
    return [name, states, formatScalar(resources.cpus), formatMegabytes(resources.mem), runs.replaceAll(/\s+/g, ' ')];
  });
  return tableSection(
    'Containers',
    ['Name', 'State', { heading: 'CPU', align: 'right' }, { heading: 'Mem', align: 'right' }, 'Command'],
    rows,
  );
}
