/**
 * The browser's sign-in session and access state. The master sets an HttpOnly cookie, but browsers also send that to
 * the web servers of tasks. The cookie is therefore valid only together with a key that only this origin can read.
 *
 * On a cluster without authentication there is no session, and none of these requests are made.
 */

import type { SsoRequest } from '../../../wire/sso-protocol.js';
import { PATH_PREFIX } from './path-prefix.js';

export interface Session {
  readonly key: string;
  /** The user's name. Null for a user without one, such as root on the master's host. */
  readonly user?: string | null;
  /** The account's access level. Undefined if only ACLs determine the user's permissions. */
  readonly level?: string;
  /** The roles to which the account is restricted. Undefined if it is unrestricted. */
  readonly roles?: readonly string[];
}

export type UiAccessState =
  | { readonly kind: 'open' }
  /** Sign-in is required. `hasEnded` is true if a previous session has expired. `error` reports a failed sign-out. */
  | { readonly kind: 'signed-out'; readonly hasEnded: boolean; readonly error?: string }
  /** The user is authenticated but is not authorized to use the UI. */
  | { readonly kind: 'forbidden'; readonly user: string };

/** Sign-in credentials: a user name and password, a token, a one-time code, or a provider's response. */
export type SignInCredentials =
  | { readonly user: string; readonly password: string }
  | { readonly token: string }
  | { readonly code: string }
  | Extract<SsoRequest, { step: 'finish' }>;

const API = `${PATH_PREFIX}/api/mesoctl/v1`;
const STORAGE_KEY = `mesoctl-session${PATH_PREFIX}`;

let session = loadSession();
let accessState: UiAccessState = { kind: 'open' };
const watchers = new Set<() => void>();

export function currentSession(): Session | undefined {
  return session;
}

export function currentAccessState(): UiAccessState {
  return accessState;
}

/** Calls `onChange` whenever the session or the access state changes. Returns an unsubscribe function. */
export function watchSession(onChange: () => void): () => void {
  watchers.add(onChange);
  return () => watchers.delete(onChange);
}

/** Returns the session key header. It is sent even if empty, which suppresses the browser's own password dialog. */
export function sessionKeyHeaders(): Readonly<Record<string, string>> {
  return { 'Mesoctl-Key': session?.key ?? '' };
}

/**
 * Requests a one-time token for a WebSocket or a download, neither of which can carry custom headers. Resolves to
 * undefined if no token is needed or access is denied; `currentAccessState` distinguishes the two.
 */
export async function fetchOneTimeToken(): Promise<string | undefined> {
  const requestSession = session;
  const response = await fetch(`${API}/pass`, { method: 'POST', headers: sessionKeyHeaders() });
  const given = response.ok ? ((await response.json()) as { readonly pass: string }) : undefined;
  // The user signed in or out during the request, so the response belongs to the wrong session.
  if (session !== requestSession) return session === undefined ? undefined : fetchOneTimeToken();
  if (given !== undefined) {
    setAccessState({ kind: 'open' });
    return given.pass;
  }
  if (response.status === 401) {
    const code = takeCode();
    if (code !== undefined && (await signIn({ code })) === '') return fetchOneTimeToken();
    const hasEnded = session !== undefined;
    storeSession(undefined);
    setAccessState({ kind: 'signed-out', hasEnded });
  } else if (response.status === 403) setAccessState({ kind: 'forbidden', user: session?.user ?? '' });
  return undefined;
}

/** Signs in. Resolves to an error message, or to an empty string on success. */
export async function signIn(credentials: SignInCredentials): Promise<string> {
  try {
    const response = await fetch(`${API}/${'step' in credentials ? 'sso' : 'login'}`, {
      method: 'POST',
      body: JSON.stringify(credentials),
    });
    if (!response.ok) return await response.text();
    storeSession((await response.json()) as Session);
    setAccessState({ kind: 'open' });
    return '';
  } catch {
    return 'The master is not responding.';
  }
}

/** Deletes the session key even if the master does not respond, so that the next user of this browser cannot use it. */
export async function signOut(): Promise<void> {
  const response = await fetch(`${API}/logout`, { method: 'POST', headers: sessionKeyHeaders() }).catch(
    () => undefined,
  );
  storeSession(undefined);
  const error =
    response?.ok === true
      ? ''
      : 'This tab is signed out, but the master did not confirm that the session has ended. Close your other tabs of this cluster.';
  setAccessState({ kind: 'signed-out', hasEnded: false, error });
}

/** Consumes the one-time sign-in code that `mesoctl ui` puts in the URL fragment, which is never sent to a server. */
function takeCode(): string | undefined {
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (code === null) return undefined;
  history.replaceState(null, '', location.pathname + location.search);
  return code;
}

/** Uses `window`, because this module also loads in Node, whose own `localStorage` prints a warning. */
function loadSession(): Session | undefined {
  try {
    return (JSON.parse(window.localStorage.getItem(STORAGE_KEY) ?? 'null') as Session | null) ?? undefined;
  } catch {
    return undefined;
  }
}

function storeSession(next: Session | undefined): void {
  session = next;
  try {
    if (next === undefined) window.localStorage.removeItem(STORAGE_KEY);
    else window.localStorage.setItem(STORAGE_KEY, JSON.stringify(next));
  } catch {
    // localStorage is unavailable, so the session lasts only until the page is closed.
  }
  for (const onChange of watchers) onChange();
}

function setAccessState(next: UiAccessState): void {
  if (next.kind === accessState.kind && next.kind === 'open') return;
  accessState = next;
  for (const onChange of watchers) onChange();
}
