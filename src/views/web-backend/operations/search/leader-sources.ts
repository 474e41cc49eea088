/** Searches the short lists that the leader keeps. The leader omits or refuses what the user may not list. */
import { NameSearch } from '../../../../base/text/name-search.js';
import { memberRows } from '../../../fields/cluster/member-rows.js';
import type { SearchKind, SearchResponse } from '../../../web/search-protocol.js';
import { type ResultFields, type SourceSearch, toResults } from './source.js';

interface Candidate extends ResultFields {
  /** Defaults to the key. */
  readonly name?: string;
}

export const searchSecrets: SourceSearch = async ({ client }, text, signal) => {
  const secrets = await client.listSecrets({}, { signal });
  return searchList('secret', text, secrets, ({ name }) => ({ key: name }));
};

export const searchMasters: SourceSearch = async ({ client }, text, signal) => {
  const rows = memberRows(await client.members({ signal }));
  return searchList('master', text, rows, ({ member, severity }) => ({
    key: member.name,
    detail: member.leader === true ? 'leader' : '',
    severity,
  }));
};

export const searchAccounts: SourceSearch = async ({ client }, text, signal) => {
  const { users = [] } = await client.callExtension({ type: 'LIST_USERS' }, { signal });
  return searchList('account', text, users, ({ name }) => ({ key: name }));
};

export const searchTeams: SourceSearch = async ({ client }, text, signal) => {
  const { teams = [] } = await client.callExtension({ type: 'LIST_TEAMS' }, { signal });
  return searchList('team', text, teams, ({ name }) => ({ key: name }));
};

/** A token is found by its account or its public ID. The sessions of browsers are omitted. */
export const searchTokens: SourceSearch = async ({ client }, text, signal) => {
  const { tokens = [] } = await client.callExtension({ type: 'LIST_TOKENS', list_tokens: {} }, { signal });
  const issued = tokens.filter(({ session }) => session !== true);
  return searchList('token', text, issued, ({ id, join, user }) => ({
    key: id,
    name: user ?? `join ${join?.toLowerCase()}`,
    detail: id,
  }));
};

export const searchReceivers: SourceSearch = async ({ client }, text, signal) => {
  const { notifications } = await client.callExtension({ type: 'LIST_RECEIVERS' }, { signal });
  return searchList('receiver', text, notifications?.receivers ?? [], ({ name, role }) => ({
    key: name,
    detail: role && `of ${role}`,
  }));
};

function searchList<Item>(
  kind: SearchKind,
  text: string,
  items: readonly Item[],
  describe: (item: Item) => Candidate,
): SearchResponse {
  const search = new NameSearch<Candidate>(text);
  for (const candidate of items.map(describe)) search.add(candidate, candidate.name ?? candidate.key, [candidate.key]);
  return { results: toResults(kind, search.matches, (candidate) => candidate), hasMore: search.hasMore };
}
