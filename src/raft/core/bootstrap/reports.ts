/**
 * Log messages for a master that is waiting to join a cluster, or whose flags disagree with the cluster's
 * configuration. Pure.
 */
import { sh } from '../../../base/text/shell-word.js';
import type { Member } from '../configuration.js';
import { type KnownPeers, peersDigest } from './peers.js';
import type { BootstrapFailureCode, Peer } from './protocol.js';

export interface BootstrapLogMessage {
  readonly level: 'info' | 'warn';
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface BootstrapWaitState {
  readonly selfName: string;
  readonly peers: readonly Peer[] | undefined;
  readonly isJoining: boolean;
  readonly known: KnownPeers;
  /** The id of an existing cluster, if one was detected. */
  readonly clusterId: string | undefined;
  /** Whether the master has waited longer than a leader needs to admit it. */
  readonly isLate: boolean;
}

/** Describes what the master is waiting for. The result is stable while the situation is unchanged. */
export function describeWaiting({
  selfName,
  peers,
  isJoining,
  known,
  clusterId,
  isLate,
}: BootstrapWaitState): BootstrapLogMessage {
  if (clusterId !== undefined && isLate)
    return {
      level: 'warn',
      message: 'no leader of its cluster admits this empty work directory',
      fields: {
        clusterId,
        advice:
          'start the other masters of that cluster with their work directories; if most of those are lost, ' +
          "'mesoctl master snapshot restore' makes a new cluster from a backup",
      },
    };
  if (isJoining && isLate)
    return {
      level: 'warn',
      message: 'no master of a cluster has been reached by --join',
      fields: { advice: "--join takes what 'mesoctl master list' shows as RAFT of a master that runs, not its --port" },
    };
  if (clusterId !== undefined || isJoining)
    return { level: 'info', message: 'waiting to be admitted to a cluster', fields: { clusterId } };
  if (peers === undefined)
    return { level: 'info', message: 'a new work directory: looking for masters that know this one', fields: {} };
  const others = peers.map(({ name }) => name).filter((name) => name !== selfName);
  const missing = others.filter((name) => known.named(name).length === 0);
  const duplicates = peers.map(({ name }) => name).filter((name) => known.named(name).length > 1);
  return { level: 'info', message: 'waiting for peers', fields: { missing, duplicates } };
}

/** Returns a warning if `--peers` differs from the cluster's configuration, which takes precedence. */
export function describePeersMismatch(
  digest: string | undefined,
  members: readonly Member[],
): BootstrapLogMessage | undefined {
  if (digest === undefined || members.length === 0) return undefined;
  // While a member is being replaced, two members have its name.
  const unique = new Map(members.map((member) => [`${member.name}=${member.address}`, member]));
  const stored = peersDigest([...unique.values()]);
  if (stored === digest) return undefined;
  return {
    level: 'warn',
    message: '--peers differ from the members of the cluster and are not used',
    fields: {
      peers: digest,
      members: stored,
      advice: 'give every master the present members as --peers, or --join: one that loses its disk finds them by it',
    },
  };
}

/** Returns a warning if this work directory was started with another member's `--name`. */
export function describeTakenName({ id, name }: Member, members: readonly Member[]): BootstrapLogMessage | undefined {
  const known = members.find((member) => member.id === id);
  const namesake = members.find((member) => member.name === name && member.id !== id);
  if (known === undefined || known.name === name || namesake === undefined) return undefined;
  return {
    level: 'warn',
    message: 'another master of this cluster has that name',
    fields: {
      name,
      at: namesake.address,
      advice: `this is the work directory of ${known.name}: start it with --name ${known.name}`,
    },
  };
}

export function suggestionFor(code: BootstrapFailureCode, { name, address }: Member): string {
  switch (code) {
    case 'name-in-use':
      return 'choose another --name, or stop the other one first';
    case 'not-expected':
      return `${sh`mesoctl master add ${name}=${address}`}, and start this master again while that waits`;
    case 'removed':
      return `to bring it back: '${sh`mesoctl master add ${name}=${address}`}', then start it with --join and a new --work-dir`;
    default:
      return 'start it with the --peers or --join of its own cluster, or with a new --work-dir';
  }
}
