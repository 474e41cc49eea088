/** The part of the web UI protocol (`protocol.ts`) that changes projects. Types only. */
import type { PlanLine } from '../fields/services/plan-lines.js';
import type { ProjectChange, ProjectRollback } from '../fields/services/service-rows.js';

export type ProjectRequest =
  | { readonly ask: 'projectDefinition'; readonly project: string }
  | DeployProjectRequest
  | { readonly ask: 'changeProject'; readonly project: string; readonly change: ProjectChange }
  | { readonly ask: 'planProjectRollback'; readonly project: string; readonly change: ProjectRollback }
  | { readonly ask: 'planProjectDeletion'; readonly project: string }
  | DeleteProjectRequest;

export interface ProjectResponses {
  readonly projectDefinition: StoredProject;
  readonly deployProject: DeployProjectResult;
  readonly changeProject: { readonly warnings: readonly string[] };
  readonly planProjectRollback: { readonly lines: readonly PlanLine[] };
  readonly planProjectDeletion: DeletionPreview;
  readonly deleteProject: { readonly messages: readonly string[] };
}

export interface StoredProject {
  readonly name: string;
  /** The definition of the latest release, as YAML. */
  readonly text: string;
  /** A digest of `text`. Unlike the release number, it does not change with a restart. */
  readonly revision: string;
  /** The value of `--project` with which a Compose file updates this project. */
  readonly composeName: string;
  /** The ways in which `text` differs from what runs. */
  readonly cautions: readonly string[];
}

export interface ProjectInput {
  /** A Compose file or a project document. */
  readonly text: string;
  /** The text of `.env`. The browser must not store it. */
  readonly env: string;
  readonly name?: string | undefined;
  readonly role?: string | undefined;
  readonly profiles?: readonly string[] | undefined;
}

/** The flags of `project deploy` with the same names. */
export type DeployProjectOptions = Readonly<Record<'force' | 'prune' | 'pull', boolean>> & {
  readonly accept_data_risk?: boolean | undefined;
};

export interface DeployProjectRequest {
  readonly ask: 'deployProject';
  readonly input: ProjectInput;
  readonly options: DeployProjectOptions;
  /** The definition from which the edit started. Undefined on the page for a new project. */
  readonly base?: Pick<StoredProject, 'name' | 'revision'> | undefined;
  /** The `digest` of the plan that the user has confirmed. Without it, the request only plans. */
  readonly reviewed?: string | undefined;
}

export type DeployProjectResult =
  | ProjectPreview
  /** The definition is no longer the request's `base`, so nothing was changed. */
  | { readonly outcome: 'conflict'; readonly current: StoredProject };

export interface ProjectPreview {
  /** `outdated` means that the reviewed plan no longer applies, so nothing was changed. The preview has the new plan. */
  readonly outcome: 'planned' | 'unchanged' | 'outdated' | 'applied';
  readonly name: string;
  /** Undefined for the built-in scheduler's own role. */
  readonly role: string | undefined;
  readonly release: number;
  readonly isUpdate: boolean;
  /** Whether the project has services that the text lacks, and that only `prune` removes. */
  readonly hasLeftOvers: boolean;
  /** The lines that `project deploy --dry-run` prints. */
  readonly lines: readonly PlanLine[];
  /** The changes to the stored definition. Empty for a new project. */
  readonly diff: readonly string[];
  /** The HTTP routes of the services. */
  readonly urls: readonly string[];
  /** Identifies the plan and the release on which it is based. It is not derived from any secret's value. */
  readonly digest: string;
}

export interface DeletionPreview {
  readonly services: readonly string[];
  /** The volumes and secrets, which only `volumes` deletes. */
  readonly data: readonly string[];
  /** The names of the secrets in `data`. */
  readonly secrets: readonly string[];
  /** The secret that gives access to the project's backups. Undefined if it makes none. */
  readonly backupSecret: string | undefined;
  readonly digest: string;
}

export interface DeleteProjectRequest {
  readonly ask: 'deleteProject';
  readonly project: string;
  readonly volumes: boolean;
  /** The `digest` of the preview that the user has confirmed. */
  readonly reviewed: string;
}
