/** What the user has entered in the project editor, and the request and command that follow from it. Pure. */
import { shellCommand } from '../../../../base/text/shell-word.js';
import type { DeployProjectOptions, ProjectInput, StoredProject } from '../../projects-protocol.js';

/** It is kept only in memory, because both `env` and the texts can contain passwords. */
export interface DeployDraft extends DeployProjectOptions {
  /** The edited definition of an existing project. */
  readonly definition: string;
  readonly compose: string;
  readonly env: string;
  readonly name: string;
  readonly role: string;
  readonly profiles: string;
}

export type DraftChange = (changes: Partial<DeployDraft>) => void;

export function createDraft(stored: StoredProject | undefined): DeployDraft {
  const texts = { definition: stored?.text ?? '', compose: '', env: '', name: '', role: '', profiles: '' };
  return { ...texts, force: false, prune: false, pull: false };
}

export function toInput(draft: DeployDraft, stored: StoredProject | undefined, isCompose: boolean): ProjectInput {
  if (!isCompose) return { text: draft.definition, env: '' };
  return {
    text: draft.compose,
    env: draft.env,
    name: stored?.composeName ?? (draft.name.trim() || undefined),
    role: draft.role.trim() || undefined,
    profiles: draft.profiles.match(/[^\s,]+/g) ?? undefined,
  };
}

/** Returns the command that deploys the text once it has been saved to a file. */
export function deployCommand(
  { name, profiles = [], role, text }: ProjectInput,
  options: DeployProjectOptions,
): string {
  const flag = (key: string, value: string | undefined) => (value === undefined ? [] : [`--${key}`, value]);
  const composeFlags = [
    ...flag('project', name),
    ...flag('role', role),
    ...profiles.flatMap((one) => flag('profile', one)),
  ];
  const isDocument = /^kind: *["']?project\b/m.test(text);
  return shellCommand([
    ...['mesoctl', 'project', 'deploy', '-f'],
    ...(isDocument ? ['project.yaml'] : ['compose.yaml', ...composeFlags]),
    ...(['prune', 'pull', 'force'] as const).flatMap((key) => (options[key] ? `--${key}` : [])),
    ...(options.accept_data_risk ? ['--accept-data-risk'] : []),
  ]);
}
