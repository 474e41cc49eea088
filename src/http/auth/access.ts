/**
 * Access requirements of routes and calls. The types make them mandatory, so no route can be left unguarded.
 *
 * A request is first authenticated by the server according to the route's realm. It is then authorized against its
 * `RequiredPermission`, at the point where the action's object is known.
 */
import { type Action, FULL_VISIBILITY_ACTIONS } from '../../security/rules/actions.js';

/**
 * Authentication realms. `open` ignores credentials. `extension`, for the mesoctl API, requires them whenever
 * `readwrite` does, and otherwise accepts them optionally. `agents` is for the agent link.
 */
export type Realm =
  'open' | 'readonly' | 'readwrite' | 'extension' | 'scheduler' | 'executor' | 'resource-provider' | 'agents';

export type RequiredPermission =
  /** Any caller that the realm accepts. */
  | 'nothing'
  /** Acts on the caller's own framework or executor. Ownership is checked where it is known. */
  | 'own'
  /** Like `own`, and written to the audit log. */
  | 'own-change'
  /** Never rejected; the response is filtered to what the caller may see. */
  | 'filtered'
  /** The route serves several calls, each with its own requirement. */
  | 'by-call'
  /** `action` is authorized before the handler runs. `path` is the endpoint for `get_endpoints`. */
  | { readonly at: 'route'; readonly action: Action; readonly path?: string | undefined }
  /**
   * For responses that cannot be filtered: the caller needs every action on all objects. Checked before the handler
   * runs.
   */
  | { readonly at: 'route'; readonly allOf: readonly Action[] }
  /** Depends on the object, so the handler or the core authorizes it. */
  | { readonly at: 'object'; readonly actions: readonly Action[] };

export interface RouteAccess {
  readonly realm: Realm;
  readonly permission: RequiredPermission;
}

/** The required permission for each call type of an API. */
export type CallPermissions<Type extends string> = Readonly<Record<Type, RequiredPermission>>;

export const PUBLIC_ACCESS: RouteAccess = { realm: 'open', permission: 'nothing' };
export const FILTERED_ACCESS: RouteAccess = { realm: 'readonly', permission: 'filtered' };

export function requiresAction(action: Action): RequiredPermission {
  return { at: 'route', action };
}

/** Returns the access rule for an endpoint that `get_endpoints` ACLs authorize by path. */
export function endpointAclAccess(path: string, realm: Realm = 'readonly'): RouteAccess {
  return { realm, permission: { at: 'route', action: 'get_endpoints', path } };
}

export function requiresOnAllObjects(...allOf: readonly Action[]): RequiredPermission {
  return { at: 'route', allOf };
}

/** Web UI access in a cluster without accounts, where pages show the whole cluster. */
export const UNFILTERED_UI_ACCESS: RouteAccess = {
  realm: 'extension',
  permission: requiresOnAllObjects(...FULL_VISIBILITY_ACTIONS),
};

/** Web UI access in a cluster with accounts, where pages are filtered per user. */
export const FILTERED_UI_ACCESS: RouteAccess = { realm: 'extension', permission: 'filtered' };

export function authorizedPerObject(...actions: readonly Action[]): RequiredPermission {
  return { at: 'object', actions };
}
