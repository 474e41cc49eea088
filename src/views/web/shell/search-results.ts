/** Queries the sources of the search, and merges their results with the pages of the sidebar. */
import { useEffect, useState, useSyncExternalStore } from 'react';
import { MATCH_RANKS, NameSearch } from '../../../base/text/name-search.js';
import { entityPath } from '../components/entity-link.js';
import { formatRequestError } from '../live/hooks.js';
import { masterConnection, watchConnection } from '../live/page-connection.js';
import type { Session } from '../live/session.js';
import { navRoutesOf, type PagePath } from '../routes.js';
import {
  SEARCH_KINDS,
  SEARCH_SOURCES,
  type SearchKind,
  type SearchResponse,
  type SearchResult,
  type SearchSource,
} from '../search-protocol.js';
import { useSession } from './account.js';
import { buildPathWithQuery, detailPath } from './router.js';

/** A source is queried only if the sidebar shows its `page`. */
const SOURCES: Readonly<Record<SearchSource, { readonly label: string; readonly page: PagePath }>> = {
  workloads: { label: 'projects, apps, jobs, routes and volumes', page: '/apps' },
  secrets: { label: 'secrets', page: '/secrets' },
  masters: { label: 'masters', page: '/masters' },
  accounts: { label: 'accounts', page: '/accounts' },
  teams: { label: 'teams', page: '/teams' },
  tokens: { label: 'tokens', page: '/tokens' },
  receivers: { label: 'receivers', page: '/notifications' },
  cluster: { label: 'agents, frameworks and roles', page: '/agents' },
  tasks: { label: 'tasks', page: '/tasks' },
};

const filtered = (path: PagePath) => (filter: string) => buildPathWithQuery(path, { filter });

const PATHS: Readonly<Record<SearchKind, (key: string) => string>> = {
  project: (key) => detailPath('projects', key),
  app: (key) => detailPath('apps', key.slice(1)),
  job: (key) => detailPath('jobs', key),
  route: filtered('/routes'),
  secret: (key) => detailPath('secrets', key),
  volume: (key) => detailPath('volumes', key),
  agent: (key) => entityPath('agents', key),
  task: (key) => entityPath('tasks', key),
  framework: (key) => entityPath('frameworks', key),
  role: (key) => entityPath('roles', key),
  master: () => '/masters',
  account: filtered('/accounts'),
  team: filtered('/teams'),
  token: filtered('/tokens'),
  receiver: filtered('/notifications'),
  page: (key) => key,
};

export function pathOfResult({ key, kind }: SearchResult): string {
  return PATHS[kind](key);
}

interface SourceOutcome extends SearchResponse {
  /** The text to which this outcome belongs. */
  readonly text: string;
  readonly error?: string;
}

export interface SearchState extends SearchResponse {
  /** Whether a source has yet to respond. */
  readonly isPending: boolean;
  /** One sentence for each cause for which sources could not be searched. */
  readonly failures: readonly string[];
}

export function useSearch(text: string): SearchState {
  const session = useSession();
  const [outcomes, setOutcomes] = useState<Partial<Record<SearchSource, SourceOutcome>>>({});
  const isConnected = useSyncExternalStore(watchConnection, () => masterConnection.state.kind === 'open');
  // biome-ignore lint/correctness/useExhaustiveDependencies: a reconnection must repeat the search
  useEffect(() => {
    if (text === '') return setOutcomes({});
    const controller = new AbortController();
    for (const source of sourcesOf(session))
      void masterConnection
        .ask({ ask: 'search', source, text }, controller.signal)
        .catch((error: unknown) => ({ results: [], hasMore: false, error: formatRequestError(error) }))
        .then((outcome) => {
          if (!controller.signal.aborted) setOutcomes((before) => ({ ...before, [source]: { ...outcome, text } }));
        });
    return () => controller.abort();
  }, [text, session, isConnected]);

  const search = new NameSearch(text);
  const pages = navRoutesOf(session).map(({ nav, path }) => ({ ...PAGE_RESULT, key: path, name: nav.name }));
  const results = rankAgain(search, pages);
  const failed = new Map<string, string[]>();
  let [isPending, hasMore] = [false, false];
  for (const source of sourcesOf(session)) {
    const outcome = outcomes[source];
    if (outcome?.text !== text) {
      isPending = true;
      // Earlier results that still match stay in the list, so that it does not flicker with each keystroke.
      results.push(...rankAgain(search, outcome?.results ?? []));
      continue;
    }
    results.push(...outcome.results);
    hasMore ||= outcome.hasMore;
    if (outcome.error !== undefined)
      failed.set(outcome.error, [...(failed.get(outcome.error) ?? []), SOURCES[source].label]);
  }
  const failures = Array.from(failed, ([error, labels]) => `Cannot search ${labels.join(', ')}: ${error}`);
  // After an upgrade, the master may report kinds that this page does not know.
  const known = results.filter(({ kind }) => kind in PATHS);
  return { results: known.sort(compareResults), hasMore, isPending, failures };
}

const PAGE_RESULT = { kind: 'page', detail: '', severity: 'normal', rank: MATCH_RANKS.exact } as const;

function sourcesOf(session: Session | undefined): readonly SearchSource[] {
  const shown = navRoutesOf(session).map(({ path }) => path);
  return SEARCH_SOURCES.filter((source) => shown.includes(SOURCES[source].page));
}

/** Returns the results whose names match `search`. No rank improves, because a source may have lowered it. */
function rankAgain(search: NameSearch<unknown>, results: readonly SearchResult[]): SearchResult[] {
  return results.flatMap((result) => {
    const rank = search.rank(result.name);
    return rank === undefined ? [] : { ...result, rank: Math.max(rank, result.rank) };
  });
}

/** Exact matches come first, then prefixes, then the rest. Each of these three is ordered by kind. */
function compareResults(a: SearchResult, b: SearchResult): number {
  const tier = ({ rank }: SearchResult) =>
    Number(rank > MATCH_RANKS.lastSegment) + Number(rank > MATCH_RANKS.wordPrefix);
  return tier(a) - tier(b) || SEARCH_KINDS.indexOf(a.kind) - SEARCH_KINDS.indexOf(b.kind) || a.rank - b.rank;
}
