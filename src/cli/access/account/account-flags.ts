/** Flags of the commands that create and update users. */

import { ACCESS_LEVELS } from '../../../security/caller.js';
import { Args, Flags } from '../../oclif.js';

export const userArgs = { user: Args.string({ description: 'user name', required: true }) };

export const userSettingsFlags = {
  role: Flags.string({
    summary: 'restrict to these roles; ROLE/% matches subroles, "" allows any',
    helpValue: 'ROLE,...',
  }),
  'run-as': Flags.string({ summary: 'restrict tasks to these users on agents; "" allows any', helpValue: 'USER,...' }),
};

export const accessLevelFlagOptions = {
  summary: 'access level; a member has only the rights that teams give it',
  options: [...ACCESS_LEVELS, 'member', 'ingress'],
} as const;

export const accessTokenFlags = {
  renewable: Flags.boolean({
    summary: 'create a token for a daemon, whose lifetime starts again with each use',
    default: false,
  }),
  driver: Flags.boolean({
    summary: 'create a token that frameworks on the v0 driver can use as their secret',
    default: false,
  }),
};
