/** The linux/seccomp isolator, which restricts a container's system calls using profiles in Docker's format. */

import { resolve } from 'node:path';
import { SeccompProfiles, type SeccompSettings } from '../../seccomp/profiles.js';
import type { IsolatorContext } from '../definition.js';
import { createIsolator, type Isolator } from '../isolator.js';

export async function linuxSeccompIsolator(settings: SeccompSettings & IsolatorContext): Promise<Isolator> {
  const { seccompProfileName, supervisorPath } = settings;
  const seccompConfigDir = settings.seccompConfigDir && resolve(settings.seccompConfigDir);
  const profiles = await SeccompProfiles.open({ seccompConfigDir, seccompProfileName }, supervisorPath);
  return createIsolator('linux/seccomp', {
    prepare: async ({ containerInfo, team }) => {
      if (team !== undefined) return {};
      const filterFor = profiles.findFor(containerInfo?.linux_info?.seccomp);
      return filterFor === undefined ? {} : { privileges: { filterFor } };
    },
  });
}
