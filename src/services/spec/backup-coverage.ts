/**
 * Decides which mounts `backup` covers. The backup jobs, their problems, the plan's warnings and the scope of the
 * backup commands all derive from `backupMountsOf`. Pure.
 */
import type { AppSpec } from './app-spec.js';
import type { BackupSettings } from './common-spec.js';
import type { JobSpec } from './job-spec.js';
import { holdsData, listMounts } from './mounts.js';
import { serviceNameOf } from './project-spec.js';
import { splitSharedVolume } from './shared-volumes.js';
import type { FieldError } from './spec-errors.js';

export interface BackupMount {
  /** The app such as `shop/db`, or the shared volume such as `shop:data`. Undefined if no backup can cover the mount. */
  readonly app: string | undefined;
  /** The name of the volume, or the path on the agent. */
  readonly name: string;
  /** The path in the container. */
  readonly path: string;
  /** The mount as `SERVICE:PATH`. */
  readonly label: string;
  readonly isExcluded: boolean;
}

type Settings = Pick<BackupSettings, 'exclude'> | undefined;

/** Returns the service's persistent and shared volumes, and its writable host paths and driver volumes. */
export function backupMountsOf(spec: AppSpec | JobSpec, settings: Settings): readonly BackupMount[] {
  return listMounts(spec)
    .filter(holdsData)
    .map(({ kind, name: source, path }) => {
      const shared = kind === 'shared volume' ? source : undefined;
      const app = kind === 'own volume' ? spec.id.slice(1) : shared;
      const name = shared === undefined ? source : splitSharedVolume(shared).name;
      const label = `${serviceNameOf(spec.id).replace(/^\//, '')}:${path}`;
      return { app, name, path, label, isExcluded: [name, label].some((one) => settings?.exclude?.includes(one)) };
    });
}

/** Returns a warning for each writable mount that no backup can cover, unless it is excluded. */
export function warnOfUncoveredMounts(spec: AppSpec | JobSpec, settings: Settings): readonly string[] {
  return (settings === undefined ? [] : backupMountsOf(spec, settings)).flatMap(({ app, isExcluded, label, name }) =>
    app !== undefined || isExcluded
      ? []
      : `the ${name.startsWith('/') ? 'host path' : 'driver volume'} ${name} is not backed up: move its data to a volume, or add "${label}" to backup.exclude`,
  );
}

export function validateBackupExclusions(specs: readonly (AppSpec | JobSpec)[], settings: Settings): FieldError[] {
  return (settings?.exclude ?? []).flatMap((entry, index) => {
    const mounts = specs.flatMap((spec) => backupMountsOf(spec, { exclude: [entry] }));
    const choices = [...new Set(mounts.flatMap(({ label, name }) => [name, label]))].join(', ');
    const why = `"${entry}" matches no volume or writable mount: remove it${choices && `, or write one of ${choices}`}`;
    return mounts.some(({ isExcluded }) => isExcluded) ? [] : { at: ['backup', 'exclude', index], why };
  });
}
