/**
 * Builds a daemon's config from flags, environment and configuration file. Throws BAD_INPUT for invalid values, and
 * returns warnings for likely mistakes.
 */

import { resolve } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import type { FlagTable, FlagValues } from '../../base/flags/flag.js';
import { isRejection } from '../../base/rejection.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { formatDuration } from '../../base/text/duration.js';
import { sh } from '../../base/text/shell-word.js';
import type { LimitFlags } from '../../runtime/fingerprint/task-limits.js';
import { ISOLATOR_DEFINITIONS, ISOLATOR_FLAGS } from '../../runtime/isolators/definitions.js';
import { AUTO_ISOLATION, ISOLATORS, type IsolatorName } from '../../runtime/isolators/names.js';
import { parseIsolation } from '../../runtime/isolators/parse-isolation.js';
import { tryParseHandwrittenJson } from '../../wire/json/json.js';
import type { AgentConfig } from './agent-config.js';
import { AGENT_FLAGS } from './agent-flags.js';
import { misspelledEnvVarWarnings } from './environment-warnings.js';
import { checkIgnoredFlags, withoutIgnoredFlags } from './ignored-flags.js';
import type { MasterConfig } from './master-config.js';
import { MASTER_FLAGS } from './master-flags.js';
import {
  UNIMPLEMENTED_AGENT_FLAGS,
  UNIMPLEMENTED_MASTER_FLAGS,
  type UnimplementedMesosFlagTable,
} from './mesos-flags.js';
import { type FlagInput, resolveFlags } from './resolve-flags.js';
import { withLegacyTlsVariables } from './tls-flags.js';

export interface ConfigSources {
  /** Flag values, keyed by kebab-case name. */
  readonly flags: Readonly<Record<string, FlagInput | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of a JSON file that contains an object of flag values. */
  readonly configFile?: string | undefined;
}

export interface LoadedConfig<Config> {
  readonly config: Config;
  readonly warnings: readonly string[];
}

/** The minimum that Mesos enforces. With less, agents that reregister slowly are marked unreachable. */
const MESOS_MIN_REREGISTER_TIMEOUT_MS = 600_000;

/** The default Raft port is the HTTP port plus this offset. */
export const RAFT_PORT_OFFSET = 10;

export function loadMasterConfig(sources: ConfigSources): LoadedConfig<MasterConfig> {
  const {
    values,
    texts,
    warnings: flagWarnings,
    origins,
  } = resolveSources(MASTER_FLAGS, AGENT_FLAGS, UNIMPLEMENTED_MASTER_FLAGS, sources);
  const raftIp = values.raftIp ?? values.ip;
  checkPeers(values);
  const warnings = [...flagWarnings];
  if (values.agentReregisterTimeoutMs < MESOS_MIN_REREGISTER_TIMEOUT_MS)
    warnings.push(
      `--agent-reregister-timeout of ${formatDuration(values.agentReregisterTimeoutMs)} is below the Mesos minimum of 10mins: agents that take longer to reregister are marked unreachable`,
    );
  const raftPort = values.raftPort ?? (values.port === 0 ? 0 : values.port + RAFT_PORT_OFFSET);
  const absentAgentTimeoutMs = origins.has('agentReregisterTimeoutMs')
    ? undefined
    : values.agentPingTimeoutMs * values.maxAgentPingTimeouts;
  const workDir = resolve(values.workDir);
  // In Mesos, `--whitelist=*` is the old way to allow every agent.
  const whitelist = values.whitelist === '*' ? undefined : values.whitelist;
  return { config: { ...values, whitelist, absentAgentTimeoutMs, raftIp, raftPort, workDir, flags: texts }, warnings };
}

function checkPeers({ name, peers, join }: Pick<MasterConfig, 'name' | 'peers' | 'join'>): void {
  if (peers !== undefined && join !== undefined)
    throw new MesoError(
      'BAD_INPUT',
      '--peers and --join are mutually exclusive: use --peers to bootstrap a cluster, or --join to join one',
    );
  if (peers === undefined || peers.some((peer) => peer.name === name)) return;
  const names = peers.map((peer) => peer.name).join(', ');
  throw new MesoError('BAD_INPUT', `--peers lists ${names}, but this master's --name is ${name}`, {
    suggestions: [`--name ${peers[0]?.name}`],
  });
}

/** Returns the flags of the command line as words, with a placeholder for the token. */
function flagWordsOf({ flags, configFile }: ConfigSources): string[] {
  return Object.entries({ ...flags, config: configFile }).flatMap(([name, value]: [string, unknown]) => {
    if (typeof value === 'boolean') return [`--${value ? '' : 'no-'}${name}`];
    return typeof value === 'string' ? [`--${name}`, name === 'token' ? 'TOKEN' : value] : [];
  });
}

