/** Flags of the commands that create and update users. */
import { Args, Flags } from '../oclif.js';
import { LEVEL_WORDS } from './account-records.js';

export const userArgs = { user: Args.string({ description: 'the name of the user', required: true }) };

export const userFlags = {
  role: Flags.string({
    summary: 'only with these roles, and those below them by ROLE/%; "": any',
    helpValue: 'ROLE,...',
  }),
  'run-as': Flags.string({ summary: 'run tasks only as these users of the agents; "": any', helpValue: 'USER,...' }),
};

export const levelOptions = { summary: 'what the user may', options: LEVEL_WORDS } as const;

export const driverFlag = {
  driver: Flags.boolean({
    summary: 'a token that frameworks on the old driver can use as their secret',
    default: false,
  }),
};
