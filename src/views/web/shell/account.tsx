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
export type RequiredPermission = 'own' | 'operate' | 'machines' | 'admin';

/** Returns why the user lacks a permission. Empty if the user has it, or if only the master can decide. */
export function usePermissionDeniedReason(permission: RequiredPermission = 'operate'): string {
  const session = useSession();
  if (permission === 'own') return '';
  const identity = session?.user ?? 'this session';
  if (session?.level === 'view' || (session?.level === 'deploy' && permission !== 'operate'))
    return `Permission denied for ${identity}: requires level ${permission === 'admin' ? permission : 'operate'}`;
  if (permission === 'machines' && session?.roles !== undefined)
    return `Permission denied for ${identity}: the account is limited to roles ${session.roles.join(', ')}`;
  return permission === 'admin' && session?.level === 'operate'
    ? `Permission denied for ${identity}: requires level admin`
    : '';
}

/** Hides its children from accounts that may only view. */
export function ForOperators({ children }: { readonly children: ReactNode }): ReactNode {
  return usePermissionDeniedReason() === '' && children;
}
