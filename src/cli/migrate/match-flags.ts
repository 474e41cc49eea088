/**
 * From the flags that a master or an agent of Mesos runs with to ours: those that do the same, and what became of the others. Whether a flag
 * exists, and what it takes, the flag tables of the daemons say. What may hold a password is never passed on. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRejection } from '../../base/rejection.js';
import { splitList } from '../../base/text/split-list.js';
import { defaultTextOf, type Flag, type FlagTable, mesosNameOf } from '../../daemon/config/flag.js';
import { environmentVariables } from '../../daemon/config/flag-kinds.js';
import {
  findMesosFlag,
  isUsualValue,
  MESOS_AGENT_FLAGS,
  MESOS_MASTER_FLAGS,
  USUAL_IN_MESOS,
} from '../../daemon/config/mesos-flags.js';
import { CONTAINERIZERS } from '../../runtime/containerizer-names.js';
import { AUTO_ISOLATION, DEFAULT_ISOLATION, type IsolatorName, parseIsolation } from '../../runtime/isolators/names.js';

export interface MatchedFlag {
  /** As `/flags` has it. */
  readonly name: string;
  /** What may be shown of it. */
  readonly value: string;
  /** Words of a command line; empty: `remark` says why. */
  readonly words: readonly string[];
  readonly remark: string | undefined;
  /** What it did there nobody does here. */
  readonly isLost: boolean;
}

type OldFlags = Readonly<Record<string, string>>;

/** Each machine has its own, or they are about the old cluster. */
const OF_MACHINE = new Set([
  ...['advertise_ip', 'advertise_port', 'insecure', 'ip', 'join', 'master', 'name', 'peers', 'ready_file'],
  ...['raft_advertise_ip', 'raft_ip', 'raft_port'],
]);
/** Two programs cannot share them: ours gets one beside it, on the same disk, unless Mesos has it in a usual place. */
const OWN_DIRECTORIES: Readonly<Record<string, readonly string[]>> = {
  docker_store_dir: ['/tmp/mesos/store/docker'],
  fetcher_cache_dir: ['/tmp/mesos/fetch'],
  work_dir: ['/tmp/mesos', '/var/lib/mesos', '/var/lib/mesos/agent', '/var/lib/mesos/master', '/var/lib/mesos/slave'],
};
/** Their parameters are flags here. */
const MODULES: Readonly<Record<string, string>> = {
  qos_controller: '--qos-controller load, with --qos-load5-threshold or --qos-load15-threshold',
  resource_estimator: '--resource-estimator fixed, with --oversubscribed-resources',
};
const OF_ZOOKEEPER =
  'for frameworks and tools that look for the leader there; ours writes once the old masters are gone';
