/**
 * Implements `token create`, `list` and `delete` for access tokens and join tokens. `create` prints only the secret to
 * stdout.
 */

import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { sh } from '../../../base/text/shell-word.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { CreateToken, Token } from '../../../wire/gen/mesoctl-security.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import {
  type AccountSession,
  callAccountApi,
  formatMasterAddress,
  requestNewToken,
} from '../../shared/sessions/account-calls.js';
import { formatRelativeTime, tokenToJson } from './account-records.js';

export interface CreateTokenOptions {
  readonly user: string | undefined;
  readonly join: 'agent' | 'master' | undefined;
  /** Token lifetime: a duration or `never`. */
  readonly ttl: string | undefined;
  readonly uses: number | undefined;
  /** ID of the agent that the joining machine replaces. */
  readonly replace: string | undefined;
  /** Whether legacy scheduler drivers can also authenticate with the token. */
  readonly driver?: boolean | undefined;
  readonly renewable?: boolean | undefined;
  readonly json: boolean;
}

export async function createToken(options: CreateTokenOptions, session: AccountSession): Promise<void> {
  const { client, console, nowMs } = session;
  const { secret, token } = await requestNewToken(requestOf(options), session);
  if (options.ttl !== undefined && token.user !== undefined && token.expires_at !== undefined && !options.renewable)
    console.printMessage(
      `Note: this token can create others for ${replaceControlChars(token.user)} that outlast it. To lend access, create a separate user, and end the loan with: mesoctl user delete NAME`,
    );
  if (options.json) return console.print(await formatJsonOrYaml('json', { secret, ...tokenToJson(token) }));
  await console.print(`${secret}\n`);
  const end =
    token.expires_at === undefined
      ? 'The token never expires'
      : `The token expires ${formatExpiry(token, nowMs() / 1000)}`;
  const uses =
    token.uses_left === undefined ? '' : `, allows ${token.uses_left === 1 ? 'one use' : `${token.uses_left} uses`}`;
  console.printMessage(
    `${end}${uses}, and is shown only once. ${token.driver === true ? driverTokenInstructions(token) : usageInstructions(options, secret, formatMasterAddress(client))}`,
  );
  return undefined;
}

function requestOf({ driver, join, renewable, replace, ttl, user, uses }: CreateTokenOptions): CreateToken {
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

export function formatExpiry({ expires_at, renewal_seconds }: Token, now: number): string {
  return `${formatRelativeTime(expires_at, now)}${renewal_seconds && now < (expires_at ?? 0) ? ' if unused' : ''}`;
}

export function driverTokenInstructions({ user = '' }: Token): string {
  return `Configure the framework with ${replaceControlChars(user)} as its principal and the token as its secret.`;
}

/** Returns instructions for using the token, with a command to paste. */
function usageInstructions({ join, user }: CreateTokenOptions, secret: string, master: string): string {
  if (join === 'agent') return `On the new machine:\n${sh`mesoctl agent join ${master} --token ${secret}`}`;
  if (join === 'master')
    return `On the new machine:\n${sh`mesoctl master start --ip IP --join HOST:RAFT_PORT --token ${secret}`}`;
  return `To log in${user === undefined ? '' : ` as ${user}`}, run:\n${sh`mesoctl login ${master}`}    and paste the token`;
}

export async function listTokens(
  { format, user }: { readonly format: OutputFormat; readonly user: string | undefined },
  session: AccountSession,
): Promise<void> {
  const { console, nowMs } = session;
  const tokens =
    (await callAccountApi({ type: 'LIST_TOKENS', list_tokens: { user } }, 'tokens', 'the list of tokens', session)) ??
    [];
  if (format === 'json' || format === 'yaml')
    return console.print(await formatJsonOrYaml(format, tokens.map(tokenToJson)));
  if (tokens.length === 0) console.printMessage('No tokens. Try: mesoctl token create');
  else if (format === 'name') await console.print(`${tokens.map(({ id }) => id).join('\n')}\n`);
  else await console.print(tableOf(tokens, nowMs() / 1000));
  return undefined;
}

function tableOf(tokens: readonly Token[], now: number): string {
  const rows = tokens.map((token) => [
    token.id,
    purposeOf(token),
    formatExpiry(token, now),
    token.uses_left === undefined ? '' : String(token.uses_left),
    token.created_at === undefined ? '' : formatRelativeTime(token.created_at, now),
    replaceControlChars(token.created_by ?? ''),
  ]);
  return `${formatTable(['ID', 'FOR', 'EXPIRES', 'USES LEFT', 'CREATED', 'BY'], rows).join('\n')}\n`;
}

/** Describes what a token is for, such as `ann`, `ann (browser)` or `join agent`. */
function purposeOf({ driver, join, session, user }: Token): string {
  if (join !== undefined) return `join ${join.toLowerCase()}`;
  return `${replaceControlChars(user ?? '')}${session === true ? ' (browser)' : ''}${driver === true ? ' (driver)' : ''}`;
}

/** Deletes tokens by ID or by full secret, so that a token leaked in a log can be pasted as is. */
export async function deleteTokens(references: readonly string[], session: AccountSession): Promise<void> {
  for (const reference of references) {
    const id = parseTokenId(reference);
    await callAccountApi(
      { type: 'DELETE_TOKEN', delete_token: { id } },
      'tokens',
      `the deletion of token ${id}`,
      session,
    );
    await session.console.print(`Deleted ${id}\n`);
  }
}

/** Extracts the ID from a token or token ID, so that the secret is never sent or printed. Throws BAD_INPUT. */
export function parseTokenId(reference: string): string {
  const id = /^(?:mc[tj]_)?([a-z0-9]{10})(?:\.|$)/.exec(reference.trim())?.[1];
  if (id !== undefined) return id;
  throw new MesoError('BAD_INPUT', 'invalid token ID: use an ID from "token list"', {
    suggestions: ['mesoctl token list'],
  });
}
