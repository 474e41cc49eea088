/** Lists, issues and revokes access tokens and join tokens. */

import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import type { CreatedToken, CreateToken, Token } from '../../../wire/gen/mesoctl-security.js';
import { replaceControlChars } from '../../text/width.js';
import { type AccessSession, type AccountCallSession, sendAccountCall } from './account-calls.js';

export interface TokenOptions {
  readonly user?: string | undefined;
  readonly join?: 'agent' | 'master' | undefined;
  /** Token lifetime: a duration or `never`. */
  readonly ttl?: string | undefined;
  readonly uses?: number | undefined;
  /** ID of the agent that the joining machine replaces. */
  readonly replace?: string | undefined;
  /** Whether legacy scheduler drivers can also authenticate with the token. */
  readonly driver?: boolean | undefined;
  readonly renewable?: boolean | undefined;
}

/** Without `user`, an administrator gets all tokens, and any other account its own. */
export async function fetchTokens(user: string | undefined, session: AccountCallSession): Promise<readonly Token[]> {
  const { tokens } = await sendAccountCall(
    { type: 'LIST_TOKENS', list_tokens: { user } },
    'the list of tokens',
    session,
  );
  return tokens ?? [];
}

/** The result contains the token's secret, which the cluster does not store. No note contains it. */
export async function issueToken(options: TokenOptions, session: AccessSession): Promise<CreatedToken> {
  const create_token = requestOf(options);
  const { created_token: created } = await sendAccountCall(
    { type: 'CREATE_TOKEN', create_token },
    'the token',
    session,
  );
  if (options.renewable && created?.token.renewal_seconds === undefined)
    session.note(
      'Warning: the leader is too old for --renewable, so this token will expire. Replace it after the upgrade.',
    );
  if (created === undefined) throw new MesoError('PROTOCOL', 'the CREATE_TOKEN response contains no token');
  const { expires_at, user } = created.token;
  if (options.ttl !== undefined && user !== undefined && expires_at !== undefined && !options.renewable)
    session.note(
      `Note: this token can create others for ${replaceControlChars(user)} that outlast it. To lend access, create a separate user, and end the loan with: mesoctl user delete NAME`,
    );
  return created;
}

function requestOf({ driver, join, renewable, replace, ttl, user, uses }: TokenOptions): CreateToken {
  if (join !== undefined && (user !== undefined || driver === true))
    throw new MesoError(
      'BAD_INPUT',
      `--join and ${user === undefined ? '--driver' : '--user'} cannot be used together`,
      { suggestions: ['remove one of the two flags'] },
    );
  if (join === undefined && (uses !== undefined || replace !== undefined))
    throw new MesoError('BAD_INPUT', `${uses === undefined ? '--replace' : '--uses'} applies only to join tokens`, {
      suggestions: ['--join agent', '--join master'],
    });
  return {
    user,
    join: join && (join === 'agent' ? 'AGENT' : 'MASTER'),
    ttl_seconds: ttlFrom(ttl),
    uses,
    replaces_agent: replace,
    driver: driver || undefined,
    renewable: renewable || undefined,
  };
}

/** Parses `--ttl` into seconds, where 0 means no expiry. Throws BAD_INPUT. */
function ttlFrom(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (text === 'never') return 0;
  const ms = parseDuration(text);
  if (isRejection(ms) || ms <= 0)
    throw new MesoError('BAD_INPUT', `--ttl: ${isRejection(ms) ? ms.message : 'must be greater than 0'}`, {
      suggestions: ['--ttl 24hrs', '--ttl never'],
    });
  return ms / 1000;
}

/** Deletes a token, given its ID or its full secret. Returns the ID. */
export async function revokeToken(reference: string, session: AccountCallSession): Promise<string> {
  const id = parseTokenId(reference);
  await sendAccountCall({ type: 'DELETE_TOKEN', delete_token: { id } }, `the deletion of token ${id}`, session);
  return id;
}

/** Extracts the ID from a token or token ID, so that the secret is never sent or printed. Throws BAD_INPUT. */
export function parseTokenId(reference: string): string {
  const id = /^(?:mc[tj]_)?([a-z0-9]{10})(?:\.|$)/.exec(reference.trim())?.[1];
  if (id !== undefined) return id;
  throw new MesoError('BAD_INPUT', 'invalid token ID: use an ID from "token list"', {
    suggestions: ['mesoctl token list'],
  });
}