const MAX_SHOWN = 40;
const OF_SECRETS = /passw|secret|token|credential|_key|apikey|"auths?"/i;
/** Of variables: what any other one holds nobody knows. */
const HARMLESS = /^(?:\w+_)?(?:HOME|IP|LANG|PATH|SHELL|TMPDIR|TZ)$/;
const USER_OF_URL = /\/\/\S*@/;
/** What is given as JSON `/flags` may show in another language. */
const PROTOBUF_TEXT = /^\w+(?::\s|\s*\{)/;
/** So it shows numbers that are given with commas alone. */
const LIST = /^\[ (.*) \]$/;
/** They hold tasks to their memory. */
const OF_MEMORY = new Set(['cgroups', 'cgroups/all', 'cgroups/mem']);
/** They only count, where `auto` does more. */
const ACCOUNTING: readonly IsolatorName[] = ['posix/cpu', 'posix/mem'];

/** All that were changed from what Mesos does by itself. */
export function matchFlags(table: FlagTable, flags: OldFlags): readonly MatchedFlag[] {
  const rows = new Map(
    Object.values(table).flatMap((row) =>
      [row.spec.name, ...(row.spec.aliases ?? [])].map((name) => [mesosNameOf(name), row] as const),
    ),
  );
  return Object.keys(flags)
    .sort()
    .filter((name) => !OF_MACHINE.has(name) && flags[name] !== '')
    .flatMap((name) => matchFlag(rows.get(name), name, String(flags[name]).replace(LIST, '$1')) ?? []);
}

/** undefined: there is nothing to say. */
function matchFlag(row: Flag<unknown> | undefined, name: string, value: string): MatchedFlag | undefined {
  const told = (remark: string, isLost = false): MatchedFlag => ({
    name,
    value: shown(value),
    words: [],
    remark,
    isLost,
  });
  // Of an agent: it goes with the address of the masters.
  if (row === undefined && name === 'zk_session_timeout') return undefined;
  if (row === undefined) {
    const known = findMesosFlag(MESOS_MASTER_FLAGS, name) ?? findMesosFlag(MESOS_AGENT_FLAGS, name);
    if (known === undefined) return told('mesoctl does not know it', true);
    return isUsualValue(known, value) ? undefined : told(known.reason, known.isUnsupported);
  }
  if (Object.hasOwn(USUAL_IN_MESOS, name) && USUAL_IN_MESOS[name] === value) return undefined;
  if (name === 'isolation') return matchIsolation(value);
  if (name === 'hostname') return told('--hostname: each machine its own; without it, its address');
  if (MODULES[name] !== undefined && value !== 'none') return told(MODULES[name]);
  if (holdsSecret(name, value))
    return { ...told(`--${row.spec.name}: not shown, as it may hold a password`), value: '...' };
  if (name === 'zk') return { ...told(OF_ZOOKEEPER), words: ['--zk', value] };
  const own = name === 'containerizers' ? inOrder(value) : besideOf(name, value);
  if (own === undefined) return undefined;
  const parsed = row.spec.kind.parse(own);
  if (isRejection(parsed))
    return PROTOBUF_TEXT.test(own)
      ? told(`--${row.spec.name}: as it was written there, which /flags does not show`)
      : told(`--${row.spec.name}: ${parsed.message}`, true);
  const usual = defaultTextOf(row, { isRoot: true, env: {} });
  if (usual !== undefined && isDeepStrictEqual(row.spec.kind.parse(usual), parsed)) return undefined;
  const flag = `--${row.spec.name}`;
  const words = row.spec.kind.isBoolean === true ? [parsed === true ? flag : `--no-${row.spec.name}`] : [flag, own];
  return { name, value: shown(value), words, remark: undefined, isLost: false };
}

/** undefined: a usual place, or ours. */
function besideOf(name: string, value: string): string | undefined {
  const usual = Object.hasOwn(OWN_DIRECTORIES, name) ? OWN_DIRECTORIES[name] : undefined;
  if (usual === undefined) return value;
  const plain = value.replace(/(?<=.)\/+$/, '');
  return usual.includes(plain) ? undefined : `${plain}-mesoctl`;
}

/** In Mesos the first that can do it makes a container; here the task says who. */
function inOrder(value: string): string {
  const names = splitList(value);
  const isKnown = names.every((name) => CONTAINERIZERS.some((known) => known === name));
  return isKnown ? CONTAINERIZERS.filter((name) => name === 'mesos' || names.includes(name)).join() : value;
}

/** What agents have by themselves is the least; names that are not here are told of. */
function matchIsolation(value: string): MatchedFlag | undefined {
  const names = splitList(value);
  const lacking = names.filter((name) => isolatorsFor(name) === undefined);
  const more = new Set(names.flatMap((name) => isolatorsFor(name) ?? []));
  const remarks = [
    ...(lacking.length === 0 ? [] : [`not here: ${lacking.join(', ')}`]),
    ...(names.some((name) => OF_MEMORY.has(name)) ? [] : ['here tasks are held to the memory that they asked for']),
  ];
  if (more.size === 0 && remarks.length === 0) return undefined;
  return {
    name: 'isolation',
    value: shown(value),
    words: isolationWords(more),
    remark: remarks.length === 0 ? undefined : remarks.join('; '),
    isLost: lacking.length > 0,
  };
}

/** Beyond what agents have by themselves; undefined: it is not here. */
function isolatorsFor(name: string): readonly IsolatorName[] | undefined {
  // What needs another one finds it.
  const isolators = [[], ['cgroups/devices']]
    .map((others) => parseIsolation([AUTO_ISOLATION, ...others, name]))
    .find((one) => !isRejection(one));
  if (isolators === undefined || isRejection(isolators)) return undefined;
  return isolators.filter((one) => !DEFAULT_ISOLATION.includes(one) && !ACCOUNTING.includes(one));
}

/** With `auto`, so that they come to what the machine has by itself. */
export function isolationWords(names: Iterable<string>): readonly string[] {
  const more = new Set([...names].flatMap((name) => isolatorsFor(name) ?? []));
  return more.size === 0 ? [] : ['--isolation', [AUTO_ISOLATION, ...[...more].sort()].join()];
}

/** Without who has which password, short, on one line. */
function shown(value: string): string {
  if (value.includes('{')) return '{...}';
  if (OF_SECRETS.test(value) && !/^(?:file:\/\/)?\//.test(value)) return '...';
  const plain = value.replace(USER_OF_URL, '//...@').replaceAll(/\s+/g, ' ');
  return plain.length > MAX_SHOWN ? `${plain.slice(0, MAX_SHOWN)}...` : plain;
}

function holdsSecret(name: string, value: string): boolean {
  const variables = name === 'executor_environment_variables' ? environmentVariables.parse(value) : {};
  const isKnown = !isRejection(variables) && Object.keys(variables).every((variable) => HARMLESS.test(variable));
  return !isKnown || OF_SECRETS.test(value) || USER_OF_URL.test(value);
}
