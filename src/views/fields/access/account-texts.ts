/** The rules and texts about accounts that both the commands and the dialogs of the web UI show. Pure. */
import { sh } from '../../../base/text/shell-word.js';

/** Minimum password length. The master enforces the same limit. */
export const MIN_PASSWORD_LENGTH = 12;

export const USER_DELETION_EFFECTS = [
  'its tokens are revoked; tasks that it launched keep running',
  'it leaves its teams, and only administrators can use its store namespaces',
];

export const TEAM_DELETION_EFFECTS = [
  'its quota and notification receivers are removed, and its members and the accounts restricted to its roles lose their rights in it',
  'its secrets and images stay, and a new team of this name needs --force to take them over',
];

/** Returns the command that makes a machine an agent. Only a secured cluster needs a join token. */
export function formatAgentJoinCommand(master: string, token?: string): string {
  return token === undefined ? sh`mesoctl agent join ${master}` : sh`mesoctl agent join ${master} --token ${token}`;
}
