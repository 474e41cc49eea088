/** Flags of the commands that run an image builder. */
import { Flags } from '../../oclif.js';

export const builderFlag = {
  builder: Flags.string({ summary: 'docker, podman or buildah (default: the first on PATH)', helpValue: 'PROGRAM' }),
};

export const buildFlags = {
  build: Flags.boolean({
    summary: 'also build Compose services with "image"; --no-build keeps the deployed images',
    allowNo: true,
  }),
  ...builderFlag,
  platform: Flags.string({ summary: 'platform to build for (default: that of the agents)', helpValue: 'OS/ARCH' }),
};
