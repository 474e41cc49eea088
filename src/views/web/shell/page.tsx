/** Common page layout: a heading with the status, a lead with cause and next step, actions, and the CLI equivalent. */
import { type ReactNode, useEffect, useSyncExternalStore } from 'react';
import { replaceBidiControls } from '../../../base/text/bidi.js';
import type { Severity } from '../../fields/rows.js';
import { useUnavailableDialog } from '../components/dialog-link.js';
import { SeverityGlyph } from '../components/state.js';
import { PageActions } from './page-actions.js';

interface PageProps {
  /** The heading. It states the problem ("web.11d0 failed: out of memory"), or just the name if there is none. */
  readonly title: string;
  readonly severity?: Severity;
  readonly lead?: ReactNode;
  /** Breadcrumb links to the parent pages. */
  readonly crumbs?: ReactNode;
  readonly actions?: ReactNode;
  /** The equivalent CLI command, which is shown in the status line. */
  readonly command: string;
  readonly children: ReactNode;
}

export function Page({ title: rawTitle, severity = 'normal', lead, crumbs, actions, command, children }: PageProps) {
  const title = replaceBidiControls(rawTitle, '');
  useEffect(() => updatePageInfo({ title, command }), [title, command]);
  useUnavailableDialog(() => showActionResult('That action is not available in the current state.'));
  return (
    <>
      <header className="head">
        <div>
          {crumbs !== undefined && <p className="crumbs">{crumbs}</p>}
          <h1>
            <SeverityGlyph severity={severity} />
            {title}
          </h1>
          {lead !== undefined && <p className="lead">{lead}</p>}
        </div>
        {actions !== undefined && <PageActions>{actions}</PageActions>}
      </header>
      {children}
    </>
  );
}

interface PageInfo {
  readonly title: string;
  readonly command: string;
  /** Result message of the last action. Cleared after ten seconds. */
  readonly outcome: string;
}

const OUTCOME_MS = 10_000;
const READING_MS_PER_CHAR = 150;

let pageInfo: PageInfo = { title: '', command: 'mesoctl top', outcome: '' };
let outcomeTimer = 0;
const listeners = new Set<() => void>();

function updatePageInfo(changes: Partial<PageInfo>): void {
  pageInfo = { ...pageInfo, ...changes };
  for (const listener of listeners) listener();
}

/** Shows an action's result, such as `killing web.7f3a on node-17`, for ten seconds, or long enough to read it. */
export function showActionResult(outcome: string): void {
  updatePageInfo({ outcome });
  clearTimeout(outcomeTimer);
  outcomeTimer = setTimeout(
    () => updatePageInfo({ outcome: '' }),
    Math.max(OUTCOME_MS, outcome.length * READING_MS_PER_CHAR),
  );
}

/** Returns the current page's title, CLI command and last action result, for the application shell. */
export function usePageInfo(): PageInfo {
  return useSyncExternalStore(subscribe, () => pageInfo);
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
