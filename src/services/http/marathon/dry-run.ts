/** What a change of a tree would do, step by step, as its deployment would say it. Nothing happens. */
import { isRejection } from '../../../base/rejection.js';
import type { AppOutcome } from '../../core/change-app.js';
import { isSame, needsNewTasks } from '../../core/configuration.js';
import { Dependencies } from '../../core/dependencies.js';
import { stepsOf } from '../../core/deployments.js';
import { isPodIn, writeStep } from '../../core/pod-actions.js';
import type { AppChange } from '../../core/protocol.js';
import type { ServicesView } from '../../core/view.js';
import { giveServicePorts } from '../../placement/service-ports.js';
import type { ApiRequest } from '../api-request.js';
import { json, Refusal, type Reply } from '../reply.js';

export function dryRun(changes: readonly AppChange[], request: ApiRequest): Reply {
  const { view } = request.services;
  const wanted = new Map(changes.map(({ id, spec }) => [id, spec]));
  const needs = new Dependencies({
    spec: (id) => (wanted.has(id) ? (wanted.get(id) ?? undefined) : view.apps.get(id)?.spec),
    appIds: () => new Set([...view.apps.keys(), ...wanted.keys()]),
    group: (id) => view.groups.get(id),
  });
  const depths = new Map<string, number>();
  for (const { id } of changes) {
    const depth = needs.depthOf(id);
    if (typeof depth === 'string') return new Refusal(422, request.withoutHiddenIds(depth));
    depths.set(id, depth);
  }
  const outcomes = changes.flatMap((change) => outcomeOf(change, view) ?? []);
  const isPod = isPodIn(view, { original: {} });
  return json({ steps: stepsOf(outcomes, depths).map((step) => writeStep(step, isPod)) });
}

function outcomeOf({ id, spec }: AppChange, view: ServicesView): AppOutcome | undefined {
  const app = view.apps.get(id);
  const before = app?.isDeleting === true ? undefined : app?.spec;
  if (spec === null) return before && { appId: id, isNew: false, action: 'StopApplication' };
  if (before === undefined) return { appId: id, isNew: true, action: 'ScaleApplication' };
  // A service port that the request leaves open keeps its number. Which number a new one gets does not matter here.
  const given = giveServicePorts(spec, before, new Set(), { next: () => 0 });
  const after = isRejection(given) ? spec : given;
  if (isSame(before, after)) return undefined;
  if (needsNewTasks(before, after) && spec.instances > 0)
    return { appId: id, isNew: false, action: 'RestartApplication' };
  return { appId: id, isNew: false, action: before.instances === spec.instances ? undefined : 'ScaleApplication' };
}
