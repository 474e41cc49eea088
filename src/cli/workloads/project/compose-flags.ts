/** Flags of the commands that read a Compose file. */
import { Flags } from '../../oclif.js';

const repeatable = { multiple: true, multipleNonGreedy: true } as const;

export const composeFlags = {
  project: Flags.string({
    summary: 'Compose project (default: "name" in the file, or its directory)',
    helpValue: 'NAME',
  }),
  profile: Flags.string({
    summary: 'also enable the services of this Compose profile',
    helpValue: 'NAME',
    ...repeatable,
  }),
  'env-file': Flags.string({
    summary: 'variables for the Compose file, in place of .env',
    helpValue: 'FILE',
    ...repeatable,
  }),
  role: Flags.string({
    summary:
      "role of the Compose project (default: your account's role, or marathon, the built-in scheduler's own role)",
    helpValue: 'ROLE',
  }),
};

export const projectFileFlags = {
  file: Flags.string({
    char: 'f',
    summary: 'Compose files to merge, or one project file; - reads stdin (default: compose.yaml)',
    helpValue: 'FILE',
    ...repeatable,
  }),
  ...composeFlags,
};
