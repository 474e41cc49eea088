/**
 * GET /mesoctl/v1/image-uses: lists the apps and jobs that use images from `cluster.internal`. The scheduler serves
 * this, because the masters do not know the definitions.
 */
import { isClusterImage } from '../../../wire/cluster-images.js';
import type { ClusterImageUse } from '../../api/reports.js';
import { isRunFinished } from '../../records/jobs.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { type ImageDigests, imagesOf, pinnedName } from '../../spec/image-digests.js';
import type { JobSpec } from '../../spec/job-spec.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { jsonReply, type Reply } from '../reply.js';

interface Definition {
  readonly spec: AppSpec | JobSpec;
  readonly imageDigests?: ImageDigests | undefined;
}

/** Lists the image uses, including those of definitions that a rollback or a retry can start again. */
export async function listImageUses({ permissions, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const uses = new Map<string, ClusterImageUse>();
  const add = ({ imageDigests, spec }: Definition, isCurrent: boolean) => {
    const workload = 'run' in spec ? spec.run : spec;
    for (const { name } of imagesOf(workload)) {
      const image = pinnedName(imageDigests, name);
      if (isClusterImage(name) && permissions.maySee(workload))
        uses.set(`${spec.id} ${image}`, { image, id: spec.id, isCurrent });
    }
  };
  const runs = [...jobs.jobs.keys()].flatMap((id) => jobs.runsOf(id));
  const current = [...view.apps.values(), ...jobs.jobs.values(), ...runs.filter((run) => !isRunFinished(run))];
  const earlier: readonly Definition[] = [
    ...[...view.apps.keys()].flatMap((id) => view.versionsOf(id)),
    ...[...view.archive.values()].flatMap(({ versions }) => versions),
    ...runs,
    ...[...view.projects.values()]
      .flat()
      .flatMap(({ plan }) => [...Object.values(plan.spec.services), ...Object.values(plan.before ?? {})])
      .filter((service) => service !== null),
  ];
  await forEachInTimeSlices(earlier, (definition) => add(definition, false));
  await forEachInTimeSlices(current, (definition) => add(definition, true));
  return jsonReply({ uses: [...uses.values()] });
}
