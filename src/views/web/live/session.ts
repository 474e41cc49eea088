/**
 * Who this browser is signed in as, and whether its master lets it in. The master gave it a cookie, which scripts cannot read and browsers also
 * show to the web servers of tasks; it counts together with a key, which only pages of this very address can read.
 *
 * In a cluster that is open there is nothing of all this, and nothing is asked.
 */

export interface Session {
  readonly key: string;
  /** null: somebody without a name, as root of the master's machine. */
  readonly user?: string | null;
  /** As of accounts; unset: rules alone say what they may. */
  readonly level?: string;
  /** That the account is bound to; unset: none. */
  readonly roles?: readonly string[];
}

export type Door =
  | { readonly kind: 'open' }
  /** Somebody has to sign in. `isOver`: they were. */
  | { readonly kind: 'closed'; readonly isOver: boolean }
  /** Somebody known may not come in. */
  | { readonly kind: 'forbidden'; readonly user: string };

/** What is shown to sign in. */
export type Shown =
  | { readonly user: string; readonly password: string }
  | { readonly token: string }
  | { readonly code: string };

const API = '/api/mesoctl/v1';
const KEPT = 'mesoctl-session';

let session = readKept();
let door: Door = { kind: 'open' };
const watchers = new Set<() => void>();

export function currentSession(): Session | undefined {
  return session;
}

export function currentDoor(): Door {
  return door;
}

/** Calls back after each change of session and door. */
export function watchSession(onChange: () => void): () => void {
  watchers.add(onChange);
  return () => watchers.delete(onChange);
}

/** With what calls of this page say who it is; '' keeps browsers from asking for a password in a window of their own. */
export function keyHeaders(): Readonly<Record<string, string>> {
  return { 'Mesoctl-Key': session?.key ?? '' };
}

/**
 * A pass for one WebSocket or download, since neither can have headers; undefined: none is needed, or none is to be had, and then `currentDoor`
 * says so.
 */
export async function askForPass(): Promise<string | undefined> {
  const asking = session;
  const answer = await fetch(`${API}/pass`, { method: 'POST', headers: keyHeaders() });
  const given = answer.ok ? ((await answer.json()) as { readonly pass: string }) : undefined;
  // The answer is about whoever asked, and somebody has signed out or in meanwhile.
  if (session !== asking) return session === undefined ? undefined : askForPass();
  if (given !== undefined) {
    setDoor({ kind: 'open' });
    return given.pass;
  }
  if (answer.status === 401) {
    const code = takeCode();
    if (code !== undefined && (await signIn({ code })) === '') return askForPass();
    const isOver = session !== undefined;
    keep(undefined);
    setDoor({ kind: 'closed', isOver });
  } else if (answer.status === 403) setDoor({ kind: 'forbidden', user: session?.user ?? '' });
  return undefined;
}

/** Returns what was wrong; '' nothing. */
export async function signIn(shown: Shown): Promise<string> {
  try {
    const answer = await fetch(`${API}/login`, { method: 'POST', body: JSON.stringify(shown) });
    if (!answer.ok) return await answer.text();
    keep((await answer.json()) as Session);
    setDoor({ kind: 'open' });
    return '';
  } catch {
    return 'The master does not answer.';
  }
}

export async function signOut(): Promise<void> {
  await fetch(`${API}/logout`, { method: 'POST', headers: keyHeaders() }).catch(() => undefined);
  keep(undefined);
  setDoor({ kind: 'closed', isOver: false });
}

/** Of `mesoctl ui`, once. What stands after # is sent to no server. */
function takeCode(): string | undefined {
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (code === null) return undefined;
  history.replaceState(null, '', location.pathname + location.search);
  return code;
}

function readKept(): Session | undefined {
  try {
    return (JSON.parse(localStorage.getItem(KEPT) ?? 'null') as Session | null) ?? undefined;
  } catch {
    return undefined;
  }
}

function keep(next: Session | undefined): void {
  session = next;
  try {
    if (next === undefined) localStorage.removeItem(KEPT);
    else localStorage.setItem(KEPT, JSON.stringify(next));
  } catch {
    // No storage in this window: the session lasts as long as the page.
  }
  for (const onChange of watchers) onChange();
}

function setDoor(next: Door): void {
  if (next.kind === door.kind && next.kind === 'open') return;
  door = next;
  for (const onChange of watchers) onChange();
}
