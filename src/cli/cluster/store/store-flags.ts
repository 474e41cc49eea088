/** Arguments and flags of the `store` commands. */
import { Args, Flags } from '../../oclif.js';

export const namespaceArgs = {
  namespace: Args.string({ description: 'namespace in which the framework stores its state', required: true }),
};

export const keyArgs = {
  ...namespaceArgs,
  key: Args.string({ description: 'full key, as shown by "store list"', required: true }),
};

export const revisionFlag = {
  'if-revision': Flags.integer({
    summary: 'require the key to have this revision; 0 requires that it does not exist',
    helpValue: 'N',
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
};
