/** Flags of commands about apps and jobs. */
import { queryFlags } from '../client-flags.js';
import { Args, Flags } from '../oclif.js';

export const servicesFlags = {
  ...queryFlags,
  services: Flags.string({
    summary: 'where services answer (MESOCTL_SERVICES; default: as the masters say)',
    helpValue: 'HOST:PORT',
    helpGroup: 'GLOBAL',
  }),
};

export const appArgs = {
  app: Args.string({ description: 'its id, or an end of it that no other has', required: true }),
};

/** Flags of commands that wait for a deployment. */
export const rolloutFlags = {
  detach: Flags.boolean({ char: 'd', summary: 'leave once the change is accepted' }),
  force: Flags.boolean({ summary: 'end changes of the same apps that are under way' }),
  message: Flags.string({ char: 'm', summary: 'why; app history has it beside who you are', helpValue: 'TEXT' }),
  timeout: Flags.string({
    summary: 'how long to wait until it is carried out; it goes on then',
    helpValue: 'DURATION',
    default: '10mins',
    helpGroup: 'GLOBAL',
  }),
};

export const readyTimeoutFlag = Flags.string({
  summary: 'how long to wait until it is ready; it goes on then',
  helpValue: 'DURATION',
  default: '5mins',
  helpGroup: 'GLOBAL',
});

/** The `--user` flag. Apps and jobs run unattended, so it does not default to the invoking user. */
export const userFlag = {
  user: Flags.string({
    summary: "user it runs as; in an image also UID:GID (the masters' --services-user, or the image's USER)",
    helpValue: 'USER',
  }),
};
