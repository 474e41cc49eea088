/** Builds the definition that a rollback deploys: the old version with some of the current settings. Pure. */

import { mapValues } from '../../../base/map-values.js';
import type { AppSpec } from '../app-spec.js';
import { withBackupOf } from '../configuration.js';
import { selectProtection } from '../mounts.js';
import { volumeClassOf } from '../network-volumes.js';
import type { ProjectSpec } from '../project-spec.js';
import { validateApp } from '../rules/app-rules.js';

type VolumeKeys = Pick<AppSpec, 'volumeClasses' | 'volumeProtection'>;

/**
 * Returns `restored` with the app's current backup settings, `protect` keys and scaling (`instances`, `allAgents`, `autoscale`). If the
 * current count is invalid for `restored`, as for a single-instance app, `restored` keeps its own scaling.
 */
export function toRollbackSpec(
  restored: AppSpec,
  current: Pick<AppSpec, 'allAgents' | 'autoscale' | 'backup' | 'instances'> & VolumeKeys,
): AppSpec {
  const { allAgents, autoscale, instances } = current;
  const spec = withProtectionOf(withBackupOf(restored, current), current);
  const scaled = { ...spec, allAgents, autoscale, instances };
  return validateApp(scaled, [spec.role]).some(({ at }) => at[0] === 'instances') ? spec : scaled;
}

/** Returns a restored project with the current `protect` keys. A rollback to before a key must not end the protection. */
export function withProjectProtectionOf(restored: ProjectSpec, current: ProjectSpec): ProjectSpec {
  const volumes = mapValues(restored.volumes, (volume, name) => {
    const { protect, storageClass } = current.volumes[name] ?? {};
    return protect === volume.protect || (protect ?? storageClass) === undefined ? volume : { ...volume, protect };
  });
  const services = mapValues(restored.services, (service, name) => {
    const now = current.services[name];
    return service.kind === 'app' && now?.kind === 'app'
      ? { ...service, spec: withProtectionOf(service.spec, now.spec) }
      : service;
  });
  return { ...restored, volumes, services };
}

/** A volume with a class is protected by default, so its earlier key is dropped even if it has none now. */
function withProtectionOf(spec: AppSpec, current: VolumeKeys): AppSpec {
  const earlier = Object.entries(spec.volumeProtection ?? {}).filter(([name]) => !volumeClassOf(current, name));
  const protection = { ...Object.fromEntries(earlier), ...current.volumeProtection };
  return (current.volumeProtection ?? current.volumeClasses)
    ? { ...spec, volumeProtection: selectProtection(spec, protection) }
    : spec;
}
