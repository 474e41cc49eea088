/** Arguments and flags of the `store` commands. */
import { Args, Flags } from '../oclif.js';

export const namespaceArgs = {
  namespace: Args.string({ description: 'as the framework that keeps its state there calls it', required: true }),
};

export const keyArgs = {
  ...namespaceArgs,
  key: Args.string({ description: 'whole, as "store list" shows it', required: true }),
};

export const revisionFlag = {
  'if-revision': Flags.integer({
    summary: 'only if the key still has this revision; 0: only if there is no such key',
    helpValue: 'N',
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
};
