/** Serves the page of tokens, and the command that joins a machine. A secret is sent once, to the client that asked for it. */
import type { CreatedToken, Token } from '../../../../wire/gen/mesoctl-security.js';
import { describeTokenPurpose, describeValidity, formatExpiry } from '../../../fields/access/account-records.js';
import { formatAgentJoinCommand } from '../../../fields/access/account-texts.js';
import { fetchTokens, issueToken, revokeToken } from '../../../operations/access/tokens.js';
import type { IssuedToken, TokenRow } from '../../../web/access-protocol.js';
import * as field from '../../read-message.js';
import { defineRequest } from '../../request-handler.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';
import { filterRows } from '../cluster-access.js';
import { accessSessionOf, type BrowserAccessSession, isSecured, nowSeconds } from './session.js';

const ttl = field.text.optional();

export const TOKEN_REQUESTS = [
  defineRequest('listTokens', { text: field.text }, async (context, { text }) => {
    if (!isSecured(context)) return null;
    const tokens = await fetchTokens(undefined, accessSessionOf(context));
    const rows = tokens.map((token) => toRow(token, nowSeconds(context)));
    rows.sort((a, b) => Number(a.isSession) - Number(b.isSession) || (b.createdAt ?? 0) - (a.createdAt ?? 0));
    return filterRows(rows, ['key', 'purpose', 'createdBy'], text);
  }),
  defineRequest('createToken', { user: field.text.optional(), ttl }, async (context, options) => {
    const session = accessSessionOf(context);
    return toIssuedToken(context, await issueToken(options, session), session);
  }),
  defineRequest(
    'revokeToken',
    { id: field.text },
    async (context, { id }) => `Revoked token ${await revokeToken(id, accessSessionOf(context))}.`,
  ),
  // The commands name the master's advertised address, because the page's own may be that of a tunnel or a proxy.
  defineRequest('plainJoinCommand', {}, (context) => ({
    command: formatAgentJoinCommand(context.servedBy),
    master: context.servedBy,
    isSecured: isSecured(context),
  })),
  defineRequest('createJoinToken', { ttl, uses: field.count.optional() }, async (context, options) => {
    const { secret, token } = await issueToken({ ...options, join: 'agent' }, accessSessionOf(context));
    return {
      command: formatAgentJoinCommand(context.servedBy, secret),
      master: context.servedBy,
      validity: `${describeValidity(token, nowSeconds(context))}.`,
    };
  }),
];

export function toIssuedToken(
  context: BrowserClientContext,
  { secret, token }: CreatedToken,
  { notes }: BrowserAccessSession,
): IssuedToken {
  return { secret, user: token.user ?? '', validity: `${describeValidity(token, nowSeconds(context))}.`, notes };
}

function toRow(token: Token, now: number): TokenRow {
  return {
    key: token.id,
    severity: 'normal',
    purpose: describeTokenPurpose(token),
    isSession: token.session === true,
    expires: formatExpiry(token, now),
    usesLeft: token.uses_left ?? null,
    createdAt: token.created_at ?? null,
    createdBy: token.created_by ?? '',
  };
}
