/**
 * Translates the flags of a Mesos master or agent into mesoctl flags, and explains those without an equivalent. The
 * daemons' flag tables define which flags and values exist. Values that may contain a password are never output.
 */
import { isDeepStrictEqual } from 'node:util';
import { defaultTextOf, type Flag, type FlagTable, toMesosFlagName } from '../../../base/flags/flag.js';
import { isRejection } from '../../../base/rejection.js';
import { splitList } from '../../../base/text/split-list.js';
import { environmentVariables } from '../../../daemon/config/flag-kinds.js';
import {
  findUnimplementedMesosFlag,
  isMesosDefaultValue,
  MESOS_AUTH_DEFAULTS,
  UNIMPLEMENTED_AGENT_FLAGS,
  UNIMPLEMENTED_MASTER_FLAGS,
} from '../../../daemon/config/mesos-flags.js';
import { CONTAINERIZERS } from '../../../runtime/containerizer-names.js';
import { AUTO_ISOLATION, DEFAULT_ISOLATION, type IsolatorName } from '../../../runtime/isolators/names.js';
import { parseIsolation } from '../../../runtime/isolators/parse-isolation.js';

export interface TranslatedMesosFlag {
  /** The flag name as `/flags` reports it. */
  readonly name: string;
  /** The value, redacted and shortened for display. */
  readonly value: string;
  /** Equivalent mesoctl arguments. If there are none, `remark` explains why. */
  readonly words: readonly string[];
  readonly remark: string | undefined;
  /** True if mesoctl lacks the behaviour that the flag configured. */
  readonly isLost: boolean;
}

type OldFlags = Readonly<Record<string, string>>;

/** Flags that are not translated, because they are specific to a machine or to the old cluster. */
const PER_MACHINE_FLAGS = new Set([
  ...['advertise_ip', 'advertise_port', 'insecure', 'ip', 'join', 'master', 'name', 'peers', 'ready_file'],
  ...['raft_advertise_ip', 'raft_ip', 'raft_port'],
]);
/**
 * Directories that Mesos and mesoctl cannot share, with their standard Mesos locations. For a custom location, mesoctl
 * gets a sibling directory on the same disk.
 */
const OWN_DIRECTORIES: Readonly<Record<string, readonly string[]>> = {
  docker_store_dir: ['/tmp/mesos/store/docker'],
  fetcher_cache_dir: ['/tmp/mesos/fetch'],
  work_dir: ['/tmp/mesos', '/var/lib/mesos', '/var/lib/mesos/agent', '/var/lib/mesos/master', '/var/lib/mesos/slave'],
};
/** Mesos modules whose parameters are flags in mesoctl. */
const MODULES: Readonly<Record<string, string>> = {
  qos_controller: '--qos-controller load, with --qos-load5-threshold or --qos-load15-threshold',
  resource_estimator: '--resource-estimator fixed, with --oversubscribed-resources',
};
const ZOOKEEPER_REMARK =
  'for frameworks and tools that discover the leader in ZooKeeper; mesoctl registers there once the old masters have stopped';
