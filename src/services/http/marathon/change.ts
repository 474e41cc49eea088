/**
 * Submits a change to the core with optimistic concurrency. If a concurrent change has made it stale, it is recomputed,
 * up to a retry limit.
 */

import { MesoError } from '../../../base/error.js';
import { LOCKED_MESSAGE } from '../../core/changes.js';
import type { Answer, Change } from '../../core/protocol.js';
import type { ServicesView } from '../../core/view.js';
import type { ApiRequest } from '../api-request.js';
import { isRefusal, json, Refusal, type Reply } from '../reply.js';
import { withWarnings } from '../warning-header.js';

const MAX_TURNS = 10;

export type Settled = Exclude<Answer, { readonly type: 'stale' }>;

export async function change(
  request: ApiRequest,
  plan: (view: ServicesView) => Change | Refusal,
  write: (answer: Settled) => Reply = replyTo,
): Promise<Reply> {
  for (let turn = 0; turn < MAX_TURNS; turn++) {
    request.warnings = [];
    const planned = plan(request.services.view);
    if (isRefusal(planned)) return planned;
    const answer = request.authorize(planned) ?? (await ask(request, planned));
    if (isRefusal(answer)) return answer;
    if (answer.type === 'refused') return write({ ...answer, message: request.withoutHiddenIds(answer.message) });
    if (answer.type !== 'stale') return withWarnings(write(answer), request.warnings);
  }
  return new Refusal(503, 'Others change the same apps all the time: try again');
}

async function ask({ note, onAccepted, services }: ApiRequest, planned: Change): Promise<Answer | Refusal> {
  try {
    return await services.ask(planned, note, onAccepted);
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return new Refusal(503, error.message);
  }
}

export function replyTo(answer: Settled): Reply {
  switch (answer.type) {
    case 'deployed':
      return json(
        { version: answer.version, deploymentId: answer.deploymentId },
        { headers: deploymentHeader(answer) },
      );
    case 'done':
    case 'planned':
      return json({});
    case 'locked':
      return new Refusal(409, LOCKED_MESSAGE, { deployments: answer.deployments.map((id) => ({ id })) });
    case 'unknown':
      return new Refusal(404, answer.what);
    case 'refused':
      return new Refusal(answer.status, answer.message);
  }
}

export function deploymentHeader({ deploymentId }: { readonly deploymentId: string }): Record<string, string> {
  return { 'Marathon-Deployment-Id': deploymentId };
}
