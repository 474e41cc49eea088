import type { LogLevel } from '../../base/system/logger.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { SecurityMode } from '../security/security-mode.js';
import type { TlsConfig } from './tls-flags.js';

/** Validated settings that masters and agents have in common; one field per flag (docs/protocol.md#flags). */
export interface DaemonConfig extends TlsConfig {
  readonly ip: string;
  /** undefined: the machine has the address, or it is a mistake. */
  readonly ipWaitMs?: number | undefined;
  /** 0: any free port. */
  readonly port: number;
  readonly insecure: boolean;
  /** undefined: as address and work directory say (daemon/security/security-mode.ts). */
  readonly security?: SecurityMode | undefined;
  /** To join a secured cluster with. */
  readonly token?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly readyFile?: string | undefined;
  readonly hostname?: string | undefined;
  /** Names besides `hostname` that requests may be sent to. */
  readonly allowedHosts?: readonly string[] | undefined;
  readonly advertiseIp?: string | undefined;
  readonly advertisePort?: number | undefined;
  readonly workDir: string;
  readonly domain?: mesos.DomainInfo | undefined;
  readonly logLevel: LogLevel;
  /** Written by others; shown as `/master/log` or `/slave/log`. */
  readonly externalLogFile?: string | undefined;
  /** `none`, or a path; undefined: in the work directory, if the cluster is secured. */
  readonly auditLog?: string | undefined;
  /** As given, for GET_FLAGS and /state: Mesos flag name (underscores) to text. */
  readonly flags: Readonly<Record<string, string>>;
}
