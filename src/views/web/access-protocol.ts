/**
 * The requests of the pages for accounts, teams, tokens and notifications. A change responds with its outcome in full
 * sentences. Only `IssuedToken` and `JoinCommand` contain a secret.
 */
import type { ListPayload, ListRow } from './operations-protocol.js';

export const ACCOUNT_LEVELS = ['member', 'view', 'deploy', 'operate', 'admin', 'framework', 'ingress'] as const;
export type AccountLevel = (typeof ACCOUNT_LEVELS)[number];

/** An account's level in one team. */
export interface Membership {
  readonly team: string;
  readonly level: 'operate' | 'view' | 'none';
}

/** The flags of `user create` and `user set`. Those that are undefined stay unchanged. */
export interface AccountSettings {
  readonly name: string;
  readonly level?: AccountLevel | undefined;
  readonly role?: string | undefined;
  readonly runAs?: string | undefined;
  /** An empty string removes the password. */
  readonly password?: string | undefined;
  /** The memberships that change, each as with `team set`. */
  readonly teams: readonly Membership[];
}

type Lists<Key extends string> = { readonly [K in Key]?: readonly string[] | undefined };

/** The flags of `team create`. */
export interface TeamSettings extends Lists<'domain' | 'guarantee' | 'limit' | 'member' | 'viewer'> {
  readonly name: string;
  readonly force: boolean;
}

/** What to add to a team, with the accounts (`remove`) and the domains that leave it. */
export interface TeamChanges extends TeamSettings, Lists<'remove' | 'removeDomain'> {}

export interface ReceiverName {
  readonly name: string;
  /** Undefined for a receiver of the whole cluster. */
  readonly role?: string | undefined;
}

/** Lists the rows that contain `text`. */
export interface AccessListRequest {
  readonly ask: 'listAccounts' | 'listTeams' | 'listTokens' | 'listReceivers';
  readonly text: string;
}

export type AccessRequest =
  | AccessListRequest
  | ({ readonly ask: 'createAccount' | 'changeAccount' } & AccountSettings)
  | ({ readonly ask: 'createTeam' } & TeamSettings)
  | ({ readonly ask: 'changeTeam' } & TeamChanges)
  | { readonly ask: 'deleteAccount' | 'checkTeamDeletion' | 'deleteTeam'; readonly name: string }
  | { readonly ask: 'createToken'; readonly user?: string | undefined; readonly ttl?: string | undefined }
  | { readonly ask: 'revokeToken'; readonly id: string }
  /** Returns the command that joins a machine without a token. */
  | { readonly ask: 'plainJoinCommand' }
  | { readonly ask: 'createJoinToken'; readonly ttl?: string | undefined; readonly uses?: number | undefined }
  | ({ readonly ask: 'addReceiver'; readonly format: string; readonly urlSecret: string } & ReceiverName)
  | ({ readonly ask: 'testReceiver' | 'removeReceiver' } & ReceiverName)
  | { readonly ask: 'setDestination'; readonly destination: string; readonly allowed: boolean };

export interface AccessResponses {
  /** Null if the cluster is not secured, as for teams and tokens. */
  readonly listAccounts: (AccessList<AccountRow> & { readonly teams: readonly string[] }) | null;
  readonly listTeams: AccessList<TeamRow> | null;
  readonly listTokens: AccessList<TokenRow> | null;
  readonly listReceivers: AccessList<ReceiverRow> & { readonly destinations: readonly string[] };
  readonly createAccount: IssuedToken;
  readonly changeAccount: string;
  readonly deleteAccount: string;
  readonly createTeam: string;
  readonly changeTeam: string;
  readonly checkTeamDeletion: Readonly<Record<string, never>>;
  readonly deleteTeam: string;
  readonly createToken: IssuedToken;
  readonly revokeToken: string;
  readonly plainJoinCommand: JoinCommand & { readonly isSecured: boolean };
  readonly createJoinToken: JoinCommand & { readonly validity: string };
  readonly addReceiver: string;
  readonly testReceiver: string;
  readonly removeReceiver: string;
  readonly setDestination: string;
}

export type AccessList<Row extends ListRow> = Omit<ListPayload<Row>, 'error'>;

/** `key` is the account's name. */
export interface AccountRow extends ListRow {
  /** Empty for a level that only a newer release defines. */
  readonly level: string;
  /** The roles and Unix users to which the account is restricted, separated by commas. Empty means any. */
  readonly role: string;
  readonly runAs: string;
  /** Where the account has rights, such as `team shop` or `all roles`. */
  readonly scope: string;
  readonly teams: readonly Membership[];
  readonly hasPassword: boolean;
  /** Whether single sign-on manages the account. */
  readonly isExternal: boolean;
  readonly createdAt: number | null;
}

/** Exact amounts by resource name, in the syntax of `--limit`, such as `{ mem: '8G' }`. */
export type AmountTexts = Readonly<Record<string, string>>;

/** `key` is the team's name. */
export interface TeamRow extends ListRow {
  readonly operators: readonly string[];
  readonly viewers: readonly string[];
  readonly domains: readonly string[];
  readonly limit: AmountTexts;
  readonly guarantee: AmountTexts;
}

/** `key` is the token's ID, which is not secret. */
export interface TokenRow extends ListRow {
  /** What the token is for, such as `ann`, `ann (browser)` or `join agent`. */
  readonly purpose: string;
  readonly isSession: boolean;
  readonly expires: string;
  readonly usesLeft: number | null;
  readonly createdAt: number | null;
  readonly createdBy: string;
}

export interface ReceiverRow extends ListRow, ReceiverName {
  readonly format: string;
  /** The name of the secret that holds the URL. */
  readonly urlSecret: string;
  readonly deliveredAt: number | null;
  /** Why deliveries fail. Empty if they do not. */
  readonly error: string;
}

export interface IssuedToken {
  readonly secret: string;
  readonly user: string;
  /** A sentence about the token's expiry. */
  readonly validity: string;
  readonly notes: readonly string[];
}

export interface JoinCommand {
  readonly command: string;
  /** The `host:port` in the command. */
  readonly master: string;
}
