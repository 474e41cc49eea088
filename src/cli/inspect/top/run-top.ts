/**
 * Entry point of `mesoctl top`: selects a display mode from the flags and the environment, and loads only that mode.
 */

import { refreshContext, resolveClusterAccess } from '../../../client/contexts/resolve-cluster.js';
import { wantsColor } from '../../shared/output/color.js';
import { resolveTopSettings, type TopFlags, type TopSettings } from './settings.js';

/** Returns the exit status. Throws BAD_INPUT or NOT_FOUND for an invalid cluster selection. */
export async function runTop(flags: TopFlags): Promise<number> {
  const cluster = await resolveClusterAccess(flags, process.env);
  const settings = resolveTopSettings(flags, cluster, {
    env: process.env,
    stdoutIsTerminal: process.stdout.isTTY === true,
    stdinIsTerminal: process.stdin.isTTY === true,
    wantsColor: wantsColor(process.stdout),
  });
  const status = await run(settings);
  await refreshContext(cluster, cluster.masters[0], process.env);
  return status;
}

async function run(settings: TopSettings): Promise<number> {
  switch (settings.mode) {
    case 'full-screen':
      return (await import('./full-screen.js')).runFullScreen(settings);
    case 'once':
      return (await import('./once.js')).runOnce(settings);
    case 'plain':
      return (await import('./plain.js')).runPlain(settings);
  }
}
