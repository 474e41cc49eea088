/** Arguments and flags shared by the volume commands. */
import { Args, Flags } from '../../oclif.js';

/** The argument is called `app` so that shell completion offers apps. */
export const volumeArgs = {
  app: Args.string({
    description: 'app, with an instance prefix and a volume name or path if it has several; or a persistence ID',
    required: true,
  }),
};

export const volumeAgentFlag = {
  agent: Flags.string({ summary: 'consider only the volumes on this agent', helpValue: 'AGENT' }),
};

export const backupArgs = {
  app: Args.string({ description: 'PROJECT[:VOLUME] or APP[/INSTANCE][:PATH]', required: true }),
};

export const repositoryFlag = {
  'env-file': Flags.string({
    summary: "read restic's settings from this file instead of the secret",
    helpValue: 'FILE',
  }),
};
