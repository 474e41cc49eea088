/**
 * IPC messages between a master and its services subprocess. The subprocess receives all of its settings and
 * credentials over this channel.
 */
import type { LogLevel } from '../base/system/logger.js';
import type { Address } from '../net/address.js';
import type { TlsListenerConfig } from '../net/secure-port.js';
import type { CertificateAndKey } from '../net/tls-context.js';
import type { NodeIdentity } from '../security/identity.js';
import type { ExpiringAuthorization } from './renewed-access.js';
import type { AccessMessageFromServices, AccessMessageToServices, AccessSettings } from './services-access-channel.js';

export interface ServicesSettings extends SchedulerSettings {
  /** Address of the parent master, through which the other masters are discovered. */
  readonly master: Address;
  /** Lease holder name of this process. Unique in the cluster and stable across restarts. */
  readonly holder: string;
  readonly ip: string;
  readonly port: number;
  /** True if the operator set the port explicitly, so there is no fallback to another port. */
  readonly isPortWanted: boolean;
  /** Undefined disables the DNS server. */
  readonly dnsPort?: number | undefined;
  /** Delay before the process tries to become the active scheduler. */
  readonly delayMs: number;
  readonly logLevel: LogLevel;
  /** Undefined means plain HTTP. */
  readonly tls?: ServicesTls | undefined;
  /** Whether clients must authenticate. */
  readonly isSecured: boolean;
  readonly accessControl: AccessSettings;
}

/** TLS settings of the services port, copied from the master's port. */
export interface ServicesTls extends Pick<TlsListenerConfig, 'plain' | 'rules' | 'shown'> {
  readonly identity?: NodeIdentity | undefined;
}

export type MessageToServices =
  | AccessMessageToServices
  | { readonly kind: 'start'; readonly settings: ServicesSettings }
  /** The node's keys or the trusted CAs have changed. */
  | { readonly kind: 'identity'; readonly identity: NodeIdentity }
  | { readonly kind: 'shown'; readonly certificate: CertificateAndKey }
  | {
      readonly kind: 'ticket';
      readonly number: number;
      readonly ticket: ExpiringAuthorization | { readonly error: string };
    }
  | { readonly kind: 'ping' }
  /** Requests a graceful shutdown, in which waiting clients are notified. */
  | { readonly kind: 'stop' };

export type MessageFromServices =
  | AccessMessageFromServices
  /** The subprocess is ready to receive IPC messages. */
  | { readonly kind: 'ready' }
  | { readonly kind: 'serving'; readonly url: string }
  | { readonly kind: 'ticket'; readonly number: number }
  /** `graceMs` extends the time for which the process may miss pings. */
  | { readonly kind: 'pong'; readonly graceMs?: number }
  | {
      readonly kind: 'log';
      readonly level: Exclude<LogLevel, 'silent'>;
      readonly fields: object;
      readonly message: string;
    };

/** The settings that reach the scheduler unchanged. */
export interface SchedulerSettings {
  /** The advertised host name of this machine. */
  readonly hostname: string;
  /** Additional names accepted in the Host header. */
  readonly ownNames: readonly string[];
  /** Default user for tasks that specify none. */
  readonly user: string;
  /** The value of --task-launch-timeout. */
  readonly launchTimeoutMs?: number | undefined;
  /** The value of --stability-period. */
  readonly stabilityPeriodMs?: number | undefined;
  /** The value of --scope-subnet. */
  readonly scopeSubnet?: string | undefined;
  /** The value of --max-service-port. */
  readonly maxServicePort?: number | undefined;
  /** The value of --csi-plugin-config-dir. */
  readonly csiPluginConfigDir?: string | undefined;
}
