/** A project's role and definition, as `top` and the web UI show them. Pure. */
import { stringify } from '../../../base/text/yaml.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import { withImageCheckKey } from '../../../services/formats/native/image-check.js';
import { DEFAULT_RESIDENT_ROLE } from '../../../services/spec/rules/resident-rules.js';

/** Returns undefined for the built-in scheduler's own role, which a project gets if its user names none. */
export function chosenRoleOf(role: string): string | undefined {
  return role === DEFAULT_RESIDENT_ROLE ? undefined : role;
}

/** Removes the built-in scheduler's own role from one of its sentences, for display. */
export function withoutDefaultRole(message: string): string {
  return message.replace(` for role ${DEFAULT_RESIDENT_ROLE}.`, '.');
}

/** Prints the definition as YAML. A document without a role keeps the role of the deployed project. */
export function printProjectDefinition({ definition, role }: ProjectResource): string {
  return stringify(withImageCheckKey({ ...definition, role: chosenRoleOf(role) }), { lineWidth: 0 });
}
