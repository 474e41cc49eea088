/** Keeps an editor's text in the tab's session storage, where it survives navigation, a reload and a new sign-in. */
import { useEffect, useState } from 'react';
import type { StoredDefinition } from '../../definitions-protocol.js';
import { PATH_PREFIX } from '../../live/path-prefix.js';
import { useSession } from '../../shell/account.js';
import { showActionResult } from '../../shell/page.js';

interface Draft {
  readonly text: string;
  /** The definition from which the edit started. Undefined for a new app or job. */
  readonly base: StoredDefinition | undefined;
}

/** Returns the user's draft for `name`, or undefined if there is none, and its setter. */
export function useDraft(name: string): readonly [Draft | undefined, (draft: Draft | undefined) => void] {
  const key = `mesoctl-draft${PATH_PREFIX} ${useSession()?.user ?? ''} ${name}`;
  const [draft, setDraft] = useState(() => loadDraft(key));
  const hasDraft = draft !== undefined;
  useEffect(() => {
    if (!hasDraft) return;
    // Closing the tab deletes its session storage.
    const confirmLeaving = (event: Event) => event.preventDefault();
    addEventListener('beforeunload', confirmLeaving);
    return () => removeEventListener('beforeunload', confirmLeaving);
  }, [hasDraft]);
  const save = (next: Draft | undefined) => {
    setDraft(next);
    try {
      if (next === undefined) sessionStorage.removeItem(key);
      else sessionStorage.setItem(key, JSON.stringify(next));
    } catch {
      showActionResult('The browser cannot store this draft. It is lost if you leave the page.');
    }
  };
  return [draft, save];
}

function loadDraft(key: string): Draft | undefined {
  try {
    return (JSON.parse(sessionStorage.getItem(key) ?? 'null') as Draft | null) ?? undefined;
  } catch {
    return undefined;
  }
}