const MAX_SHOWN = 40;
const SECRET_PATTERN = /passw|secret|token|credential|_key|apikey|"auths?"/i;
/** Environment variables that are safe to print. Any other may contain a secret. */
const HARMLESS = /^(?:\w+_)?(?:HOME|IP|LANG|PATH|SHELL|TMPDIR|TZ)$/;
const USER_OF_URL = /\/\/\S*@/;
/** Matches protobuf text format, in which `/flags` may report a value that was given as JSON. */
const PROTOBUF_TEXT = /^\w+(?::\s|\s*\{)/;
/** Matches the brackets that `/flags` puts around comma-separated numbers. */
const LIST = /^\[ (.*) \]$/;
/** Mesos isolators that enforce memory limits. */
const MEMORY_ISOLATORS = new Set(['cgroups', 'cgroups/all', 'cgroups/mem']);
/** Isolators that only measure usage, which `auto` supersedes. */
const ACCOUNTING: readonly IsolatorName[] = ['posix/cpu', 'posix/mem'];

/** Translates all flags that differ from the Mesos defaults. */
export function translateMesosFlags(table: FlagTable, flags: OldFlags): readonly TranslatedMesosFlag[] {
  const rows = new Map(
    Object.values(table).flatMap((row) =>
      [row.spec.name, ...(row.spec.aliases ?? [])].map((name) => [toMesosFlagName(name), row] as const),
    ),
  );
  return Object.keys(flags)
    .sort()
    .filter((name) => !PER_MACHINE_FLAGS.has(name) && flags[name] !== '')
    .flatMap((name) => translateFlag(rows.get(name), name, String(flags[name]).replace(LIST, '$1')) ?? []);
}

/** Translates one flag. Returns undefined if it needs no mention. */
function translateFlag(row: Flag<unknown> | undefined, name: string, value: string): TranslatedMesosFlag | undefined {
  const withRemark = (remark: string, isLost = false): TranslatedMesosFlag => ({
    name,
    value: redactValue(value),
    words: [],
    remark,
    isLost,
  });
  // On an agent this flag belongs to master discovery, which is replaced anyway.
  if (row === undefined && name === 'zk_session_timeout') return undefined;
  if (row === undefined) {
    const known =
      findUnimplementedMesosFlag(UNIMPLEMENTED_MASTER_FLAGS, name) ??
      findUnimplementedMesosFlag(UNIMPLEMENTED_AGENT_FLAGS, name);
    if (known === undefined) return withRemark('unknown to mesoctl', true);
    return isMesosDefaultValue(known, value)
      ? undefined
      : withRemark(known.reason, known.isUnsupported ?? known.needsAction);
  }
  if (Object.hasOwn(MESOS_AUTH_DEFAULTS, name) && MESOS_AUTH_DEFAULTS[name] === value) return undefined;
  if (name === 'isolation') return matchIsolation(value);
  if (name === 'hostname') return withRemark('--hostname: set it per machine; defaults to its address');
  if (MODULES[name] !== undefined && value !== 'none') return withRemark(MODULES[name]);
  if (holdsSecret(name, value))
    return { ...withRemark(`--${row.spec.name}: not shown, as it may hold a password`), value: '...' };
  if (name === 'zk') return { ...withRemark(ZOOKEEPER_REMARK), words: ['--zk', value] };
  const own = name === 'containerizers' ? inOrder(value) : siblingDirectory(name, value);
  if (own === undefined) return undefined;
  const parsed = row.spec.kind.parse(own);
  if (isRejection(parsed))
    return PROTOBUF_TEXT.test(own)
      ? withRemark(`--${row.spec.name}: copy the original value, which /flags does not show`)
      : withRemark(`--${row.spec.name}: ${parsed.message}`, true);
  const standard = defaultTextOf(row, { isRoot: true, env: {} });
  if (standard !== undefined && isDeepStrictEqual(row.spec.kind.parse(standard), parsed)) return undefined;
  const flag = `--${row.spec.name}`;
  const words = row.spec.kind.isBoolean === true ? [parsed === true ? flag : `--no-${row.spec.name}`] : [flag, own];
  return { name, value: redactValue(value), words, remark: undefined, isLost: false };
}

/**
 * Returns a sibling path for a directory that cannot be shared, or undefined to use mesoctl's default. Other values are
 * unchanged.
 */
function siblingDirectory(name: string, value: string): string | undefined {
  const standard = Object.hasOwn(OWN_DIRECTORIES, name) ? OWN_DIRECTORIES[name] : undefined;
  if (standard === undefined) return value;
  const plain = value.replace(/(?<=.)\/+$/, '');
  return standard.includes(plain) ? undefined : `${plain}-mesoctl`;
}

/**
 * Sorts the containerizers and adds `mesos` if it is missing. Order matters in Mesos, which uses the first capable
 * one; in mesoctl the task selects it.
 */
function inOrder(value: string): string {
  const names = splitList(value);
  const isKnown = names.every((name) => CONTAINERIZERS.some((known) => known === name));
  return isKnown ? CONTAINERIZERS.filter((name) => name === 'mesos' || names.includes(name)).join() : value;
}

/** Translates `--isolation` into additions to the default isolators, and reports unsupported names. */
function matchIsolation(value: string): TranslatedMesosFlag | undefined {
  const names = splitList(value);
  const lacking = names.filter((name) => isolatorsFor(name) === undefined);
  const more = new Set(names.flatMap((name) => isolatorsFor(name) ?? []));
  const remarks = [
    ...(lacking.length === 0 ? [] : [`not supported: ${lacking.join(', ')}`]),
    ...(names.some((name) => MEMORY_ISOLATORS.has(name))
      ? []
      : ['mesoctl limits tasks to the memory that they requested']),
  ];
  if (more.size === 0 && remarks.length === 0) return undefined;
  return {
    name: 'isolation',
    value: redactValue(value),
    words: isolationArgs(more),
    remark: remarks.length === 0 ? undefined : remarks.join('; '),
    isLost: lacking.length > 0,
  };
}

/** Returns the non-default isolators for a Mesos isolator name, or undefined if it is unsupported. */
function isolatorsFor(name: string): readonly IsolatorName[] | undefined {
  // Retry with `cgroups/devices`, on which some isolators depend.
  const isolators = [[], ['cgroups/devices']]
    .map((others) => parseIsolation([AUTO_ISOLATION, ...others, name]))
    .find((one) => !isRejection(one));
  if (isolators === undefined || isRejection(isolators)) return undefined;
  return isolators.filter((one) => !DEFAULT_ISOLATION.includes(one) && !ACCOUNTING.includes(one));
}

/** Returns `--isolation` arguments that start with `auto`, so that `names` add to the machine's defaults. */
export function isolationArgs(names: Iterable<string>): readonly string[] {
  const more = new Set([...names].flatMap((name) => isolatorsFor(name) ?? []));
  return more.size === 0 ? [] : ['--isolation', [AUTO_ISOLATION, ...[...more].sort()].join()];
}

/** Redacts credentials from a flag value and truncates it to one short line. */
function redactValue(value: string): string {
  if (value.includes('{')) return '{...}';
  if (SECRET_PATTERN.test(value) && !/^(?:file:\/\/)?\//.test(value)) return '...';
  const plain = value.replace(USER_OF_URL, '//...@').replaceAll(/\s+/g, ' ');
  return plain.length > MAX_SHOWN ? `${plain.slice(0, MAX_SHOWN)}...` : plain;
}

function holdsSecret(name: string, value: string): boolean {
  const variables = name === 'executor_environment_variables' ? environmentVariables.parse(value) : {};
  const isKnown = !isRejection(variables) && Object.keys(variables).every((variable) => HARMLESS.test(variable));
  return !isKnown || SECRET_PATTERN.test(value) || USER_OF_URL.test(value);
}
