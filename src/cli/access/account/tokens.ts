/**
 * Implements `token create`, `list` and `delete` for access tokens and join tokens. `create` prints only the secret to
 * stdout.
 */

import { sh } from '../../../base/text/shell-word.js';
import {
  describeTokenPurpose,
  describeValidity,
  formatExpiry,
  formatRelativeTime,
  tokenToJson,
} from '../../../views/fields/access/account-records.js';
import { formatAgentJoinCommand } from '../../../views/fields/access/account-texts.js';
import { fetchTokens, issueToken, revokeToken, type TokenOptions } from '../../../views/operations/access/tokens.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Token } from '../../../wire/gen/mesoctl-security.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type AccountSession, formatMasterAddress, toAccessSession } from '../../shared/sessions/account-calls.js';

export interface CreateTokenOptions extends TokenOptions {
  readonly json: boolean;
}

export async function createToken(options: CreateTokenOptions, session: AccountSession): Promise<void> {
  const { client, console, nowMs } = session;
  const { secret, token } = await issueToken(options, toAccessSession(session));
  if (options.json) return console.print(await formatJsonOrYaml('json', { secret, ...tokenToJson(token) }));
  await console.print(`${secret}\n`);
  console.printMessage(
    `${describeValidity(token, nowMs() / 1000)}, and is shown only once. ${token.driver === true ? driverTokenInstructions(token) : usageInstructions(options, secret, formatMasterAddress(client))}`,
  );
  return undefined;
}

export function driverTokenInstructions({ user = '' }: Token): string {
  return `Configure the framework with ${replaceControlChars(user)} as its principal and the token as its secret.`;
}

/** Returns instructions for using the token, with a command to paste. */
function usageInstructions({ join, user }: CreateTokenOptions, secret: string, master: string): string {
  if (join === 'agent') return `On the new machine:\n${formatAgentJoinCommand(master, secret)}`;
  if (join === 'master')
    return `On the new machine:\n${sh`mesoctl master start --ip IP --join HOST:RAFT_PORT --token ${secret}`}`;
  return `To log in${user === undefined ? '' : ` as ${user}`}, run:\n${sh`mesoctl login ${master}`}    and paste the token`;
}

export async function listTokens(
  { format, user }: { readonly format: OutputFormat; readonly user: string | undefined },
  session: AccountSession,
): Promise<void> {
  const { console, nowMs } = session;
  const tokens = await fetchTokens(user, toAccessSession(session));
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
    describeTokenPurpose(token),
    formatExpiry(token, now),
    token.uses_left === undefined ? '' : String(token.uses_left),
    token.created_at === undefined ? '' : formatRelativeTime(token.created_at, now),
    replaceControlChars(token.created_by ?? ''),
  ]);
  return `${formatTable(['ID', 'FOR', 'EXPIRES', 'USES LEFT', 'CREATED', 'BY'], rows).join('\n')}\n`;
}

/** Deletes tokens by ID or by full secret, so that a token leaked in a log can be pasted as is. */
export async function deleteTokens(references: readonly string[], session: AccountSession): Promise<void> {
  for (const reference of references) {
    const id = await revokeToken(reference, toAccessSession(session));
    await session.console.print(`Deleted ${id}\n`);
  }
}
