/**
 * Derives the settings of `mesoctl top` from its flags and environment, including the mode: full screen, one snapshot
 * or plain text.
 */

import type { Access } from '../../../client/access.js';
import type { ClusterFlags, ResolvedCluster } from '../../../client/contexts/choose-cluster.js';
import type { ClusterContext } from '../../../client/contexts/contexts.js';
import { type Address, formatAddress } from '../../../net/address.js';
import type { Theme } from '../../../views/tui/ui.js';
import { isUtf8Locale } from '../../shared/output/utf8.js';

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
  'queue',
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
  /** Display name of the cluster, such as `prod (m1:5050,m2:5050)`. */
  readonly mastersText: string;
  readonly context: ClusterContext | undefined;
  /** The flags that selected the cluster. */
  readonly clusterFlags: ClusterFlags;
  readonly theme: Theme;
  readonly screen: ScreenName;
}

export interface TopEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly stdoutIsTerminal: boolean;
  readonly stdinIsTerminal: boolean;
  /** Whether to use colour, after evaluating `--color`, NO_COLOR and related settings. */
  readonly wantsColor: boolean;
}

export function resolveTopSettings(
  flags: TopFlags,
  { access, context, masters }: ResolvedCluster,
  environment: TopEnvironment,
): TopSettings {
  const addresses = masters.map(formatAddress).join(',');
  return {
    mode: modeOf(flags, environment),
    masters,
    access,
    mastersText: context === undefined ? addresses : `${context.name} (${addresses})`,
    context,
    clusterFlags: { master: flags.master, context: flags.context },
    theme: themeOf(flags, environment),
    screen: flags.screen,
  };
}

function modeOf(
  { once, plain }: TopFlags,
  { env, stdoutIsTerminal, stdinIsTerminal }: TopEnvironment,
): TopSettings['mode'] {
  if (once) return 'once';
  if (plain || env.MESOCTL_ACCESSIBLE === '1' || env.INK_SCREEN_READER === 'true') return 'plain';
  // Without an interactive terminal, the user could not quit.
  if (!stdoutIsTerminal || !stdinIsTerminal || isCi(env)) return 'once';
  // A dumb terminal cannot position its cursor.
  return env.TERM === 'dumb' ? 'plain' : 'full-screen';
}

function isCi({ CI }: NodeJS.ProcessEnv): boolean {
  return CI !== undefined && CI !== '' && CI !== '0' && CI !== 'false';
}

function themeOf({ theme, ascii }: TopFlags, { env, wantsColor }: TopEnvironment): Theme {
  const unicode = !ascii && isUtf8Locale(env);
  if (!wantsColor) return { colors: 'none', unicode };
  if (theme !== 'auto') return { colors: theme, unicode };
  return { colors: isMonochrome(env.TERM ?? '') ? 'none' : '16', unicode };
}

function isMonochrome(term: string): boolean {
  return /^vt\d|-m(ono)?$/.test(term);
}
