/** What a Raft worker is started with; plain data. */
import type { NodeIdentity } from '../../security/identity.js';
import type { RaftLimits, RaftTiming } from '../core/options.js';

export interface NamedAddress {
  readonly name: string;
  /** HOST:PORT of its peer transport. */
  readonly address: string;
}

/** Members show each other certificates of masters. */
export interface RaftSecurity {
  /** The first; `RaftMember.renewKeys` brings others. */
  readonly identity: NodeIdentity;
  /** Members that speak plainly are taken as well: the cluster is being secured. */
  readonly plainToo: boolean;
}

export interface RaftSettings {
  /** Of this member; unique in its cluster. */
  readonly name: string;
  /** Where the peer transport listens; port 0: any. */
  readonly ip: string;
  readonly port: number;
  /** What others dial; undefined: the address it listens on. */
  readonly advertisedHost: string | undefined;
  /** The first members of a new cluster, this one included; undefined: a cluster of one, unless `join` says otherwise. */
  readonly peers: readonly NamedAddress[] | undefined;
  /** HOST:PORT of any member of the cluster that this one is to be a part of. */
  readonly join: string | undefined;
  /** How long a new directory waits for masters that knew its address before it founds a cluster. Ms. */
  readonly quietMs: number;
  /** See `StateMachine.features`. */
  readonly features: number;
  /** HOST:PORT where this process answers clients; the others are told. */
  readonly apiAddress?: string | undefined;
  /** Of this software; the others are told. */
  readonly version?: string | undefined;
  readonly credential: Uint8Array | undefined;
  /** undefined: members speak plainly, and whoever reaches them is believed. */
  readonly security?: RaftSecurity | undefined;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  readonly reads: 'quorum' | 'lease';
}
