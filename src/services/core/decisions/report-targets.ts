/** Reports the reconciler's targets, for `app show` and `why app`. Pure. */
import { withVersionNumbers } from '../../records/app-versions.js';
import type { App, VersionTarget } from '../../records/apps.js';
import type { ServicesView } from '../model/view.js';
import { InstanceIndex } from '../state/instance-index.js';
import { phaseOf } from './phases.js';
import { targetsOf } from './reconcile-app.js';

/**
 * Returns the target of each configuration, the current one first. Omits old ones that neither have nor need a ready
 * instance. Undefined for an `instances: all` app and during deletion.
 */
export function reportTargets(view: ServicesView, app: App, now: number): readonly VersionTarget[] | undefined {
  const { allAgents, id } = app.spec;
  if (allAgents === true || app.isDeleting) return undefined;
  const history = withVersionNumbers(view.versionsOf(id));
  const appOf = (configId: string) => history.find(({ lastConfigChangeAt }) => lastConfigChangeAt === configId);
  const index = new InstanceIndex();
  for (const instance of view.instancesOf(id).values()) index.replace(undefined, instance);
  const isInCrashLoop = index.findCrashLoop(app.lastConfigChangeAt, now) !== undefined;
  const phase = phaseOf({ app, appOf, rollout: view.rolloutOf(id) }, view.secrets, isInCrashLoop);
  const ofCurrent = phase.name === 'canary' ? 'canary' : 'current';
  const ofOld = phase.name === 'moving' ? 'minimum' : 'held';
  return [...targetsOf(phase, index)].toReversed().flatMap(([configId, { launchUpTo: target }]) => {
    const isCurrent = configId === phase.current;
    const ready = index.of(configId).ready.size;
    if (!isCurrent && target + ready === 0) return [];
    return { number: appOf(configId)?.number, target, ready, reason: isCurrent ? ofCurrent : ofOld };
  });
}
