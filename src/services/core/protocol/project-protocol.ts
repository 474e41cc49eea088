/** The requests that change a project, and their results. */
import type { Release, ReleasePlan } from '../../records/projects.js';
import type { ProjectSpec } from '../../spec/project-spec.js';

export type ProjectChange = {
  readonly type: 'project';
  readonly name: string;
  /** The number of the latest release that the caller saw, or null for no project. A mismatch gives `stale`. */
  readonly basedOn: number | null;
  /**
   * Allows the change to supersede an active release even if it is not failing, and to take over existing apps and jobs
   * whose ids match the project's services.
   */
  readonly force: boolean;
} & (
  | {
      readonly action: 'deploy';
      readonly spec: ProjectSpec;
      /** The services to remove, which must not appear in `spec`. Their data is kept. */
      readonly prune: readonly string[];
      /** Creates the volumes and definitions, and starts nothing. */
      readonly isStopped?: boolean | undefined;
      readonly acceptsDataRisk?: boolean | undefined;
      readonly isDryRun?: boolean | undefined;
    }
  | {
      readonly action: 'rollback';
      readonly release?: number | undefined;
      readonly acceptsDataRisk: boolean;
      readonly keepsSecrets?: boolean | undefined;
      readonly isDryRun?: boolean | undefined;
    }
  | { readonly action: 'restart' | 'stop' | 'start' | 'promote' | 'abort' }
  | { readonly action: 'delete'; readonly deletesVolumes: boolean }
);

/**
 * The release that the caller should wait for. `isNew` is false if the request created no release, for example because
 * it repeats the active one or changes nothing. The release of a dry run is not stored.
 */
export type ProjectChangeResult = {
  readonly type: 'release';
  readonly release: Release;
  readonly isNew: boolean;
  readonly warnings?: readonly string[];
};

export type ProjectRecord =
  | { readonly kind: 'release'; readonly id: string; readonly release: Omit<Release, 'plan'> }
  | { readonly kind: 'release-plan'; readonly id: string; readonly plan: ReleasePlan };
