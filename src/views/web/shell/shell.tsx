/**
 * Application shell: the sidebar, the top bar (cluster, search, freshness) and the status line with the CLI command.
 */
import { useEffect, useRef, useState, useSyncExternalStore } from 'react';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { BarFillPatterns } from '../components/capacity-bar.js';
import { CopyButton, copyToClipboard } from '../components/copy.js';
import { EmptyState } from '../components/empty-state.js';
import { setPaused, useIsPaused, useSubscription } from '../live/hooks.js';
import { currentAccessState, watchSession } from '../live/session.js';
import { PAGES } from '../pages.js';
import type { ClusterPayload, ProblemsPayload } from '../protocol.js';
import { navRoutesOf, ROUTES } from '../routes.js';
import { AccountControls, useSession } from './account.js';
import { PageErrorBoundary } from './error-boundary.js';
import { DataFreshnessIndicator, StaleBanner } from './freshness.js';
import { GuideLink } from './guide-link.js';
import { KeyHelp } from './key-help.js';
import { useKeyboardShortcuts } from './keys.js';
import { NavSidebar } from './nav-sidebar.js';
import { Page, showActionResult, usePageInfo } from './page.js';
import { focusPageActions } from './page-actions.js';
import { Link, matchPath, navigate, usePath } from './router.js';
import { Search } from './search.js';
import { SignIn } from './sign-in.js';
import { ThemeSwitch } from './theme.js';

/** Number of problems fetched for the sidebar badges. */
const MAX_BADGE_PROBLEMS = 100;
/** Minimum interval between screen reader announcements of the problem count. */
const ANNOUNCE_INTERVAL_MS = 10_000;

export function AppShell() {
  const accessState = useSyncExternalStore(watchSession, currentAccessState);
  return accessState.kind === 'open' ? <OpenShell /> : <SignIn accessState={accessState} />;
}

function OpenShell() {
  const cluster = useSubscription({ part: 'cluster' });
  const problems = useSubscription({ part: 'problems', count: MAX_BADGE_PROBLEMS });
  const [isHelpOpen, setHelpOpen] = useState(false);
  const session = useSession();
  const isPaused = useIsPaused();
  const { command, outcome } = usePageInfo();
  useTitle(cluster, problems);
  useKeyboardShortcuts({
    '?': () => setHelpOpen(true),
    p: () => setPaused(!isPaused),
    y: () =>
      void copyToClipboard(command).then(
        () => showActionResult('copied the command'),
        (error: Error) => showActionResult(error.message),
      ),
    '.': focusPageActions,
    Escape: () => document.activeElement instanceof HTMLElement && document.activeElement.blur(),
    ...Object.fromEntries(navRoutesOf(session).map(({ path, nav }) => [`g ${nav.goKey}`, () => navigate(path)])),
  });
  return (
    <>
      <a className="skip" href="#main">
        Skip to content
      </a>
      <BarFillPatterns />
      <NavSidebar problems={problems} session={session}>
        <GuideLink className="close">Guide for this page</GuideLink>
        <button type="button" className="close" aria-pressed={isPaused} onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Resume live view' : 'Pause live view'}
        </button>
        <AccountControls className="close" />
      </NavSidebar>
      <header className="top">
        <span className="cluster">{cluster?.name || 'mesoctl'}</span>
        {cluster !== undefined && cluster.sight !== '' && (
          <span className="visibility" title={`Showing ${cluster.sight}, and all agents`}>
            {cluster.sight}
          </span>
        )}
        <Search />
        <div className="tools">
          <DataFreshnessIndicator cluster={cluster} />
          <GuideLink className="tool">Guide</GuideLink>
          <button
            type="button"
            className="tool"
            aria-pressed={isPaused}
            title="Stop refreshing the pages in this tab. The cluster keeps running. (p)"
            onClick={() => setPaused(!isPaused)}
          >
            {isPaused ? 'Live view paused' : 'Pause live view'}
          </button>
          <AccountControls className="tool" />
          <ThemeSwitch />
        </div>
      </header>
      <main id="main" tabIndex={-1}>
        <StaleBanner cluster={cluster} />
        <CurrentPage />
      </main>
      <footer className="status">
        <span className="cmd">
          <span className="sr-only">Equivalent command: </span>
          <code>{command}</code>
          <CopyButton text={command} />
        </span>
        <span className="keys">
          <kbd>j</kbd>
          <kbd>k</kbd> row <kbd>Enter</kbd> open <kbd>/</kbd> search{' '}
          <button type="button" className="tool" onClick={() => setHelpOpen(true)}>
            <kbd>?</kbd> shortcuts
          </button>
        </span>
      </footer>
      <p className="outcome" role="status">
        {outcome}
      </p>
      <ProblemAnnouncer problems={problems} />
      {isHelpOpen && <KeyHelp onClose={() => setHelpOpen(false)} />}
    </>
  );
}

function CurrentPage() {
  const path = usePath();
  const previous = useRef(path);
  useEffect(() => {
    if (previous.current === path) return;
    previous.current = path;
    scrollTo(0, 0);
    // Move focus to the new page's content, for keyboard and screen reader users.
    document.getElementById('main')?.focus({ preventScroll: true });
  }, [path]);
  for (const { path: pattern } of ROUTES) {
    const params = matchPath(pattern, path);
    if (params === undefined) continue;
    const Body = PAGES[pattern];
    return (
      <PageErrorBoundary key={path}>
        <Body params={params} />
      </PageErrorBoundary>
    );
  }
  return (
    <Page title="Page not found" command="mesoctl top">
      <EmptyState title="Unknown URL" actions={<Link to="/">Go to the overview</Link>}>
        <code>{path}</code>
      </EmptyState>
    </Page>
  );
}

function useTitle(cluster: ClusterPayload | undefined, problems: ProblemsPayload | undefined): void {
  const { title } = usePageInfo();
  const count = problems?.total ?? 0;
  const name = cluster?.name ?? '';
  useEffect(() => {
    const parts = [title, name, 'mesoctl'].filter((word) => word !== '');
    document.title = `${count === 0 ? '' : `(${count}) `}${parts.join(' · ')}`;
  }, [title, name, count]);
}

/** Announces changes of the problem count to screen readers, through a throttled ARIA live region. */
function ProblemAnnouncer({ problems }: { readonly problems: ProblemsPayload | undefined }) {
  const [announced, setAnnounced] = useState('');
  const announcedAt = useRef(Number.NEGATIVE_INFINITY);
  const message = problems === undefined ? '' : problems.notice || formatCountWithNoun(problems.total, 'problem');
  useEffect(() => {
    if (message === announced) return;
    const announce = () => {
      announcedAt.current = performance.now();
      setAnnounced(message);
    };
    const timer = setTimeout(announce, announcedAt.current + ANNOUNCE_INTERVAL_MS - performance.now());
    return () => clearTimeout(timer);
  }, [message, announced]);
  return (
    <div className="sr-only" aria-live="polite">
      {announced}
    </div>
  );
}
