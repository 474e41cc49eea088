/** The requests of the pages for accounts, teams, tokens and notifications. The leader authorizes each of their calls. */
import type { RequestHandler } from '../request-handler.js';
import { ACCOUNT_REQUESTS } from './access/accounts.js';
import { RECEIVER_REQUESTS } from './access/receivers.js';
import { TEAM_REQUESTS } from './access/teams.js';
import { TOKEN_REQUESTS } from './access/tokens.js';

export const ACCESS_REQUESTS: readonly RequestHandler[] = [
  ...ACCOUNT_REQUESTS,
  ...TEAM_REQUESTS,
  ...TOKEN_REQUESTS,
  ...RECEIVER_REQUESTS,
];
