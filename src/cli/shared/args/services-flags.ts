/** Flags shared by the project, app and job commands. */

import { Args, Flags } from '../../oclif.js';
import { clientFlagsWithTimeout, logSinceFlag } from './client-flags.js';

export const servicesFlags = {
  ...clientFlagsWithTimeout,
  services: Flags.string({
    summary: "address of the built-in scheduler's API (MESOCTL_SERVICES; default: discovered from the masters)",
    helpValue: 'HOST:PORT',
    helpGroup: 'GLOBAL',
  }),
};

export const appArgs = {
  app: Args.string({ description: 'id, or a unique suffix of it', required: true }),
};

/** Flags of commands that wait for a deployment. */
export const rolloutFlags = {
  detach: Flags.boolean({ char: 'd', summary: 'return once the change is accepted' }),
  force: Flags.boolean({ summary: 'cancel deployments in progress for the same apps, and ignore lost ingresses' }),
  message: Flags.string({
    char: 'm',
    summary: 'reason for the change; recorded with your name in app history',
    helpValue: 'TEXT',
  }),
  timeout: Flags.string({
    summary: 'stop waiting after this time; the change continues',
    helpValue: 'DURATION',
    default: '10mins',
    helpGroup: 'GLOBAL',
  }),
};

export const projectArgs = { project: Args.string({ description: 'name of the project', required: true }) };

/** Flags of commands that create a release. */
export const releaseFlags = {
  ...rolloutFlags,
  force: Flags.boolean({ summary: 'replace a release that is in progress, and ignore lost ingresses' }),
};

/** Flags of commands that print the logs of several tasks. */
export const logFlags = {
  follow: Flags.boolean({ char: 'f', summary: 'stream the logs until Ctrl-C' }),
  stdout: Flags.boolean({ summary: 'print only stdout' }),
  stderr: Flags.boolean({ summary: 'print only stderr' }),
  since: logSinceFlag,
  tail: Flags.integer({ char: 'n', summary: 'start with the last N lines of each log', helpValue: 'N', min: 0 }),
};

export const readyTimeoutFlag = Flags.string({
  summary: 'stop waiting for readiness after this time; the deployment continues',
  helpValue: 'DURATION',
  default: '5mins',
  helpGroup: 'GLOBAL',
});

/** The `--user` flag. Apps and jobs run unattended, so it does not default to the invoking user. */
export const userFlag = {
  user: Flags.string({
    summary: "user to run as; with an image, also UID:GID (the masters' --services-user, or the image's USER)",
    helpValue: 'USER',
  }),
};

export const definitionFlag = {
  definition: Flags.boolean({
    summary: 'print only the stored definition, as a file that "app deploy" accepts',
    exclusive: ['output', 'json'],
  }),
};
