/** Generates mesoctl start commands that match a Mesos cluster: one per master and one per group of similar agents. */
import { shellCommand } from '../../../base/text/shell-word.js';
import { AGENT_FLAGS } from '../../../daemon/config/agent-flags.js';
import { MASTER_FLAGS } from '../../../daemon/config/master-flags.js';
import { type Address, DEFAULT_AGENT_PORT, DEFAULT_MASTER_PORT, formatAddress } from '../../../net/address.js';
import { isIpAddress, isLoopback } from '../../../net/ip.js';
import type { AgentRequirements } from './framework-features.js';
import type { MesosAgentSummary } from './mesos-agents.js';
import { isolationArgs, type TranslatedMesosFlag, translateMesosFlags } from './translate-flags.js';

type Json = Readonly<Record<string, unknown>>;

export interface DaemonStartCommand {
  readonly daemon: 'master' | 'agent';
  /** Hostnames or addresses of the machines on which to run the command. */
  readonly machines: readonly string[];
  /** The command, quoted for a shell. */
  readonly command: string;
  /** False if the Mesos flags of these machines could not be read. */
  readonly isComplete: boolean;
}

/** Offset from a master's API port to its Raft port. */
const RAFT_PORT_OFFSET = 10;

export interface MasterCommandInput {
  /** The masters in the order that the user gave, or only the responding master if none were given. */
  readonly addresses: readonly Address[];
  readonly flags: readonly TranslatedMesosFlag[];
  /** A `--weights` value such as `role=2,other=0.5`. Empty if all weights are 1. */
  readonly weights: string;
}

export function masterStartCommands({ addresses, flags, weights }: MasterCommandInput): readonly DaemonStartCommand[] {
  const raft = addresses.map(
    ({ host, port }, at) => `m${at + 1}=${formatAddress({ host, port: port + RAFT_PORT_OFFSET })}`,
  );
  const shared = [
    // Each master takes its port from its own address.
    ...wordsOf(flags.filter(({ name }) => name !== 'port')),
    ...(weights === '' || flags.some(({ name }) => name === 'weights') ? [] : ['--weights', weights]),
  ];
  return addresses.map(({ host, port }, at) => {
    const member = addresses.length === 1 ? [] : ['--name', `m${at + 1}`, '--peers', raft.join()];
    const own = [...member, ...listenArgs(host), ...(port === DEFAULT_MASTER_PORT ? [] : ['--port', String(port)])];
    const command = shellCommand(['mesoctl', 'master', 'start', ...own, ...shared]);
    return { daemon: 'master', machines: [host], command, isComplete: true };
  });
}

export interface AgentCommandInput extends AgentRequirements {
  readonly agents: readonly MesosAgentSummary[];
  readonly flags: ReadonlyMap<MesosAgentSummary, readonly TranslatedMesosFlag[]>;
  readonly masters: readonly Address[];
}

/** Returns the agent start commands, largest group first. */
export function agentStartCommands({
  agents,
  flags,
  isolators,
  masters,
  withEngine,
}: AgentCommandInput): readonly DaemonStartCommand[] {
  const alike = new Map([...flags].map(([{ profileKey }, found]) => [profileKey, found]));
  const engines = new Set(agents.filter(({ id }) => withEngine.has(id)).map(({ profileKey }) => profileKey));
  const groups = new Map<string, { readonly machines: string[]; isComplete: boolean }>();
  for (const agent of agents) {
    const found = flags.get(agent) ?? alike.get(agent.profileKey);
    const words = found === undefined ? inferredArgs(agent, engines.has(agent.profileKey)) : wordsOf(found);
    const listen = listenArgs(agent.address?.host ?? '0.0.0.0', true);
    // A task may be placed on any agent, so all agents need every required isolator except the GPU one.
    const needed = [...isolators].filter((name) => name !== 'gpu/nvidia' || agent.hasGpus);
    const all = [masters.map(formatAddress).join(), ...listen, ...withIsolators(words, needed)];
    const command = shellCommand(['mesoctl', 'agent', 'join', ...all]);
    const group = groups.get(command) ?? { machines: [], isComplete: true };
    groups.set(command, group);
    group.machines.push(agent.hostname);
    group.isComplete &&= found !== undefined;
  }
  return [...groups]
    .map(([command, group]) => ({ daemon: 'agent' as const, command, ...group }))
    .sort((a, b) => b.machines.length - a.machines.length);
}

/**
 * Returns the listen flags. A daemon on loopback stays there. `isSharedCommand` means that the command is for several
 * machines.
 */
function listenArgs(host: string, isSharedCommand = false): readonly string[] {
  if (isLoopback(host) || host === 'localhost') return [];
  return ['--ip', isSharedCommand || !isIpAddress(host) ? '0.0.0.0' : host, '--insecure'];
}

/** Infers an agent's flags from its entry in `/slaves`. */
function inferredArgs({ address, attributes }: MesosAgentSummary, hasEngine: boolean): readonly string[] {
  return [
    ...(address === undefined || address.port === DEFAULT_AGENT_PORT ? [] : ['--port', String(address.port)]),
    ...(attributes === '' ? [] : ['--attributes', attributes]),
    ...(hasEngine ? ['--containerizers', 'mesos,docker'] : []),
  ];
}

/**
 * Adds the isolators that tasks need. The agent's flags may lack them, because Mesos ignores task fields without an
 * isolator.
 */
function withIsolators(words: readonly string[], needed: readonly string[]): readonly string[] {
  const at = words.indexOf('--isolation');
  const named = at < 0 ? [] : (words[at + 1] ?? '').split(',');
  return [...(at < 0 ? words : words.toSpliced(at, 2)), ...isolationArgs([...named, ...needed])];
}

function wordsOf(flags: readonly TranslatedMesosFlag[]): string[] {
  return flags.flatMap(({ words }) => words);
}

export function translateMasterFlags(flags: Json): readonly TranslatedMesosFlag[] {
  return translateMesosFlags(MASTER_FLAGS, textsOf(flags));
}

/**
 * Translates each agent's flags. Most agents differ only in their addresses, so each distinct set is translated once.
 */
export function translateAgentFlags(
  found: ReadonlyMap<MesosAgentSummary, Json>,
): ReadonlyMap<MesosAgentSummary, readonly TranslatedMesosFlag[]> {
  const known = new Map<string, readonly TranslatedMesosFlag[]>();
  return new Map(
    [...found].map(([agent, { advertise_ip: _ip, hostname, ip: _own, ...flags }]) => {
      const key = JSON.stringify([flags, hostname === undefined]);
      const matched =
        known.get(key) ??
        translateMesosFlags(AGENT_FLAGS, textsOf(hostname === undefined ? flags : { ...flags, hostname }));
      known.set(key, matched);
      return [agent, matched];
    }),
  );
}

function textsOf(flags: Json): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(flags).map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
  );
}
