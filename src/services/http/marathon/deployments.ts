/** Routes that list and cancel running deployments. */

import { createIsPodPredicate, deploymentActionToJson, deploymentStepToJson } from '../../core/events/pod-actions.js';
import type { Deployment } from '../../core/model/records.js';
import type { ServicesView } from '../../core/model/view.js';
import type { ApiRequest } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { ErrorReply, type Reply } from '../reply.js';
import { writeReadinessResults } from './task-json.js';

export async function listDeployments(request: ApiRequest): Promise<Reply> {
  const { view } = request.services;
  const visible = [...view.deployments.values()].filter((one) => isVisible(request, one));
  return { status: 200, body: await toJsonArrayInTimeSlices(visible, (one) => [write(one, view)]) };
}

/** Rolls a deployment back with a new one. With `force`, only stops it. */
export function cancelDeployment(request: ApiRequest, id: string): Promise<Reply> {
  const force = request.flag('force');
  return change(
    request,
    (view) => {
      const deployment = view.deployments.get(id);
      if (deployment === undefined || !isVisible(request, deployment))
        return new ErrorReply(404, `DeploymentPlan ${id} does not exist`);
      return { type: 'cancel', deploymentId: id, force };
    },
    (answer) => (answer.type === 'done' ? { status: 202 } : replyToChangeResult(answer)),
  );
}

function isVisible({ permissions, services }: ApiRequest, { affectedApps, original }: Deployment): boolean {
  return affectedApps.every((id) => {
    const spec = services.view.apps.get(id)?.spec ?? original[id]?.spec;
    return spec === undefined ? permissions.seesAll : permissions.maySee(spec);
  });
}

function write(deployment: Deployment, view: ServicesView): object {
  const { affectedApps, id, step, steps, version } = deployment;
  const isPod = createIsPodPredicate(view, deployment);
  return {
    id,
    version,
    affectedApps: affectedApps.filter((app) => !isPod(app)),
    affectedPods: affectedApps.filter(isPod),
    steps: steps.map((one) => deploymentStepToJson(one, isPod)),
    currentActions: (steps[step] ?? []).map((action) => ({
      ...deploymentActionToJson(action, isPod),
      readinessCheckResults: writeReadinessResults(view, action.app, true),
    })),
    currentStep: Math.min(step + 1, steps.length),
    totalSteps: steps.length,
  };
}
