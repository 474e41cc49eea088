/** What the sources of the search have in common. */
import type { NameMatch } from '../../../../base/text/name-search.js';
import type { SearchKind, SearchResponse, SearchResult } from '../../../web/search-protocol.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';

export type SourceSearch = (
  context: BrowserClientContext,
  text: string,
  signal: AbortSignal,
) => Promise<SearchResponse>;

export type ResultFields = Pick<SearchResult, 'key'> & {
  readonly [Field in 'detail' | 'severity']?: SearchResult[Field] | undefined;
};

export const NO_RESULTS: SearchResponse = { results: [], hasMore: false };

export function toResults<Item>(
  kind: SearchKind,
  matches: readonly NameMatch<Item>[],
  describe: (item: Item) => ResultFields,
): readonly SearchResult[] {
  return matches.map(({ item, name, rank }) => {
    const { detail = '', key, severity = 'normal' } = describe(item);
    return { kind, key, name, detail, severity, rank };
  });
}
