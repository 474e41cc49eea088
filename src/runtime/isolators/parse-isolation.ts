/** Parses --isolation, including Mesos aliases and unsupported Mesos isolators. Pure. See docs/reference/protocol.md#isolators. */
import { type Rejection, reject } from '../../base/rejection.js';
import { ISOLATOR_DEFINITIONS } from './definitions.js';
import { AUTO_ISOLATION, BUILT_IN_ISOLATORS, DEFAULT_ISOLATION, ISOLATORS, type IsolatorName } from './names.js';

const ALIASES: ReadonlyMap<string, readonly IsolatorName[]> = new Map<string, readonly IsolatorName[]>([
  ['process', ['posix/cpu', 'posix/mem']],
  ['cgroups', ['cgroups/cpu', 'cgroups/mem']],
  ['cgroups/blkio', ['cgroups/io']],
  ['posix/disk', ['disk/du']],
  // The default of Mesos, which only creates sandboxes and links persistent volumes.
  ['filesystem/posix', []],
  ['cgroups/all', ['cgroups/cpu', 'cgroups/mem', 'cgroups/pids']],
  ...BUILT_IN_ISOLATORS.map((name) => [name, []] as const),
]);

/** Mesos isolators that this version does not implement. */
const UNIMPLEMENTED: ReadonlySet<string> = new Set([
  'appc/runtime',
  'cgroups/net_cls',
  'cgroups/net_prio',
  'cgroups/perf_event',
  'filesystem/shared',
  'network/port_mapping',
]);

function isIsolatorName(name: string): name is IsolatorName {
  return ISOLATORS.some((known) => known === name);
}

/**
 * Parses --isolation: expands aliases, validates, and sorts into preparation order. `auto` is the expansion of the name
 * "auto".
 */
export function parseIsolation(
  names: readonly string[],
  auto: readonly IsolatorName[] = DEFAULT_ISOLATION,
): readonly IsolatorName[] | Rejection {
  const chosen = new Set<IsolatorName>();
  const named = names.filter((name) => name !== AUTO_ISOLATION);
  for (const name of named.flatMap((given): readonly string[] => ALIASES.get(given) ?? [given])) {
    if (!isIsolatorName(name)) return reject('invalid', unknownIsolator(name));
    if (chosen.has(name)) return reject('invalid', `--isolation lists "${name}" twice`);
    chosen.add(name);
  }
  if (named.length < names.length) for (const name of auto) chosen.add(name);
  for (const name of chosen) {
    const { dependsOn } = ISOLATOR_DEFINITIONS[name];
    if (dependsOn !== undefined && !chosen.has(dependsOn.isolator))
      return reject('invalid', `--isolation: ${name} requires ${dependsOn.isolator}; otherwise ${dependsOn.otherwise}`);
  }
  return ISOLATORS.filter((name) => chosen.has(name));
}

function unknownIsolator(name: string): string {
  const known = [...ISOLATORS, ...ALIASES.keys()].join(', ');
  return UNIMPLEMENTED.has(name)
    ? `--isolation: the Mesos isolator "${name}" is not supported; supported isolators: ${known}`
    : `--isolation: unknown isolator "${name}"; supported isolators: ${known}`;
}
