/** The requests of the search box. It queries each source separately, so that a slow one does not delay the others. */
import type { Severity } from '../fields/rows.js';

/** `workloads` stands for projects, apps, jobs, routes and volumes, and `cluster` for agents, frameworks and roles. */
export const SEARCH_SOURCES = [
  'workloads',
  'secrets',
  'masters',
  'accounts',
  'teams',
  'tokens',
  'receivers',
  'cluster',
  'tasks',
] as const;

export type SearchSource = (typeof SEARCH_SOURCES)[number];

/** The kinds of results, in the order in which equally good matches are listed. */
export const SEARCH_KINDS = [
  'project',
  'app',
  'job',
  'route',
  'secret',
  'volume',
  'agent',
  'task',
  'framework',
  'role',
  'master',
  'account',
  'team',
  'token',
  'receiver',
  'page',
] as const;

export type SearchKind = (typeof SEARCH_KINDS)[number];

export interface SearchResult {
  readonly kind: SearchKind;
  /** Identifies the object in the URL of its page. */
  readonly key: string;
  readonly name: string;
  /** Distinguishes objects of the same name, or gives their state. It may be empty. */
  readonly detail: string;
  readonly severity: Severity;
  /** One of `MATCH_RANKS`. */
  readonly rank: number;
}

export interface SearchResponse {
  /** The best matches of each kind, best first. */
  readonly results: readonly SearchResult[];
  readonly hasMore: boolean;
}

export interface SearchRequest {
  readonly ask: 'search';
  readonly source: SearchSource;
  readonly text: string;
}

export interface SearchResponses {
  readonly search: SearchResponse;
}
