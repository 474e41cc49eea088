/** The canonical project definition, with all defaults filled in. Durations are in seconds and sizes in MB. */
import type { AppSpec } from './app-spec.js';
import type { BackupSettings, PersistentVolume } from './common-spec.js';
import type { ImageDigests } from './image-digests.js';
import type { JobSpec } from './job-spec.js';

export const MAX_SERVICES = 100;
export const MAX_PROJECT_VOLUMES = 50;
/** Marks the apps and jobs that 0.2.0 deployed from a Compose file. Its value is the name of their project. */
export const COMPOSE_PROJECT_LABEL = 'mesoctl.compose.project';
/**
 * Marks a service whose files were converted from Compose with their owners and writability. Without it, a missing
 * `uid` or `writable` may only mean that an earlier release ignored the setting.
 */
export const COMPOSE_FILES_LABEL = 'mesoctl.compose.file-access';
/** The number of leading `args` that belong to a Compose `entrypoint`. A one-off command follows them. */
export const COMPOSE_ENTRYPOINT_LABEL = 'mesoctl.compose.entrypoint-args';
/** The labels that the converter of 0.3.0 did not write. Their absence must not restart a service. */
export const COMPOSE_MARKS = [COMPOSE_FILES_LABEL, COMPOSE_ENTRYPOINT_LABEL];

export interface ProjectSpec {
  /** One segment of an app id, without a dot. */
  readonly name: string;
  readonly role: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The services by name. `needs` has no cycle. */
  readonly services: Readonly<Record<string, ServiceSpec>>;
  readonly volumes: Readonly<Record<string, ProjectVolume>>;
  /**
   * The version of each of the project's secrets. Secret references in `services` include this version, as in
   * `shop/db@3`.
   */
  readonly secrets: Readonly<Record<string, number>>;
  readonly release: ReleaseSettings;
  readonly backup?: BackupSettings | undefined;
}

export type NeedCondition = 'started' | 'ready' | 'succeeded';

export type ServiceSpec = {
  readonly needs: Readonly<Record<string, NeedCondition>>;
  readonly imageDigests?: ImageDigests | undefined;
  /**
   * For a service that 0.2.0 deployed from a Compose file, the native keys in which the running definition still
   * differs from `spec`. They take effect at the service's next change or restart. Never empty.
   */
  readonly deferred?: readonly string[] | undefined;
} & (
  | { readonly kind: 'app'; readonly spec: AppSpec }
  | { readonly kind: 'job'; readonly spec: JobSpec; readonly isIrreversible?: true | undefined }
);

export interface ProjectVolume {
  readonly size: number;
  /** Set if each instance has its own volume. It is then a persistent volume in the service's definition. */
  readonly perInstance?: Pick<PersistentVolume, 'type'> | undefined;
  /** Whether a new volume gets the files that the image has at its mount point. */
  readonly isFilled: boolean;
  /** Whether a rollback may run an older image on data that a newer image has written. */
  readonly allowsRollback: boolean;
  /** True if the data matters, false for a cache, and undefined if the file does not say. */
  readonly protect?: boolean | undefined;
  /** The storage class, if the volume is on network storage. */
  readonly storageClass?: string | undefined;
}

/** Returns the volume's `protect` key, which defaults to true with a class. */
export function effectiveProtectionOf(
  volume: Pick<ProjectVolume, 'protect' | 'storageClass'> = {},
): boolean | undefined {
  return volume.protect ?? (volume.storageClass === undefined ? undefined : true);
}

export interface ReleaseSettings {
  /** How long the services must stay ready. Undefined means the cluster's stability period. */
  readonly stableForSeconds?: number | undefined;
  readonly deadlineSeconds: number;
  readonly onFailure: 'rollback' | 'pause' | 'none';
}

export const DEFAULT_RELEASE_SETTINGS: ReleaseSettings = { deadlineSeconds: 600, onFailure: 'rollback' };

export function serviceIdOf(project: string, service: string, kind: ServiceSpec['kind']): string {
  return kind === 'app' ? `/${project}/${service}` : `${project}.${service}`;
}

/** Returns the name of the project to which an app or job with this id would belong. */
export function projectNameOf(id: string): string | undefined {
  return (id.startsWith('/') ? /^\/([^/]+)\// : /^([^.]+)\./).exec(id)?.[1];
}

export function serviceNameOf(id: string): string {
  return id.replace(/^(\/[^/]+\/|[^.]+\.)/, '');
}

/** Name prefixes of the volumes that stand for a Compose file's local directories and anonymous volumes. */
export const LOCAL_VOLUME_PREFIX = 'local.';
export const ANONYMOUS_VOLUME_PREFIX = 'anonymous.';

/** Whether the file exists only to keep an empty directory in Git. */
export function isGitPlaceholder(path: string): boolean {
  return /\/\.(gitkeep|gitignore|keep)$/.test(path);
}

/** Whether the volume comes from a local directory or an anonymous volume of a Compose file. */
export function isImpliedVolume(name: string): boolean {
  return name.startsWith(LOCAL_VOLUME_PREFIX) || name.startsWith(ANONYMOUS_VOLUME_PREFIX);
}
