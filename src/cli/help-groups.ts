/** Decides the sections and the order of commands and flags, for both help and the man pages. Pure. */

import { groupBy } from '../base/group-by.js';

export type HelpSection<T> = readonly [title: string, items: readonly T[]];

/** The commands that a newcomer needs first, with descriptions that assume no knowledge of mesoctl. */
export const BASIC_COMMANDS: readonly (readonly [command: string, description: string])[] = [
  ['master start', 'start a master, which coordinates the cluster'],
  ['agent join', 'add this machine to a cluster, so that it runs tasks'],
  ['task launch', 'run a command on the cluster, and print its output'],
  ['top', 'watch and manage the cluster in the terminal'],
];

/** Every top-level command and topic that is not in BASIC_COMMANDS. */
export const COMMAND_GROUPS: readonly HelpSection<string>[] = [
  ['Run workloads', ['app', 'project', 'job', 'task', 'secret', 'volume', 'image', 'route']],
  ['Watch and debug', ['why', 'problem', 'ui', 'events', 'usage', 'notify']],
  ['Operate the cluster', ['master', 'agent', 'ingress', 'services', 'maintenance', 'upgrade', 'doctor', 'migrate']],
  ['Share resources', ['role', 'quota', 'storage', 'framework', 'offer', 'store']],
  ['Log in and control access', ['login', 'logout', 'whoami', 'context', 'user', 'team', 'token', 'sso', 'security']],
  ['Tools', ['dev', 'simulate', 'emulate', 'proxy', 'completion']],
];

export const OTHER_FLAGS = 'Other';
export const FLAGS_WITHOUT_EFFECT = 'Without effect; accepted from Mesos configurations';
const LAST_SECTIONS = [OTHER_FLAGS, FLAGS_WITHOUT_EFFECT];

/**
 * Sorts a command's own flags into sections: those named in `common`, in that order, then each `helpGroup` in the
 * order of its first flag, then LAST_SECTIONS. Every flag is in exactly one section.
 */
export function groupFlags<F extends { readonly name: string; readonly helpGroup?: string | undefined }>(
  flags: readonly F[],
  common: readonly string[] = [],
): HelpSection<F>[] {
  const first = common.flatMap((name) => flags.filter((flag) => flag.name === name));
  const rest = flags.filter((flag) => !first.includes(flag));
  const groups = groupBy(rest, ({ helpGroup }) => helpGroup ?? (first.length === 0 ? 'Flags' : 'More flags'));
  const sections = [...groups].sort(([left], [right]) => LAST_SECTIONS.indexOf(left) - LAST_SECTIONS.indexOf(right));
  return first.length === 0 ? sections : [['Common flags', first], ...sections];
}
