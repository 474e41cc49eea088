/** Maps access to a persistent volume to the actions of the shared rules. The volume's role is the object. */
import type { Exchange } from '../../../http/exchange.js';
import type { Action } from '../../../security/rules/actions.js';

/** The actions that each kind of access requires. `replace` is an import that may delete files. */
export const VOLUME_ACTIONS = {
  view: ['view_roles'],
  export: ['access_sandboxes'],
  import: ['access_sandboxes', 'create_volumes', 'import_volumes'],
  replace: ['access_sandboxes', 'create_volumes', 'import_volumes', 'destroy_volumes'],
} as const satisfies Readonly<Record<string, readonly Action[]>>;

export type VolumeAccess = keyof typeof VOLUME_ACTIONS;

/** Returns the first action that the caller lacks. `creator` is the principal that created the volume. */
export function findDeniedVolumeAction(
  exchange: Pick<Exchange, 'approves'>,
  access: VolumeAccess,
  { creator = '', role }: { readonly role: string; readonly creator?: string | undefined },
): Action | undefined {
  // `access_sandboxes` is checked without a Unix user, so it matches only --acls rules that cover all users. The
  // volume's user is known only from the disk, so the transfer checks it later.
  const values: Partial<Record<Action, string>> = { view_roles: role, create_volumes: role, destroy_volumes: creator };
  return VOLUME_ACTIONS[access].find(
    (action) => !exchange.approves(action, { value: values[action], owner: creator, roles: [role], users: [] }),
  );
}

/** Whether an import may create setuid files, which amounts to running code as any user. */
export function mayImportSetuid(
  exchange: Pick<Exchange, 'approves'>,
  role: string,
  masterForbidsRoot: boolean,
): boolean {
  const actions = ['run_tasks', 'launch_nested_container_sessions_as_user'] as const;
  return !masterForbidsRoot && actions.every((action) => exchange.approves(action, { value: 'root', roles: [role] }));
}
