/** Serves the search box. Every source is read with the user's credentials, or from the model of what the user may see. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { MAX_SEARCH_CHARS } from '../../../base/text/name-search.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { SEARCH_SOURCES, type SearchResponse, type SearchSource } from '../../web/search-protocol.js';
import { defineRequest } from '../request-handler.js';
import {
  searchAccounts,
  searchMasters,
  searchReceivers,
  searchSecrets,
  searchTeams,
  searchTokens,
} from './search/leader-sources.js';
import { searchCluster, searchTasks } from './search/model-sources.js';
import { NO_RESULTS, type SourceSearch } from './search/source.js';
import { searchWorkloads } from './search/workload-source.js';

const TIMEOUT_MS = 10_000;

const SOURCES: Readonly<Record<SearchSource, SourceSearch>> = {
  workloads: searchWorkloads,
  secrets: searchSecrets,
  masters: searchMasters,
  accounts: searchAccounts,
  teams: searchTeams,
  tokens: searchTokens,
  receivers: searchReceivers,
  cluster: searchCluster,
  tasks: searchTasks,
};

export const SEARCH_REQUESTS = [
  defineRequest(
    'search',
    { source: z.enum(SEARCH_SOURCES), text: z.string().max(MAX_SEARCH_CHARS) },
    (context, { source, text }, signal) =>
      withinTimeout(TIMEOUT_MS, 'the search results', (deadline) =>
        SOURCES[source](context, text, AbortSignal.any([signal, deadline])),
      ).catch(ignoreDenial),
  ),
];

/** A list that the user may not read has no results for that user, which is not a failure of the search. */
function ignoreDenial(error: unknown): SearchResponse {
  if (error instanceof MesoError && error.code === 'NOT_ALLOWED') return NO_RESULTS;
  throw error;
}
