/** The part of the web UI protocol (`protocol.ts`) for the editor of apps and jobs. Types only. */

export type DefinitionKind = 'app' | 'job';

export type DefinitionRequest =
  { readonly ask: 'definition'; readonly kind: DefinitionKind; readonly id: string } | DeployRequest;

export interface DefinitionResponses {
  readonly definition: StoredDefinition;
  readonly deploy: DeployResult;
}

export interface StoredDefinition {
  readonly id: string;
  readonly text: string;
  /** A digest of `text`. Unlike an app's version, it does not change with a restart. */
  readonly revision: string;
}

export interface DeployRequest {
  readonly ask: 'deploy';
  readonly kind: DefinitionKind;
  readonly text: string;
  /** The definition from which the edit started. Undefined for a new app or job. */
  readonly base?: Omit<StoredDefinition, 'text'> | undefined;
  readonly isDryRun: boolean;
  readonly force: boolean;
  /** Whether a new job also gets its first run, as with `job run`. */
  readonly startsRun?: boolean | undefined;
}

export type DeployResult =
  | DeployPreview
  /** The definition is no longer the request's `base`, so nothing was changed. */
  | { readonly outcome: 'conflict'; readonly current: StoredDefinition };

export interface DeployPreview {
  readonly outcome: 'planned' | 'applied' | 'unchanged';
  readonly id: string;
  /** The line that `app deploy --dry-run` prints. */
  readonly summary: string;
  readonly warnings: readonly string[];
  readonly diff: readonly string[];
  /** Whether a deployment is in progress, so that the change needs `force`. */
  readonly isLocked: boolean;
}
