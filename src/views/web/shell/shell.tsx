/**
 * Application shell: the sidebar, the top bar (cluster, search, freshness) and the status line with the CLI command.
 */
import { useEffect, useRef, useState, useSyncExternalStore } from 'react';
import { formatCounted } from '../../../base/text/format.js';
import { turnPause, useIsPaused, usePart } from '../live/hooks.js';
import { currentDoor, watchSession } from '../live/session.js';
import { PAGES } from '../pages.js';
import { Textures } from '../parts/band.js';
import { CopyButton, copy } from '../parts/copy.js';
import { Say } from '../parts/say.js';
import type { ClusterPart, ProblemsPart } from '../protocol.js';
import { ROUTES } from '../routes.js';
import { Account } from './account.js';
import { Boundary } from './boundary.js';
import { Freshness, StaleBanner } from './freshness.js';
import { KeyHelp } from './key-help.js';
import { useKeys } from './keys.js';
import { Page, tellOutcome, usePageFacts } from './page.js';
import { goToActions } from './page-actions.js';
import { Rail } from './rail.js';
import { Link, matchPath, navigate, usePath } from './router.js';
import { Search } from './search.js';
import { SignIn } from './sign-in.js';
import { ThemeSwitch } from './theme.js';

/** Number of problems fetched for the sidebar badges. */
const COUNTED = 100;
/** Minimum interval between screen reader announcements of the problem count. */
const TOLD_EACH_MS = 10_000;

export function Shell() {
  const door = useSyncExternalStore(watchSession, currentDoor);
  return door.kind === 'open' ? <OpenShell /> : <SignIn door={door} />;
}

function OpenShell() {
  const cluster = usePart({ part: 'cluster' });
  const problems = usePart({ part: 'problems', count: COUNTED });
  const [isHelpOpen, setHelpOpen] = useState(false);
  const isPaused = useIsPaused();
  const { command, outcome } = usePageFacts();
  useTitle(cluster, problems);
  useKeys({
    '?': () => setHelpOpen(true),
    p: () => turnPause(!isPaused),
    y: () =>
      void copy(command).then(
        () => tellOutcome('copied the command'),
        (error: Error) => tellOutcome(error.message),
      ),
    '.': goToActions,
    Escape: () => document.activeElement instanceof HTMLElement && document.activeElement.blur(),
    ...Object.fromEntries(
      ROUTES.flatMap(({ path, rail }) => (rail ? [[`g ${rail.goKey}`, () => navigate(path)]] : [])),
    ),
  });
  return (
    <>
      <a className="skip" href="#main">
        Skip to content
      </a>
      <Textures />
      <Rail problems={problems}>
        <button type="button" className="close" aria-pressed={isPaused} onClick={() => turnPause(!isPaused)}>
          {isPaused ? 'Go on with updates' : 'Pause all updates'}
        </button>
        <Account className="close" />
      </Rail>
      <header className="top">
        <span className="cluster">{cluster?.name || 'mesoctl'}</span>
        {cluster !== undefined && cluster.sight !== '' && (
          <span className="sight" title={`What is shown is of ${cluster.sight}, and all agents`}>
            {cluster.sight}
          </span>
        )}
        <Search />
        <div className="tools">
          <Freshness cluster={cluster} />
          <button
            type="button"
            className="tool"
            aria-pressed={isPaused}
            title="Hold all updates (p)"
            onClick={() => turnPause(!isPaused)}
          >
            {isPaused ? 'Paused' : 'Pause'}
          </button>
          <Account className="tool" />
          <ThemeSwitch />
        </div>
      </header>
      <main id="main" tabIndex={-1}>
        <StaleBanner cluster={cluster} />
        <CurrentPage />
      </main>
      <footer className="status">
        <span className="cmd">
          <span className="sr">The same in a terminal: </span>
          <code>{command}</code>
          <CopyButton text={command} />
        </span>
        <span className="keys">
          <kbd>j</kbd>
          <kbd>k</kbd> row <kbd>Enter</kbd> open <kbd>/</kbd> search{' '}
          <button type="button" className="tool" onClick={() => setHelpOpen(true)}>
            <kbd>?</kbd> all keys
          </button>
        </span>
      </footer>
      <p className="outcome" role="status">
        {outcome}
      </p>
      <ProblemNews problems={problems} />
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
      <Boundary key={path}>
        <Body params={params} />
      </Boundary>
    );
  }
  return (
    <Page title="There is no such page" command="mesoctl top">
      <Say title="This address leads nowhere" actions={<Link to="/">To the overview</Link>}>
        <code>{path}</code>
      </Say>
    </Page>
  );
}

function useTitle(cluster: ClusterPart | undefined, problems: ProblemsPart | undefined): void {
  const { title } = usePageFacts();
  const count = problems?.total ?? 0;
  const name = cluster?.name ?? '';
  useEffect(() => {
    const words = [title, name, 'mesoctl'].filter((word) => word !== '');
    document.title = `${count === 0 ? '' : `(${count}) `}${words.join(' · ')}`;
  }, [title, name, count]);
}

/** Announces changes of the problem count to screen readers, through a throttled ARIA live region. */
function ProblemNews({ problems }: { readonly problems: ProblemsPart | undefined }) {
  const [told, setTold] = useState('');
  const toldAt = useRef(Number.NEGATIVE_INFINITY);
  const news = problems === undefined ? '' : formatCounted(problems.total, 'problem');
  useEffect(() => {
    if (news === told) return;
    const tell = () => {
      toldAt.current = performance.now();
      setTold(news);
    };
    const timer = setTimeout(tell, toldAt.current + TOLD_EACH_MS - performance.now());
    return () => clearTimeout(timer);
  }, [news, told]);
  return (
    <div className="sr" aria-live="polite">
      {told}
    </div>
  );
}
