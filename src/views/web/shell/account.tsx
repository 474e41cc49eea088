/** Session hooks and the sign-out button. The button is hidden on clusters without authentication. */
import { type ReactNode, useSyncExternalStore } from 'react';
import { currentSession, type Session, signOut, watchSession } from '../live/session.js';

export function useSession(): Session | undefined {
  return useSyncExternalStore(watchSession, currentSession, () => undefined);
}

export function AccountControls({ className }: { readonly className: string }) {
  const session = useSession();
  if (session === undefined) return null;
  const { level, user } = session;
  const identity = user ?? 'local root';
  return (
    <button
      type="button"
      className={className}
      title={`Signed in as ${identity}${level === undefined ? '' : ` (${level})`}`}
      onClick={() => void signOut()}
    >
      Sign out {identity}
    </button>
  );
}

/**
 * The permission that a change requires. `machines` means level `operate` on an account without role restrictions,
 * because machines belong to no role. `own` is for changes that any account may make to itself.
 */
export type RequiredPermission = 'own' | 'deploy' | 'operate' | 'machines' | 'admin';

const REQUIRED_LEVELS = { deploy: 'deploy or operate', operate: 'operate', machines: 'operate', admin: 'admin' };

/** Returns why the user lacks a permission. Empty if the user has it, or if only the master can decide. */
export function usePermissionDeniedReason(permission: RequiredPermission = 'deploy'): string {
  const session = useSession();
  if (permission === 'own') return '';
  const identity = session?.user ?? 'this session';
  if (session?.level === 'view' || (session?.level === 'deploy' && permission !== 'deploy'))
    return `Permission denied for ${identity}: requires level ${REQUIRED_LEVELS[permission]}`;
  if (permission === 'machines' && session?.roles !== undefined)
    return `Permission denied for ${identity}: the account is limited to roles ${session.roles.join(', ')}`;
  return permission === 'admin' && session?.level === 'operate'
    ? `Permission denied for ${identity}: requires level admin`
    : '';
}

interface ForOperatorsProps {
  readonly permission?: RequiredPermission;
  readonly children: ReactNode;
}

/** Hides its children from accounts that lack the permission. By default, those are the accounts that may only view. */
export function ForOperators({ permission, children }: ForOperatorsProps): ReactNode {
  return usePermissionDeniedReason(permission) === '' && children;
}
