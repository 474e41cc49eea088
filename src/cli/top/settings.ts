/** What `mesoctl top` was asked for and what its surroundings allow: full screen, one snapshot, or plain sentences. Pure. */

import type { Access } from '../../client/access.js';
import { type Address, formatAddress } from '../../net/address.js';
import type { Theme } from '../../views/tui/ui.js';
import type { ClusterFlags } from '../context/choose-cluster.js';
import type { Context } from '../context/contexts.js';
import type { ReachedCluster } from '../context/reach-cluster.js';
import { isUtf8 } from '../utf8.js';

export const SCREEN_NAMES = [
  'overview',
  'agents',
  'frameworks',
  'offers',
  'tasks',
  'roles',
  'events',
  'apps',
  'jobs',
] as const;
export type ScreenName = (typeof SCREEN_NAMES)[number];

export interface TopFlags extends ClusterFlags {
  readonly once: boolean;
  readonly plain: boolean;
  readonly theme: 'auto' | 'dark' | 'light' | '16';
  readonly ascii: boolean;
  readonly screen: ScreenName;
}

export interface TopSettings {
  readonly mode: 'full-screen' | 'once' | 'plain';
  readonly masters: readonly Address[];
  readonly access: Access | undefined;
  /** `prod (m1:5050,m2:5050)`: what is being connected to. */
  readonly mastersText: string;
  readonly context: Context | undefined;
  /** What named the cluster on the command line. */
  readonly clusterFlags: ClusterFlags;
  readonly theme: Theme;
  readonly screen: ScreenName;
}

export interface Surroundings {
  readonly env: NodeJS.ProcessEnv;
  readonly stdoutIsTerminal: boolean;
  readonly stdinIsTerminal: boolean;
  /** `--color`, NO_COLOR and so on, already weighed. */
  readonly wantsColor: boolean;
}

export function settingsOf(
  flags: TopFlags,
  { access, context, masters }: ReachedCluster,
  around: Surroundings,
): TopSettings {
  const addresses = masters.map(formatAddress).join(',');
  return {
    mode: modeOf(flags, around),
    masters,
    access,
    mastersText: context === undefined ? addresses : `${context.name} (${addresses})`,
    context,
    clusterFlags: { master: flags.master, context: flags.context },
    theme: themeOf(flags, around),
    screen: flags.screen,
  };
}

function modeOf(
  { once, plain }: TopFlags,
  { env, stdoutIsTerminal, stdinIsTerminal }: Surroundings,
): TopSettings['mode'] {
  if (once) return 'once';
  if (plain || env.MESOCTL_ACCESSIBLE === '1' || env.INK_SCREEN_READER === 'true') return 'plain';
  // Without a keyboard nobody could leave.
  if (!stdoutIsTerminal || !stdinIsTerminal || isCi(env)) return 'once';
  // A terminal that cannot place its cursor.
  return env.TERM === 'dumb' ? 'plain' : 'full-screen';
}

function isCi({ CI }: NodeJS.ProcessEnv): boolean {
  return CI !== undefined && CI !== '' && CI !== '0' && CI !== 'false';
}

function themeOf({ theme, ascii }: TopFlags, { env, wantsColor }: Surroundings): Theme {
  const unicode = !ascii && isUtf8(env);
  if (!wantsColor) return { colors: 'none', unicode };
  if (theme !== 'auto') return { colors: theme, unicode };
  return { colors: isMonochrome(env.TERM ?? '') ? 'none' : '16', unicode };
}

function isMonochrome(term: string): boolean {
  return /^vt\d|-m(ono)?$/.test(term);
}
