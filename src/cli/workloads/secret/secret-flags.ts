/** Arguments and flags of the `secret` commands, and the flags that give secrets and files to a task. */

import { Args, Flags } from '../../oclif.js';
import { membershipFlags } from '../../shared/args/client-flags.js';
import { rolloutFlags } from '../../shared/args/services-flags.js';

export const secretArgs = { secret: Args.string({ description: 'secret name, such as shop/db', required: true }) };

/** Flags of the commands that store a new version. */
export const newVersionFlags = {
  detach: Flags.boolean({ char: 'd', summary: 'do not wait for the apps that restart' }),
  timeout: rolloutFlags.timeout,
  ...membershipFlags,
};

/** Returns the flags for a task's secrets and files. `canRemove` describes removal, for commands that update a definition. */
export function taskSecretFlags({ canRemove = false } = {}) {
  const repeatable = { multiple: true, multipleNonGreedy: true } as const;
  const removal = (form: string) => (canRemove ? `; ${form} removes it` : '');
  return {
    secret: Flags.string({
      ...repeatable,
      summary: `environment variable from a secret: DB_PASSWORD=shop/db${removal('NAME-')}`,
      helpValue: 'NAME=SECRET',
    }),
    'secret-file': Flags.string({
      ...repeatable,
      summary: `read-only file from a secret: tls.key=shop/tls.key[,mode=0440]${removal('PATH-')}`,
      helpValue: 'PATH=SECRET',
    }),
    'config-file': Flags.string({
      ...repeatable,
      summary: `read-only copy of a local file or directory: site.conf=./site.conf[,mode=0555]${removal('PATH-')}`,
      helpValue: 'PATH=FILE',
    }),
    'pull-secret': Flags.string({
      summary: `secret with the registry credentials for the image, in docker login format${removal('""')}`,
      helpValue: 'SECRET',
    }),
  };
}
