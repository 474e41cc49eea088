/** `token create`, `list`, `delete`: what people and frameworks show, and what lets machines join. stdout has the secret alone. */

import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { parseDuration } from '../../base/text/duration.js';
import { sh } from '../../base/text/shell-word.js';
import { sanitize } from '../../views/text/width.js';
import type { CreateToken, Token } from '../../wire/gen/mesoctl-security.js';
import { formatDocument, type OutputForm } from '../output-form.js';
import { formatTable } from '../table.js';
import { type AccountSession, askAccounts, askForToken, masterText } from './account-calls.js';
import { endText, tokenRecord } from './account-records.js';

export interface CreateTokenOptions {
  readonly user: string | undefined;
  readonly join: 'agent' | 'master' | undefined;
  /** A duration, or `never`. */
  readonly ttl: string | undefined;
  readonly uses: number | undefined;
  /** AgentID */
  readonly replace: string | undefined;
  /** Old drivers can show it, too. */
  readonly driver?: boolean | undefined;
  readonly json: boolean;
}

export async function createToken(options: CreateTokenOptions, session: AccountSession): Promise<void> {
  const { client, console, nowMs } = session;
  const { secret, token } = await askForToken(requestOf(options), session);
  if (options.json) return console.print(await formatDocument('json', { secret, ...tokenRecord(token) }));
  await console.print(`${secret}\n`);
  const end = token.expires_at === undefined ? 'It never ends' : `It ends ${endText(token.expires_at, nowMs() / 1000)}`;
  const uses =
    token.uses_left === undefined
      ? ''
      : `, after ${token.uses_left === 1 ? 'one use' : `${token.uses_left} uses`} at the latest`;
  console.say(
    `${end}${uses}, and is shown this once. ${token.driver === true ? driverText(token) : whereTo(options, secret, masterText(client))}`,
  );
  return undefined;
}

function requestOf({ driver, join, replace, ttl, user, uses }: CreateTokenOptions): CreateToken {
  if (join !== undefined && (user !== undefined || driver === true))
    throw new MesoError(
      'BAD_INPUT',
      `--join and ${user === undefined ? '--driver' : '--user'} ask for different tokens`,
      { suggestions: ['one of the two'] },
    );
  if (join === undefined && (uses !== undefined || replace !== undefined))
    throw new MesoError(
      'BAD_INPUT',
      `${uses === undefined ? '--replace' : '--uses'} is for tokens that let machines join`,
      {
        suggestions: ['--join agent', '--join master'],
      },
    );
  return {
    user,
    join: join && (join === 'agent' ? 'AGENT' : 'MASTER'),
    ttl_seconds: ttlFrom(ttl),
    uses,
    replaces_agent: replace,
    driver: driver || undefined,
  };
}

/** 0: it never ends. Throws BAD_INPUT. */
function ttlFrom(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (text === 'never') return 0;
  const ms = parseDuration(text);
  if (isRejection(ms) || ms <= 0)
    throw new MesoError('BAD_INPUT', `--ttl: ${isRejection(ms) ? ms.message : 'it would have ended already'}`, {
      suggestions: ['--ttl 24hrs', '--ttl never'],
    });
  return ms / 1000;
}

export function driverText({ user = '' }: Token): string {
  return `Give the framework ${sanitize(user)} as its principal, and the token as its secret.`;
}

/** The command to paste. */
function whereTo({ join, user }: CreateTokenOptions, secret: string, master: string): string {
  if (join === 'agent') return `On the new machine:\n${sh`mesoctl agent join ${master} --token ${secret}`}`;
  if (join === 'master')
    return `On the new machine:\n${sh`mesoctl master start --ip IP --join HOST:RAFT_PORT --token ${secret}`}`;
  return `${user ?? 'Whoever has it'} types:\n${sh`mesoctl login ${master}`}    and pastes it`;
}

export async function listTokens(
  { form, user }: { readonly form: OutputForm; readonly user: string | undefined },
  session: AccountSession,
): Promise<void> {
  const { console, nowMs } = session;
  const tokens =
    (await askAccounts({ type: 'LIST_TOKENS', list_tokens: { user } }, 'tokens', 'the list of tokens', session)) ?? [];
  if (form === 'json' || form === 'yaml') return console.print(await formatDocument(form, tokens.map(tokenRecord)));
  if (tokens.length === 0) console.say('No tokens. Try: mesoctl token create');
  else if (form === 'name') await console.print(`${tokens.map(({ id }) => id).join('\n')}\n`);
  else await console.print(tableOf(tokens, nowMs() / 1000));
  return undefined;
}

function tableOf(tokens: readonly Token[], now: number): string {
  const rows = tokens.map((token) => [
    token.id,
    purposeOf(token),
    endText(token.expires_at, now),
    token.uses_left === undefined ? '' : String(token.uses_left),
    token.created_at === undefined ? '' : endText(token.created_at, now),
    sanitize(token.created_by ?? ''),
  ]);
  return `${formatTable(['ID', 'FOR', 'ENDS', 'USES LEFT', 'CREATED', 'BY'], rows).join('\n')}\n`;
}

/** `ann`, `ann (browser)`, `join agent` */
function purposeOf({ driver, join, session, user }: Token): string {
  if (join !== undefined) return `join ${join.toLowerCase()}`;
  return `${sanitize(user ?? '')}${session === true ? ' (browser)' : ''}${driver === true ? ' (driver)' : ''}`;
}

/** By ids, or by whole tokens: what was found in a log is what is at hand. */
export async function deleteTokens(references: readonly string[], session: AccountSession): Promise<void> {
  for (const reference of references) {
    const id = idOf(reference);
    await askAccounts({ type: 'DELETE_TOKEN', delete_token: { id } }, 'tokens', `the answer about ${id}`, session);
    await session.console.print(`Deleted ${id}\n`);
  }
}

/** Throws BAD_INPUT. Nothing of a secret is sent, or said again. */
export function idOf(reference: string): string {
  const id = /^(?:mc[tj]_)?([a-z0-9]{10})(?:\.|$)/.exec(reference.trim())?.[1];
  if (id !== undefined) return id;
  throw new MesoError('BAD_INPUT', 'that is no token: write its id, as "token list" shows it', {
    suggestions: ['mesoctl token list'],
  });
}
