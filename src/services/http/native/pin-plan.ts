/** Pins the images of apps and jobs that are deployed without a project. */
import { canUpdateWithoutRestart } from '../../api/messages/describe-change.js';
import type { PlannedObject } from '../../plan/plan-state.js';
import type { Plan } from '../../plan/planner.js';
import { withPins } from '../../plan/with-pins.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import { selectPins } from '../../spec/image-digests.js';
import type { ApiRequest } from '../api-request.js';
import { type PinOptions, pinImages, type WorkloadToPin } from './pin-images.js';

export async function pinPlan(request: ApiRequest, plan: Plan, options: Omit<PinOptions, 'isProject'>): Promise<Plan> {
  const workloads = plan.objects.map((planned) => toWorkload(request, planned));
  const { digests, warnings } = await pinImages(request, workloads, { ...options, isProject: false });
  const objects = plan.objects.map((planned, i) =>
    // Do not pin a job's image with `pull: always`. Each run expects the newest image, even months after the
    // deployment.
    withPins(
      planned,
      (planned.kind === 'job' ? selectPins(planned.spec.run, digests[i], { omitsAlwaysPulled: true }) : digests[i]) ??
        {},
    ),
  );
  return { ...plan, objects, warnings: [...plan.warnings, ...warnings] };
}

/**
 * Builds the input of `pinImages`. An app that matches its current or last healthy version reuses that version's
 * digests, so that those tasks keep running.
 */
function toWorkload(
  { services: { view } }: ApiRequest,
  { before, change, definition: { at }, kind, spec }: PlannedObject,
): WorkloadToPin {
  if (kind === 'job') return { spec, at, pinned: before?.imageDigests, isUnchanged: change === 'none' };
  const healthy = before && findLastHealthyVersion(view.versionsOf(spec.id));
  const same = [before, healthy].find((app) => app !== undefined && canUpdateWithoutRestart(app.spec, spec));
  const pinned = same === undefined ? { ...healthy?.imageDigests, ...before?.imageDigests } : same.imageDigests;
  return { spec, at, pinned, isUnchanged: same !== undefined };
}
