/** Rejects the settings that would give a protected driver volume a second writer. Pure. */

import type { AppSpec } from '../app-spec.js';
import { writtenDriverVolumesOf } from '../app-traits.js';
import type { FieldError, FieldPath } from '../spec-errors.js';

/** `app.instances` must be the highest count that autoscaling allows. */
export function* validateSingleWriter(app: AppSpec): Iterable<FieldError> {
  const volume = writtenDriverVolumesOf(app).find(({ protect }) => protect === true);
  if (volume === undefined) return;
  const conflict = (at: FieldPath, setting: string, fix: string): FieldError => ({
    at,
    why:
      volume.accessMode === undefined
        ? `${setting} would give the protected volume ${volume.name} a second writer: ${fix}, or set "protect: false"`
        : `${setting} would let two tasks use the CSI volume ${volume.name}, which its access mode ${volume.accessMode} forbids: ${fix}`,
  });
  const { maximumOverCapacity, minimumHealthCapacity } = app.upgradeStrategy;
  const readOnly = volume.accessMode?.startsWith('SINGLE_NODE') ? '' : ', mount the volume read-only';
  if (app.instances > 1 || app.allAgents === true)
    yield conflict(['instances'], 'more than one instance', `run one${readOnly}`);
  if (maximumOverCapacity > 0 || minimumHealthCapacity === 1) {
    const at = ['upgradeStrategy', maximumOverCapacity > 0 ? 'maximumOverCapacity' : 'minimumHealthCapacity'];
    const setting = 'an update that starts the new task first';
    yield {
      ...conflict(at, setting, 'set both capacities to 0'),
      native: conflict(at, setting, 'use "rollout: {min_ready: 0%, max_extra: 0%}"').why,
    };
  }
  if ((app.rollout?.canary ?? 0) > 0) yield conflict(['rollout', 'canary'], 'a canary', 'remove it');
  // The default of 0 seconds is accepted, because it is stored with every app that does not set the key.
  if (app.unreachableStrategy !== 'disabled' && app.unreachableStrategy.expungeAfterSeconds > 0)
    yield conflict(['unreachableStrategy'], 'replacing an unreachable instance', 'remove this key');
}