export function loadAgentConfig(sources: ConfigSources): LoadedConfig<AgentConfig> {
  const {
    values,
    texts,
    warnings: flagWarnings,
    origins,
  } = resolveSources(AGENT_FLAGS, MASTER_FLAGS, UNIMPLEMENTED_AGENT_FLAGS, sources);
  const { masters } = values;
  if (masters === undefined)
    throw new MesoError('BAD_INPUT', 'no master address given: pass it as an argument or with --master', {
      // By default a master listens only on 127.0.0.1, to which this machine's name may not resolve.
      suggestions: ['127.0.0.1:5050', 'MASTER_HOST:5050'].map(
        (master) => sh`mesoctl agent join ${[master, ...flagWordsOf(sources)]}`,
      ),
    });
  checkIsolatorFlags(values);
  checkOversubscription(values);
  return {
    config: { ...values, masters, hasExplicitIp: origins.has('ip'), workDir: resolve(values.workDir), flags: texts },
    warnings: [...flagWarnings, ...ineffectiveFlagWarnings(values)],
  };
}

type AgentValues = FlagValues<typeof AGENT_FLAGS>;

function checkIsolatorFlags(values: AgentValues): void {
  for (const { validateFlags } of Object.values(ISOLATOR_DEFINITIONS)) {
    const error = validateFlags?.(values);
    if (error !== undefined) throw new MesoError('BAD_INPUT', error);
  }
}

/** Returns the flags that limit all tasks, without those whose isolator is not enabled. */
export function taskLimitFlags({ cpusetCpus, isolation, totalMemoryLimitBytes }: AgentConfig): LimitFlags {
  const enabled = parseIsolation(isolation ?? [AUTO_ISOLATION]);
  return {
    cpusetCpus: isolation?.includes('cgroups/cpuset') === true ? cpusetCpus : undefined,
    totalMemoryLimitBytes: !isRejection(enabled) && enabled.includes('cgroups/mem') ? totalMemoryLimitBytes : undefined,
  };
}

/** Warns about isolation flags that have no effect because their isolator is not enabled. */
function ineffectiveFlagWarnings(values: AgentValues): readonly string[] {
  const { isolation = [AUTO_ISOLATION] } = values;
  const enabled = parseIsolation(isolation);
  if (isRejection(enabled)) return [];
  const isEffective = (name: IsolatorName) =>
    enabled.includes(name) || ISOLATOR_DEFINITIONS[name].sharesFlagsWithDocker;
  return Object.entries(ISOLATOR_FLAGS).flatMap(([key, { defaultText, spec }]) => {
    const value = values[key as keyof typeof ISOLATOR_FLAGS];
    // Other flags with a default, such as intervals, only tune an isolator and do not request anything.
    const isRequested = defaultText === undefined ? value !== undefined : defaultText === 'false' && value === true;
    const owners = ISOLATORS.filter((name) => ISOLATOR_DEFINITIONS[name].flags?.[key] !== undefined);
    // Never warns about --seccomp-config-dir, because teams use its profiles even without the seccomp isolator.
    if (!isRequested || key === 'seccompConfigDir' || owners.some(isEffective)) return [];
    return [`--${spec.name} has no effect: --isolation does not include ${owners.join(' or ')}`];
  });
}

function checkOversubscription(config: AgentValues): void {
  if (config.resourceEstimator === 'fixed' && config.oversubscribedResources === undefined)
    throw new MesoError('BAD_INPUT', '--resource-estimator=fixed requires --oversubscribed-resources', {
      suggestions: ["--oversubscribed-resources='cpus:4;mem:8192'"],
    });
  const hasThreshold = config.qosLoad5Threshold !== undefined || config.qosLoad15Threshold !== undefined;
  if (config.qosController === 'load' && !hasThreshold)
    throw new MesoError('BAD_INPUT', '--qos-controller=load requires --qos-load5-threshold or --qos-load15-threshold', {
      suggestions: ['--qos-load5-threshold 8'],
    });
}

function resolveSources<Table extends FlagTable>(
  table: Table,
  other: FlagTable,
  mesosFlags: UnimplementedMesosFlagTable,
  { flags, env, configFile }: ConfigSources,
) {
  const fileWarnings: string[] = [];
  const file = configFile === undefined ? undefined : readConfigFile(configFile, fileWarnings);
  const isRoot = process.geteuid?.() === 0;
  const resolved = resolveFlags(table, {
    flags,
    env: withLegacyTlsVariables(env),
    file: withoutIgnoredFlags(mesosFlags, file),
    isRoot,
    readText: readTextFileSync,
  });
  const givenNames = Object.entries(table).flatMap(([key, { spec }]) => (resolved.origins.has(key) ? [spec.name] : []));
  const ignored = checkIgnoredFlags(mesosFlags, { flags, env, file }, new Set(givenNames));
  return {
    ...resolved,
    warnings: [...fileWarnings, ...ignored, ...misspelledEnvVarWarnings(env, table, other), ...resolved.warnings],
  };
}

/** Parses the configuration file and appends warnings to `fileWarnings`. */
function readConfigFile(path: string, fileWarnings: string[]): Readonly<Record<string, unknown>> {
  const onDuplicateKey = (key: string, line: number) =>
    fileWarnings.push(`${path} line ${line}: "${key}" is a duplicate key; using the last value`);
  const parsed = tryParseHandwrittenJson(readText(path), onDuplicateKey);
  if (isRejection(parsed))
    throw new MesoError('BAD_INPUT', `cannot parse the configuration file ${path}: ${parsed.message}`);
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw new MesoError('BAD_INPUT', `the configuration file ${path} must be a JSON object of flags`);
  return parsed as Record<string, unknown>;
}

function readText(path: string): string {
  try {
    return readTextFileSync(path);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `cannot read the configuration file ${path}: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}
